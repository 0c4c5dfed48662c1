//! Decides whether a request may be served: checks the cluster, leader contact, shard assignment,
//! epoch and index.
//!
//! Owns the order of the checks, and the wait for an index that is not applied yet. Owners and
//! replicas serve reads alike, because they have the same data at a given index.

use std::sync::Arc;
use std::time::Instant;

use tagma_core::{LogIndex, ShardEpoch, ShardId};

use super::Service;
use super::error::{Error, Result};
use crate::agent::Slot;
use crate::exec::Snapshot;
use crate::shard::{Shard, Status};

/// The fields that reads and tag runs share: the cluster, the indexes and the deadline.
#[derive(Debug, Clone)]
pub struct Address {
    /// Name of the cluster.
    pub cluster_id: String,
    /// The index to read at.
    pub index: LogIndex,
    /// The index of the last erasure or expiry of rows. These change the results at every index, so
    /// the shard must have applied it.
    pub removed: LogIndex,
    /// The request's deadline.
    pub deadline: Instant,
}

impl Service {
    /// Checks the request, waits for its index, and returns a snapshot of the shard at that index.
    ///
    /// # Errors
    /// See [`Error`].
    pub(super) async fn admit(
        &self,
        address: &Address,
        (shard, epoch): (ShardId, ShardEpoch),
    ) -> Result<Snapshot> {
        self.check_cluster(&address.cluster_id)?;
        let open = self.open_shard(shard, epoch)?;
        reach(&open, address).await?;
        // The shard may have been reassigned during the wait.
        self.open_shard(shard, epoch)?;
        let state = open.state();
        let (index, floor) = (address.index, state.floor());
        if index < floor {
            return Err(Error::Expired {
                shard,
                index,
                floor,
            });
        }
        Ok(Snapshot {
            shard,
            state,
            index,
        })
    }

    pub(super) fn check_cluster(&self, asked: &str) -> Result<()> {
        let own = self.cluster_id.get().ok_or(Error::OutOfContact)?;
        if own != asked {
            return Err(Error::Cluster {
                own: own.clone(),
                asked: asked.to_owned(),
            });
        }
        Ok(())
    }

    pub(super) fn open_shard(&self, shard: ShardId, asked: ShardEpoch) -> Result<Arc<Shard>> {
        if !self.contact.is_fresh(Instant::now()) {
            return Err(Error::OutOfContact);
        }
        let wrong = |own| Error::Epoch { shard, own, asked };
        match self.owned.slot(shard) {
            None => Err(Error::NotOwned { shard }),
            Some(Slot::Opening { epoch, .. }) if !is_near(epoch, asked) => Err(wrong(epoch)),
            Some(Slot::Opening { .. }) => Err(Error::Opening { shard }),
            Some(Slot::Open(open)) if !is_near(open.epoch(), asked) => Err(wrong(open.epoch())),
            Some(Slot::Open(open)) => Ok(open),
        }
    }
}

/// Whether two epochs differ by at most one. Workers and coordinators learn of a new owner at
/// different times, and a change of owner does not affect results.
fn is_near(own: ShardEpoch, asked: ShardEpoch) -> bool {
    own.0.abs_diff(asked.0) <= 1
}

/// Waits until the shard has applied the requested index and the last erasure or expiry.
async fn reach(shard: &Shard, address: &Address) -> Result<()> {
    let index = address.index.max(address.removed);
    if shard.state().applied >= index {
        return Ok(());
    }
    let mut news = shard.news();
    let done = |(applied, status): &(LogIndex, Status)| {
        *applied >= index || matches!(status, Status::Stopped(_))
    };
    let (id, epoch) = (shard.id(), shard.epoch());
    tokio::select! {
        () = shard.closed().cancelled() => return Err(Error::NotOwned { shard: id }),
        _ = news.wait_for(done) => {}
        () = tokio::time::sleep_until(address.deadline.into()) => {}
    }
    let applied = shard.state().applied;
    if applied >= index {
        return Ok(());
    }
    tracing::debug!(
        shard = %id,
        %epoch,
        %applied,
        %index,
        "timed out waiting for the shard to reach the index"
    );
    match shard.status() {
        Status::Stopped(source) => Err(Error::Stopped {
            shard: id,
            applied,
            index,
            source,
        }),
        Status::Running => Err(Error::NotYet {
            shard: id,
            applied,
            index,
        }),
    }
}
