//! Chooses the worker to query for each shard, and hedges slow calls.
//!
//! All holders of a shard that have applied an index return the same result at that index, so the
//! choice affects only latency.

use std::{
    collections::{BTreeMap, BTreeSet},
    future::Future,
    pin::pin,
    sync::Arc,
    time::Duration,
};

use futures::future::{Either, select};
use tagma_core::{ErrorKind, LogIndex, NodeId, ShardEpoch, ShardId};
use tokio::time::timeout;

use crate::{
    error::{Error, Result},
    raft::RaftNode,
    served::Served,
};

/// Chooses among the holders of shards.
#[derive(Clone)]
pub(super) struct Holders {
    pub(super) raft: RaftNode,
    pub(super) served: Arc<Served>,
}

/// A worker, and the shards to read from it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Group {
    /// The worker.
    pub(super) worker: NodeId,
    /// The worker's address.
    pub(super) address: String,
    /// The shards, ascending.
    pub(super) shards: Vec<(ShardId, ShardEpoch)>,
}

impl Holders {
    pub(super) fn new(raft: RaftNode, served: Arc<Served>) -> Self {
        Self { raft, served }
    }

    /// All shards at an index, ascending.
    pub(super) fn shards(&self, index: LogIndex) -> Vec<ShardId> {
        self.raft.catalog().shards_at(index)
    }

    /// Assigns each of `shards` to its best holder at `index`, with one group per worker. `None` if
    /// a shard has no holder outside `failed`.
    pub(super) fn groups(
        &self,
        shards: &[ShardId],
        index: LogIndex,
        failed: &BTreeSet<NodeId>,
    ) -> Option<Vec<Group>> {
        let catalog = self.raft.catalog();
        let best = self.served.best_holders(&catalog, shards, (index, failed));
        let mut groups: BTreeMap<NodeId, Group> = BTreeMap::new();
        for (shard, holder) in best {
            let worker = holder?;
            let address = &catalog.workers.get(&worker)?.address;
            let epoch = catalog.shards.get(&shard)?.epoch;
            let group = groups.entry(worker).or_insert_with(|| Group {
                worker,
                address: address.clone(),
                shards: Vec::new(),
            });
            group.shards.push((shard, epoch));
        }
        Some(groups.into_values().collect())
    }

    /// The workers for distributed SQL at an index; `None` unless there are several.
    pub(super) fn exchange_groups(&self, index: LogIndex) -> Option<Vec<Group>> {
        let groups = self.groups(&self.shards(index), index, &BTreeSet::new())?;
        (groups.len() > 1).then_some(groups)
    }

    /// See [`super::last_removal`].
    pub(super) fn last_removal(&self) -> LogIndex {
        super::last_removal(&self.raft.catalog())
    }

    /// The addresses of the replicas that have a shard open.
    pub(super) fn serving_replicas(&self, shard: ShardId) -> Vec<String> {
        let catalog = self.raft.catalog();
        let assignment = catalog.shards.get(&shard).into_iter();
        let replicas = assignment.flat_map(|assignment| &assignment.replicas);
        let serving = replicas.filter(|node| self.served.progress(shard, **node).is_some());
        let workers = serving.filter_map(|node| catalog.workers.get(node));
        workers.map(|worker| worker.address.clone()).collect()
    }

    /// The node ID of a shard's owner, if it has one.
    pub(super) fn owner_id(&self, shard: ShardId) -> Option<NodeId> {
        self.raft.catalog().shards.get(&shard)?.owner
    }

    /// Waits until the shard's current owner is unhealthy and is losing its shards to other
    /// workers, and returns the error for that.
    pub(super) async fn owner_steps_aside(&self, shard: ShardId) -> Error {
        let owner = self.owner_id(shard);
        while !owner.is_some_and(|owner| self.served.is_aside(owner)) {
            tokio::time::sleep(Duration::from_millis(250)).await;
        }
        no_worker_error(&[shard])
    }

    /// The address and epoch of a shard's owner, the only worker that writes its objects.
    ///
    /// # Errors
    /// Unavailable if the shard has no owner.
    pub(super) fn owner(&self, shard: ShardId) -> Result<(String, ShardEpoch)> {
        let catalog = self.raft.catalog();
        let assignment = catalog.shards.get(&shard);
        let owned = assignment.and_then(|now| {
            let worker = catalog.workers.get(&now.owner?)?;
            Some((worker.address.clone(), now.epoch))
        });
        owned.ok_or_else(|| no_worker_error(&[shard]))
    }
}

/// The error for shards that no worker serves.
pub(super) fn no_worker_error(shards: &[ShardId]) -> Error {
    let names: Vec<String> = shards.iter().take(8).map(ToString::to_string).collect();
    let message = tagma_core::message!(
        "shard_has_no_worker",
        "no worker is serving shard {shards}: see `tagma cluster status`",
        shards = names.join(", ")
    );
    Error::new(ErrorKind::Unavailable, message)
}

/// Returns the first successful result. `other` starts only if `first` has not finished within
/// `patience`. If both fail, the error is that of `first`.
///
/// # Errors
/// Those of `first`.
pub(super) async fn hedged<T>(
    patience: Duration,
    first: impl Future<Output = Result<T>>,
    other: impl Future<Output = Result<T>>,
) -> Result<T> {
    let mut first = pin!(first);
    let other = pin!(other);
    if let Ok(answer) = timeout(patience, &mut first).await {
        return answer;
    }
    match select(first, other).await {
        Either::Left((Err(error), other)) => other.await.map_err(|_| error),
        Either::Right((Err(_), first)) => first.await,
        Either::Left((answer, _)) | Either::Right((answer, _)) => answer,
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    fn failed<T>(message: &str) -> Result<T> {
        Err(Error::new(ErrorKind::Unavailable, message))
    }

    #[tokio::test]
    async fn another_holder_is_asked_only_where_the_first_is_silent() {
        let unasked = async { panic!("asked although the first has answered") };
        let answer = hedged(Duration::from_secs(60), ready(Ok(1)), unasked).await;
        assert_eq!(answer, Ok(1));
        let answer = hedged(Duration::ZERO, pending(), ready(Ok(2))).await;
        assert_eq!(answer, Ok(2));
    }

    #[tokio::test]
    async fn a_slow_answer_counts_where_the_other_holder_fails() {
        let (answer, come) = tokio::sync::oneshot::channel();
        let slow = async { come.await.map_err(|_| no_worker_error(&[])) };
        let other = async {
            answer.send(3).expect("somebody waits");
            failed("not now")
        };
        assert_eq!(hedged(Duration::ZERO, slow, other).await, Ok(3));
        let late = async {
            tokio::task::yield_now().await;
            failed::<i32>("first")
        };
        let both = hedged(Duration::ZERO, late, ready(failed("other"))).await;
        assert_eq!(both, failed("first"));
    }
}
