//! The calls that workers make: registration, heartbeats and manifest commits.

use std::time::Duration;

use tagma_core::{
    ErrorKind, LogIndex, NodeId, ShardEpoch, ShardId,
    catalog::{
        Assignment, Command, CommitManifest, Outcome, ScalingChange, WORKER_FORMATS_LEVEL, Worker,
        WorkerState,
    },
    schema::Name,
};
pub(crate) use tagma_store::NodeHealth;
use tagma_tag_health::{TagHealthState, most_used_tags};

use super::{integrity::Integrity, log_purge};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    journal::OverdueEntries,
    proposal::propose_accepted,
    served::Progress,
    service::{Context, host::NodeHost},
};

/// How long a registration waits for the list of the most used tags.
const PRELOAD_TIMEOUT: Duration = Duration::from_secs(1);

/// Handles the registrations, heartbeats and manifest commits of workers.
#[derive(Clone)]
pub(crate) struct RegistryService {
    context: Context,
}

/// A worker's registration request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct WorkerRegistration {
    /// The worker's name, which stays the same across restarts.
    pub(crate) name: String,
    /// Where coordinators reach it.
    pub(crate) address: String,
    /// Its failure domain, such as a rack or an availability zone; empty: not specified.
    pub(crate) zone: String,
    /// Its weight in shard placement, relative to other workers; at least 1.
    pub(crate) capacity: u32,
    /// Whether the name of a removed worker gets a new node ID instead of being rejected.
    pub(crate) auto_join: bool,
    /// Highest feature level that it supports; 0 from a version that does not report it.
    pub(crate) feature_level: u32,
}

/// A worker's periodic report.
#[derive(Debug, Clone)]
pub(crate) struct WorkerHeartbeat {
    /// The worker.
    pub(crate) node: NodeId,
    /// Whether it is about to stop.
    pub(crate) is_leaving: bool,
    /// Whether a removal is reported by [`Ownership::is_removed`] instead of an error.
    pub(crate) auto_join: bool,
    /// Highest feature level that it supports; 0 from a version that does not report it.
    pub(crate) feature_level: u32,
    /// The result of its health checks.
    pub(crate) health: NodeHealth,
    /// The last [`Ownership::purge`] that it has applied to its disk cache; `None`: it has no
    /// cache.
    pub(crate) cache_purged: Option<LogIndex>,
    /// The shards that it holds, with the progress of each.
    pub(crate) shards: Vec<(ShardId, Progress)>,
}

/// An assigned shard: its ID, its epoch, the key of its manifest, and the manifest's flushed index.
pub(crate) type AssignedShard = (ShardId, ShardEpoch, Option<String>, LogIndex);

/// The response to a heartbeat: the worker's shards, and the cluster state that it needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Ownership {
    /// The catalog index that this response reflects.
    pub(crate) applied: LogIndex,
    /// Oldest index that must stay readable.
    pub(crate) oldest_kept: LogIndex,
    /// Dead letters that arrived up to this index have expired at every readable index.
    pub(crate) letters_expired: LogIndex,
    /// Whether a backup is being made, so that no object may be deleted.
    pub(crate) keep_objects: bool,
    /// Time since this coordinator's last contact with a leader; `None`: it has had none.
    pub(crate) leader_silence: Option<Duration>,
    /// Shards that it owns.
    pub(crate) owned: Vec<AssignedShard>,
    /// Shards of which it is a replica.
    pub(crate) replicas: Vec<AssignedShard>,
    /// The number of other workers that could take over its shards.
    pub(crate) takers: usize,
    /// Whether its node ID was removed.
    pub(crate) is_removed: bool,
    /// The index that its shards should flush so that the journal can be truncated, or 0.
    pub(crate) flush_through: LogIndex,
    /// The index since which the worker has been the only holder of the shards that it owns; 0 if
    /// one has a replica.
    pub(crate) sole_holder_since: LogIndex,
    /// The entry that started the last purge of logs and caches, which follows the deletion of
    /// erased objects; 0: none.
    pub(crate) purge: LogIndex,
}

impl RegistryService {
    /// Adds the number of requests that read `tag`, as counted by another coordinator.
    pub(crate) fn add_tag_usage(&self, tag: Name, requests: u64) {
        let state = self.context.state::<TagHealthState>();
        state.usage.add(tag, requests);
    }

    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// Registers a worker, and returns its node ID and the cluster's ID.
    ///
    /// # Errors
    /// Invalid for a worker that was removed, is outside the declared size or is too old for the
    /// feature level; any error of the Raft proposal.
    pub(crate) async fn register(&self, worker: WorkerRegistration) -> Result<(NodeId, String)> {
        let cluster = self.context.cluster()?;
        let catalog = self.context.catalog();
        check_worker_level(catalog.level, worker.feature_level)?;
        let known = catalog.worker_named(&worker.name).filter(|(_, known)| {
            known.address == worker.address
                && known.zone == worker.zone
                && known.capacity == worker.capacity
        });
        if let Some((id, _)) = known {
            return Ok((id, cluster.cluster_id));
        }
        // A removed worker retries forever, so reject it here, without a log entry per attempt.
        catalog.check_worker_ordinal(&worker.name)?;
        let command = match catalog.check_worker_name(&worker.name) {
            Ok(()) => Command::RegisterWorker {
                name: worker.name,
                address: worker.address,
                zone: worker.zone,
                capacity: worker.capacity,
            },
            Err(_) if worker.auto_join => Command::Scale(ScalingChange::ReadmitWorker(Worker {
                name: worker.name,
                address: worker.address,
                zone: worker.zone,
                capacity: worker.capacity,
                state: WorkerState::Member,
            })),
            Err(removed) => return Err(removed.into()),
        };
        let applied = propose_accepted(&self.context.raft, command, None).await?;
        match applied.outcome {
            Outcome::Worker(id) => Ok((id, cluster.cluster_id)),
            _ => Err(Error::new(
                ErrorKind::Internal,
                "unexpected outcome of a worker registration",
            )),
        }
    }

    /// The most used tags with the manifest keys of their newest versions, for a starting worker to
    /// load. Empty if they cannot be determined quickly, because a registration must not fail.
    pub(crate) async fn preloaded_tags(&self) -> Vec<(Name, String)> {
        let host = NodeHost::new(self.context.clone());
        let listed = async {
            // After a restart, the catalog is not current until the log has been replayed.
            self.context.read_index().await.ok()?;
            most_used_tags(&host).await.ok()
        };
        let listed = tokio::time::timeout(PRELOAD_TIMEOUT, listed).await;
        listed.ok().flatten().unwrap_or_default()
    }

    /// Records a worker's heartbeat, and returns its shard assignments.
    ///
    /// # Errors
    /// NotFound for an unknown node ID. Invalid for another cluster, and for a worker that is too
    /// old for the feature level, or was removed and does not run with `--auto-join`.
    pub(crate) fn heartbeat(&self, cluster_id: &str, beat: WorkerHeartbeat) -> Result<Ownership> {
        self.check_cluster(cluster_id)?;
        let catalog = self.context.catalog();
        let node = beat.node;
        let is_removed = match catalog.workers.get(&node) {
            Some(worker) if worker.state != WorkerState::Removed => false,
            Some(_) if beat.auto_join => true,
            Some(worker) => {
                let name = &worker.name;
                let message = format!("worker {name} was permanently removed from the cluster");
                return Err(Error::new(ErrorKind::Invalid, message));
            }
            None => {
                let message = format!("worker {node} is not registered on this coordinator yet");
                return Err(Error::new(ErrorKind::NotFound, message));
            }
        };
        check_worker_level(catalog.level, beat.feature_level)?;
        let served = &self.context.served;
        if !is_removed {
            served.report_level(node, beat.feature_level);
            served.report_health(node, beat.health);
            log_purge::report_disk_cache(&self.context, node, beat.cache_purged);
            served.report(node, beat.is_leaving, beat.shards, &catalog);
        }
        let (mut owned, mut replicas) = (Vec::new(), Vec::new());
        for (shard, assignment) in &catalog.shards {
            if assignment.owner == Some(node) {
                owned.push(held(*shard, assignment));
            } else if assignment.replicas.contains(&node) {
                replicas.push(held(*shard, assignment));
            }
        }
        let overdue = OverdueEntries::new(now_micros(), self.context.keep_journal);
        let requested_flush = *Integrity::shared(&self.context).flush_through.lock();
        Ok(Ownership {
            applied: catalog.applied,
            oldest_kept: catalog.oldest_stored(),
            letters_expired: catalog.letters_expired(catalog.oldest_kept()),
            keep_objects: !catalog.backups.is_empty(),
            // Without contact with a leader, a removed worker serves nothing and is not ready.
            leader_silence: self.context.raft.leader_silence().filter(|_| !is_removed),
            owned,
            replicas,
            takers: served.takers(&catalog, node),
            is_removed,
            flush_through: overdue.flush_through(&catalog).max(requested_flush),
            sole_holder_since: sole_holder_since(catalog.shards.values(), node),
            purge: log_purge::last_entry(&catalog),
        })
    }

    /// Replaces a shard's manifest, and returns the entry's index.
    ///
    /// # Errors
    /// Conflict if the epoch is old, or the commit is not based on the current manifest; any error
    /// of the Raft proposal.
    pub(crate) async fn commit_manifest(
        &self,
        cluster_id: &str,
        commit: CommitManifest,
    ) -> Result<LogIndex> {
        self.check_cluster(cluster_id)?;
        let command = Command::CommitManifest(commit);
        Ok(propose_accepted(&self.context.raft, command, None)
            .await?
            .index)
    }

    /// Waits until the archive has every committed entry.
    ///
    /// # Errors
    /// Unavailable, NotLeader.
    pub(crate) async fn sync_archive(&self, cluster_id: &str) -> Result<()> {
        self.check_cluster(cluster_id)?;
        // A deposed leader may lack the worker's last manifest.
        self.context.read_index().await?;
        crate::service::archive::sync(&self.context).await
    }

    fn check_cluster(&self, cluster_id: &str) -> Result<()> {
        let cluster = self.context.cluster()?;
        if cluster.cluster_id == cluster_id {
            return Ok(());
        }
        let message = format!(
            "cluster mismatch: this is cluster {}, not {cluster_id}",
            cluster.cluster_id
        );
        Err(Error::new(ErrorKind::Invalid, message))
    }
}

/// The index of the latest placement among the shards that `node` owns, or 0 if one has a replica.
fn sole_holder_since<'a>(shards: impl Iterator<Item = &'a Assignment>, node: NodeId) -> LogIndex {
    let mut owned = shards.filter(|shard| shard.owner == Some(node));
    let since = owned.try_fold(LogIndex::ZERO, |since, shard| {
        shard.replicas.is_empty().then_some(since.max(shard.since))
    });
    since.unwrap_or_default()
}

/// Rejects a worker that could not read the objects that are written at the cluster's level.
fn check_worker_level(cluster: u32, worker: u32) -> Result<()> {
    if cluster < WORKER_FORMATS_LEVEL || worker >= cluster {
        return Ok(());
    }
    let message = format!(
        "the cluster requires feature level {cluster}, which this worker's version of Tagma does \
         not support: upgrade the worker"
    );
    Err(Error::new(ErrorKind::Invalid, message))
}

fn held(shard: ShardId, assignment: &Assignment) -> AssignedShard {
    let manifest = assignment.manifest.as_ref();
    let key = manifest.map(|m| m.object.key.clone());
    let flushed = manifest.map_or(LogIndex::ZERO, |m| m.flushed);
    (shard, assignment.epoch, key, flushed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_of_any_owned_shard_ends_sole_holding() {
        let shard = |owner, replicas: &[u64], since| Assignment {
            owner: Some(NodeId(owner)),
            replicas: replicas.iter().copied().map(NodeId).collect(),
            since: LogIndex(since),
            ..Assignment::default()
        };
        let shards = [
            shard(1, &[], 7),
            shard(1, &[], 5),
            shard(2, &[], 8),
            shard(2, &[1], 9),
        ];
        assert_eq!(sole_holder_since(shards.iter(), NodeId(1)), LogIndex(7));
        assert_eq!(sole_holder_since(shards.iter(), NodeId(2)), LogIndex::ZERO);
    }

    #[test]
    fn an_older_worker_is_rejected_once_new_formats_are_written() {
        let level = WORKER_FORMATS_LEVEL;
        assert!(check_worker_level(level - 1, 0).is_ok());
        assert!(check_worker_level(level, level).is_ok());
        assert!(check_worker_level(level, level + 1).is_ok());
        let rejected = check_worker_level(level, 0).expect_err("too old");
        assert_eq!(rejected.kind(), ErrorKind::Invalid);
    }
}
