//! Assigns records to people: the pure part of the sequencer.
//!
//! Owns the rules for linking identifiers and merging people, the placement of new people, and the
//! resulting layer. Must not do IO of its own, wait, or depend on anything but its inputs.

mod batch;
mod candidates;
mod created;
mod creation_order;
mod error;
mod limit_cache;
mod objection;
mod placement;
mod record;
mod record_rules;
mod resolution;
mod resolver;
mod rules;
mod sharing;

pub use self::creation_order::CreationOrder;
pub use self::error::Error;
pub use self::placement::Placement;
pub use self::record::{RecordIdentifier, Records};
pub use self::resolution::{DropReason, Dropped, Merge, Rejection, Resolution, Resolved};
pub use self::resolver::Resolver;
pub use self::rules::Rules;

#[cfg(test)]
pub(crate) mod tests;
