//! JournalService: the stream of journal entries that workers follow.

use std::time::Duration;

use futures::StreamExt;
use tagma_core::LogIndex;
use tagma_proto::pb::journal::v1::{
    TailEntry, TailRequest, TailResponse, journal_service_server::JournalService,
};
use tagma_proto::rpc::ResponseStream;
use tonic::{Request, Response, Status};

use super::convert::{invalid, shard_id, status};
use crate::{
    journal::tail,
    service::{Context, Sickness},
};

pub(super) struct Journal {
    context: Context,
}

impl Journal {
    pub(super) fn new(context: Context) -> Self {
        Self { context }
    }
}

/// How long the only coordinator of a cluster keeps streaming after it starts to stop. No other
/// node has the journal, and queries may be waiting for its last entries.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(5);

/// Returns when this node is about to stop, so that workers must follow another coordinator.
async fn is_leaving(context: Context) {
    context.leaving.cancelled().await;
    if context.raft.members().len() == 1 {
        tokio::time::sleep(SHUTDOWN_GRACE).await;
    }
}

#[tagma_macros::async_impl]
impl JournalService for Journal {
    async fn tail(
        &self,
        request: Request<TailRequest>,
    ) -> Result<Response<ResponseStream<TailResponse>>, Status> {
        let request = request.into_inner();
        let cluster = self.context.cluster().map_err(status)?;
        if cluster.cluster_id != request.cluster_id {
            return Err(invalid(format!(
                "cluster mismatch: this coordinator belongs to cluster {}",
                cluster.cluster_id
            )));
        }
        let (raft, journal) = (self.context.raft.clone(), self.context.journal.clone());
        let shard = shard_id(request.shard)?;
        let parts = tail(raft, journal, shard, LogIndex(request.after_log_index));
        let parts = parts.take_until(is_leaving(self.context.clone()));
        // A coordinator whose store or disk fails may be unable to read the next entry.
        let sickness = self.context.state::<Sickness>();
        let parts = parts.take_until(async move { sickness.stepped_aside().await });
        let parts = parts.map(|part| {
            let part = part.map_err(status)?;
            let entries = part
                .entries
                .into_iter()
                .map(|(index, section, crc32c)| TailEntry {
                    log_index: index.0,
                    section,
                    crc32c,
                });
            Ok(TailResponse {
                entries: entries.collect(),
                through_log_index: part.through.0,
            })
        });
        Ok(Response::new(parts.boxed()))
    }
}
