//! Sends heartbeats, with one loop per coordinator so that a slow one does not delay the others.
//!
//! The response from the newest catalog is used. Older ones only count as contact with a leader.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tagma_core::LogIndex;
use tagma_store::{NodeHealth, crash_point};
use tokio::sync::watch;
use tokio::time::{MissedTickBehavior, sleep_until};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::contact::Contact;
use super::coordinator_client::{
    Announcement, Beat, BeatAnswer, CoordinatorClient, Registration, ShardProgress,
};
use super::owned::Owned;
use super::register::register;
use crate::shard::Shard;

/// Newly applied entries trigger extra heartbeats: this many per interval on average, and at most
/// this many without a pause. A read after a write would otherwise wait for a regular heartbeat.
const EARLY_REPORTS: u32 = 5;

/// An index to which the recently counted live tags were updated ahead of requests. Until it
/// expires, heartbeats do not advance beyond it, so that reads at the served index find the tags up
/// to date.
#[derive(Debug, Clone, Copy)]
pub struct PreparedIndex {
    /// The index.
    pub index: LogIndex,
    /// When the index stops limiting heartbeats, which bounds the lag of the served index.
    pub expires: Instant,
}

/// The state that the heartbeat loops share.
pub struct Heartbeats {
    /// The coordinators.
    pub home: Arc<dyn CoordinatorClient>,
    /// This worker's registration. The node ID changes when it registers again after a removal.
    pub registration: Mutex<Registration>,
    /// The worker's registration request, for registering again.
    pub announcement: Announcement,
    /// The interval of heartbeats to each coordinator.
    pub interval: Duration,
    /// The shards that the worker holds.
    pub owned: Arc<Owned>,
    /// The last contact with a live leader.
    pub contact: Arc<Contact>,
    /// The index to which the recently counted live tags were last updated (see [`PreparedIndex`]).
    /// A new one triggers a heartbeat immediately.
    pub prepared: watch::Receiver<Option<PreparedIndex>>,
    /// The result of the health checks.
    pub health: watch::Receiver<NodeHealth>,
    /// See [`Beat::cache_purged`].
    pub cache_purged: watch::Receiver<Option<LogIndex>>,
    /// The newest heartbeat response.
    pub answers: watch::Sender<Arc<BeatAnswer>>,
}

impl Heartbeats {
    /// Runs one heartbeat loop per known coordinator until `stop`, starting and stopping loops as
    /// coordinators are added and removed.
    #[tagma_macros::boxed]
    pub async fn run(self: Arc<Self>, tracker: TaskTracker, stop: CancellationToken) {
        tracker.spawn(Arc::clone(&self).rejoin_after_removals(stop.clone()));
        let mut answers = self.answers.subscribe();
        let mut told: BTreeMap<usize, CancellationToken> = BTreeMap::new();
        loop {
            let known = self.home.coordinators();
            told.retain(|coordinator, stop| {
                let is_there = known.contains(coordinator);
                if !is_there {
                    stop.cancel();
                }
                is_there
            });
            for coordinator in known {
                told.entry(coordinator)
                    .or_insert_with(|| Arc::clone(&self).begin(coordinator, &tracker, &stop));
            }
            // Heartbeat responses update the list of coordinators.
            tokio::select! {
                () = stop.cancelled() => return,
                changed = answers.changed() => if changed.is_err() { return },
            }
        }
    }

    /// Registers as a new worker whenever a coordinator reports that this one was removed. The
    /// cluster rejects the registration while the worker's pod ordinal is beyond the declared
    /// number of workers.
    async fn rejoin_after_removals(self: Arc<Self>, stop: CancellationToken) {
        let mut answers = self.answers.subscribe();
        loop {
            tokio::select! {
                () = stop.cancelled() => return,
                changed = answers.changed() => if changed.is_err() { return },
            }
            let is_removed = answers.borrow_and_update().is_removed;
            if !is_removed || self.owned.is_leaving() {
                continue;
            }
            tracing::warn!("this worker was removed, and waits to be admitted as a new worker");
            let Some(registration) = register(&self.home, &self.announcement, &stop).await else {
                return;
            };
            *self.registration.lock() = registration;
            answers.mark_unchanged();
        }
    }

    /// Starts the loop for one coordinator, and returns the token that stops it.
    fn begin(
        self: Arc<Self>,
        coordinator: usize,
        tracker: &TaskTracker,
        stop: &CancellationToken,
    ) -> CancellationToken {
        let stop = stop.child_token();
        let ended = stop.clone();
        tracker.spawn(async move { self.tell(coordinator, stop).await });
        ended
    }

    /// Sends heartbeats to one coordinator until `stop`.
    async fn tell(&self, coordinator: usize, stop: CancellationToken) {
        let mut ticks = tokio::time::interval(self.interval);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let (mut silent, mut reported) = (false, LogIndex::ZERO);
        let mut prepared = self.prepared.clone();
        // The lowest index in the last heartbeat. Applying a later one triggers an extra heartbeat,
        // except while a `PreparedIndex` limits the reports (`None`).
        let mut lowest = None;
        let mut next_early = tokio::time::Instant::now();
        loop {
            let shards = self.owned.open();
            let progressed = async move {
                sleep_until(next_early).await;
                applied_beyond(&shards, lowest?).await
            };
            tokio::select! {
                () = stop.cancelled() => return,
                // The next `PreparedIndex` is due in one interval and triggers its own heartbeat,
                // so skip the regular one before it.
                Ok(()) = prepared.changed() => ticks.reset_after(self.interval * 2),
                _ = ticks.tick() => {}
                Some(()) = progressed, if !silent => {
                    let pause = self.interval / EARLY_REPORTS;
                    let now = tokio::time::Instant::now();
                    let earliest = now.checked_sub(self.interval - pause).unwrap_or(now);
                    next_early = next_early.max(earliest) + pause;
                }
            }
            crash_point("apply.before_report");
            let asked = Instant::now();
            let (mut beat, limit) = (self.beat(), *prepared.borrow_and_update());
            reported = limit_progress(&mut beat.shards, limit, reported, asked);
            let indexes = beat.shards.iter().map(|shard| shard.applied);
            lowest = indexes.min().filter(|_| limit.is_none());
            let node = beat.node;
            let answer = tokio::select! {
                () = stop.cancelled() => return,
                answer = self.home.heartbeat(coordinator, beat) => answer,
            };
            crash_point("apply.after_report");
            let is_for_previous_id = node != self.registration.lock().node;
            match answer {
                Ok(_) if is_for_previous_id => {}
                Ok(answer) => {
                    silent = false;
                    self.contact.told(asked, answer.leader_silence);
                    accept(&self.answers, answer);
                }
                Err(error) if !silent => {
                    silent = true;
                    tracing::warn!(
                        coordinator,
                        %error,
                        "coordinator is not responding to heartbeats"
                    );
                }
                Err(_) => {}
            }
        }
    }

    fn beat(&self) -> Beat {
        let Registration {
            node, cluster_id, ..
        } = self.registration.lock().clone();
        Beat {
            cluster_id,
            node,
            address: self.announcement.address.clone(),
            auto_join: self.announcement.auto_join,
            shards: self.owned.progress(),
            is_leaving: self.owned.is_leaving(),
            health: self.health.borrow().clone(),
            cache_purged: *self.cache_purged.borrow(),
        }
    }
}

/// Waits until every shard has applied an entry after `index`. `None` without shards.
async fn applied_beyond(shards: &[Arc<Shard>], index: LogIndex) -> Option<()> {
    for shard in shards {
        let mut news = shard.news();
        news.wait_for(|news| news.0 > index).await.ok()?;
    }
    (!shards.is_empty()).then_some(())
}

/// Lowers the applied indexes of `shards` to `prepared`, unless it has expired, but not below the
/// index that was already `reported`. Returns the highest index reported so far.
fn limit_progress(
    shards: &mut [ShardProgress],
    prepared: Option<PreparedIndex>,
    reported: LogIndex,
    now: Instant,
) -> LogIndex {
    if let Some(prepared) = prepared.filter(|prepared| now < prepared.expires) {
        for shard in &mut *shards {
            shard.applied = shard.applied.min(prepared.index.max(reported));
        }
    }
    let indexes = shards.iter().map(|shard| shard.applied);
    indexes.fold(reported, LogIndex::max)
}

/// Publishes a response, unless one from a newer catalog was already published.
fn accept(answers: &watch::Sender<Arc<BeatAnswer>>, mut answer: BeatAnswer) {
    answers.send_if_modified(|newest| {
        let newer = answer.applied >= newest.applied;
        if newer {
            // Only the leader knows of a flush that a repair has requested.
            answer.flush_through = answer.flush_through.max(newest.flush_through);
            *newest = Arc::new(answer);
        }
        newer
    });
}

#[cfg(test)]
mod tests {
    use tagma_core::ShardEpoch;

    use super::*;
    use crate::testing::shard_id;

    #[test]
    fn a_prepared_index_limits_reports_until_it_expires_and_takes_none_back() {
        let now = Instant::now();
        let report = |index, expires, reported| {
            let mut shards = [5, 20].map(|applied| ShardProgress {
                shard: shard_id(1),
                epoch: ShardEpoch(1),
                applied: LogIndex(applied),
                hot_bytes: 0,
                hot_bytes_limit: 0,
                stopped: None,
            });
            let index = LogIndex(index);
            let prepared = Some(PreparedIndex { index, expires });
            let highest = limit_progress(&mut shards, prepared, LogIndex(reported), now);
            (shards.map(|shard| shard.applied.0), highest.0)
        };
        let later = now + Duration::from_millis(1);
        assert_eq!(report(10, later, 0), ([5, 10], 10));
        assert_eq!(report(10, later, 15), ([5, 15], 15));
        assert_eq!(report(10, now, 0), ([5, 20], 20));
    }

    #[test]
    fn older_answers_are_ignored() {
        let (answers, mut seen) = watch::channel(Arc::default());
        let at = |index| BeatAnswer {
            applied: LogIndex(index),
            ..BeatAnswer::default()
        };
        accept(&answers, at(5));
        assert!(seen.has_changed().expect("open"));
        seen.borrow_and_update();
        accept(&answers, at(4));
        assert!(!seen.has_changed().expect("open"));
        assert_eq!(answers.borrow().applied, LogIndex(5));
    }
}
