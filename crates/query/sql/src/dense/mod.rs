//! `GROUP BY oneid` without a merge or a hash table.
//!
//! The scan returns its rows one window of consecutive OneIDs at a time. Within a window, arrays
//! indexed by ordinal assign the groups, and the aggregates' own `GroupsAccumulator`s compute the
//! values. Each window is returned when it is complete, so memory does not depend on the number of
//! people.
//!
//! Aggregates with the same filter form a *selection*. A selection's arguments are evaluated only
//! on its rows, and its accumulators hold only the people who have such rows. The most common
//! aggregates need no groups if none has a filter: see `direct`.
//!
//! Distinct counts, and aggregates by person and key, number each person's keys within the window:
//! see `numbering`. Row numbers work on one person's rows at a time, so their scans are merged.

mod direct;
mod distinct;
mod exec;
mod expressions;
mod fallback;
mod flags;
mod input;
mod keys;
mod lookup;
mod numbering;
mod person_order;
#[cfg(test)]
mod person_tests;
mod presence;
mod program;
mod router;
mod row_number;
mod rule;
mod spread;
mod subgroup_scan;
#[cfg(test)]
mod tests;
mod window;

pub(crate) use self::distinct::is_compared_as_bytes;
pub(crate) use self::keys::is_key_type;
pub(crate) use self::numbering::KeyColumn;
pub(crate) use self::program::Call;
pub(crate) use self::rule::{DenseAggregation, without_merges};
pub(crate) use self::subgroup_scan::SubgroupScan;
