//! [`CoordinatorClient`] over gRPC.
//!
//! Chooses the coordinator to call. Heartbeats and tails go to a given one. Other calls go to the
//! one that last responded, then to the rest, and coordinators forward them to the leader if
//! needed. Heartbeat responses update the list of coordinators.

use std::future::Future;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::StreamExt;
use tagma_core::catalog::FEATURE_LEVEL;
use tagma_core::schema::Name;
use tagma_core::{ErrorKind, LogIndex, NodeId, ShardEpoch};
use tagma_proto::channel::{Connector, GrpcChannel, within_cluster};
use tagma_proto::pb::catalog::v1 as catalog;
use tagma_proto::pb::catalog::v1::catalog_service_client::CatalogServiceClient;
use tagma_proto::pb::cluster::v1 as pb;
use tagma_proto::pb::cluster::v1::registry_service_client::RegistryServiceClient;
use tagma_proto::pb::journal::v1::journal_service_client::JournalServiceClient;
use tagma_proto::pb::journal::v1::{TailRequest, TailResponse};
use tagma_proto::{MESSAGE_BYTES_MAX, from_status};
use tonic::{Request, Response, Status, async_trait};

use super::connections::Connections;
use super::convert::shard_id;
use super::tables;
use crate::agent::{
    Announcement, Beat, BeatAnswer, CoordinatorClient, CoordinatorError, ManifestCommit,
    OwnedShard, Registration, StoredTable, TailEntry, TailFrom, TailMessage, TailStream,
};

/// The timeout of a heartbeat.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(2);
/// The timeout of a call that writes a log entry or syncs the archive. After it, the outcome is
/// unknown.
const ENTRY_TIMEOUT: Duration = Duration::from_secs(20);
/// The timeout for listing the declared tables, or for starting a tail.
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// A gRPC client of the cluster's coordinators.
pub struct GrpcCoordinatorClient {
    lines: Connections,
    /// The number of the coordinator that last responded.
    last: AtomicUsize,
}

type Answer<T> = Result<Response<T>, Status>;

impl GrpcCoordinatorClient {
    /// Uses a fixed, non-empty list of channels, for coordinators in this process.
    pub fn new(coordinators: Vec<GrpcChannel>) -> Self {
        Self::over(Connections::fixed(coordinators))
    }

    /// Connects to these addresses, at least one, and later to the coordinators that they report.
    /// An address may also be that of a load balancer in front of the coordinators.
    ///
    /// # Errors
    /// A message that names the invalid address.
    pub fn following(addresses: &[String], connector: Connector) -> Result<Self, String> {
        Ok(Self::over(Connections::following(addresses, connector)?))
    }

    fn over(lines: Connections) -> Self {
        Self {
            lines,
            last: AtomicUsize::new(0),
        }
    }

    fn channel(&self, coordinator: usize) -> Result<GrpcChannel, CoordinatorError> {
        self.lines
            .channel(coordinator)
            .ok_or_else(|| CoordinatorError {
                kind: ErrorKind::Unavailable,
                message: "the node is no longer a coordinator".to_owned(),
            })
    }

    /// Calls the coordinators in turn, until one succeeds or fails in a way that another would too.
    async fn ask<T, F, Fut>(&self, limit: Duration, call: F) -> Result<T, CoordinatorError>
    where
        F: Fn(GrpcChannel) -> Fut,
        Fut: Future<Output = Answer<T>>,
    {
        let lines = self.lines.all();
        let last = self.last.load(Ordering::Relaxed);
        let first = lines.iter().position(|(number, _)| *number == last);
        let in_turn = lines.iter().cycle().skip(first.unwrap_or(0));
        let mut failed = CoordinatorError {
            kind: ErrorKind::Unavailable,
            message: "no coordinator is known".to_owned(),
        };
        for (coordinator, channel) in in_turn.take(lines.len()) {
            let answer = within(limit, call(channel.clone())).await;
            match answer.inspect_err(|_| self.lines.reconnect_seed(*coordinator)) {
                Ok(answer) => {
                    self.last.store(*coordinator, Ordering::Relaxed);
                    return Ok(answer);
                }
                Err(error) if elsewhere(error.kind) => failed = error,
                Err(error) => return Err(error),
            }
        }
        Err(failed)
    }
}

/// Whether to retry on another coordinator: the call had no effect, and the cause may be specific
/// to this one.
fn elsewhere(kind: ErrorKind) -> bool {
    matches!(kind, ErrorKind::NotLeader | ErrorKind::Unavailable)
}

async fn within<T>(
    limit: Duration,
    call: impl Future<Output = Answer<T>>,
) -> Result<T, CoordinatorError> {
    match tokio::time::timeout(limit, call).await {
        Ok(Ok(response)) => Ok(response.into_inner()),
        Ok(Err(status)) => Err(coordinator_error(&status)),
        Err(_) => Err(CoordinatorError {
            kind: ErrorKind::Timeout,
            message: format!(
                "the coordinator did not respond within {} s",
                limit.as_secs()
            ),
        }),
    }
}

fn coordinator_error(status: &Status) -> CoordinatorError {
    let error = from_status(status);
    // A coordinator's own errors have details. Without them, the connection broke and the outcome
    // is unknown.
    let is_broken = error.kind == ErrorKind::Internal && status.details().is_empty();
    CoordinatorError {
        kind: if is_broken {
            ErrorKind::Timeout
        } else {
            error.kind
        },
        message: error.message,
    }
}

fn unreadable(message: String) -> CoordinatorError {
    CoordinatorError {
        kind: ErrorKind::Incompatible,
        message,
    }
}

/// A request with a gRPC timeout, so that the server gives up when the client does.
fn timed<T>(message: T, limit: Duration) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(limit);
    request
}

#[async_trait]
impl CoordinatorClient for GrpcCoordinatorClient {
    fn coordinators(&self) -> Vec<usize> {
        let lines = self.lines.all().into_iter();
        lines.map(|(number, _)| number).collect()
    }

    async fn register(&self, worker: &Announcement) -> Result<Registration, CoordinatorError> {
        let request = pb::RegisterRequest {
            name: worker.name.clone(),
            address: worker.address.clone(),
            zone: worker.zone.clone(),
            capacity: worker.capacity,
            auto_join: worker.auto_join,
            feature_level: FEATURE_LEVEL,
        };
        let call = |channel| {
            let request = timed(request.clone(), ENTRY_TIMEOUT);
            async move { RegistryServiceClient::new(channel).register(request).await }
        };
        let answer = self.ask(ENTRY_TIMEOUT, call).await?;
        let tags = answer.preloaded_tags.into_iter();
        let tags = tags.filter_map(|tag| Some((Name::new(&tag.name).ok()?, tag.manifest_key)));
        Ok(Registration {
            node: NodeId(answer.node),
            cluster_id: answer.cluster_id,
            preloaded_tags: tags.collect(),
        })
    }

    async fn heartbeat(
        &self,
        coordinator: usize,
        beat: Beat,
    ) -> Result<BeatAnswer, CoordinatorError> {
        let channel = self.channel(coordinator)?;
        let shards = beat.shards.iter().map(|shard| pb::ShardProgress {
            shard: u32::from(shard.shard.get()),
            epoch: shard.epoch.0,
            applied_log_index: shard.applied.0,
            hot_bytes: shard.hot_bytes,
            hot_bytes_limit: shard.hot_bytes_limit,
            stopped: shard.stopped.clone().unwrap_or_default(),
        });
        let request = pb::HeartbeatRequest {
            cluster_id: beat.cluster_id,
            node: beat.node.0,
            shards: shards.collect(),
            address: beat.address,
            leaving: beat.is_leaving,
            cache_purged_log_index: beat.cache_purged.map(|index| index.0),
            healthy: beat.health.is_healthy,
            fault: beat.health.fault.unwrap_or_default(),
            auto_join: beat.auto_join,
            feature_level: FEATURE_LEVEL,
        };
        let request = timed(request, HEARTBEAT_TIMEOUT);
        let mut client = RegistryServiceClient::new(channel);
        let answer = within(HEARTBEAT_TIMEOUT, client.heartbeat(request)).await;
        let answer = answer.inspect_err(|_| self.lines.reconnect_seed(coordinator))?;
        let applied = LogIndex(answer.applied_log_index);
        self.lines.told(&answer.coordinators, applied);
        Ok(BeatAnswer {
            owned: held(answer.owned)?,
            replicas: held(answer.replicas)?,
            takers: answer.takers,
            applied,
            oldest_kept: LogIndex(answer.oldest_kept_log_index),
            letters_expired: LogIndex(answer.expired_letters_log_index),
            keep_objects: answer.keep_objects,
            leader_silence: answer.leader_silence_ms.map(Duration::from_millis),
            is_removed: answer.removed,
            flush_through: LogIndex(answer.flush_through_log_index),
            sole_holder_since: LogIndex(answer.sole_holder_since_log_index),
            purge: LogIndex(answer.purge_log_index),
        })
    }

    async fn sync_archive(&self, cluster_id: &str) -> Result<(), CoordinatorError> {
        let call = |channel| {
            let cluster_id = cluster_id.to_owned();
            let request = timed(pb::SyncArchiveRequest { cluster_id }, ENTRY_TIMEOUT);
            async move {
                RegistryServiceClient::new(channel)
                    .sync_archive(request)
                    .await
            }
        };
        self.ask(ENTRY_TIMEOUT, call).await.map(drop)
    }

    async fn commit_manifest(&self, commit: ManifestCommit) -> Result<LogIndex, CoordinatorError> {
        let request = pb::CommitManifestRequest {
            cluster_id: commit.cluster_id,
            shard: u32::from(commit.shard.get()),
            epoch: commit.epoch.0,
            base_key: commit.base.unwrap_or_default(),
            key: commit.manifest.object.key,
            object_bytes: commit.manifest.object.bytes,
            flushed_log_index: commit.manifest.flushed.0,
        };
        let call = |channel| {
            let request = timed(request.clone(), ENTRY_TIMEOUT);
            async move {
                RegistryServiceClient::new(channel)
                    .commit_manifest(request)
                    .await
            }
        };
        Ok(LogIndex(self.ask(ENTRY_TIMEOUT, call).await?.log_index))
    }

    async fn tail(
        &self,
        coordinator: usize,
        from: TailFrom,
    ) -> Result<TailStream, CoordinatorError> {
        let request = TailRequest {
            cluster_id: from.cluster_id,
            shard: u32::from(from.shard.get()),
            epoch: from.epoch.0,
            after_log_index: from.after.0,
        };
        let client = JournalServiceClient::new(self.channel(coordinator)?);
        let mut client = client.max_decoding_message_size(MESSAGE_BYTES_MAX);
        let stream = within(READ_TIMEOUT, client.tail(request)).await?;
        Ok(stream
            .map(|message| message.map(tail_message).map_err(|s| coordinator_error(&s)))
            .boxed())
    }

    async fn tables(&self, cluster_id: &str) -> Result<Vec<StoredTable>, CoordinatorError> {
        let call = |channel| {
            let request = catalog::ListTablesRequest { for_writing: true };
            let request = timed(request, READ_TIMEOUT);
            async move {
                CatalogServiceClient::new(within_cluster(channel, cluster_id))
                    .list_tables(request)
                    .await
            }
        };
        let answer = self.ask(READ_TIMEOUT, call).await?;
        let stored = |table: catalog::Table| {
            Ok(StoredTable {
                generation: LogIndex(table.generation),
                schema: tables::schema(table).map_err(unreadable)?,
            })
        };
        let all = answer.tables.into_iter().chain(answer.deleted_tables);
        all.map(stored).collect()
    }
}

fn held(shards: Vec<pb::OwnedShard>) -> Result<Vec<OwnedShard>, CoordinatorError> {
    let held = shards.into_iter().map(|held| {
        Ok(OwnedShard {
            shard: shard_id(held.shard).map_err(unreadable)?,
            epoch: ShardEpoch(held.epoch),
            manifest: Some(held.manifest_key).filter(|key| !key.is_empty()),
            flushed: LogIndex(held.flushed_log_index),
        })
    });
    held.collect()
}

fn tail_message(message: TailResponse) -> TailMessage {
    let entries = message.entries.into_iter().map(|entry| TailEntry {
        index: LogIndex(entry.log_index),
        section: entry.section,
        crc32c: entry.crc32c,
    });
    TailMessage {
        entries: entries.collect(),
        through: LogIndex(message.through_log_index),
    }
}

#[cfg(test)]
mod tests;
