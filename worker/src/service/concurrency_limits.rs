//! How much this worker does at once, by what it costs.
//!
//! Owns the limits. They are wider than those of one coordinator, since several ask; who is refused
//! asks another holder, or here again. What coordinators themselves ask one at a time (tag runs,
//! landings, parts of SQL) is never rejected.

use tagma_proto::admission::{Gate, GateLimits};
use tokio::sync::Semaphore;

/// Role of this node in metrics.
const ROLE: &str = "worker";

/// Row collections and tag runs read many runs at once, with buffers that no pool accounts for.
/// Each may work on one shard per this amount of compaction memory, which follows the budget.
const SHARD_SCAN_BYTES: usize = 48 * 1024 * 1024;

/// A gate for each class of requests.
pub struct Gates {
    /// Sizes of sets, and questions about people who are named: milliseconds.
    pub(super) counts: Gate,
    /// Counts by value, and lists of members until the first comes.
    pub(super) insights: Gate,
    /// Those of both that read rows of everybody; whoever waits here has a place there already.
    pub(super) rows: Gate,
    /// Permits to collect the rows that move out of one shard.
    pub(super) collections: Semaphore,
    /// Permits to compute the tags of one shard.
    pub(super) tag_runs: Semaphore,
    /// The number of those permits.
    pub(super) tag_runs_max: usize,
}

impl Gates {
    /// Gates for the number of evaluation threads and the size of the compaction pool.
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
            tag_runs: Semaphore::new(shards),
            tag_runs_max: shards,
        }
    }
}
