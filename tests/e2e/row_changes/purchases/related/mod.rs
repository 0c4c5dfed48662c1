//! One random history, stored flat and in related tables. Both must give the oracle's results.

mod charts;
mod checks;
mod duckdb;
mod history;
mod model;
mod questions;
mod runs;
mod store;
