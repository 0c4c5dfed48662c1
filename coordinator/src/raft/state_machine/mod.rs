//! Raft's state machine: applies committed entries to the catalog, publishes the results and builds
//! snapshots.
//!
//! Owns the live catalog. Must not do IO while applying; snapshots are encoded and written on the
//! blocking pool.

mod builder;
mod feed;
mod machine;
mod published;

pub use self::feed::{AppliedEntry, Feed, FeedEvent};
pub(crate) use self::machine::StateMachine;
pub(crate) use self::published::{Position, Published};

#[cfg(test)]
mod tests;
