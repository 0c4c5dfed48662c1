//! The status that coordinators report in their responses to the leader.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tagma_core::LogIndex;
use tagma_store::NodeHealth;

/// What a coordinator reports about itself.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Introduction {
    /// The newest feature level that it supports.
    pub feature_level: u32,
    /// The random number that identifies its data directory; 0 if not reported.
    pub incarnation: u64,
    /// Its Raft files hold no bytes of entries up to this index; see
    /// [`crate::raft::RaftNode::scrub`].
    pub scrubbed: LogIndex,
}

/// The latest status of each node, by node ID.
#[derive(Debug, Default)]
pub(crate) struct PeerStatus {
    nodes: Mutex<BTreeMap<u64, Introduction>>,
    /// The health that each node reported last, this node included.
    health: Mutex<BTreeMap<u64, NodeHealth>>,
}

impl PeerStatus {
    pub(crate) fn note_health(&self, node: u64, health: NodeHealth) {
        self.health.lock().insert(node, health);
    }

    /// The health that a node reported last.
    pub(crate) fn health(&self, node: u64) -> NodeHealth {
        self.health.lock().get(&node).cloned().unwrap_or_default()
    }

    /// Records the status that a node reported.
    pub(crate) fn note(&self, node: u64, introduction: Introduction) {
        self.nodes.lock().insert(node, introduction);
    }

    /// A node's latest status; `None` if it has reported none since this process started.
    pub(crate) fn by(&self, node: u64) -> Option<Introduction> {
        self.nodes.lock().get(&node).copied()
    }
}
