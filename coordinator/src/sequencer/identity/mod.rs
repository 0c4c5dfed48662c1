//! Identity operations: builds the entries that apply merges, carry out operator changes, repair
//! people after an undo, and re-resolve them.

pub(super) mod apply_merges;
pub(super) mod entry;
pub(super) mod history;
mod moved_rows;
pub(super) mod operations;
pub(super) mod people_rows;
pub(super) mod reresolve;
pub(super) mod undo_repair;
