//! Admission control: a concurrency limit for each class of requests, so that expensive work cannot
//! starve cheap queries.
//!
//! Owns the limits. A query acquires its permit only once the workers serve its log index, so
//! waiting for an index does not block other queries. Most background work needs no permit.

use std::{num::NonZeroUsize, sync::Arc};

use futures::stream::{BoxStream, StreamExt};
use tagma_core::segment::Bound;
use tagma_proto::admission::{Full, Gate, GateLimits, Place};

use crate::{settings::AtOnce, sql_queue::SqlQueue, write_memory::WriteMemory};

/// Role of this node in metrics.
const ROLE: &str = "coordinator";

/// The default limit of concurrent writes: as many requests as fit into one batch of the sequencer.
/// A lower limit would make batches smaller.
const LOADS: usize = 1_000;

/// The concurrency limit of each class of requests.
pub(crate) struct Gates {
    /// Segment counts and queries about single people, which take milliseconds.
    pub(crate) counts: Gate,
    /// Queries that count by value or scan all people's rows.
    pub(crate) insights: Gate,
    /// Ad hoc SQL.
    pub(crate) sql: Arc<SqlQueue>,
    /// Exports of a segment's members, and other long-running reads of many people.
    pub(crate) exports: Gate,
    /// Requests that write rows.
    pub(crate) loads: Gate,
    pub(crate) write_memory: WriteMemory,
}

impl Gates {
    /// Uses the limits in `set`, and defaults that mostly scale with `processors` for the others.
    ///
    /// By default, running and queued insights together are fewer than the limit for counts. A
    /// count that reads rows is admitted as an insight, so it does not block cheap counts.
    pub(crate) fn new(
        set: &AtOnce,
        processors: usize,
        write_bytes: usize,
        cursor_bytes: usize,
    ) -> Self {
        let gate = |class, set: Option<NonZeroUsize>, usual: usize| {
            let at_once = set.map_or(usual, usize::from);
            let waiting = at_once.saturating_mul(4);
            Gate::new(ROLE, class, GateLimits { at_once, waiting })
        };
        let sql = set.sql.map_or(4 * processors, usize::from);
        Self {
            counts: gate("counts", set.counts, 64 * processors),
            insights: gate("insights", set.insights, 4 * processors),
            sql: SqlQueue::new(ROLE, sql, set.sql.is_none().then_some(cursor_bytes)),
            exports: gate("exports", set.exports, 8 * processors),
            loads: gate("loads", set.loads, LOADS),
            write_memory: WriteMemory::new(write_bytes),
        }
    }

    /// Acquires a permit to count the segments of `bound`: from `insights` if they have row
    /// subqueries, and otherwise from `counts`.
    ///
    /// # Errors
    /// [`Full`].
    pub(crate) async fn count(&self, bound: &Bound) -> Result<Place, Full> {
        match bound.rows.queries.is_empty() {
            true => self.counts.enter().await,
            false => self.insights.enter().await,
        }
    }
}

/// Wraps a stream so that it holds the permit `place` until it is dropped.
pub(crate) fn holding<P: Send + 'static, T: 'static>(
    place: P,
    parts: BoxStream<'static, T>,
) -> BoxStream<'static, T> {
    let held = parts.inspect(move |_| {
        let _held = &place;
    });
    held.boxed()
}
