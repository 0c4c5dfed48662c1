//! The declared size of a cluster whose nodes are the pods of StatefulSets.
//!
//! A pod is identified by its ordinal, the number at the end of its name. An ordinal outlives the
//! members that hold it, while a node ID is never reused. A member whose ordinal is not below the
//! declared size is *surplus*: the leader removes it, and its pod is not admitted again.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{
    added_shards::AddShards,
    coordinator::Coordinator,
    membership::{Member, Membership},
    state::Catalog,
    worker::{Worker, WorkerState},
};
use crate::id::NodeId;

/// The number of nodes of each role that the cluster should have.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterSize {
    /// Number of coordinators, at least 1; `None`: not declared.
    pub coordinators: Option<u32>,
    /// Number of workers, at least 1; `None`: not declared.
    pub workers: Option<u32>,
}

impl ClusterSize {
    /// Whether neither number is declared.
    pub fn is_undeclared(&self) -> bool {
        *self == Self::default()
    }

    /// This size, overridden by the numbers that `change` declares.
    #[must_use]
    pub fn with(self, change: Self) -> Self {
        Self {
            coordinators: change.coordinators.or(self.coordinators),
            workers: change.workers.or(self.workers),
        }
    }

    /// Whether the coordinator pod with this ordinal is surplus.
    pub fn excludes_coordinator(&self, ordinal: u32) -> bool {
        self.coordinators.is_some_and(|count| ordinal >= count)
    }

    /// Whether the worker with this name is surplus. A name without an ordinal never is.
    pub fn excludes_worker(&self, name: &str) -> bool {
        let both = pod_ordinal(name).zip(self.workers);
        both.is_some_and(|(ordinal, count)| ordinal >= count)
    }
}

/// A change of the declared size, of the shards, or of the member that holds an ordinal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ScalingChange {
    /// Declares the numbers that are given and keeps the other. Workers that become surplus start
    /// draining, and workers that are no longer surplus stop.
    DeclareSize(ClusterSize),
    /// Records the ordinal of a coordinator that is already a member.
    SetOrdinal {
        /// The coordinator's node ID.
        node: u64,
        /// The ordinal of its pod.
        ordinal: u32,
    },
    /// Admits a coordinator pod with an empty data directory as a new member.
    AdmitCoordinator(AdmitCoordinator),
    /// Registers a worker like `RegisterWorker`, except that the name of a removed worker is
    /// accepted and gets a new node ID.
    ReadmitWorker(Worker),
    /// Declares the number of shards. The journal is not truncated until all have been added.
    DeclareShards(u16),
    /// Adds declared shards.
    AddShards(AddShards),
}

/// A coordinator pod to admit as a new member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdmitCoordinator {
    /// Its node ID. The entry is rejected unless it is higher than every known ID, so only one of
    /// two concurrent admissions succeeds.
    pub node: u64,
    /// The ordinal of its pod.
    pub ordinal: u32,
    /// The URL at which other nodes reach it.
    pub address: String,
    /// The random ID of its data directory, never 0.
    pub incarnation: u64,
    /// The unreachable members with its ordinal or address, in ascending order. It replaces the
    /// first once it has caught up. The others are earlier replacements that never completed, and
    /// are removed immediately.
    pub predecessors: Vec<u64>,
}

/// The ordinal in the name of a StatefulSet's pod: 2 for `tagma-worker-2`.
pub fn pod_ordinal(name: &str) -> Option<u32> {
    let (set, ordinal) = name.rsplit_once('-')?;
    let is_pod_name = !set.is_empty() && ordinal.bytes().all(|byte| byte.is_ascii_digit());
    ordinal.parse().ok().filter(|_| is_pod_name)
}

impl Catalog {
    /// Whether a coordinator's pod ordinal is outside the declared size.
    pub fn is_surplus(&self, coordinator: &Coordinator) -> bool {
        let ordinal = coordinator.ordinal;
        ordinal.is_some_and(|ordinal| self.size.excludes_coordinator(ordinal))
    }

    /// The surplus coordinator that `leader` removes next, if one can go without losing the quorum.
    ///
    /// Non-voters and unreachable voters go first, because removing them cannot weaken the quorum.
    /// The leader goes last, so that leadership is transferred at most once.
    pub fn next_surplus_coordinator(&self, membership: &Membership, leader: u64) -> Option<u64> {
        let known = |member: &Member| self.coordinators.get(&member.node);
        let mut members = membership.members.iter();
        let is_removing = members.any(|member| known(member).is_some_and(|known| known.removed));
        if is_removing || membership.is_joint {
            return None;
        }
        let members = membership.members.iter();
        let surplus = members.filter(|member| known(member).is_some_and(|c| self.is_surplus(c)));
        surplus
            .filter(|member| !member.votes || membership.can_lose(member.node))
            .min_by_key(|member| (member.votes, member.alive, member.node == leader))
            .map(|member| member.node)
    }

    /// The workers whose pod ordinal is outside the declared size, and that are not removed yet.
    pub fn surplus_workers(&self) -> impl Iterator<Item = (NodeId, &Worker)> {
        let workers = self.workers.iter().map(|(id, worker)| (*id, worker));
        workers.filter(|(_, worker)| {
            worker.state != WorkerState::Removed && self.size.excludes_worker(&worker.name)
        })
    }

    /// A surplus worker that holds no shards and can be removed.
    pub fn next_surplus_worker(&self) -> Option<NodeId> {
        let mut surplus = self.surplus_workers().map(|(id, _)| id);
        surplus.find(|id| !self.shards.values().any(|shard| shard.is_held_by(*id)))
    }

    /// The coordinators, other than removed ones, that have this ordinal or this address.
    pub fn coordinators_of_pod(&self, ordinal: u32, address: &str) -> BTreeSet<u64> {
        let current = self.coordinators.iter().filter(|(_, known)| !known.removed);
        current
            .filter(|(_, known)| known.ordinal == Some(ordinal) || known.address == address)
            .map(|(node, _)| *node)
            .collect()
    }
}
