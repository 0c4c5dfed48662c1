//! Query execution over shard snapshots and tag sections.
//!
//! Owns the compute threads. Must not admit or validate requests (`service` does), nor change a
//! shard.

mod count;
mod dead_letters;
mod error;
mod events;
mod few_people;
mod global_values;
mod identities;
mod keep_last;
mod key_scan;
mod live;
mod member_lists;
mod members;
mod models;
mod moving;
mod packs;
mod person;
mod person_sets;
mod pool;
mod recent_rows;
mod rows;
mod rules;
mod run_tags;
mod section_cursor;
mod snapshot;
mod sql_part;
mod stored_rows;
mod tag_order;
mod tally;
mod trace;
mod undo_repair;
mod units;
mod unknown;

pub use self::count::{Counts, count};
pub use self::dead_letters::{FoundLetters, Letters, dead_letters};
pub use self::error::{Error, Result};
pub use self::events::tally_events;
pub use self::identities::identifiers;
pub use self::key_scan::{scan_keys, scan_related};
pub use self::live::keep_up_live;
pub(crate) use self::live::update_live_at;
pub use self::members::{BATCH_PEOPLE, MemberStream, MembersOf, members};
pub use self::models::scan_for_model;
pub use self::moving::{Collect, Leaver, Moving, collect_rows};
pub use self::person::{PersonAnswer, person};
pub use self::person_sets::{PersonSets, person_sets};
pub use self::pool::Pool;
pub use self::recent_rows::{Recent, person_lines, recent_rows};
pub use self::rows::{Answered, count_paths, find_people, person_rows};
pub(crate) use self::run_tags::OutlineCache;
#[cfg(test)]
pub(crate) use self::run_tags::tables;
pub use self::run_tags::{JobOf, Pack, run_tags};
pub use self::snapshot::Snapshot;
pub use self::sql_part::{PartOf, PartStream, sql_part};
pub use self::tally::{Tallied, tally};
pub(crate) use self::trace::shard_span;
pub use self::undo_repair::{UndoneLoad, Unsettled, unsettled};
pub use self::units::{Target, spread};
pub use tagma_sql::person_rows::{RecentRow, RowPosition};
pub use tagma_sql::{BrokenOff, SqlThreads};
