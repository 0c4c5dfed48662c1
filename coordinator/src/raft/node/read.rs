//! Linearizable reads: an index that is at least as new as everything acknowledged before.

use std::future::Future;
use std::time::Duration;

use openraft::ReadPolicy;
use openraft::errors::{LinearizableReadError, RaftError};
use tagma_core::error::chain;
use tagma_core::{LogIndex, known_bug};
use tokio::time::timeout;

use super::handle::RaftNode;
use crate::raft::error::{Error, Result};
use crate::raft::types::TypeConfig;

impl RaftNode {
    /// Confirms the leader with a quorum, and returns once everything acknowledged before the call
    /// is applied here. A follower asks the leader. This never relies on clocks or leases, so a
    /// node that was paused cannot serve stale data.
    ///
    /// # Errors
    /// `NotLeader` if no leader is known, `NoQuorum` if none was confirmed in time, `Stopped`.
    pub async fn read_index(&self) -> Result<LogIndex> {
        if known_bug("bug.reads_without_quorum") {
            return Ok(*self.applied().borrow());
        }
        let time = self.settings().propose_timeout;
        let index = if self.leadership().borrow().is_leader {
            let confirmed = async {
                self.await_approval().await;
                self.own_read_index().await
            };
            within(time, "confirming leadership", confirmed).await?
        } else {
            within(
                time,
                "requesting a read index from the leader",
                self.leaders_read_index(),
            )
            .await?
        };
        within(time, "applying up to the read index", self.reach(index)).await?;
        Ok(index)
    }

    /// As [`Self::read_index`], but only on the leader, and without waiting for the comparison of
    /// its log with the archive.
    pub(crate) async fn confirm_leadership(&self) -> Result<()> {
        let confirmed = async { self.reach(self.own_read_index().await?).await };
        let time = self.settings().propose_timeout;
        within(time, "confirming leadership", confirmed).await
    }

    async fn own_read_index(&self) -> Result<LogIndex> {
        let read = self.raft().get_read_linearizer(ReadPolicy::ReadIndex).await;
        match read {
            Ok(read) => Ok(LogIndex(read.read_log_id().index())),
            Err(error) => Err(unconfirmed(error)),
        }
    }

    async fn leaders_read_index(&self) -> Result<LogIndex> {
        let leader = self.leadership().borrow().leader.clone();
        let (node, address) = leader.ok_or(Error::NotLeader { leader: None })?;
        self.peers().read_index(node, address).await
    }

    /// Waits until an index is applied here.
    async fn reach(&self, index: LogIndex) -> Result<()> {
        let mut applied = self.applied();
        let reached = applied.wait_for(|applied| *applied >= index).await;
        reached.map(drop).map_err(|_| Error::Stopped {
            reason: "the state machine exited".into(),
        })
    }
}

/// Runs `work` with a timeout, which is reported as `Error::NoQuorum`.
pub(super) async fn within<T>(
    time: Duration,
    what: &str,
    work: impl Future<Output = Result<T>>,
) -> Result<T> {
    let late = |_| Error::NoQuorum { what: what.into() };
    timeout(time, work).await.map_err(late)?
}

fn unconfirmed(error: RaftError<TypeConfig, LinearizableReadError<TypeConfig>>) -> Error {
    match error {
        RaftError::APIError(LinearizableReadError::ForwardToLeader(forward)) => Error::NotLeader {
            leader: forward.leader_node.map(|peer| peer.address),
        },
        RaftError::APIError(other) => Error::NoQuorum {
            what: chain(&other),
        },
        RaftError::Fatal(fatal) => Error::Stopped {
            reason: chain(&fatal),
        },
    }
}
