//! Rows of a database: what a query answers, as a text file that is loaded like any other.
//!
//! Owns how a database is reached, how its values are written, and that the same rows make the same
//! text: a load is known by it. Changes nothing there: every query runs in a transaction that may
//! only read.

mod address;
mod columns;
mod password;
mod query;
mod session;
mod tls;
mod tls_settings;

pub(crate) use self::address::{Address, as_database};
pub(crate) use self::columns::NULL;
pub(crate) use self::query::Query;
pub(crate) use self::session::fetch;
