//! What segments ask about the rows of each person: subqueries, EXISTS.
//!
//! All questions of a plan over one table are answered by one reading of its rows. DataFusion scans
//! (which rows are visible, which count, which parts of runs can be skipped); the rest is ours:
//!
//! ```text
//! sections, each in the order of OneIDs ──▶ rows of one chunk of people
//!   (no merge: 36 ns a row)            ──▶ conditions, columns at a time ──▶ a tally a person
//! ```
//!
//! Runs of event tables are read through their timeline index instead, where they can (`indexed`).
//! Strings stay dictionary codes, by which conditions and lookups are evaluated (`filter`).
//!
//! So memory is that of one chunk of 65,536 people, whatever the table holds, and the answers go to
//! the engine chunk by chunk. Conditions and arguments mean what they mean for tags: what the
//! columns-at-a-time forms do not cover is computed by [`tagma_core::segment::scalar`].

mod arithmetic;
mod batch;
mod cells;
#[cfg(test)]
mod coded_tests;
mod conditions;
mod dictionary_cache;
mod distinct;
mod edge;
mod error;
mod evaluate;
mod events;
mod extremes;
mod feed;
mod few_people;
mod filter;
mod formula;
mod in_order;
mod index_plan;
#[cfg(test)]
mod index_tests;
mod indexed;
mod key_runs;
mod lines;
#[cfg(test)]
mod lines_tests;
mod lookup;
mod merged_timeline;
mod occurrence_groups;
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
mod uniform;

pub(crate) use self::conditions::mask_where;
pub use self::error::Error;
pub use self::evaluate::{ShardRows, ask_person, count_paths, find_people, find_people_in_parts};
pub use self::events::{tally_events, tally_guests};
pub use self::few_people::subqueries_of_people;
pub use self::lines::person_lines;
pub(crate) use self::plan_reader::{Numbers, PlanReader, not_computable};
pub use self::recent::{RecentRow, RowPosition, recent_rows, text_of};
