//! The step of a purge that the coordinator has requested for a shard, and its progress here.
//!
//! The request is soft state: the coordinator repeats it until it is done.

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use tagma_core::LogIndex;
use tagma_sql::run::RunMeta;

use super::state::ShardState;

/// How long a query that reads a replaced run can delay a purge. After that, the run is deleted and
/// the query may fail.
const READER_GRACE: Duration = Duration::from_secs(60);

/// What a purge removes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PurgeTarget {
    /// The purge removes the people erased up to this index, and the rows that had been undone or
    /// had moved away by then.
    pub through: LogIndex,
    /// The purge removes the individual rows erased up to this index, which is at least `through`.
    pub rows_through: LogIndex,
}

/// The purges of a shard, as its manifest records them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PurgeRecord {
    /// What has already been removed from all runs.
    pub done: PurgeTarget,
    /// The `through` of the purge that last committed a manifest.
    pub started: LogIndex,
    /// The total size of the runs that the purge in `started` has written.
    pub bytes: u64,
}

/// A step of a purge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PurgeRequest {
    /// What is removed.
    pub target: PurgeTarget,
    /// Whether to delete the replaced objects, which no holder of the shard reads any longer.
    pub delete_objects: bool,
}

/// The progress of a purge that is kept only in memory.
#[derive(Debug, Default)]
pub(super) struct PurgeStatus {
    pub(super) request: Option<PurgeRequest>,
    /// The purge whose replaced objects this worker has deleted.
    pub(super) deleted: PurgeTarget,
    /// Why the last attempt failed.
    pub(super) error: Option<String>,
    /// The runs that have left the shard's state, and that queries may still be reading.
    retired: Vec<RetiredRun>,
}

#[derive(Debug)]
struct RetiredRun {
    run: Weak<RunMeta>,
    at: Instant,
    /// What purges had already removed from the run when it was replaced.
    purged: PurgeTarget,
}

impl PurgeTarget {
    /// Whether it removes everything that `other` does.
    pub fn covers(self, other: Self) -> bool {
        self.through >= other.through && self.rows_through >= other.rows_through
    }
}

impl PurgeRecord {
    /// Whether the shard was never purged.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl PurgeStatus {
    /// Records the runs that `before` has and `after` does not.
    pub(super) fn retire(&mut self, before: &ShardState, after: &ShardState) {
        self.retired.retain(RetiredRun::delays_purge);
        let kept = after.tables.values().flat_map(|table| &table.runs);
        let kept: BTreeSet<*const RunMeta> = kept.map(Arc::as_ptr).collect();
        let runs = before.tables.values().flat_map(|table| &table.runs);
        let replaced = runs.filter(|run| !kept.contains(&Arc::as_ptr(run)));
        let at = Instant::now();
        self.retired.extend(replaced.map(|run| RetiredRun {
            run: Arc::downgrade(run),
            at,
            purged: before.purge.done,
        }));
    }

    /// Whether `request` is complete on this worker, whose shard is in `state`.
    pub(super) fn is_done(&self, request: PurgeRequest, state: &ShardState) -> bool {
        let target = request.target;
        if request.delete_objects {
            return self.deleted.covers(target);
        }
        let is_read = |run: &RetiredRun| !run.purged.covers(target) && run.delays_purge();
        state.purge.done.covers(target) && !self.retired.iter().any(is_read)
    }
}

impl RetiredRun {
    fn delays_purge(&self) -> bool {
        self.run.strong_count() > 0 && self.at.elapsed() < READER_GRACE
    }
}
