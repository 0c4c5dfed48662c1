//! Raft consensus among coordinators: the log, the catalog built from it, and calls between nodes.
//!
//! The only folder that uses openraft. The rest of the coordinator uses [`RaftNode`] to propose
//! entries, read the catalog, subscribe to applied entries and find the leader. This module must
//! not interpret an entry, except by calling the catalog's `apply`.
//!
//! - `codec`: the encoding of everything stored and sent;
//! - `log_store`: the files of the log, the snapshots and the node identity;
//! - `state_machine`: the catalog, its snapshots and the feed of applied entries;
//! - `network`: the calls between coordinators;
//! - `node`: [`RaftNode`], the handle on a running node.

mod blocking;
mod codec;
mod error;
mod log_store;
mod network;
mod node;
mod settings;
#[cfg(test)]
mod simulated;
mod state_machine;
mod types;

pub use self::error::{Error, Result};
pub use self::log_store::NodeIdentity;
pub use self::network::{Introduction, RaftCalls, RaftServer};
#[cfg(test)]
pub(crate) use self::node::TestCluster;
pub use self::node::{Applied, Leadership, MemberState, ProposeError, RaftNode, Submitted};
pub use self::settings::RaftSettings;
#[cfg(test)]
pub(crate) use self::simulated::{Disk, read_frame};
pub use self::state_machine::{AppliedEntry, Feed, FeedEvent};
