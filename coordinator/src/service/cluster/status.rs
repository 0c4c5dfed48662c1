//! The cluster's status, and operator commands: drain or remove a worker, set the replication
//! factor, skip a corrupt journal entry.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    ErrorKind, LogIndex, NodeId, ShardId,
    catalog::{
        Assignment, Catalog, ClusterSize, Command, RuleCounts, SkipEntry, Worker, WorkerState,
    },
};

use super::jobs::{JobStatus, JobStatuses};
use crate::{
    error::{Error, Result},
    journal::without_rows,
    proposal::propose_accepted,
    raft::MemberState,
    served::Progress,
    service::Context,
};

/// Reports the cluster's status, and runs operator commands.
#[derive(Clone)]
pub(crate) struct ClusterService {
    pub(super) context: Context,
}

/// The role name of a coordinator in [`NodeStatus`].
pub(crate) const COORDINATOR: &str = "coordinator";

/// The cluster's nodes, shards, indexes and settings, as one coordinator sees them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ClusterStatus {
    pub(crate) cluster_id: String,
    pub(crate) zone: String,
    pub(crate) can_change_zone: bool,
    /// Whether an admin has set the zone since the first start.
    pub(crate) is_zone_chosen: bool,
    pub(crate) applied: LogIndex,
    pub(crate) served: LogIndex,
    pub(crate) floor: LogIndex,
    pub(crate) term: u64,
    pub(crate) leader: Option<(u64, String)>,
    pub(crate) node: u64,
    pub(crate) nodes: Vec<NodeStatus>,
    pub(crate) shards: Vec<ShardStatus>,
    pub(crate) people_created: u64,
    /// The number of merges whose rows have not moved to the survivor yet.
    pub(crate) pending_merges: u64,
    /// The number of unmerges whose rows have not all moved back yet.
    pub(crate) pending_unmerges: u64,
    pub(crate) rules: RuleCounts,
    /// The cluster's feature level.
    pub(crate) feature_level: u32,
    /// How many workers are to hold each shard.
    pub(crate) replication: usize,
    /// The declared number of coordinators and workers.
    pub(crate) size: ClusterSize,
    /// The leader's jobs by name; empty on a follower.
    pub(crate) jobs: BTreeMap<&'static str, JobStatus>,
}

/// The status of a coordinator or worker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NodeStatus {
    pub(crate) id: u64,
    pub(crate) role: &'static str,
    pub(crate) name: String,
    pub(crate) address: String,
    pub(crate) alive: bool,
    /// Why its health checks fail, if they do.
    pub(crate) fault: Option<String>,
    /// A coordinator's Raft role: `voter`, `learner` or `joining`; empty for workers.
    pub(crate) membership: &'static str,
    /// A coordinator's last log index, as far as this node knows.
    pub(crate) last: LogIndex,
    /// The highest feature level that a coordinator supports, if this node knows it.
    pub(crate) feature_level: Option<u32>,
    /// A worker's failure domain; empty: not specified.
    pub(crate) zone: String,
    /// A worker's weight in shard placement, relative to other workers.
    pub(crate) capacity: u32,
    /// Whether a worker's shards are being moved to other workers.
    pub(crate) is_draining: bool,
    /// A coordinator's pod ordinal, if it runs with `--auto-join`.
    pub(crate) ordinal: Option<u32>,
}

/// The status of a shard.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ShardStatus {
    pub(crate) shard: ShardId,
    pub(crate) owner: Option<u64>,
    pub(crate) epoch: u64,
    pub(crate) applied: LogIndex,
    pub(crate) flushed: LogIndex,
    pub(crate) people: u64,
    /// Why it is stalled, if it is.
    pub(crate) stopped: Option<String>,
    /// The workers that serve it, owner first, each with its applied index; 0 without a report.
    pub(crate) holders: Vec<(NodeId, LogIndex)>,
}

/// How far a worker is drained.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Drained {
    /// The log index at which this state was observed or committed.
    pub(crate) index: LogIndex,
    /// The number of shards that it still holds, or that no other worker is ready to serve.
    pub(crate) shards_left: usize,
    /// Whether another worker can take over its shards.
    pub(crate) has_takers: bool,
}

impl ClusterService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// The cluster as this node sees it.
    ///
    /// # Errors
    /// Unavailable before the cluster has been created.
    pub(crate) fn status(&self) -> Result<ClusterStatus> {
        let cluster = self.context.cluster()?;
        let catalog = self.context.catalog();
        let leadership = self.context.raft.leadership().borrow().clone();
        let served = *self.context.served.watch().borrow();
        Ok(ClusterStatus {
            cluster_id: cluster.cluster_id,
            zone: cluster.zone,
            can_change_zone: catalog.can_change_zone(),
            is_zone_chosen: !catalog.earlier_zones.is_empty(),
            applied: catalog.applied,
            served,
            floor: catalog.floor,
            term: leadership.term.0,
            leader: leadership.leader,
            node: self.context.node,
            nodes: self.nodes(),
            shards: self.shards(),
            people_created: catalog.people.created,
            pending_merges: catalog.pending_merges.len() as u64,
            pending_unmerges: catalog.pending_unmerges.len() as u64,
            rules: catalog.rules,
            feature_level: catalog.level,
            replication: catalog.holders_wanted(),
            size: catalog.size,
            jobs: JobStatuses::read(&self.context),
        })
    }

    /// Starts moving a worker's shards to other workers, or stops that with `undo`. Returns the
    /// progress. Leader only.
    ///
    /// # Errors
    /// NotFound; any error of the Raft proposal.
    pub(crate) async fn drain(&self, name: &str, undo: bool) -> Result<Drained> {
        self.context.leads().await;
        let catalog = self.context.catalog();
        let (node, worker) = worker_named(&catalog, name)?;
        let mut index = catalog.applied;
        if worker.state.is_member() != undo {
            let command = Command::DrainWorker {
                worker: node,
                draining: !undo,
            };
            index = self.take(command).await?;
        }
        let catalog = self.context.catalog();
        let left = match undo {
            true => 0,
            false => self.held_by_it_alone(&catalog, node),
        };
        Ok(Drained {
            index,
            shards_left: left,
            has_takers: self.context.served.takers(&catalog, node) > 0,
        })
    }

    /// Counts the shards that `node` holds, or that no other worker is ready to serve.
    fn held_by_it_alone(&self, catalog: &Catalog, node: NodeId) -> usize {
        let seen = self.context.served.seen(catalog);
        let is_left = |(shard, now): &(&ShardId, &Assignment)| {
            let mut others = now.holders().filter(|holder| *holder != node);
            let is_safe = others.any(|holder| seen.ready.contains(&(**shard, holder)));
            now.is_held_by(node) || !is_safe
        };
        catalog.shards.iter().filter(is_left).count()
    }

    /// Removes a worker permanently, and returns the entry's index. Leader only.
    ///
    /// # Errors
    /// NotFound; Conflict while the worker holds shards; any error of the Raft proposal.
    pub(crate) async fn remove_worker(&self, name: &str) -> Result<LogIndex> {
        self.context.leads().await;
        let catalog = self.context.catalog();
        if catalog.check_worker_name(name).is_err() {
            // The worker is already removed, so a repeated request succeeds.
            return Ok(catalog.applied);
        }
        let (worker, _) = worker_named(&catalog, name)?;
        self.take(Command::RemoveWorker { worker }).await
    }

    /// Sets how many workers hold each shard, and returns the entry's index. Leader only.
    ///
    /// # Errors
    /// Invalid for 0; any error of the Raft proposal.
    pub(crate) async fn set_replication(&self, holders: u16) -> Result<LogIndex> {
        self.take(Command::SetReplication { holders }).await
    }

    /// Lets the shards that are stalled at a corrupt journal entry continue without its rows.
    /// Returns the index from which they do, and those shards. Leader only.
    ///
    /// # Errors
    /// NotFound; Conflict if no shard is stalled at the entry, or it does more than add rows;
    /// Corrupt if no part of it can be read; any error of the Raft proposal.
    pub(crate) async fn skip(&self, entry: LogIndex) -> Result<(LogIndex, Vec<ShardId>)> {
        self.context.leads().await;
        let catalog = self.context.catalog();
        let damaged = catalog.journal.get(&entry).ok_or_else(|| {
            let message = format!("journal entry {entry} does not exist or is no longer needed");
            Error::new(ErrorKind::NotFound, message)
        })?;
        let shards = damaged.sections.iter().map(|(shard, _)| *shard);
        let shards = shards.filter(|shard| self.stands_before(&catalog, *shard, entry));
        let shards: Vec<ShardId> = shards.collect();
        if shards.is_empty() {
            if let Some(known) = catalog.skipped.get(&entry) {
                // The entry is already skipped, so a repeated request succeeds.
                let shards = known.instead.iter().map(|(shard, _)| *shard);
                return Ok((catalog.applied, shards.collect()));
            }
            let message =
                format!("no shard is stalled at entry {entry}: see `tagma cluster status`");
            return Err(Error::new(ErrorKind::Conflict, message));
        }
        let instead = without_rows(&self.context.journal, damaged, &shards).await?;
        let skip = Command::SkipEntry(SkipEntry { entry, instead });
        Ok((self.take(skip).await?, shards))
    }

    /// Clears the warning about a skipped entry, once its rows are reloaded or not needed. Returns
    /// the index of the new entry. Leader only.
    ///
    /// # Errors
    /// NotFound; any error of the Raft proposal.
    pub(crate) async fn settle_skipped(&self, entry: LogIndex) -> Result<LogIndex> {
        self.context.leads().await;
        self.take(Command::SettleSkipped { entry }).await
    }

    /// Whether a holder of the shard is stalled at `entry`, and no holder has applied it. One that
    /// has applied it will flush its rows, and the others can then read them from the store.
    fn stands_before(&self, catalog: &Catalog, shard: ShardId, entry: LogIndex) -> bool {
        let holders = catalog.shards.get(&shard).into_iter();
        let holders = holders.flat_map(Assignment::holders);
        let told = holders.filter_map(|holder| self.context.served.progress(shard, holder));
        let told: Vec<Progress> = told.collect();
        let stands = |one: &Progress| one.stopped.is_some() && one.applied.next() == entry;
        told.iter().any(stands) && told.iter().all(|one| one.applied < entry)
    }

    /// Commits an operator's command, and returns the entry's index.
    pub(super) async fn take(&self, command: Command) -> Result<LogIndex> {
        let applied = propose_accepted(&self.context.raft, command, None).await?;
        Ok(applied.index)
    }

    fn nodes(&self) -> Vec<NodeStatus> {
        let catalog = self.context.catalog();
        let members = self.context.raft.members();
        let present: BTreeSet<u64> = members.iter().map(|member| member.node).collect();
        let coordinators = members.into_iter().map(|member| self.coordinator(member));
        let joining = catalog.coordinators.iter();
        let joining = joining.filter(|(id, known)| !known.removed && !present.contains(*id));
        let joining = joining.map(|(id, known)| NodeStatus {
            id: *id,
            role: COORDINATOR,
            name: coordinator_name(*id, &known.address, known.ordinal),
            address: known.address.clone(),
            alive: false,
            fault: None,
            membership: "joining",
            last: LogIndex::ZERO,
            feature_level: None,
            zone: String::new(),
            capacity: 0,
            is_draining: false,
            ordinal: known.ordinal,
        });
        let live = self.context.served.live_workers();
        let workers = catalog.workers.iter();
        let workers = workers.filter(|(_, worker)| worker.state != WorkerState::Removed);
        let workers = workers.map(|(id, worker)| NodeStatus {
            id: id.0,
            role: "worker",
            name: worker.name.clone(),
            address: worker.address.clone(),
            alive: live.contains(id),
            fault: self.context.served.fault(*id),
            membership: "",
            last: LogIndex::ZERO,
            feature_level: None,
            zone: worker.zone.clone(),
            capacity: worker.capacity,
            is_draining: worker.state == WorkerState::Draining,
            ordinal: None,
        });
        coordinators.chain(joining).chain(workers).collect()
    }

    /// The status of a coordinator as this node sees it. A follower has contact only with the
    /// leader.
    fn coordinator(&self, member: MemberState) -> NodeStatus {
        let leadership = self.context.raft.leadership().borrow().clone();
        let leads = leadership.leader.is_some_and(|(id, _)| id == member.node);
        let heard = MemberState {
            silence: match leads && member.node != self.context.node {
                true => self.context.raft.leader_silence(),
                false => member.silence,
            },
            ..member
        };
        let catalog = self.context.catalog();
        let known = catalog.coordinators.get(&heard.node);
        let ordinal = known.and_then(|known| known.ordinal);
        NodeStatus {
            id: heard.node,
            role: COORDINATOR,
            name: coordinator_name(heard.node, &heard.address, ordinal),
            alive: heard.is_alive(),
            fault: self.context.raft.health_of(heard.node).fault,
            membership: if heard.votes { "voter" } else { "learner" },
            last: heard.last.unwrap_or_default(),
            feature_level: heard.introduction.map(|told| told.feature_level),
            address: heard.address,
            zone: String::new(),
            capacity: 0,
            is_draining: false,
            ordinal,
        }
    }

    fn shards(&self) -> Vec<ShardStatus> {
        let catalog = self.context.catalog();
        let shards = catalog.shards.iter().map(|(shard, assignment)| {
            let progress = |holder| self.context.served.progress(*shard, holder);
            let current = assignment.owner.and_then(progress);
            let holders = assignment.holders().map(|holder| {
                let applied = progress(holder).map_or(LogIndex::ZERO, |p| p.applied);
                (holder, applied)
            });
            let slot = usize::from(shard.get()) - 1;
            ShardStatus {
                shard: *shard,
                owner: assignment.owner.map(|owner| owner.0),
                epoch: assignment.epoch.0,
                applied: current.as_ref().map_or(LogIndex::ZERO, |p| p.applied),
                flushed: catalog.flushed(*shard),
                people: catalog
                    .people
                    .next_ordinal
                    .get(slot)
                    .copied()
                    .unwrap_or(0)
                    .into(),
                stopped: current.and_then(|p| p.stopped),
                holders: holders.collect(),
            }
        });
        shards.collect()
    }
}

/// A coordinator's display name: its pod's name, which is the first label of its host name, or else
/// `coordinator-ID`.
fn coordinator_name(id: u64, address: &str, ordinal: Option<u32>) -> String {
    let host = address.split_once("://").map_or(address, |(_, host)| host);
    let label = host.split(['.', ':']).next().unwrap_or_default();
    if ordinal.is_some_and(|ordinal| label.ends_with(&format!("-{ordinal}"))) {
        label.to_owned()
    } else {
        format!("coordinator-{id}")
    }
}

fn worker_named<'a>(catalog: &'a Catalog, name: &str) -> Result<(NodeId, &'a Worker)> {
    catalog.worker_named(name).ok_or_else(|| {
        let message = format!("worker `{name}` does not exist: see `tagma cluster status`");
        Error::new(ErrorKind::NotFound, message)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_coordinator_in_a_pod_has_the_name_of_the_pod() {
        let pod = "https://shop-coordinator-1.shop-coordinator.ns.svc.cluster.local:7710";
        assert_eq!(coordinator_name(7, pod, Some(1)), "shop-coordinator-1");
        assert_eq!(coordinator_name(7, pod, None), "coordinator-7");
        let by_address = "http://127.0.0.1:7710";
        assert_eq!(coordinator_name(2, by_address, Some(1)), "coordinator-2");
    }
}
