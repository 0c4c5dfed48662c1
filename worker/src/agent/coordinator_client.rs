//! `CoordinatorClient`: a worker's line to its coordinators, as a trait without wire types.
//!
//! Owns the words of that conversation. Implemented over gRPC in `grpc/home.rs`, and by fakes in
//! tests. Must not decide anything: who owns what is told, never concluded here.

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
    /// The index at which the previous table with its name was dropped, or 0.
    pub generation: LogIndex,
}

/// Why a coordinator gave no answer that can be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct CoordinatorError {
    /// What to do about it.
    pub kind: ErrorKind,
    /// The coordinator's words, or the transport's.
    pub message: String,
}

impl CoordinatorError {
    /// What the caller should do.
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }
}

/// How a worker announces itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Announcement {
    /// Stable name.
    pub name: String,
    /// Where coordinators reach it.
    pub address: String,
    /// What it may be lost together with, as a rack or a data centre; empty: not told.
    pub zone: String,
    /// How many shards it takes beside others, at least 1.
    pub capacity: u32,
    /// Whether it asks for a new node ID if a worker of its name was removed.
    pub auto_join: bool,
}

/// What a worker is told when it announces itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Registration {
    /// The worker's number.
    pub node: NodeId,
    /// Name of the cluster.
    pub cluster_id: String,
    /// The most used tags, most used first, each with the manifest key of its newest version.
    pub preloaded_tags: Vec<(Name, String)>,
}

/// What a worker tells about itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Beat {
    /// Name of the cluster.
    pub cluster_id: String,
    /// The worker's number.
    pub node: NodeId,
    /// Where coordinators reach it.
    pub address: String,
    /// The shards that it serves, ascending.
    pub shards: Vec<ShardProgress>,
    /// Whether it is about to stop: what it holds is to go to others.
    pub is_leaving: bool,
    /// The result of its health checks.
    pub health: tagma_store::NodeHealth,
    /// The last [`BeatAnswer::purge`] that has reached its disk cache; `None`: it has no cache.
    pub cache_purged: Option<LogIndex>,
    /// Whether a removal is reported by [`BeatAnswer::is_removed`] instead of an error.
    pub auto_join: bool,
}

/// How far a shard is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShardProgress {
    /// The shard.
    pub shard: ShardId,
    /// The newest epoch of it that the worker knows.
    pub epoch: ShardEpoch,
    /// Answers are possible up to here.
    pub applied: LogIndex,
    /// Bytes of rows not yet flushed.
    pub hot_bytes: u64,
    /// Value of `hot_bytes` at which writes should pause.
    pub hot_bytes_limit: u64,
    /// Why it stands still; `None`: it does not.
    pub stopped: Option<String>,
}

/// What a coordinator answers to a [`Beat`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BeatAnswer {
    /// What the worker owns.
    pub owned: Vec<OwnedShard>,
    /// Shards that it answers for beside their owner: it writes none of their files.
    pub replicas: Vec<OwnedShard>,
    /// Other workers that can take shards from it.
    pub takers: u32,
    /// Index of the catalog that the answer was made from.
    pub applied: LogIndex,
    /// Oldest index that must stay readable.
    pub oldest_kept: LogIndex,
    /// Dead letters that arrived up to this index are read at none any more.
    pub letters_expired: LogIndex,
    /// Whether a backup is being made, so that no object may be deleted.
    pub keep_objects: bool,
    /// For how long the coordinator has heard of no live leader; `None`: it never did.
    pub leader_silence: Option<Duration>,
    /// Whether the worker's node ID was removed: it holds nothing and must register again.
    pub is_removed: bool,
    /// The index that owned shards should flush, so that the journal can be truncated; 0: none.
    pub flush_through: LogIndex,
    /// The index since which no other worker has been assigned an owned shard; 0: one has a
    /// replica, or the coordinator does not report it.
    pub sole_holder_since: LogIndex,
    /// The entry that followed the last purge's deletion of objects, or 0.
    pub purge: LogIndex,
}

/// What a worker is to a shard that it holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// It alone writes the shard's files.
    Owner,
    /// It answers, and reads what the owner has written.
    Replica,
}

impl BeatAnswer {
    /// All shards that the worker holds.
    pub fn held(&self) -> impl Iterator<Item = (Role, &OwnedShard)> {
        let owned = self.owned.iter().map(|shard| (Role::Owner, shard));
        let replicas = self.replicas.iter().map(|shard| (Role::Replica, shard));
        owned.chain(replicas)
    }

    /// One of them; `None`: the worker does not hold it.
    pub fn shard(&self, shard: ShardId) -> Option<(Role, &OwnedShard)> {
        self.held().find(|(_, held)| held.shard == shard)
    }
}

/// A shard to hold.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OwnedShard {
    /// The shard.
    pub shard: ShardId,
    /// Its epoch.
    pub epoch: ShardEpoch,
    /// Key of its manifest; `None`: it has none yet.
    pub manifest: Option<String>,
    /// Index up to which the manifest goes.
    pub flushed: LogIndex,
}

/// A manifest to put in the place of another.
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
    /// The new one.
    pub manifest: ManifestRef,
}

/// From where a shard follows the journal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TailFrom {
    /// Name of the cluster.
    pub cluster_id: String,
    /// The shard.
    pub shard: ShardId,
    /// The owner's epoch.
    pub epoch: ShardEpoch,
    /// The last index that the shard has.
    pub after: LogIndex,
}

/// News of the journal.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TailMessage {
    /// Entries with rows for the shard, ascending.
    pub entries: Vec<TailEntry>,
    /// There is nothing else for the shard up to here.
    pub through: LogIndex,
}

/// A shard's part of a data entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TailEntry {
    /// The entry's index.
    pub index: LogIndex,
    /// The shard's section of the journal object.
    pub section: Bytes,
    /// CRC-32C of the section.
    pub crc32c: u32,
}

/// News of the journal without end, until the line breaks.
pub type TailStream = BoxStream<'static, Result<TailMessage, CoordinatorError>>;

/// The coordinators of the cluster.
#[async_trait]
pub trait CoordinatorClient: Send + Sync + 'static {
    /// Numbers of the coordinators that there are now, ascending, at least one. A number is never
    /// given to another one.
    fn coordinators(&self) -> Vec<usize>;

    /// Announces the worker; safe to repeat.
    ///
    /// # Errors
    /// Unavailable while nobody leads; Invalid where a worker of its name was removed.
    async fn register(&self, worker: &Announcement) -> Result<Registration, CoordinatorError>;

    /// Tells one coordinator what is applied, and learns what to hold.
    ///
    /// # Errors
    /// Unavailable where it does not answer; Invalid where it is of another cluster.
    async fn heartbeat(
        &self,
        coordinator: usize,
        beat: Beat,
    ) -> Result<BeatAnswer, CoordinatorError>;

    /// Puts a manifest in the place of its base; the entry's index.
    ///
    /// # Errors
    /// Conflict where epoch or base have moved; Timeout where the outcome is unknown.
    async fn commit_manifest(&self, commit: ManifestCommit) -> Result<LogIndex, CoordinatorError>;

    /// Waits until a recovery would need no object that the committed manifests have dropped.
    ///
    /// # Errors
    /// Unavailable if the leader cannot write the archive.
    async fn sync_archive(&self, cluster_id: &str) -> Result<(), CoordinatorError>;

    /// Follows the journal at one coordinator.
    ///
    /// # Errors
    /// Unavailable where it does not answer.
    async fn tail(
        &self,
        coordinator: usize,
        from: TailFrom,
    ) -> Result<TailStream, CoordinatorError>;

    /// Every table declared so far, including deleted ones.
    ///
    /// # Errors
    /// Unavailable where nobody answers, Invalid from a coordinator of another cluster.
    async fn tables(&self, cluster_id: &str) -> Result<Vec<StoredTable>, CoordinatorError>;
}
