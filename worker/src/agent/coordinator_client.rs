//! `CoordinatorClient`: the calls from a worker to its coordinators, as a trait without wire types.
//!
//! Owns the request and response types. Implemented over gRPC in `grpc/coordinator_client.rs`, and
//! by fakes in tests. Must not decide anything: the coordinators alone assign shards.

use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::BoxStream;
use tagma_core::catalog::ManifestRef;
use tagma_core::schema::{Name, TableSchema};
use tagma_core::{ErrorKind, LogIndex, NodeId, ShardEpoch, ShardId};

/// A table whose rows a shard may have to store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredTable {
    /// Its newest definition.
    pub schema: TableSchema,
    /// Distinguishes tables that have had the same name: the index at which the previous one was
    /// dropped or moved to the trash, or 0.
    pub generation: LogIndex,
}

/// A failed call to a coordinator.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct CoordinatorError {
    /// The error's category.
    pub kind: ErrorKind,
    /// The message from the coordinator or the transport.
    pub message: String,
}

impl CoordinatorError {
    /// The error's category, which determines how the caller should react.
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }
}

/// A worker's registration request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Announcement {
    /// The worker's name, which stays the same across restarts.
    pub name: String,
    /// The address at which coordinators reach the worker.
    pub address: String,
    /// Its failure domain, such as a rack or a data centre; empty if not set.
    pub zone: String,
    /// Its weight in shard placement, relative to other workers; at least 1.
    pub capacity: u32,
    /// Whether it asks for a new node ID if a worker of its name was removed.
    pub auto_join: bool,
}

/// The response to a registration request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Registration {
    /// The worker's node ID.
    pub node: NodeId,
    /// Name of the cluster.
    pub cluster_id: String,
    /// The most used tags, most used first, each with the manifest key of its newest version.
    pub preloaded_tags: Vec<(Name, String)>,
}

/// A heartbeat request, in which a worker reports its state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Beat {
    /// Name of the cluster.
    pub cluster_id: String,
    /// The worker's node ID.
    pub node: NodeId,
    /// The address at which coordinators reach the worker.
    pub address: String,
    /// The shards that it serves, ascending.
    pub shards: Vec<ShardProgress>,
    /// Whether it is shutting down, so that its shards should move to other workers.
    pub is_leaving: bool,
    /// The result of its health checks.
    pub health: tagma_store::NodeHealth,
    /// The last [`BeatAnswer::purge`] whose deleted objects the worker has removed from its disk
    /// cache; `None`: it has no disk cache.
    pub cache_purged: Option<LogIndex>,
    /// Whether the worker's removal from the cluster is reported by [`BeatAnswer::is_removed`]
    /// instead of an error.
    pub auto_join: bool,
}

/// The progress of one shard, as reported in a heartbeat.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShardProgress {
    /// The shard.
    pub shard: ShardId,
    /// The shard's newest epoch that the worker knows.
    pub epoch: ShardEpoch,
    /// The newest index at which the shard can serve reads.
    pub applied: LogIndex,
    /// Bytes of rows not yet flushed.
    pub hot_bytes: u64,
    /// Value of `hot_bytes` at which writes should pause.
    pub hot_bytes_limit: u64,
    /// Why the shard is stalled; `None` if it is not.
    pub stopped: Option<String>,
}

/// A coordinator's response to a [`Beat`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BeatAnswer {
    /// The shards that the worker owns.
    pub owned: Vec<OwnedShard>,
    /// The shards that the worker serves as a replica, without writing their files.
    pub replicas: Vec<OwnedShard>,
    /// The number of other workers that can take over this worker's shards.
    pub takers: u32,
    /// The index of the catalog that this response is based on.
    pub applied: LogIndex,
    /// Oldest index that must stay readable.
    pub oldest_kept: LogIndex,
    /// Dead letters that arrived up to this index have expired, and are hidden at every index.
    pub letters_expired: LogIndex,
    /// Whether a backup is being made, so that no object may be deleted.
    pub keep_objects: bool,
    /// The time since the coordinator's last contact with a live leader; `None` if it has had none.
    pub leader_silence: Option<Duration>,
    /// Whether the worker's node ID was removed: it holds nothing and must register again.
    pub is_removed: bool,
    /// The index up to which owned shards should be flushed, so that the journal can be truncated;
    /// 0: none.
    pub flush_through: LogIndex,
    /// The index since which no other worker has been assigned any shard in `owned`; 0: one of them
    /// has a replica, or the coordinator does not report it.
    pub sole_holder_since: LogIndex,
    /// The index of the log entry that followed the last purge's deletion of objects, or 0.
    pub purge: LogIndex,
}

/// A worker's role for a shard that it holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// The worker serves reads, and is the only one that writes the shard's files.
    Owner,
    /// The worker serves reads, and never writes the shard's files.
    Replica,
}

impl BeatAnswer {
    /// All shards that the worker holds.
    pub fn held(&self) -> impl Iterator<Item = (Role, &OwnedShard)> {
        let owned = self.owned.iter().map(|shard| (Role::Owner, shard));
        let replicas = self.replicas.iter().map(|shard| (Role::Replica, shard));
        owned.chain(replicas)
    }

    /// The role and assignment for `shard`; `None` if the worker does not hold it.
    pub fn shard(&self, shard: ShardId) -> Option<(Role, &OwnedShard)> {
        self.held().find(|(_, held)| held.shard == shard)
    }
}

/// A shard that is assigned to this worker, as its owner or as a replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OwnedShard {
    /// The shard.
    pub shard: ShardId,
    /// Its epoch.
    pub epoch: ShardEpoch,
    /// Key of its manifest; `None`: it has none yet.
    pub manifest: Option<String>,
    /// The index up to which the manifest covers the shard's rows.
    pub flushed: LogIndex,
}

/// A request to replace a shard's manifest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ManifestCommit {
    /// Name of the cluster.
    pub cluster_id: String,
    /// The shard.
    pub shard: ShardId,
    /// The owner's epoch.
    pub epoch: ShardEpoch,
    /// Key of the manifest that is replaced; `None`: there is none.
    pub base: Option<String>,
    /// The new manifest.
    pub manifest: ManifestRef,
}

/// A request to tail a shard's part of the journal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TailFrom {
    /// Name of the cluster.
    pub cluster_id: String,
    /// The shard.
    pub shard: ShardId,
    /// The shard's newest epoch that the worker knows.
    pub epoch: ShardEpoch,
    /// The last index that the shard has applied. The tail starts after it.
    pub after: LogIndex,
}

/// One message of a journal tail.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TailMessage {
    /// The journal entries that have a section for the shard, ascending by index.
    pub entries: Vec<TailEntry>,
    /// The shard has now received all of its entries up to this index.
    pub through: LogIndex,
}

/// A shard's part of a journal entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TailEntry {
    /// The entry's index.
    pub index: LogIndex,
    /// The shard's section of the journal object.
    pub section: Bytes,
    /// CRC-32C of the section.
    pub crc32c: u32,
}

/// A journal tail, which continues until the connection breaks.
pub type TailStream = BoxStream<'static, Result<TailMessage, CoordinatorError>>;

/// The coordinators of the cluster.
#[async_trait]
pub trait CoordinatorClient: Send + Sync + 'static {
    /// The local numbers of the currently known coordinators, ascending; at least one. A number is
    /// never reused for another coordinator.
    fn coordinators(&self) -> Vec<usize>;

    /// Registers the worker. The call is idempotent.
    ///
    /// # Errors
    /// Unavailable while there is no leader; Invalid if a worker of this name was removed.
    async fn register(&self, worker: &Announcement) -> Result<Registration, CoordinatorError>;

    /// Reports the worker's progress to one coordinator, and returns its shard assignments.
    ///
    /// # Errors
    /// Unavailable if the coordinator is unreachable; Invalid if it belongs to another cluster.
    async fn heartbeat(
        &self,
        coordinator: usize,
        beat: Beat,
    ) -> Result<BeatAnswer, CoordinatorError>;

    /// Replaces the base manifest with a new one, and returns the index of the log entry.
    ///
    /// # Errors
    /// Conflict if the epoch or the base has changed; Timeout if the outcome is unknown.
    async fn commit_manifest(&self, commit: ManifestCommit) -> Result<LogIndex, CoordinatorError>;

    /// Waits until the archive of the log is recent enough that a recovery from it needs no object
    /// that the committed manifests have dropped.
    ///
    /// # Errors
    /// Unavailable if the leader cannot write the archive.
    async fn sync_archive(&self, cluster_id: &str) -> Result<(), CoordinatorError>;

    /// Starts to tail the journal from one coordinator.
    ///
    /// # Errors
    /// Unavailable if the coordinator is unreachable.
    async fn tail(
        &self,
        coordinator: usize,
        from: TailFrom,
    ) -> Result<TailStream, CoordinatorError>;

    /// Every table declared so far, including deleted ones.
    ///
    /// # Errors
    /// Unavailable if no coordinator is reachable; Invalid from one of another cluster.
    async fn tables(&self, cluster_id: &str) -> Result<Vec<StoredTable>, CoordinatorError>;
}
