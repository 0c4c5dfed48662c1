//! Operators' changes to identity: merge, unmerge, unbind, lift, release, erase, and the regrouping
//! after a load is undone.
//!
//! Pure: each function reads a map, staged layers included, and returns a layer for the caller to
//! stage, or an error. Must not change the map or wait.

mod digest;
mod erase;
mod error;
mod former_holders;
mod identifier;
mod people;
mod regroup;

pub use self::digest::{DigestChange, digest_change};
pub use self::erase::{
    Erasure, ErasureTarget, PEOPLE_PER_ERASURE, PlannedErasure, erase, lift_suppression,
};
pub use self::error::Error;
pub use self::identifier::{Unbound, release, release_shared, unbind};
pub use self::people::{Joined, Parted, lift, merge, unmerge};
pub use self::regroup::{Regrouped, RowsLeft, regroup, regroup_in_place};

#[cfg(test)]
mod erase_tests;
#[cfg(test)]
mod regroup_tests;
#[cfg(test)]
mod tests;
