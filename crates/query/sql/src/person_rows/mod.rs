//! What segments ask about the rows of each person: subqueries, EXISTS.
//!
//! All questions of a plan are answered by one reading of its tables, as blocks (ADR 142):
//!
//! ```text
//! frames of whole people ──▶ conditions and lookups ──▶ a tally for each person of a chunk
//! ```
//!
//! Runs of event tables are read through their timeline index instead, where they can (`indexed`).
//!
//! So memory is that of one chunk of 65,536 people, whatever the table holds, and the answers go to
//! the engine chunk by chunk. Conditions and arguments mean what they mean for tags: what has no
//! kernel is computed by [`tagma_core::segment::scalar`] (`formula`).

mod aggregation;
mod cells;
#[cfg(test)]
mod coded_tests;
mod day_bounds;
mod edge;
mod evaluate;
mod events;
mod extremes;
mod formula;
#[cfg(test)]
mod formula_tests;
mod in_order;
mod index_plan;
#[cfg(test)]
mod index_tests;
mod indexed;
mod lines;
#[cfg(test)]
mod lines_tests;
mod merged_timeline;
mod occurrences;
#[cfg(test)]
mod order_tests;
mod paths;
mod plan_reader;
mod pruning;
mod reader;
mod recent;
mod references;
mod results;
mod rewrite;
mod row_exprs;
mod span;
mod sums;
mod tally;
#[cfg(test)]
mod tests;
mod timeline_part;

pub use self::evaluate::{
    ShardRows, ask_person, count_paths, find_people, find_people_in_parts, subqueries_of_people,
};
pub use self::events::{tally_events, tally_guests};
pub use self::lines::person_lines;
pub(crate) use self::plan_reader::PLAN_READERS;
pub use self::recent::{RecentRow, RowPosition, recent_rows, text_of};
pub use crate::tables::Error;
