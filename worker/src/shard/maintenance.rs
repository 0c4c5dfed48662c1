//! What flush and compaction of one shard work with.
//!
//! Owns the manifest that stands. One upkeep for as long as this worker owns a shard without a
//! break, used by one task: so a manifest always replaces the one that this worker put before it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tagma_core::catalog::{ManifestRef, ObjectRef};
use tagma_core::{LogIndex, ShardEpoch};
use tagma_sql::run::BlockReader;
use tagma_store::{Nonce, Store, crash_point};
use tokio::sync::{OwnedSemaphorePermit, watch};

use super::clean::Dead;
use super::commit::commit;
use super::compaction_memory::CompactionMemory;
use super::error::Result;
use super::handle::Shard;
use super::limits::UpkeepLimits;
use super::manifest::{Checkpoint, Garbage, manifest_key};
use super::replaced::ManifestChange;
use super::schemas::Schemas;
use crate::agent::{BeatAnswer, CoordinatorClient};

/// Interval between checks for a due flush while a shard waits for compaction memory.
const FLUSH_CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// Upkeep of one shard.
pub struct Maintenance {
    /// The shard.
    pub shard: Arc<Shard>,
    /// The epoch under which it is owned: that of the shard may have moved on.
    pub epoch: ShardEpoch,
    /// Where its objects go.
    pub store: Store,
    /// Reads its runs.
    pub blocks: BlockReader,
    /// The coordinators.
    pub home: Arc<dyn CoordinatorClient>,
    /// Name of the cluster.
    pub cluster_id: String,
    /// Declared tables.
    pub schemas: Arc<Schemas>,
    /// The newest answer to a heartbeat.
    pub owned: watch::Receiver<Arc<BeatAnswer>>,
    /// When to flush and merge.
    pub limits: UpkeepLimits,
    /// Memory for compactions, shared with the worker's other shards.
    pub compaction_memory: CompactionMemory,
    /// Key of the manifest that stands; `None`: none yet.
    pub base: Option<String>,
    /// An index at which it stands: answers from before say nothing about it.
    pub base_since: LogIndex,
    /// What it says.
    pub checkpoint: Checkpoint,
    /// Its objects that nobody reads any more.
    pub dead: Dead,
}

impl Maintenance {
    /// Whether a flush, even without rows, would let the coordinators truncate an old entry.
    pub fn pins_overdue_journal(&self) -> bool {
        let (due, state) = (self.owned.borrow().flush_through, self.shard.state());
        state.flushed < due && due <= state.applied
    }

    /// Waits for the memory to write a run of `run_bytes`. Returns `None` if a flush becomes due
    /// first: the same task flushes, and writes to all shards pause if it does not.
    pub(super) async fn reserve_memory(&self, run_bytes: u64) -> Option<OwnedSemaphorePermit> {
        let permit = self.compaction_memory.reserve(run_bytes);
        self.unless_flush_is_due(permit).await
    }

    /// Waits for `permit`, or returns `None` if a flush becomes due first.
    pub(super) async fn unless_flush_is_due(
        &self,
        permit: impl Future<Output = OwnedSemaphorePermit>,
    ) -> Option<OwnedSemaphorePermit> {
        let flush_is_due = async {
            while !self.limits.reached(&self.shard, Instant::now()) {
                tokio::time::sleep(FLUSH_CHECK_INTERVAL).await;
            }
        };
        tokio::select! {
            biased;
            permit = permit => Some(permit),
            () = flush_is_due => None,
        }
    }

    /// Stores `next` and puts it in the place of the manifest that stands.
    ///
    /// # Errors
    /// See [`super::Error`]; then the old one stands, or the shard is lost.
    pub(super) async fn replace(
        &mut self,
        mut next: Checkpoint,
        points: [&'static str; 3],
    ) -> Result<()> {
        let [after_put, before_commit, after_commit] = points;
        crash_point(after_put);
        let nonce = Nonce::random();
        let (shard, epoch) = (self.shard.id(), self.epoch);
        let flushed = next.manifest.flushed;
        let key = manifest_key(shard, epoch, flushed, nonce);
        // Whoever opens the shard may be reading it still.
        let replaced = self.base.clone().map(|key| Garbage::new(key, 0, flushed));
        next.manifest.garbage.extend(replaced);
        let object = next.encode(nonce);
        let bytes = object.len() as u64;
        self.store.create(&key, object, nonce).await?;
        crash_point(before_commit);
        let object = ObjectRef {
            key: key.clone(),
            bytes,
        };
        let since = commit(self, ManifestRef { object, flushed }).await?;
        crash_point(after_commit);
        let before = self.checkpoint.manifest.run_keys();
        let change = ManifestChange {
            before: before.chain(self.base.as_deref()).collect(),
            after: next.manifest.run_keys().chain([key.as_str()]).collect(),
            old_manifest: self.base.as_deref(),
            flushed,
            committed: since,
        };
        self.dead.replaced.record(&change, &self.shard.state());
        self.base = Some(key);
        self.base_since = since;
        self.checkpoint = next;
        Ok(())
    }
}
