//! Loads files that may replace a part of their table: some dates, or the lines of some orders.
//!
//! The files of a command are divided into exports. The server compares each export with the table
//! before any of its rows is sent, and hides the rows that it lacks after the last one (ADR 136).

mod exports;
mod messages;
mod replace;

pub use self::exports::COMPARED_ROWS_MAX;
pub(super) use self::messages::combined;

/// The value of `RangeChange.held` for a file that is older than its table's rows.
pub(super) const OLDER_EXPORT: &str = "older_export";
