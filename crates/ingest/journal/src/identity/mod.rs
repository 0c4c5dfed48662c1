//! Identity operations: builds the entries that apply merges, carry out operator changes, repair
//! people after an undo, and re-resolve them.

mod added_identifiers;
pub(crate) mod apply_merges;
pub(crate) mod digests;
pub(crate) mod dropped_identifiers;
pub(crate) mod entry;
mod erase;
pub(crate) mod history;
mod moved_rows;
pub(crate) mod operations;
pub(crate) mod people_rows;
pub(crate) mod reresolve;
pub(crate) mod undo_repair;
