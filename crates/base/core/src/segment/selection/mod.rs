//! Selects people by rank (`top`) or by sampling hash (`sample`, `bucket`).
//!
//! Whether a person is among the first thousand depends on all shards. A [`Decision`] returns what
//! the caller must count on the shards, round by round, until the [`Selection`] is an ordinary set.
//! Only then can a plan that contains it be evaluated.

mod amount;
mod decision;
mod place;
mod ranking;
mod sampling_hash;
mod search;
mod undecided;

pub use self::amount::Amount;
pub use self::decision::{Decision, Next};
pub use self::place::{Key, KeyCuts, Order, Selection};
pub use self::ranking::Ranking;
pub use self::sampling_hash::{bucket_lots, lot};

#[cfg(test)]
mod tests;
