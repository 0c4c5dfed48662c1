//! openraft's network over a [`Transport`]: encodes requests, applies timeouts, classifies errors.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use openraft::RPCTypes;
use openraft::errors::{
    NetworkError, RPCError, ReplicationClosed, StreamingError, Timeout, Unreachable,
};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use tagma_proto::pb::raft::v1 as pb;
use tagma_store::NodeHealth;
use tokio::time::Instant;
use tonic::{Code, Status};
use tracing::{info, warn};

use super::convert;
use super::peer_status::{Introduction, PeerStatus};
use super::transport::{Lane, Route, Transport};
use super::unreachable_peers::UnreachablePeers;
use crate::raft::log_store::SnapshotImage;
use crate::raft::types::{Peer, Snapshot, TypeConfig, Vote};

/// The timeout for a message with entries, which the receiver acknowledges once they are on disk.
/// openraft's default is one heartbeat interval, which a busy disk exceeds. Heartbeats still detect
/// a dead node.
const APPEND_TIME: Duration = Duration::from_secs(5);

/// The maximum bytes of a snapshot in one message.
const PART_BYTES: usize = 1024 * 1024;

type RpcResult<T> = Result<T, RPCError<TypeConfig>>;

/// Makes a [`Caller`] for each node.
pub(crate) struct Callers<T> {
    cluster_id: String,
    node_id: u64,
    transport: T,
    told: Arc<PeerStatus>,
    silences: Arc<UnreachablePeers>,
}

impl<T: Transport> Callers<T> {
    /// Creates callers for `node_id` in `cluster_id`. They record the status that peers report in
    /// `told`, and failing calls in `silences`.
    pub(crate) fn new(
        cluster_id: &str,
        node_id: u64,
        transport: T,
        told: Arc<PeerStatus>,
        silences: Arc<UnreachablePeers>,
    ) -> Self {
        Self {
            cluster_id: cluster_id.into(),
            node_id,
            transport,
            told,
            silences,
        }
    }

    fn caller(&self, node: u64, peer: &Peer, lane: Lane) -> Caller<T> {
        Caller {
            cluster_id: self.cluster_id.clone(),
            from: self.node_id,
            to: Route {
                node,
                address: peer.address.clone(),
                lane,
            },
            transport: self.transport.clone(),
            told: self.told.clone(),
            silences: self.silences.clone(),
        }
    }
}

impl<T: Transport> RaftNetworkFactory<TypeConfig> for Callers<T> {
    type Network = Caller<T>;

    async fn new_client(&mut self, target: u64, node: &Peer) -> Caller<T> {
        self.caller(target, node, Lane::Log)
    }

    async fn new_heartbeat_client(&mut self, target: u64, node: &Peer) -> Caller<T> {
        self.caller(target, node, Lane::Heartbeat)
    }

    async fn new_snapshot_client(&mut self, target: u64, node: &Peer) -> Caller<T> {
        self.caller(target, node, Lane::Snapshot)
    }
}

/// Makes Raft's calls to one other node.
pub(crate) struct Caller<T> {
    cluster_id: String,
    from: u64,
    to: Route,
    transport: T,
    told: Arc<PeerStatus>,
    silences: Arc<UnreachablePeers>,
}

impl<T: Transport> Caller<T> {
    fn route(&self) -> Option<pb::Route> {
        Some(pb::Route {
            cluster_id: self.cluster_id.clone(),
            from_node: self.from,
            to_node: self.to.node,
        })
    }

    /// Awaits `call` for at most `timeout`, and logs when the peer stops or resumes responding.
    async fn within<R>(
        &self,
        action: RPCTypes,
        timeout: Duration,
        call: impl Future<Output = Result<R, Status>> + Send,
    ) -> RpcResult<R> {
        let outcome = match tokio::time::timeout(timeout, call).await {
            Ok(answer) => answer.map_err(|status| self.failed(&status)),
            Err(_) => Err(RPCError::Timeout(Timeout {
                action,
                id: self.from,
                target: self.to.node,
                timeout,
            })),
        };
        let node = self.to.node;
        match &outcome {
            Ok(_) if self.silences.end(node) => info!(node, "coordinator is reachable again"),
            Err(error) if self.silences.is_news(node, Instant::now()) => {
                warn!(node, %error, "coordinator is not responding");
            }
            _ => {}
        }
        outcome
    }

    /// Classifies a failed call. openraft backs off only after `Unreachable`, which is returned if
    /// the peer is down or rejects this node.
    fn failed(&self, status: &Status) -> RPCError<TypeConfig> {
        let what = format!(
            "node {} at {}: {:?}: {}",
            self.to.node,
            self.to.address,
            status.code(),
            status.message()
        );
        match status.code() {
            Code::Unavailable | Code::FailedPrecondition | Code::Unimplemented => {
                RPCError::Unreachable(Unreachable::from_string(what))
            }
            _ => RPCError::Network(NetworkError::from_string(what)),
        }
    }

    async fn ask_vote(
        &self,
        request: VoteRequest<TypeConfig>,
        pre_vote: bool,
        option: RPCOption,
    ) -> RpcResult<VoteResponse<TypeConfig>> {
        let message = pb::VoteRequest {
            route: self.route(),
            pre_vote,
            payload: convert::vote_request(&request),
        };
        let call = self.transport.vote(&self.to, message);
        let reply = self.within(RPCTypes::Vote, option.soft_ttl(), call).await?;
        convert::read_vote_reply(&reply.payload).map_err(|status| self.failed(&status))
    }

    /// Splits the snapshot into messages. The first also has the route, the vote and the total
    /// size.
    fn parts(&self, vote: Vote, bytes: Bytes) -> Vec<pb::InstallSnapshotRequest> {
        let total_bytes = bytes.len() as u64;
        let starts = (0..bytes.len()).step_by(PART_BYTES);
        let mut parts: Vec<_> = starts
            .map(|start| pb::InstallSnapshotRequest {
                part: bytes.slice(start..bytes.len().min(start + PART_BYTES)),
                ..Default::default()
            })
            .collect();
        if let Some(first) = parts.first_mut() {
            first.route = self.route();
            first.vote = convert::vote(vote);
            first.total_bytes = total_bytes;
        }
        parts
    }
}

impl<T: Transport> RaftNetworkV2<TypeConfig> for Caller<T> {
    type SnapshotData = SnapshotImage;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> RpcResult<AppendResult<TypeConfig>> {
        let timeout = match request.entries.is_empty() {
            true => option.soft_ttl(),
            false => APPEND_TIME.max(option.soft_ttl()),
        };
        let (payload, entries) = convert::append(&request);
        let message = pb::AppendEntriesRequest {
            route: self.route(),
            payload,
            entries,
            healthy: self.told.health(self.from).is_healthy,
        };
        let call = self.transport.append_entries(&self.to, message);
        let reply = self.within(RPCTypes::AppendEntries, timeout, call).await?;
        let introduction = Introduction {
            feature_level: reply.feature_level,
            incarnation: reply.incarnation,
            scrubbed: tagma_core::LogIndex(reply.scrubbed_log_index),
        };
        self.told.note(self.to.node, introduction);
        let health = NodeHealth::reported(reply.healthy, reply.fault);
        self.told.note_health(self.to.node, health);
        let result = convert::read_append_reply(&reply.payload, &request);
        let result = result.map_err(|status| self.failed(&status))?;
        Ok(result.map_err(Into::into))
    }

    async fn vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> RpcResult<VoteResponse<TypeConfig>> {
        self.ask_vote(request, false, option).await
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> RpcResult<VoteResponse<TypeConfig>> {
        self.ask_vote(request, true, option).await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let parts = self.parts(vote, snapshot.snapshot.bytes().clone());
        let call = self
            .transport
            .install_snapshot(&self.to, futures::stream::iter(parts));
        let send = self.within(RPCTypes::InstallSnapshot, option.soft_ttl(), call);
        let reply = tokio::select! {
            biased;
            reply = send => reply?,
            closed = cancel => return Err(StreamingError::Closed(closed)),
        };
        let vote = convert::read_vote(&reply.payload);
        Ok(SnapshotResponse::new(
            vote.map_err(|status| self.failed(&status))?,
        ))
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> RpcResult<TransferLeaderResponse<TypeConfig>> {
        let message = pb::TransferLeaderRequest {
            route: self.route(),
            payload: convert::transfer(&request),
        };
        let call = self.transport.transfer_leader(&self.to, message);
        let reply = self
            .within(RPCTypes::TransferLeader, option.soft_ttl(), call)
            .await?;
        if !reply.refusal.is_empty() {
            let what = format!(
                "node {} rejected the leadership transfer: {}",
                self.to.node, reply.refusal
            );
            return Err(RPCError::Network(NetworkError::from_string(what)));
        }
        Ok(Ok(()))
    }
}
