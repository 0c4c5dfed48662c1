//! The workers' progress, and the served index, at which reads run by default.
//!
//! The served index S is the minimum, over all shards, of the highest index that a live holder has
//! applied. Every coordinator receives every worker's heartbeats and computes S independently.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use parking_lot::Mutex;
use tagma_core::{
    LogIndex, NodeId, ShardEpoch, ShardId,
    catalog::{Assignment, Catalog, Seen, WORKER_FORMATS_LEVEL, WorkerState},
};
use tagma_store::NodeHealth;
use tokio::{sync::watch, time::Instant};

/// The default time without heartbeats after which a worker counts as dead.
pub(crate) const WORKER_SILENCE: Duration = Duration::from_millis(2_000);

/// How many entries a holder may lag behind the most advanced one and still count as caught up.
/// Heartbeats arrive at different times, and a holder that updates live tags reports an index up to
/// 400 ms old.
const NEAR: u64 = 1_024;

/// Reads go to a replica once the owner has more calls in progress than twice the replica's plus
/// this number. Until then, only owners fill their caches.
const OWNER_CALLS: usize = 3;

/// The state of the workers, as reported by their heartbeats.
#[derive(Debug)]
pub(crate) struct Served {
    reports: Mutex<Reports>,
    served: watch::Sender<LogIndex>,
    /// Time without heartbeats after which a worker counts as dead.
    pub(crate) timeout: Duration,
}

#[derive(Debug, Default)]
struct Reports {
    workers: BTreeMap<NodeId, Report>,
    /// Highest feature level that each worker supports.
    levels: BTreeMap<NodeId, u32>,
    health: BTreeMap<NodeId, NodeHealth>,
    /// The number of reads that this coordinator has in progress on each worker.
    calls: BTreeMap<NodeId, usize>,
}

/// Counts as a read in progress on a worker until it is dropped.
pub(crate) struct ActiveCall<'a> {
    served: &'a Served,
    worker: NodeId,
}

impl Drop for ActiveCall<'_> {
    fn drop(&mut self) {
        if let Some(calls) = self.served.reports.lock().calls.get_mut(&self.worker) {
            *calls -= 1;
        }
    }
}

/// A worker's latest heartbeat.
#[derive(Debug)]
struct Report {
    expires: Instant,
    /// Whether the worker reports a fault, and a healthy worker can take its shards.
    is_aside: bool,
    is_leaving: bool,
    shards: BTreeMap<ShardId, Progress>,
}

/// A shard's state at one of its holders.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Progress {
    /// The epoch under which the holder serves the shard.
    pub(crate) epoch: ShardEpoch,
    /// The last index that it has applied.
    pub(crate) applied: LogIndex,
    /// Bytes not yet flushed.
    pub(crate) hot_bytes: u64,
    /// Value of `hot_bytes` at which the worker wants writes to pause, if it has reported one.
    pub(crate) hot_bytes_limit: Option<u64>,
    /// Why the shard is stalled; `None` if it is not.
    pub(crate) stopped: Option<String>,
}

/// How soon a holder can serve a read at an index, ordered from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Standing {
    Ready,
    Behind,
    Sick,
    Opening,
    Stopped,
    Silent,
}

impl Served {
    /// Starts with the default heartbeat timeout.
    #[cfg(test)]
    pub(crate) fn new() -> Self {
        Self::with_timeout(WORKER_SILENCE)
    }

    /// Starts without any heartbeats.
    pub(crate) fn with_timeout(timeout: Duration) -> Self {
        Self {
            timeout,
            reports: Mutex::default(),
            served: watch::Sender::new(LogIndex::ZERO),
        }
    }

    /// Replaces a worker's previous report, and advances the served index.
    pub(crate) fn report(
        &self,
        node: NodeId,
        is_leaving: bool,
        shards: impl IntoIterator<Item = (ShardId, Progress)>,
        catalog: &Catalog,
    ) {
        let mut reports = self.reports.lock();
        let is_aside = reports.must_step_aside(node, catalog);
        let report = Report {
            expires: Instant::now() + self.timeout,
            is_aside,
            is_leaving: is_leaving || is_aside,
            shards: shards.into_iter().collect(),
        };
        reports.workers.insert(node, report);
        let served = reports.served(catalog);
        drop(reports);
        self.served.send_if_modified(|current| {
            let moved = served > *current;
            *current = served.max(*current);
            moved
        });
    }

    /// Records a worker's health, which takes effect with its next report.
    pub(crate) fn report_health(&self, node: NodeId, health: NodeHealth) {
        self.reports.lock().health.insert(node, health);
    }

    /// The fault that a worker has reported about itself; `None` if it has reported none.
    pub(crate) fn fault(&self, node: NodeId) -> Option<String> {
        self.reports.lock().health.get(&node)?.fault.clone()
    }

    /// Whether a worker has reported a fault, and loses its shards to healthy workers.
    pub(crate) fn is_aside(&self, node: NodeId) -> bool {
        self.reports.lock().is_aside(node)
    }

    /// Checks that a live worker has each shard open that exists at the served index.
    pub(crate) fn check_shards(&self, catalog: &Catalog) -> Result<(), String> {
        let served = *self.served.borrow();
        let reports = self.reports.lock();
        for (shard, assignment) in &catalog.shards {
            let is_read = catalog.shard_added_at(*shard) <= served;
            if is_read && reports.told(*shard, assignment).is_empty() {
                return Err(format!("no worker serves shard {shard}"));
            }
        }
        Ok(())
    }

    /// Records the highest feature level that a worker supports.
    pub(crate) fn report_level(&self, node: NodeId, level: u32) {
        self.reports.lock().levels.insert(node, level);
    }

    /// The highest feature level that the registered workers allow, and at least the last level
    /// before [`WORKER_FORMATS_LEVEL`]. A worker that has not reported one may run an older
    /// version.
    pub(crate) fn worker_level(&self, catalog: &Catalog) -> u32 {
        let reports = self.reports.lock();
        let workers = catalog.workers.iter();
        let levels = workers
            .filter(|(_, worker)| worker.state != WorkerState::Removed)
            .map(|(node, _)| reports.levels.get(node).copied().unwrap_or(0));
        let lowest = levels.min().unwrap_or(u32::MAX);
        lowest.max(WORKER_FORMATS_LEVEL - 1)
    }

    /// The feature level that a worker has reported, or 0.
    pub(crate) fn level_of(&self, worker: NodeId) -> u32 {
        self.reports
            .lock()
            .levels
            .get(&worker)
            .copied()
            .unwrap_or(0)
    }

    /// Subscribes to the served index, which never decreases.
    pub(crate) fn watch(&self) -> watch::Receiver<LogIndex> {
        self.served.subscribe()
    }

    /// The workers whose last heartbeat is within the timeout.
    pub(crate) fn live_workers(&self) -> BTreeSet<NodeId> {
        self.reports.lock().live().map(|(node, _)| *node).collect()
    }

    /// The state of the workers and their shards that placement needs.
    pub(crate) fn seen(&self, catalog: &Catalog) -> Seen {
        let served = *self.served.borrow();
        let reports = self.reports.lock();
        let (mut ready, mut stuck) = (BTreeSet::new(), BTreeSet::new());
        for (shard, now) in &catalog.shards {
            let told = reports.told(*shard, now);
            let best = told.iter().map(|(_, progress)| progress.applied.0).max();
            for (holder, progress) in told {
                let is_near = best.is_some_and(|best| progress.applied.0 + NEAR >= best);
                if progress.stopped.is_some() || !is_near || reports.is_aside(holder) {
                    stuck.insert((*shard, holder));
                } else if progress.applied >= served {
                    ready.insert((*shard, holder));
                }
            }
        }
        let leaving = reports.live().filter(|(_, report)| report.is_leaving);
        Seen {
            live: reports.live().map(|(node, _)| *node).collect(),
            leaving: leaving.map(|(node, _)| *node).collect(),
            ready,
            stuck,
        }
    }

    /// The number of live workers, other than `besides`, that can be assigned shards.
    pub(crate) fn takers(&self, catalog: &Catalog, besides: NodeId) -> usize {
        let reports = self.reports.lock();
        let stay = reports.live().filter(|(_, report)| !report.is_leaving);
        let takers = stay.filter(|(node, _)| {
            let worker = catalog.workers.get(*node);
            **node != besides && worker.is_some_and(|worker| worker.state.is_member())
        });
        takers.count()
    }

    /// The progress that `holder` last reported for `shard`; `None` if it does not have the shard
    /// open or its heartbeats have timed out.
    pub(crate) fn progress(&self, shard: ShardId, holder: NodeId) -> Option<Progress> {
        let reports = self.reports.lock();
        let report = reports.workers.get(&holder);
        let report = report.filter(|report| report.is_live())?;
        report.shards.get(&shard).cloned()
    }

    /// A live worker whose unflushed bytes of one shard have reached its own limit or `max_bytes`,
    /// and those bytes. Stalled shards do not count, because they take no more rows.
    pub(crate) fn full_worker(&self, max_bytes: u64) -> Option<(NodeId, u64)> {
        let is_full = |progress: &&Progress| {
            let limit = progress.hot_bytes_limit.unwrap_or(max_bytes).min(max_bytes);
            progress.stopped.is_none() && progress.hot_bytes >= limit
        };
        let reports = self.reports.lock();
        reports.live().find_map(|(node, report)| {
            let full = report.shards.values().find(is_full)?;
            Some((*node, full.hot_bytes))
        })
    }

    /// Records that a read has started on a worker.
    pub(crate) fn start_call(&self, worker: NodeId) -> ActiveCall<'_> {
        *self.reports.lock().calls.entry(worker).or_default() += 1;
        ActiveCall {
            served: self,
            worker,
        }
    }

    /// For each shard, the holder that can serve `index` soonest, preferring the owner unless it is
    /// busy. `None` if the shard has no holder outside `failed`.
    pub(crate) fn best_holders(
        &self,
        catalog: &Catalog,
        shards: &[ShardId],
        (index, failed): (LogIndex, &BTreeSet<NodeId>),
    ) -> Vec<(ShardId, Option<NodeId>)> {
        let reports = self.reports.lock();
        let best = shards.iter().map(|shard| {
            let assignment = catalog.shards.get(shard);
            let owner = assignment.and_then(|assignment| assignment.owner);
            let holders = assignment.into_iter().flat_map(Assignment::holders);
            let left = holders.filter(|holder| !failed.contains(holder));
            let best = left.min_by_key(|holder| {
                let calls = reports.calls.get(holder).copied().unwrap_or(0);
                let cost = if owner == Some(*holder) {
                    calls
                } else {
                    2 * calls + OWNER_CALLS
                };
                (reports.standing(*shard, *holder, index), cost)
            });
            (*shard, best)
        });
        best.collect()
    }
}

impl Report {
    fn is_live(&self) -> bool {
        Instant::now() < self.expires
    }
}

impl Reports {
    fn is_aside(&self, node: NodeId) -> bool {
        self.workers
            .get(&node)
            .is_some_and(|report| report.is_aside)
    }

    /// Whether `node` reports a fault and a healthy worker can take its shards. If all workers have
    /// a fault, each keeps its shards, and serves what it has cached.
    fn must_step_aside(&self, node: NodeId, catalog: &Catalog) -> bool {
        let is_sick = self
            .health
            .get(&node)
            .is_some_and(|own| own.fault.is_some());
        is_sick
            && self.live().any(|(other, report)| {
                let worker = catalog.workers.get(other);
                !report.is_leaving
                    && worker.is_some_and(|worker| worker.state.is_member())
                    && self
                        .health
                        .get(other)
                        .is_some_and(|health| health.is_healthy)
            })
    }

    fn live(&self) -> impl Iterator<Item = (&NodeId, &Report)> {
        self.workers.iter().filter(|(_, report)| report.is_live())
    }

    /// The progress that each live holder of a shard has reported.
    fn told(&self, shard: ShardId, now: &Assignment) -> Vec<(NodeId, &Progress)> {
        let told = now.holders().filter_map(|holder| {
            let report = self.workers.get(&holder).filter(|r| r.is_live())?;
            Some((holder, report.shards.get(&shard)?))
        });
        told.collect()
    }

    fn standing(&self, shard: ShardId, holder: NodeId, index: LogIndex) -> Standing {
        let report = self.workers.get(&holder);
        let Some(report) = report.filter(|report| report.is_live()) else {
            return Standing::Silent;
        };
        match report.shards.get(&shard) {
            None => Standing::Opening,
            Some(_) if report.is_aside => Standing::Sick,
            Some(progress) if progress.applied >= index => Standing::Ready,
            Some(progress) if progress.stopped.is_some() => Standing::Stopped,
            Some(_) => Standing::Behind,
        }
    }

    fn served(&self, catalog: &Catalog) -> LogIndex {
        let best = catalog.shards.iter().map(|(shard, now)| {
            let told = self.told(*shard, now).into_iter();
            told.map(|(_, progress)| progress.applied).max()
        });
        let best: Option<Vec<LogIndex>> = best.collect();
        best.and_then(|shards| shards.into_iter().min())
            .unwrap_or_default()
            .min(catalog.applied)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shard(number: u16) -> ShardId {
        ShardId::new(number).expect("a shard")
    }

    /// Two shards on workers 1 and 2, the first of which owns both.
    fn catalog() -> Catalog {
        let mut catalog = Catalog {
            applied: LogIndex(1_000),
            ..Catalog::default()
        };
        for number in [1, 2] {
            let assignment = Assignment {
                owner: Some(NodeId(1)),
                replicas: vec![NodeId(2)],
                ..Assignment::default()
            };
            catalog.shards.insert(shard(number), assignment);
        }
        catalog
    }

    #[test]
    fn every_worker_that_is_not_removed_limits_the_feature_level() {
        let (served, mut catalog) = (Served::new(), Catalog::default());
        assert_eq!(served.worker_level(&catalog), u32::MAX);
        let states = [
            WorkerState::Member,
            WorkerState::Member,
            WorkerState::Removed,
        ];
        for (node, state) in (1..).zip(states) {
            let worker = tagma_core::catalog::Worker {
                name: format!("w{node}"),
                address: String::new(),
                zone: String::new(),
                capacity: 1,
                state,
            };
            catalog.workers.insert(NodeId(node), worker);
        }
        served.report_level(NodeId(1), WORKER_FORMATS_LEVEL);
        assert_eq!(served.worker_level(&catalog), WORKER_FORMATS_LEVEL - 1);
        served.report_level(NodeId(2), 0);
        assert_eq!(served.worker_level(&catalog), WORKER_FORMATS_LEVEL - 1);
        served.report_level(NodeId(2), WORKER_FORMATS_LEVEL);
        assert_eq!(served.worker_level(&catalog), WORKER_FORMATS_LEVEL);
        let newest = tagma_core::catalog::FEATURE_LEVEL;
        served.report_level(NodeId(1), newest);
        assert_eq!(served.worker_level(&catalog), WORKER_FORMATS_LEVEL);
        served.report_level(NodeId(2), newest);
        assert_eq!(served.worker_level(&catalog), newest);
    }

    fn at(number: u16, applied: u64) -> (ShardId, Progress) {
        let progress = crate::testing::progress(ShardEpoch(1), LogIndex(applied));
        (shard(number), progress)
    }

    #[test]
    fn the_best_holder_of_the_slowest_shard_decides_what_is_served() {
        let (served, catalog) = (Served::new(), catalog());
        let now = || *served.watch().borrow();
        served.report(NodeId(1), false, [at(1, 500)], &catalog);
        assert_eq!(now(), LogIndex::ZERO, "nobody has opened shard 2");
        served.report(NodeId(2), false, [at(1, 100), at(2, 400)], &catalog);
        assert_eq!(now(), LogIndex(400));
        served.report(NodeId(3), false, [at(2, 900)], &catalog);
        assert_eq!(now(), LogIndex(400), "worker 3 does not hold it");
        served.report(NodeId(1), false, [at(1, 600), at(2, 450)], &catalog);
        assert_eq!(now(), LogIndex(450));
        served.report(NodeId(1), false, [], &catalog);
        assert_eq!(now(), LogIndex(450), "it never goes back");
    }

    #[test]
    fn who_is_far_behind_has_not_caught_up() {
        let (served, catalog) = (Served::new(), catalog());
        served.report(NodeId(1), true, [at(1, 2_000), at(2, 900)], &catalog);
        served.report(NodeId(2), false, [at(1, 100), at(2, 900)], &catalog);
        let seen = served.seen(&catalog);
        let ready = [(1, 1), (2, 1), (2, 2)].map(|(s, w)| (shard(s), NodeId(w)));
        assert_eq!(seen.ready, BTreeSet::from(ready));
        assert_eq!(seen.stuck, BTreeSet::from([(shard(1), NodeId(2))]));
        assert_eq!(seen.live, BTreeSet::from([NodeId(1), NodeId(2)]));
        assert_eq!(seen.leaving, BTreeSet::from([NodeId(1)]));
    }

    #[test]
    fn an_owner_that_reports_a_prepared_index_is_not_stuck() {
        let (served, catalog) = (Served::new(), catalog());
        // The two reports are 400 ms apart at 2,000 entries per second.
        served.report(NodeId(1), false, [at(1, 100)], &catalog);
        served.report(NodeId(2), false, [at(1, 900)], &catalog);
        assert!(served.seen(&catalog).stuck.is_empty());
    }

    #[test]
    fn who_stands_still_is_not_ready_however_far_it_is() {
        let (served, catalog) = (Served::new(), catalog());
        let (_, progress) = at(1, 900);
        let stopped = Progress {
            stopped: Some("damaged".to_owned()),
            ..progress
        };
        served.report(NodeId(1), false, [(shard(1), stopped)], &catalog);
        served.report(NodeId(2), false, [at(1, 900)], &catalog);
        let seen = served.seen(&catalog);
        assert_eq!(seen.ready, BTreeSet::from([(shard(1), NodeId(2))]));
        assert_eq!(seen.stuck, BTreeSet::from([(shard(1), NodeId(1))]));
    }

    #[test]
    fn concurrent_reads_are_spread_over_the_holders_that_have_the_index() {
        let served = Served::new();
        let catalog = catalog();
        served.report(NodeId(1), false, [at(1, 500)], &catalog);
        served.report(NodeId(2), false, [at(1, 400)], &catalog);
        let read = |index| {
            let at = (LogIndex(index), &BTreeSet::new());
            let best = served.best_holders(&catalog, &[shard(1)], at);
            served.start_call(best[0].1.expect("a holder"))
        };
        let on_replica = |concurrent: usize, index| {
            let calls = Vec::from_iter((0..concurrent).map(|_| read(index)));
            calls.iter().filter(|call| call.worker == NodeId(2)).count()
        };
        assert_eq!(on_replica(34, 400), 10);
        assert_eq!(on_replica(4, 400), 0);
        assert_eq!(on_replica(34, 500), 0);
    }

    #[test]
    fn the_owner_is_asked_unless_only_another_holder_can_answer() {
        let (served, catalog) = (Served::new(), catalog());
        served.report(NodeId(1), false, [at(1, 500)], &catalog);
        served.report(NodeId(2), false, [at(1, 500), at(2, 400)], &catalog);
        let shards = [shard(1), shard(2)];
        let ask = |index, failed: &[u64]| {
            let failed: BTreeSet<NodeId> = failed.iter().map(|id| NodeId(*id)).collect();
            let best = served.best_holders(&catalog, &shards, (LogIndex(index), &failed));
            let best = best.into_iter().map(|(_, holder)| holder.map(|id| id.0));
            best.collect::<Vec<_>>()
        };
        assert_eq!(ask(400, &[]), [Some(1), Some(2)]);
        assert_eq!(ask(400, &[1]), [Some(2), Some(2)]);
        assert_eq!(ask(400, &[1, 2]), [None, None]);
    }
}
