//! The worker's concurrency limits, by class of request.
//!
//! They are higher than those of one coordinator, because several coordinators send requests. A
//! rejected request is retried here or on another holder. Work that coordinators already send one
//! at a time (tag runs, row moves, parts of SQL) is never rejected.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tagma_core::catalog::JobId;
use tagma_proto::admission::{Gate, GateLimits};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit};

/// Role of this node in metrics.
const ROLE: &str = "worker";

/// Row collections and tag runs read many runs concurrently, with buffers that no memory pool
/// accounts for. Each kind may therefore work on one shard per this amount of compaction memory,
/// which scales with the worker's memory.
const SHARD_SCAN_BYTES: usize = 48 * 1024 * 1024;

/// A tag run that uses the spare permit gets its share of memory and threads divided by this.
const SPARE_MEMORY_DIVISOR: usize = 4;

/// The admission control for each class of requests.
pub struct Gates {
    /// Counts, and lookups of given people, which take milliseconds.
    pub(super) counts: Gate,
    /// Counts by value, and member lists until their stream starts.
    pub(super) insights: Gate,
    /// Counts and insights that scan all people's rows. They hold their own class's permit too.
    pub(super) rows: Gate,
    /// Permits to collect the rows that move out of one shard.
    pub(super) collections: Semaphore,
    /// Permits to compute the tags of one shard.
    pub(super) tag_runs: TagRunPermits,
}

impl Gates {
    /// Derives the limits from the number of evaluation threads and the compaction memory.
    pub fn new(threads: usize, compaction_memory_bytes: usize) -> Self {
        let gate = |class, a_thread: usize| {
            let at_once = a_thread * threads.max(1);
            let waiting = 4 * at_once;
            Gate::new(ROLE, class, GateLimits { at_once, waiting })
        };
        let shards = (compaction_memory_bytes / SHARD_SCAN_BYTES).max(1);
        Self {
            counts: gate("counts", 128),
            insights: gate("insights", 8),
            rows: gate("rows", 4),
            collections: Semaphore::new(shards),
            tag_runs: TagRunPermits::new(shards),
        }
    }
}

/// Limits the number of shards whose tags are computed concurrently. One tag run can hold as many
/// permits as there are regular ones, and there is one spare, so a run that never ends leaves a
/// permit for all others.
pub(super) struct TagRunPermits {
    shards: usize,
    regular: Semaphore,
    spare: Semaphore,
    by_run: Mutex<BTreeMap<JobId, Weak<Semaphore>>>,
}

/// A permit for a tag run to compute one shard.
pub(super) struct TagRunPermit<'a> {
    /// Into how many shares the worker's SQL threads and memory are divided for this shard.
    pub(super) shares: usize,
    _of_run: OwnedSemaphorePermit,
    _of_worker: SemaphorePermit<'a>,
}

impl TagRunPermits {
    fn new(shards: usize) -> Self {
        Self {
            shards,
            regular: Semaphore::new(shards),
            spare: Semaphore::new(1),
            by_run: Mutex::default(),
        }
    }

    /// Waits for a permit, on a worker that owns `owned` shards.
    pub(super) async fn acquire(&self, run: JobId, owned: usize) -> TagRunPermit<'_> {
        let of_run = self.of_run(run).acquire_owned().await;
        let (of_worker, divisor) = tokio::select! {
            biased;
            permit = self.regular.acquire() => (permit, 1),
            permit = self.spare.acquire() => (permit, SPARE_MEMORY_DIVISOR),
        };
        TagRunPermit {
            shares: owned.clamp(1, self.shards) * divisor,
            _of_run: of_run.expect("the semaphore is never closed"),
            _of_worker: of_worker.expect("the semaphore is never closed"),
        }
    }

    fn of_run(&self, run: JobId) -> Arc<Semaphore> {
        let mut by_run = self.by_run.lock();
        by_run.retain(|_, permits| permits.strong_count() > 0);
        let known = by_run.get(&run).and_then(Weak::upgrade);
        let permits = known.unwrap_or_else(|| Arc::new(Semaphore::new(self.shards)));
        by_run.insert(run, Arc::downgrade(&permits));
        permits
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn a_run_that_never_ends_leaves_a_permit_for_other_runs() {
        let permits = TagRunPermits::new(1);
        let acquire = |run| permits.acquire(JobId(run), 8).now_or_never();
        let runaway = acquire(1).expect("free");
        assert!(acquire(1).is_none(), "its next shard waits");
        let small = acquire(2).expect("the spare permit");
        assert!(small.shares > runaway.shares, "with less memory");
        assert!(acquire(3).is_none(), "memory stays bounded");
        drop(small);
        assert!(acquire(3).is_some());
        drop(runaway);
        assert_eq!(acquire(1).expect("free again").shares, 1);
    }
}
