//! The handle on a running node.
//!
//! Owns start and stop, proposals, leadership, reads. The consensus runs on a runtime of its own,
//! so that queries and loads never delay a heartbeat.

mod begin;
mod contact;
mod entries;
mod handle;
mod leadership;
mod members;
mod probe;
mod propose;
mod read;
mod runtime;
mod scrub;
#[cfg(test)]
mod simulated;
mod start;
mod term_check;

pub use self::handle::RaftNode;
pub use self::leadership::Leadership;
pub use self::members::MemberState;
pub use self::propose::{Applied, ProposeError, Submitted};
#[cfg(test)]
pub(crate) use self::tests::harness::Cluster as TestCluster;

#[cfg(test)]
mod tests;
