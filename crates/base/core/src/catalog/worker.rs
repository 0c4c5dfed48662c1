//! Workers, and the assignment of shards to them.

use serde::{Deserialize, Serialize};

use super::objects::ManifestRef;
use crate::id::{LogIndex, NodeId, ShardEpoch, ShardId};

/// A worker process.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Worker {
    /// The worker's name, which stays the same across restarts.
    pub name: String,
    /// Where coordinators reach it.
    pub address: String,
    /// Its failure domain, such as a rack or a data centre; empty if not given.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub zone: String,
    /// Its capacity for shards relative to other workers, at least 1.
    #[serde(default = "one", skip_serializing_if = "is_one")]
    pub capacity: u32,
    /// Its membership state.
    #[serde(default, skip_serializing_if = "WorkerState::is_member")]
    pub state: WorkerState,
}

/// The membership state of a worker.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum WorkerState {
    /// It is eligible for shards.
    #[default]
    Member,
    /// It gets no new shards, and its current ones move to other workers.
    Draining,
    /// It was permanently removed from the cluster.
    Removed,
}

impl WorkerState {
    /// Whether the worker is eligible for shards.
    pub fn is_member(&self) -> bool {
        *self == Self::Member
    }
}

/// The holders and the manifest of a shard.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assignment {
    /// The only worker that writes the shard's files; `None` until the shard is first placed.
    pub owner: Option<NodeId>,
    /// The other workers that serve the shard.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replicas: Vec<NodeId>,
    /// The ownership epoch. It increases when the owner changes, or when holders must reopen the
    /// shard.
    pub epoch: ShardEpoch,
    /// The index of the entry that last changed the holders or the epoch.
    pub since: LogIndex,
    /// The current manifest.
    pub manifest: Option<ManifestRef>,
}

impl Assignment {
    /// All workers that serve the shard, owner first.
    pub fn holders(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.owner.into_iter().chain(self.replicas.iter().copied())
    }

    /// Whether `worker` serves the shard.
    pub fn is_held_by(&self, worker: NodeId) -> bool {
        self.holders().any(|holder| holder == worker)
    }
}

/// The default capacity of a worker.
pub(super) fn one() -> u32 {
    1
}

/// Whether a capacity is the default, which is not serialized so that the encoding stays as it was.
pub(super) fn is_one(capacity: &u32) -> bool {
    *capacity == 1
}

/// A new placement of one shard.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardPlacement {
    /// The shard.
    pub shard: ShardId,
    /// The only worker that writes the shard's files.
    pub owner: NodeId,
    /// The other workers that serve the shard.
    pub replicas: Vec<NodeId>,
    /// The index of the placement that the proposer saw. The shard is skipped if that has changed.
    pub seen: LogIndex,
}
