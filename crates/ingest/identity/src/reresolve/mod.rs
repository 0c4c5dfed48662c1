//! Re-resolution: computes the people that the current rules would have produced from the start.
//!
//! Rows record the identifiers that they arrived with, including those that rules dropped. The rows
//! of a connected group of people are replayed in order on an empty map, and the result is compared
//! with the existing people. Pure: reads a map, and returns a layer with the difference.

mod concerned;
mod error;
mod outcome;
mod owners;
mod past;
mod resolved;
mod separated;

pub use self::concerned::{Concerned, concerned};
pub use self::error::Error;
pub use self::outcome::{Outcome, RowAfter, reresolve};
pub use self::owners::Joined;
pub use self::past::{Past, PastRow};
pub use self::separated::{grew_while_merged, regroup_separated};

#[cfg(test)]
mod hashed_tests;
#[cfg(test)]
mod tests;
