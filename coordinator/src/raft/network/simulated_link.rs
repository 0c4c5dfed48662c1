//! The transport of a simulation, in which calls are delayed and may be lost.

use std::future::Future;

use futures::{Stream, StreamExt, stream};
use tagma_proto::pb::raft::v1 as pb;
use tonic::Status;

use super::receiver::Receiver;
use super::transport::{Route, Transport};
use crate::simulation::Net;

/// The simulated transport for the calls that one node makes.
#[derive(Clone)]
pub(crate) struct Line {
    from: u64,
    net: Net,
}

impl Line {
    /// Creates the transport of node `from`.
    pub(crate) fn new(from: u64, net: Net) -> Self {
        Self { from, net }
    }

    /// Sends a request over the simulated network, and runs `work` on the target node's runtime.
    async fn ask<R, F>(
        &self,
        to: &Route,
        work: impl FnOnce(Receiver) -> F + Send + 'static,
    ) -> Result<R, Status>
    where
        R: Send + 'static,
        F: Future<Output = Result<R, Status>> + Send + 'static,
    {
        let answer = self.net.call(self.from, to.node, move |context| {
            work(context.raft.receiver())
        });
        let refused = || Err(Status::unavailable("nobody listens there"));
        answer.await.unwrap_or_else(refused)
    }
}

impl Transport for Line {
    async fn vote(&self, to: &Route, request: pb::VoteRequest) -> Result<pb::VoteResponse, Status> {
        let work = move |node: Receiver| async move { node.vote(request).await };
        self.ask(to, work).await
    }

    async fn append_entries(
        &self,
        to: &Route,
        request: pb::AppendEntriesRequest,
    ) -> Result<pb::AppendEntriesResponse, Status> {
        let work = move |node: Receiver| async move { node.append_entries(request).await };
        self.ask(to, work).await
    }

    async fn install_snapshot(
        &self,
        to: &Route,
        parts: impl Stream<Item = pb::InstallSnapshotRequest> + Send + 'static,
    ) -> Result<pb::InstallSnapshotResponse, Status> {
        let parts: Vec<pb::InstallSnapshotRequest> = parts.collect().await;
        let work = move |node: Receiver| async move {
            let parts = stream::iter(parts.into_iter().map(Ok));
            node.install_snapshot(parts).await
        };
        self.ask(to, work).await
    }

    async fn transfer_leader(
        &self,
        to: &Route,
        request: pb::TransferLeaderRequest,
    ) -> Result<pb::TransferLeaderResponse, Status> {
        let work = move |node: Receiver| async move { node.transfer_leader(request).await };
        self.ask(to, work).await
    }

    async fn read_index(
        &self,
        to: &Route,
        request: pb::ReadIndexRequest,
    ) -> Result<pb::ReadIndexResponse, Status> {
        let work = move |node: Receiver| async move { node.read_index(request).await };
        self.ask(to, work).await
    }
}
