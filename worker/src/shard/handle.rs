//! `Shard`: the handle that the journal tail, maintenance and readers share.
//!
//! Swaps the shard's state atomically, and notifies the tasks that wait for it. Does no IO.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use arc_swap::ArcSwap;
use parking_lot::{Mutex, MutexGuard};
use tagma_core::error::chain;
use tagma_core::schema::Name;
use tagma_core::{LogIndex, ShardEpoch, ShardId};
use tagma_sql::run::RunMeta;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::error::Error;
use super::manifest::ShardManifest;
use super::purge_status::{PurgeRecord, PurgeRequest, PurgeStatus};
use super::section::Section;
use super::state::{OutOfStep, ShardState};
use super::unflushed_limit::UnflushedLimit;

/// Whether a shard is applying the journal.
#[derive(Debug, Clone)]
pub enum Status {
    /// The shard applies new journal entries.
    Running,
    /// The shard is stalled at its applied index, up to which it can still be read.
    Stopped(Arc<Error>),
}

impl Status {
    /// Why the shard is stalled, with all causes; `None` if it is running.
    pub fn reason(&self) -> Option<String> {
        let Self::Stopped(error) = self else {
            return None;
        };
        Some(chain(error.as_ref()))
    }
}

/// A shard that this worker holds, as its owner or as a replica.
#[derive(Debug)]
pub struct Shard {
    id: ShardId,
    epoch: AtomicU64,
    state: ArcSwap<ShardState>,
    /// Serializes changes of `state`. The value is the time since which entries are unflushed.
    writing: Mutex<Option<Instant>>,
    last_applied: Mutex<Option<Instant>>,
    news: watch::Sender<(LogIndex, Status)>,
    closed: CancellationToken,
    unflushed_limit: UnflushedLimit,
    /// The cluster's log index when this worker opened the shard.
    catch_up_index: AtomicU64,
    purge: Mutex<PurgeStatus>,
}

impl Shard {
    /// A shard that starts from `state`.
    pub fn new(id: ShardId, epoch: ShardEpoch, state: ShardState) -> Self {
        let (news, _) = watch::channel((state.applied, Status::Running));
        Self {
            id,
            epoch: AtomicU64::new(epoch.0),
            state: ArcSwap::from_pointee(state),
            writing: Mutex::new(None),
            last_applied: Mutex::new(None),
            news,
            closed: CancellationToken::new(),
            unflushed_limit: UnflushedLimit::default(),
            catch_up_index: AtomicU64::new(0),
            purge: Mutex::default(),
        }
    }

    /// The shard's ID.
    pub fn id(&self) -> ShardId {
        self.id
    }

    /// The shard's newest epoch that this worker knows, whichever worker is the owner.
    pub fn epoch(&self) -> ShardEpoch {
        ShardEpoch(self.epoch.load(Ordering::Relaxed))
    }

    /// Records a change of owner. The shard's state is kept.
    pub fn set_epoch(&self, epoch: ShardEpoch) {
        self.epoch.store(epoch.0, Ordering::Relaxed);
    }

    /// The newest snapshot.
    pub fn state(&self) -> Arc<ShardState> {
        self.state.load_full()
    }

    /// Whether the shard is running or stalled.
    pub fn status(&self) -> Status {
        self.news.borrow().1.clone()
    }

    /// Watches the applied index and the status.
    pub fn news(&self) -> watch::Receiver<(LogIndex, Status)> {
        self.news.subscribe()
    }

    /// Cancelled when this worker closes the shard.
    pub fn closed(&self) -> &CancellationToken {
        &self.closed
    }

    /// The memory limit for its unflushed rows.
    pub fn unflushed_limit(&self) -> &UnflushedLimit {
        &self.unflushed_limit
    }

    /// Sets the index that the shard must apply to count as caught up.
    pub fn set_catch_up_index(&self, index: LogIndex) {
        self.catch_up_index.store(index.0, Ordering::Relaxed);
    }

    /// Whether it has applied everything that was committed when it was opened.
    pub fn is_caught_up(&self) -> bool {
        self.state.load().applied.0 >= self.catch_up_index.load(Ordering::Relaxed)
    }

    /// The time since which the shard has had unflushed entries; `None` if it has none.
    pub fn unflushed_since(&self) -> Option<Instant> {
        *self.writing.lock()
    }

    /// When the shard last applied a journal entry that had a section for it.
    pub(super) fn last_applied(&self) -> Option<Instant> {
        *self.last_applied.lock()
    }

    /// Applies an entry; readers see it from here on.
    ///
    /// # Errors
    /// `OutOfStep`, in which case the state is unchanged.
    pub fn apply(&self, index: LogIndex, section: Section) -> Result<(), OutOfStep> {
        let mut since = self.writing.lock();
        let next = self.state.load().with_entry((self.id, index), section)?;
        since.get_or_insert_with(Instant::now);
        *self.last_applied.lock() = Some(Instant::now());
        self.publish(next);
        Ok(())
    }

    /// Advances the applied index to `through`, up to which there is no further entry for the
    /// shard.
    pub fn advance(&self, through: LogIndex) {
        let _writing = self.writing.lock();
        let state = self.state.load();
        if through > state.applied {
            self.publish(state.through(through));
        }
    }

    /// Replaces the in-memory rows up to `before.applied` with `runs`, which contain them.
    pub fn flushed(&self, before: &ShardState, runs: &BTreeMap<Name, Vec<Arc<RunMeta>>>) {
        let mut since = self.writing.lock();
        let state = self.state.load();
        let next = state.with_flush(before.applied, before.unflushed, runs);
        *since = (next.unflushed > 0).then(Instant::now);
        self.publish(next);
    }

    /// Switches to a manifest that another worker has committed, and frees the in-memory rows that
    /// its runs contain. Returns `false` if the shard has not applied the manifest's index yet.
    pub fn adopt(&self, manifest: &ShardManifest) -> bool {
        let mut since = self.writing.lock();
        let state = self.state.load();
        if manifest.flushed > state.applied {
            return false;
        }
        let next = state.with_manifest(manifest);
        *since = (next.unflushed > 0).then(|| since.unwrap_or_else(Instant::now));
        self.publish_runs(next);
        true
    }

    /// Replaces the runs of `table` with the keys `old` by `new`, which have the same readable
    /// rows.
    pub fn rewritten(&self, table: &str, old: &[String], new: Vec<RunMeta>) {
        let _writing = self.writing.lock();
        self.publish_runs(self.state.load().with_rewritten(table, old, new));
    }

    /// Records the removal of dead letters below the `_seq` `end`; see
    /// [`ShardState::without_letters`].
    pub fn letters_expired(&self, end: i64, old: &[String], young: Vec<RunMeta>) {
        let _writing = self.writing.lock();
        self.publish_runs(self.state.load().without_letters(end, old, young));
    }

    /// Requests a step of a purge, which the owner's maintenance performs. Returns whether it is
    /// done on this worker.
    ///
    /// # Errors
    /// The reason why the last attempt failed. The owner retries it.
    pub fn request_purge(&self, request: PurgeRequest) -> Result<bool, String> {
        let mut status = self.purge.lock();
        if status.request.replace(request) != Some(request) {
            self.news.send_modify(|_| {});
        }
        if status.is_done(request, &self.state.load()) {
            return Ok(true);
        }
        status.error.clone().map_or(Ok(false), Err)
    }

    /// The progress of the shard's purge that is kept only in memory.
    pub(super) fn purge_status(&self) -> MutexGuard<'_, PurgeStatus> {
        self.purge.lock()
    }

    /// Records a step of a purge, after its runs were replaced.
    pub(super) fn purged(&self, purge: PurgeRecord) {
        let _writing = self.writing.lock();
        self.publish(ShardState::clone(&self.state.load()).with_purge(purge));
    }

    /// Raises the oldest readable index to `oldest`, and drops the history before it.
    pub fn raise_floor(&self, oldest: LogIndex) {
        let _writing = self.writing.lock();
        let state = self.state.load();
        if oldest.min(state.applied) > state.floor() {
            self.publish(state.with_floor(oldest));
        }
    }

    /// Marks the shard as stalled by `error`.
    pub fn stop(&self, error: Error) {
        let stopped = Status::Stopped(Arc::new(error));
        self.news.send_modify(|news| news.1 = stopped);
    }

    /// Publishes a state in which runs were replaced.
    fn publish_runs(&self, next: ShardState) {
        self.purge.lock().retire(&self.state.load(), &next);
        self.publish(next);
    }

    fn publish(&self, next: ShardState) {
        let applied = next.applied;
        self.state.store(Arc::new(next));
        self.news.send_if_modified(|news| {
            let moved = news.0 != applied;
            news.0 = applied;
            moved
        });
    }
}
