//! Event analysis on one shard: rows are aggregated by period and group in a single pass.
//!
//! ```text
//! timeline index or blocks ──▶ frames ──▶ selected rows ──▶ period ──▶ series ──▶ cells
//! ```
//!
//! No step converts a time to a calendar: the request has the bounds of the periods. Each step is a
//! loop over the columns of a frame. The branches of a business event add to the same cells.

mod aggregator;
mod branch;
mod buyers;
mod indexed_rows;
mod periods;
mod scan;
mod series;
#[cfg(test)]
mod tests;
mod totals;
mod visits;

pub use self::scan::{tally_events, tally_guests};
