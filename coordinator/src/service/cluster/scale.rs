//! Declares the cluster's size, and reports how far the cluster is from it.
//!
//! The leader's membership task does the removals, so they continue without a client.

use std::collections::BTreeSet;

use tagma_core::{
    ErrorKind, LogIndex, NodeId,
    catalog::{Catalog, ClusterSize, Command, Placer, ScalingChange, Seen, pod_ordinal},
};

use super::{added_shards, auto_join::RaftView, status::ClusterService};
use crate::{
    error::{Error, Result},
    raft::MemberState,
};

/// How far the cluster is from its declared size.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ScaleProgress {
    /// An index at which `size` is in effect.
    pub(crate) index: LogIndex,
    pub(crate) size: ClusterSize,
    pub(crate) shards: u16,
    /// The number of declared shards that do not exist yet.
    pub(crate) pending_shards: u16,
    /// Describes a surplus node that has not been removed yet.
    pub(crate) pending_removal: Option<String>,
    /// Describes shards that are being added, a missing node, or shards that are still moving.
    pub(crate) pending_growth: Option<String>,
}

impl ClusterService {
    /// Declares the given numbers of coordinators, workers and shards, and returns the progress.
    /// Leader only.
    ///
    /// # Errors
    /// Invalid for a number that is out of range; Unavailable while a voter's ordinal is unknown;
    /// any error of the Raft proposal.
    pub(crate) async fn scale(
        &self,
        change: ClusterSize,
        shards: Option<u32>,
    ) -> Result<ScaleProgress> {
        self.context.cluster()?;
        // A deposed leader must not report that the surplus pods can be deleted.
        self.context.read_index().await?;
        let before = self.context.catalog();
        if let Some(count) = shards {
            before.check_shard_count(count)?;
        }
        if before.size.with(change) != before.size {
            if change.coordinators.is_some_and(|count| count > 0) {
                check_ordinals(&before, &self.context.raft.members())?;
            }
            let declare = Command::Scale(ScalingChange::DeclareSize(change));
            self.take(declare).await?;
        }
        if let Some(count) = shards {
            added_shards::declare(&self.context, count).await?;
        }
        let catalog = self.context.catalog();
        let raft = RaftView::new(&self.context.raft);
        let seen = self.context.served.seen(&catalog);
        let pending_growth = (catalog.pending_shards() > 0)
            .then(|| added_shards::progress(&self.context, catalog.shard_count()))
            .or_else(|| missing_coordinator(&catalog, &raft.members))
            .or_else(|| missing_worker(&catalog, &seen.live))
            .or_else(|| self.unsettled_shards(&catalog, &seen));
        Ok(ScaleProgress {
            index: catalog.applied,
            size: catalog.size,
            shards: catalog.shard_count(),
            pending_shards: catalog.pending_shards(),
            pending_removal: surplus_coordinator(&catalog, &raft)
                .or_else(|| self.surplus_worker(&catalog)),
            pending_growth,
        })
    }

    fn surplus_worker(&self, catalog: &Catalog) -> Option<String> {
        let (id, worker) = catalog.surplus_workers().next()?;
        let held = catalog.shards.values().filter(|shard| shard.is_held_by(id));
        let (name, held) = (&worker.name, held.count());
        Some(if held == 0 {
            format!("removing worker {name}")
        } else if self.context.served.takers(catalog, id) == 0 {
            format!("worker {name} holds {held} shards, and no other worker is available for them")
        } else {
            format!("draining worker {name}, which holds {held} shards")
        })
    }

    fn unsettled_shards(&self, catalog: &Catalog, seen: &Seen) -> Option<String> {
        if !Placer::default().is_settled(catalog, seen) {
            return Some("waiting for shards to be placed".to_owned());
        }
        let are_served = catalog.shards.iter().all(|(shard, assignment)| {
            let is_open = |holder| self.context.served.progress(*shard, holder).is_some();
            assignment.holders().all(is_open)
        });
        let is_pending = !are_served || !seen.stuck.is_empty();
        is_pending.then(|| "waiting for workers to catch up with their shards".to_owned())
    }
}

/// Requires the pod ordinal of every voter. Without it, a surplus pod could be deleted while it
/// still votes.
fn check_ordinals(catalog: &Catalog, members: &[MemberState]) -> Result<()> {
    let unknown = members.iter().find(|member| {
        let known = catalog.coordinators.get(&member.node);
        !known.is_some_and(|known| known.ordinal.is_some() || known.learner || known.removed)
    });
    let Some(member) = unknown else {
        return Ok(());
    };
    let message = format!(
        "coordinator {} has not reported a pod ordinal: to declare the number of coordinators, \
         start all of them with --auto-join",
        member.node
    );
    Err(Error::new(ErrorKind::Unavailable, message))
}

fn surplus_coordinator(catalog: &Catalog, raft: &RaftView) -> Option<String> {
    let (node, _) = catalog.coordinators.iter().find(|(node, known)| {
        catalog.is_surplus(known) && (!known.removed || raft.needed.contains(*node))
    })?;
    let mut unreachable = raft.members.iter().filter(|member| {
        let known = catalog.coordinators.get(&member.node);
        let stays = known.is_some_and(|known| !known.removed && !catalog.is_surplus(known));
        stays && member.votes && raft.lost.contains(&member.node)
    });
    Some(match unreachable.next() {
        Some(other) => format!(
            "removing coordinator {node} when the others have a quorum without it; coordinator {} \
             is not responding",
            other.node
        ),
        None => format!("removing coordinator {node}"),
    })
}

fn missing_coordinator(catalog: &Catalog, members: &[MemberState]) -> Option<String> {
    let present = members.iter().filter_map(|member| {
        let known = catalog.coordinators.get(&member.node)?;
        let is_present = member.is_alive() && !known.removed && (member.votes || known.learner);
        known.ordinal.filter(|_| is_present)
    });
    let ordinal = first_missing(catalog.size.coordinators?, &present.collect())?;
    Some(format!(
        "waiting for the coordinator with ordinal {ordinal}"
    ))
}

fn missing_worker(catalog: &Catalog, live: &BTreeSet<NodeId>) -> Option<String> {
    let present = live
        .iter()
        .filter_map(|id| pod_ordinal(&catalog.worker(*id)?.name));
    let ordinal = first_missing(catalog.size.workers?, &present.collect())?;
    Some(format!("waiting for the worker with ordinal {ordinal}"))
}

fn first_missing(count: u32, present: &BTreeSet<u32>) -> Option<u32> {
    (0..count).find(|ordinal| !present.contains(ordinal))
}
