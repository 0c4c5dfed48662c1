//! Scheduled exports: their files, their life cycle, and what DuckDB reads from them.

mod duckdb;
mod files;
mod leader_change;
mod life_cycle;
mod shop;

pub(crate) use self::files::Snapshot;
