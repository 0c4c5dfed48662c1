//! People anew: who they would be, had the rules of now held from the start.
//!
//! Rows keep what they named when they arrived, also what rules left out. Those of people who hang
//! together are resolved once more, in their order, on an empty map; whoever comes out is compared
//! with who there is. Pure: looks at a map, and gives the layer that makes the difference.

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
