//! Handles Raft calls from other coordinators.

use std::sync::Arc;
use std::time::Instant;

use futures::{Stream, StreamExt};
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{Infallible, RaftError};
use openraft::raft::StreamAppendError;
use parking_lot::Mutex;
use tagma_core::error::chain;
use tagma_proto::pb::raft::v1 as pb;
use tagma_store::NodeHealth;
use tonic::Status;

use super::convert;
use super::leader_contact::LeaderContact;
use super::peer_status::{Introduction, PeerStatus};
use crate::raft::blocking::run_blocking;
use crate::raft::log_store::SnapshotImage;
use crate::raft::types::{Raft, Snapshot, TypeConfig};

/// The maximum size of a received snapshot.
const SNAPSHOT_BYTES_MAX: u64 = 4 * 1024 * 1024 * 1024;

/// The most memory that is preallocated for a snapshot, whatever size the sender declares.
const RESERVED_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// The receiving side of one node; clones share it.
#[derive(Clone)]
pub(crate) struct Receiver {
    cluster_id: String,
    node_id: u64,
    raft: Raft,
    heard: Arc<LeaderContact>,
    own: Arc<Mutex<Introduction>>,
    peers: Arc<PeerStatus>,
}

impl Receiver {
    /// Creates the receiver of a node of `cluster_id`. It reports `own` to the leader, and records
    /// the time of the leader's messages in `heard`.
    pub(crate) fn new(
        cluster_id: &str,
        node_id: u64,
        raft: Raft,
        heard: Arc<LeaderContact>,
        own: Arc<Mutex<Introduction>>,
        peers: Arc<PeerStatus>,
    ) -> Self {
        Self {
            cluster_id: cluster_id.into(),
            node_id,
            raft,
            heard,
            own,
            peers,
        }
    }

    /// Rejects a request that is addressed to another cluster or node.
    fn check(&self, route: Option<&pb::Route>) -> Result<(), Status> {
        let route = route.ok_or_else(|| Status::invalid_argument("the request has no route"))?;
        if route.cluster_id == self.cluster_id && route.to_node == self.node_id {
            return Ok(());
        }
        Err(Status::failed_precondition(format!(
            "this is node {} of cluster {}, not node {} of cluster {}",
            self.node_id, self.cluster_id, route.to_node, route.cluster_id
        )))
    }

    pub(super) async fn vote(&self, request: pb::VoteRequest) -> Result<pb::VoteResponse, Status> {
        self.check(request.route.as_ref())?;
        let own = self.raft.metrics().borrow_watched().vote;
        let vote = convert::read_vote_request(&request.payload, own)?;
        let reply = match request.pre_vote {
            true => self.raft.pre_vote(vote).await,
            false => self.raft.vote(vote).await,
        };
        Ok(pb::VoteResponse {
            payload: convert::vote_reply(&reply.map_err(stopped)?),
        })
    }

    pub(super) async fn append_entries(
        &self,
        request: pb::AppendEntriesRequest,
    ) -> Result<pb::AppendEntriesResponse, Status> {
        self.check(request.route.as_ref())?;
        let append = convert::read_append(&request.payload, &request.entries)?;
        let last = convert::last_appended(&append);
        let arrived = Instant::now();
        let reply = self.raft.append_entries(append).await.map_err(stopped)?;
        let reply = reply.map_err(StreamAppendError::from);
        if !matches!(reply, Err(StreamAppendError::HigherVote(_))) {
            self.heard.heard(arrived);
        }
        if let Some(route) = &request.route {
            let leader = NodeHealth::reported(request.healthy, String::new());
            self.peers.note_health(route.from_node, leader);
        }
        let health = self.peers.health(self.node_id);
        let own = *self.own.lock();
        Ok(pb::AppendEntriesResponse {
            payload: convert::append_reply(reply, last),
            feature_level: own.feature_level,
            incarnation: own.incarnation,
            scrubbed_log_index: own.scrubbed.0,
            healthy: health.is_healthy,
            fault: health.fault.unwrap_or_default(),
        })
    }

    pub(super) async fn install_snapshot(
        &self,
        parts: impl Stream<Item = Result<pb::InstallSnapshotRequest, Status>> + Send,
    ) -> Result<pb::InstallSnapshotResponse, Status> {
        let mut parts = std::pin::pin!(parts);
        let first = parts.next().await.transpose()?;
        let first =
            first.ok_or_else(|| Status::invalid_argument("the snapshot stream is empty"))?;
        self.check(first.route.as_ref())?;
        let vote = convert::read_vote(&first.vote)?;
        let image = self.image(collect(first, parts).await?).await?;
        let snapshot = Snapshot {
            meta: image.meta().clone(),
            snapshot: image,
        };
        let reply = self.raft.install_full_snapshot(vote, snapshot).await;
        let reply = reply.map_err(|fatal| Status::unavailable(chain(&fatal)))?;
        Ok(pb::InstallSnapshotResponse {
            payload: convert::vote(reply.vote),
        })
    }

    /// Verifies a snapshot on the blocking pool, because it may be large.
    async fn image(&self, bytes: Vec<u8>) -> Result<SnapshotImage, Status> {
        let parsing = run_blocking(move || SnapshotImage::parse(bytes.into()));
        let parsed = parsing
            .await
            .map_err(|error| Status::internal(chain(&error)))?;
        let image = parsed.map_err(|error| Status::data_loss(chain(&error)))?;
        if image.header().cluster_id != self.cluster_id {
            return Err(Status::failed_precondition(
                "the snapshot belongs to a different cluster",
            ));
        }
        Ok(image)
    }

    pub(super) async fn transfer_leader(
        &self,
        request: pb::TransferLeaderRequest,
    ) -> Result<pb::TransferLeaderResponse, Status> {
        self.check(request.route.as_ref())?;
        let transfer = convert::read_transfer(&request.payload)?;
        let reply = self.raft.handle_transfer_leader(transfer).await;
        let reply = reply.map_err(|fatal| Status::unavailable(chain(&fatal)))?;
        let refusal = reply
            .err()
            .map(|error| error.to_string())
            .unwrap_or_default();
        Ok(pb::TransferLeaderResponse { refusal })
    }

    pub(super) async fn read_index(
        &self,
        request: pb::ReadIndexRequest,
    ) -> Result<pb::ReadIndexResponse, Status> {
        self.check(request.route.as_ref())?;
        let read = self
            .raft
            .get_read_linearizer(openraft::ReadPolicy::ReadIndex)
            .await;
        let read = read.map_err(|error| Status::unavailable(chain(&error)))?;
        Ok(pb::ReadIndexResponse {
            log_index: read.read_log_id().index(),
        })
    }
}

/// Concatenates the parts of a snapshot, and checks the total size.
async fn collect(
    first: pb::InstallSnapshotRequest,
    mut rest: impl Stream<Item = Result<pb::InstallSnapshotRequest, Status>> + Unpin,
) -> Result<Vec<u8>, Status> {
    let total = first.total_bytes;
    if total > SNAPSHOT_BYTES_MAX {
        return Err(Status::resource_exhausted(format!(
            "a snapshot of {total} bytes exceeds the size limit"
        )));
    }
    let reserved = usize::try_from(total.min(RESERVED_BYTES_MAX)).unwrap_or_default();
    let mut bytes = Vec::with_capacity(reserved);
    bytes.extend_from_slice(&first.part);
    while let Some(part) = rest.next().await.transpose()? {
        bytes.extend_from_slice(&part.part);
        if bytes.len() as u64 > total {
            break;
        }
    }
    match bytes.len() as u64 == total {
        true => Ok(bytes),
        false => Err(Status::data_loss(format!(
            "received {} snapshot bytes, expected {total}",
            bytes.len()
        ))),
    }
}

/// Converts the only error of a receiving node, that Raft has stopped, to `UNAVAILABLE`.
fn stopped(error: RaftError<TypeConfig, Infallible>) -> Status {
    Status::unavailable(chain(&error))
}

#[cfg(test)]
mod tests {
    use tonic::Code;

    use super::*;
    use crate::testing::Alone;

    #[tokio::test]
    async fn who_means_another_cluster_or_node_gets_no_read_index() {
        let node = Alone::start().await;
        let receiver = node.raft.receiver();
        let ask = |cluster: &str, to_node| {
            let route = pb::Route {
                cluster_id: cluster.to_owned(),
                from_node: 2,
                to_node,
            };
            receiver.read_index(pb::ReadIndexRequest { route: Some(route) })
        };
        ask("alone", 1).await.expect("it is meant");
        for (cluster, to_node) in [("other", 1), ("alone", 7)] {
            let refused = ask(cluster, to_node).await.expect_err("it is not meant");
            assert_eq!(refused.code(), Code::FailedPrecondition, "{refused}");
        }
    }
}
