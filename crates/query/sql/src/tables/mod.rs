//! What a query can read: the tables of one shard at one index, and its people.
//!
//! Owns visibility (which rows exist at an index), the names by which columns are read, and the
//! order that scans promise. Must not build sessions nor judge queries.
//!
//! Runs are decoded here, not by DataFusion's Parquet scan, and a scan is one opaque leaf (`exec`)
//! with a single partition: DataFusion takes two `Hash` partitionings with equal counts as
//! co-partitioned.

mod combine;
mod context;
#[cfg(test)]
mod conversion_tests;
mod day_bounds;
mod departed;
mod early_filter;
mod engine_people;
mod erased;
mod error;
#[cfg(test)]
mod evolution_tests;
mod exec;
mod expired;
mod expired_removal;
mod exposure;
mod feed;
mod hidden;
#[cfg(test)]
mod hidden_tests;
mod hot;
mod key_scan;
mod latest;
mod merge;
mod newest;
#[cfg(test)]
mod newest_tests;
pub(crate) mod orders;
mod outcome_filter;
mod pages;
mod people;
mod people_exec;
mod planned;
mod predicate;
mod related_scan;
#[cfg(test)]
mod related_tests;
mod retracted;
mod rewind;
mod row_cache;
mod row_group;
#[cfg(test)]
mod row_group_tests;
mod scan;
#[cfg(test)]
mod scan_tests;
mod section_rows;
mod sections;
mod shard_table;
mod superseded;
mod table_at;
mod tag_array;
#[cfg(test)]
mod tests;
mod time_bounds;
#[cfg(test)]
mod time_bounds_tests;

pub(crate) use self::combine::Counting;
pub(crate) use self::context::{scan_config, scan_context};
pub use self::departed::{Departed, Left};
pub use self::engine_people::{EnginePeople, EngineTag};
pub use self::erased::{Erased, drops_any_row};
pub use self::error::Error;
pub use self::expired::may_have_expired_rows;
pub use self::expired_removal::{DistinctLinks, ExpiredRemoval, stored_arrivals};
pub(crate) use self::exposure::{How, labelled, midnights};
pub(crate) use self::feed::slice_bytes;
pub use self::key_scan::scan_keys;
pub(crate) use self::merge::sort_order;
pub use self::orders::order_hashes;
pub use self::people::{PEOPLE, PeopleSource, PeopleTable, TagReader};
pub(crate) use self::predicate::rows_within;
pub use self::related_scan::scan_related;
pub use self::retracted::{Retracted, RetractedLoad};
pub(crate) use self::row_cache::people_batch;
pub use self::row_cache::{ChangedPeople, ChangedRows, RowCache, RowCacheBudget};
pub(crate) use self::scan::BATCH_ROWS;
pub use self::shard_table::ShardTable;
pub use self::superseded::{SplitPart, is_superseded};
pub use self::table_at::{TableAt, TableHistory};
pub(crate) use self::tag_array::raw_array;
pub use self::tag_array::tag_array;
pub(crate) use self::time_bounds::TimeBoundsRule;
pub use crate::errors::PeopleError;
