//! Static lists: identifiers and OneIDs, and the people to whom they resolve.
//!
//! Owns the entries, their encoding, and their resolution to people at an index. Must not change
//! the identity map.

mod entries;
mod hashing;
mod meant;
#[cfg(test)]
mod tests;

pub use self::entries::{Damaged, Entries};
pub use self::hashing::hash_values;
pub use self::meant::Meant;
