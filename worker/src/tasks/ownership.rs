//! Opens, tails, maintains and closes shards according to the coordinators' assignments.
//!
//! Owns the tasks of every shard that this worker holds. Owners and replicas hold the same data, so
//! a shard stays open when its role changes. A failed open is retried for as long as the shard is
//! assigned.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tagma_core::backoff::Backoff;
use tagma_core::{LogIndex, ShardEpoch, ShardId};
use tagma_sql::run::BlockReader;
use tagma_store::Store;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::live::update_live_tags;
use super::maintenance::{keep_up, update_live_with_timeout};
use super::supervisor::Supervisor;
use crate::agent::{BeatAnswer, CoordinatorClient, Owned, OwnedShard, Role, Slot};
use crate::shard::{
    self, Checkpoint, CompactionMemory, Dead, Maintenance, Schemas, Shard, Status, UpkeepLimits,
};
use crate::tags::Tags;

const BACKOFF: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(5));

/// What the tasks of shards need.
pub struct Ownership {
    /// The coordinators.
    pub home: Arc<dyn CoordinatorClient>,
    /// Name of the cluster.
    pub cluster_id: String,
    /// The object store.
    pub store: Store,
    /// The reader of the shards' runs.
    pub blocks: BlockReader,
    /// Declared tables.
    pub schemas: Arc<Schemas>,
    /// The tag cache, whose live tags these tasks update.
    pub tags: Arc<Tags>,
    /// The thresholds for flushes, compactions and cleanup.
    pub limits: UpkeepLimits,
    /// Memory that the compactions of all shards share.
    pub compaction_memory: CompactionMemory,
    /// The shards that this worker holds.
    pub owned: Arc<Owned>,
    /// The newest heartbeat response.
    pub answers: watch::Receiver<Arc<BeatAnswer>>,
    /// Tracks the spawned tasks, so that shutdown can wait for them.
    pub tracker: TaskTracker,
    /// Records panics of the shards' tasks.
    pub supervisor: Supervisor,
}

/// A shard's current manifest, as far as this worker knows.
#[derive(Debug)]
struct Standing {
    /// Its key; `None`: there is none yet.
    manifest: Option<String>,
    /// Its contents.
    checkpoint: Checkpoint,
}

impl Ownership {
    /// Applies each heartbeat response's assignments until `stop`, then closes all shards.
    pub async fn run(self: Arc<Self>, stop: CancellationToken) {
        let mut answers = self.answers.clone();
        loop {
            tokio::select! {
                () = stop.cancelled() => break,
                changed = answers.changed() => if changed.is_err() { break },
            }
            let answer = Arc::clone(&answers.borrow_and_update());
            for (held, closed) in self.owned.follow(&answer) {
                let this = Arc::clone(&self);
                let hold = async move { this.hold(held, closed).await };
                self.tracker.spawn(self.supervisor.watch("shard", hold));
            }
            self.update_unflushed_limits(&answer);
            self.owned.raise_floors(answer.oldest_kept);
        }
        self.owned.close_all();
    }

    /// The memory for the unflushed rows of each shard: all assigned shards get the same.
    fn unflushed_bytes_per_shard(&self, answer: &BeatAnswer) -> usize {
        self.limits.unflushed_bytes / answer.held().count().max(1)
    }

    fn update_unflushed_limits(&self, answer: &BeatAnswer) {
        let bytes = self.unflushed_bytes_per_shard(answer);
        for (role, held) in answer.held() {
            if let Some(Slot::Open(shard)) = self.owned.slot(held.shard) {
                shard.unflushed_limit().update(bytes, held.flushed);
                shard.unflushed_limit().set_owner(role == Role::Owner);
            }
        }
    }

    async fn hold(&self, held: OwnedShard, closed: CancellationToken) {
        let Some((shard, standing)) = self.open(held, &closed).await else {
            return;
        };
        let answer = Arc::clone(&self.answers.borrow());
        shard.set_catch_up_index(answer.applied);
        let bytes = self.unflushed_bytes_per_shard(&answer);
        shard.unflushed_limit().update(bytes, shard.state().flushed);
        // The shard may have been reassigned while it was opening.
        if closed.is_cancelled() || !self.owned.opened(&shard) {
            return;
        }
        let (id, applied) = (shard.id(), shard.state().applied);
        tracing::info!(shard = %id, epoch = %shard.epoch(), %applied, "shard opened");
        let (home, cluster) = (Arc::clone(&self.home), self.cluster_id.clone());
        let follow = shard::follow(Arc::clone(&shard), home, cluster);
        self.tracker.spawn(self.supervisor.watch("journal", follow));
        tokio::select! {
            () = self.serve(&shard, Some(standing)) => {}
            never = update_live_tags(&self.tags, &shard) => match never {},
        }
        self.tags.live().close(id);
        tracing::info!(shard = %id, "shard closed");
        self.owned.close(&shard);
    }

    /// Acts as the shard's owner or replica, as the newest heartbeat response says, until the shard
    /// is closed or must be reopened.
    async fn serve(&self, shard: &Arc<Shard>, mut standing: Option<Standing>) {
        let mut answers = self.answers.clone();
        // `has_changed` fails once the heartbeat loops have ended.
        while !shard.closed().is_cancelled() && answers.has_changed().is_ok() {
            let answer = Arc::clone(&answers.borrow_and_update());
            let Some((role, held)) = answer.shard(shard.id()) else {
                // The shard is no longer assigned, and is being closed.
                return;
            };
            let known = standing.take_if(|known| known.manifest == held.manifest);
            let Some(known) = known else {
                match self.adopt(shard, held).await {
                    Ok(Some(newer)) => standing = Some(newer),
                    Ok(None) => return,
                    Err(error) => {
                        report(shard.id(), &error);
                        pause(shard, BACKOFF.delay(1)).await;
                    }
                }
                // The assignment may have changed meanwhile, so read it again.
                continue;
            };
            if role == Role::Owner {
                // When the ownership ends, the next heartbeat response names the current manifest.
                self.own(shard, held.epoch, known).await;
                continue;
            }
            standing = Some(known);
            tokio::select! {
                () = shard.closed().cancelled() => return,
                _ = answers.changed() => {}
            }
        }
    }

    /// Runs maintenance for as long as this worker owns the shard under `epoch`, and no other
    /// worker commits a manifest.
    async fn own(&self, shard: &Arc<Shard>, epoch: ShardEpoch, standing: Standing) {
        let id = shard.id();
        tracing::info!(shard = %id, %epoch, "shard ownership acquired");
        let upkeep = self.upkeep(Arc::clone(shard), epoch, standing);
        let mut answers = self.answers.clone();
        let is_over = |answer: &Arc<BeatAnswer>| {
            let held = answer.shard(id);
            !held.is_some_and(|(role, held)| role == Role::Owner && held.epoch == epoch)
        };
        let lost = tokio::select! {
            lost = keep_up(upkeep, &self.tags) => lost,
            // Cancel the work in progress, which can no longer be committed.
            _ = answers.wait_for(is_over) => true,
        };
        tracing::info!(shard = %id, %epoch, lost, "shard ownership ended");
    }

    /// Loads the current manifest and switches the shard to it. `None` if the shard is closed or
    /// stalls before the manifest's index, so that it must be reopened.
    async fn adopt(
        &self,
        shard: &Arc<Shard>,
        held: &OwnedShard,
    ) -> Result<Option<Standing>, shard::Error> {
        let checkpoint = match held.manifest.as_deref() {
            Some(key) => shard::read_checkpoint(&self.store, shard.id(), key).await?,
            None => Checkpoint::empty(shard.id(), held.epoch),
        };
        let flushed = checkpoint.manifest.flushed;
        let mut news = shard.news();
        let is_decided = |(applied, status): &(LogIndex, Status)| {
            *applied >= flushed || matches!(status, Status::Stopped(_))
        };
        tokio::select! {
            () = shard.closed().cancelled() => return Ok(None),
            _ = news.wait_for(is_decided) => {}
        }
        // Update live tags before the new runs mix new rows with old ones.
        update_live_with_timeout(&self.tags, shard).await;
        let is_taken = shard.adopt(&checkpoint.manifest);
        Ok(is_taken.then(|| Standing {
            manifest: held.manifest.clone(),
            checkpoint,
        }))
    }

    /// Opens the shard from its newest manifest. It starts again if the owner commits another one
    /// meanwhile, because the journal before that one may be truncated.
    async fn open(
        &self,
        mut held: OwnedShard,
        closed: &CancellationToken,
    ) -> Option<(Arc<Shard>, Standing)> {
        let mut failures = 0;
        let mut checked = BTreeSet::new();
        loop {
            let (id, key) = ((held.shard, held.epoch), held.manifest.as_deref());
            let opened = tokio::select! {
                () = closed.cancelled() => return None,
                opened = shard::open(&self.store, id, key, &mut checked) => opened,
            };
            let newer = self.newer_manifest(&held);
            match (opened, newer) {
                (Ok((shard, checkpoint)), None) => {
                    let manifest = held.manifest;
                    let standing = Standing {
                        manifest,
                        checkpoint,
                    };
                    return Some((shard, standing));
                }
                (_, Some(newer)) => {
                    held = newer;
                    continue;
                }
                (Err(error), None) => report(held.shard, &error),
            }
            failures += 1;
            tokio::select! {
                () = closed.cancelled() => return None,
                () = tokio::time::sleep(BACKOFF.delay(failures)) => {}
            }
        }
    }

    /// The assignment with the newest manifest, if that differs from the one in `held`.
    fn newer_manifest(&self, held: &OwnedShard) -> Option<OwnedShard> {
        let answer = self.answers.borrow();
        let (_, now) = answer.shard(held.shard)?;
        (now.manifest != held.manifest).then(|| OwnedShard {
            epoch: held.epoch,
            ..now.clone()
        })
    }

    fn upkeep(&self, shard: Arc<Shard>, epoch: ShardEpoch, standing: Standing) -> Maintenance {
        Maintenance {
            shard,
            epoch,
            store: self.store.clone(),
            blocks: self.blocks.clone(),
            home: Arc::clone(&self.home),
            cluster_id: self.cluster_id.clone(),
            schemas: Arc::clone(&self.schemas),
            owned: self.answers.clone(),
            limits: self.limits.clone(),
            compaction_memory: self.compaction_memory.clone(),
            base: standing.manifest,
            // The manifest is from a heartbeat response, and later responses are never older.
            base_since: LogIndex::ZERO,
            checkpoint: standing.checkpoint,
            dead: Dead::default(),
        }
    }
}

fn report(shard: ShardId, error: &shard::Error) {
    let cause = std::error::Error::source(error).map(ToString::to_string);
    tracing::error!(%shard, %error, cause, "failed to load a shard's manifest");
}

async fn pause(shard: &Shard, pause: Duration) {
    tokio::select! {
        () = shard.closed().cancelled() => {}
        () = tokio::time::sleep(pause) => {}
    }
}
