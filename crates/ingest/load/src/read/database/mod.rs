//! Exports the result of a PostgreSQL or MySQL query as a CSV file, which is loaded like any other.
//!
//! Owns how a database is reached and how its values are written. Equal rows give equal text,
//! because the text identifies the load. By default, queries run in a read-only transaction.

mod address;
pub(crate) mod catalog;
mod export;
mod mysql;
mod postgres;
mod query;
mod settings;
mod sorter;
mod table_name;
mod trust;

pub(crate) use self::address::{Address, as_database};
pub(crate) use self::export::{Fetched, NULL, Survey, fetch};
pub(crate) use self::query::{Cursor, Overlap, Query, Reread, Selection};
pub(crate) use self::settings::Secrets;
