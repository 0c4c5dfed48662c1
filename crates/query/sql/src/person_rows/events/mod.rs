//! Event analysis on one shard: rows are aggregated by period and group in a single pass.
//!
//! ```text
//! timeline index or scan ──▶ selected rows ──▶ period ──▶ group ──▶ one cell per period and group
//! ```
//!
//! No step converts a time to a calendar: the request has the bounds of the periods. Runs are
//! filtered, looked up and grouped by the codes of their Parquet dictionaries, so each string is
//! read once per row group. The branches of a business event add to the same cells.

mod aggregator;
mod buyers;
mod duplicates;
mod groups;
mod periods;
mod scan;
mod slices;
#[cfg(test)]
mod tests;
mod totals;
mod visits;

pub(crate) use self::duplicates::is_same;
pub use self::scan::{tally_events, tally_guests};
