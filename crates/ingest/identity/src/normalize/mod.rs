//! Converts an identifier's raw text to the value that is compared, or to the reason for rejecting
//! it.
//!
//! Owns normalisers, blocked values and the phone tables, in every version. A change that gives any
//! value another result needs a new version, because stored hashes were made with the old one.
//! Must not keep or log a value.

mod blocked;
mod email;
mod hashed;
mod invisible;
mod normalized;
mod numbering_plan;
mod phone;
mod phone_v2;
mod placeholder;
mod region;
mod rule;
mod text;

pub use self::hashed::HashedForm;
pub use self::normalized::{NORMALIZE_VERSION, Normalized, normalize};
pub use self::rule::{InvalidRule, TypeRule};

#[cfg(test)]
mod hashed_tests;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod version_2_tests;
