//! People: lookup by identifier, evidence, operator changes, re-resolution and erasure.

mod dropped_scan;
pub(super) mod erase;
pub(super) mod evidence;
pub(super) mod history_change;
pub(super) mod history_scan;
pub(super) mod lookup;
pub(super) mod merge_waiters;
pub(super) mod operations;
mod quarantine;
pub(super) mod reresolve;
pub(super) mod search;
pub(super) mod separations;
mod shared_list;
pub(super) mod shared_values;
