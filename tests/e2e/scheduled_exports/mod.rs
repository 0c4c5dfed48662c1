//! Scheduled exports: their files, their life cycle, and what DuckDB reads from them.

mod duckdb;
mod files;
mod life_cycle;
mod shop;

pub(crate) use self::files::Snapshot;
