//! Counts the people of several sets by the values of tags, a chunk at a time.
//!
//! [`Tallier`] describes what to count, and [`Evaluator::tally`](crate::eval::Evaluator::tally)
//! counts a range of a shard's chunks. The [`Counts`] of one shard are summed, and only then are
//! codes replaced by values, because each shard has its own dictionary. All tags are counted in one
//! pass, while the sets of a chunk are in cache. This module must not know what the counts are for.

mod column;
mod counts;
mod cut_table;
mod histogram;
mod keys;
mod overlap;
mod ranking;
mod tallier;
#[cfg(test)]
mod tests;

pub use counts::{Baseline, Counts};
pub use tallier::Tallier;
