//! How a call reaches another node.

use std::future::Future;

use futures::Stream;
use tagma_proto::pb::raft::v1 as pb;
use tonic::Status;

/// One of the separate connections to a node. Traffic on one does not delay the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Lane {
    /// Votes, entries, leadership transfers and requests for a read index.
    Log,
    /// Heartbeats: a queue of entries must not delay them.
    Heartbeat,
    /// Snapshots, which are large.
    Snapshot,
}

/// A node to call.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Route {
    /// The node ID.
    pub(crate) node: u64,
    /// Its address.
    pub(crate) address: String,
    /// Which of the connections to the node is used.
    pub(crate) lane: Lane,
}

/// Sends Raft calls to other nodes. The caller applies timeouts.
pub(crate) trait Transport: Clone + Send + Sync + 'static {
    /// Asks for a vote.
    fn vote(
        &self,
        to: &Route,
        request: pb::VoteRequest,
    ) -> impl Future<Output = Result<pb::VoteResponse, Status>> + Send;

    /// Sends entries.
    fn append_entries(
        &self,
        to: &Route,
        request: pb::AppendEntriesRequest,
    ) -> impl Future<Output = Result<pb::AppendEntriesResponse, Status>> + Send;

    /// Sends a snapshot.
    fn install_snapshot(
        &self,
        to: &Route,
        parts: impl Stream<Item = pb::InstallSnapshotRequest> + Send + 'static,
    ) -> impl Future<Output = Result<pb::InstallSnapshotResponse, Status>> + Send;

    /// Sends a request to transfer the leadership.
    fn transfer_leader(
        &self,
        to: &Route,
        request: pb::TransferLeaderRequest,
    ) -> impl Future<Output = Result<pb::TransferLeaderResponse, Status>> + Send;

    /// Asks the leader for a read index.
    fn read_index(
        &self,
        to: &Route,
        request: pb::ReadIndexRequest,
    ) -> impl Future<Output = Result<pb::ReadIndexResponse, Status>> + Send;
}
