//! The state that the flushes and compactions of one shard share.
//!
//! Owns the current manifest. One task uses one `Maintenance` for each uninterrupted period of
//! ownership, so each new manifest replaces the one that this task last saw.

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

/// The maintenance state of one owned shard.
pub struct Maintenance {
    /// The shard.
    pub shard: Arc<Shard>,
    /// The epoch under which this worker owns the shard. The shard's own epoch may be newer by now.
    pub epoch: ShardEpoch,
    /// The store of the shard's objects.
    pub store: Store,
    /// The reader of the shard's runs.
    pub blocks: BlockReader,
    /// The coordinators.
    pub home: Arc<dyn CoordinatorClient>,
    /// Name of the cluster.
    pub cluster_id: String,
    /// Declared tables.
    pub schemas: Arc<Schemas>,
    /// The newest heartbeat response.
    pub owned: watch::Receiver<Arc<BeatAnswer>>,
    /// The thresholds for flushes, compactions and cleanup.
    pub limits: UpkeepLimits,
    /// Memory for compactions, shared with the worker's other shards.
    pub compaction_memory: CompactionMemory,
    /// The key of the current manifest; `None` if there is none yet.
    pub base: Option<String>,
    /// An index at which `base` was committed. Older heartbeat responses may show an earlier
    /// manifest.
    pub base_since: LogIndex,
    /// The contents of the current manifest.
    pub checkpoint: Checkpoint,
    /// The shard's objects that await deletion.
    pub dead: Dead,
}

impl Maintenance {
    /// Whether a flush, even without rows, would let the coordinators truncate a journal entry that
    /// is due for deletion.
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

    /// Stores `next` and commits it as the shard's manifest. `points` names the crash points before
    /// the manifest is stored, before the commit, and after it.
    ///
    /// # Errors
    /// See [`super::Error`]. The old manifest is then still current, or the shard has been lost.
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
        // A worker that is opening the shard may still be reading the old manifest.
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
