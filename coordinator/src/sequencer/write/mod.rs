//! The write path: from a client's rows to the journal object of a batch.
//!
//! `prepare` validates and hashes one request; `build` resolves a batch of them and lays it out.

mod batch_rows;
pub(super) mod build;
pub(super) mod built_in_rows;
mod checks;
mod cleared;
pub(super) mod dead_letter_rows;
pub(super) mod dead_row;
#[cfg(test)]
pub(super) mod fixture;
mod hidden_columns;
mod original;
pub(super) mod prepare;
mod repeated;
mod replayed_ranges;
pub(super) mod request;
pub(super) mod single_rows;
mod stored_columns;
mod tally;
