//! The write path: from a client's rows to the journal object of a batch.
//!
//! `prepare` validates and hashes one request; `build` resolves a batch of them and lays it out.

mod batch_rows;
pub(crate) mod build;
pub(crate) mod built_in_rows;
mod checks;
mod child_rows;
mod cleared;
pub(crate) mod dead_letter_rows;
pub(crate) mod dead_row;
mod deletions;
#[cfg(test)]
pub(crate) mod fixture;
pub(crate) mod guest_rows;
mod hidden_columns;
mod identifier_column;
pub(crate) mod identifier_columns;
pub(crate) mod identifier_scanner;
mod original;
mod parent_suppression;
pub(crate) mod planned_rows;
pub(crate) mod prepare;
mod replayed_ranges;
pub(crate) mod request;
mod section_draft;
pub(crate) mod sign_up;
pub(crate) mod single_rows;
mod stored_columns;
pub(crate) mod suppression;
mod tally;
