//! How much this node works on at once, by what it costs, so that heavy work leaves room for cheap
//! questions.
//!
//! Owns the limits. A question passes its gate once the index is served that it is read at: whoever
//! waits for an index keeps nobody out. What the cluster does by itself passes none.

use std::{num::NonZeroUsize, sync::Arc};

use futures::stream::{BoxStream, StreamExt};
use tagma_core::segment::Bound;
use tagma_proto::admission::{Full, Gate, GateLimits, Place};

use crate::{settings::AtOnce, sql_queue::SqlQueue, write_memory::WriteMemory};

/// Role of this node in metrics.
const ROLE: &str = "coordinator";

/// Requests in one batch of the sequencer: fewer at once would make batches smaller.
const LOADS: usize = 1_000;

/// A gate for each class of requests.
pub(crate) struct Gates {
    /// Sizes of segments, and questions about single people: milliseconds.
    pub(crate) counts: Gate,
    /// Questions that count by values, or read rows of everybody.
    pub(crate) insights: Gate,
    /// Ad hoc SQL.
    pub(crate) sql: Arc<SqlQueue>,
    /// Members, as a stream or as a list.
    pub(crate) exports: Gate,
    /// Requests that bring rows.
    pub(crate) loads: Gate,
    pub(crate) write_memory: WriteMemory,
}

impl Gates {
    /// Gates with the limits that are set, and else with those that suit the processors.
    ///
    /// Insights and those that wait are together fewer than counts at once: a count that reads rows
    /// passes with the former, and keeps no place from the latter.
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

    /// A place for counting the sets of `bound`.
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

/// The same stream, which keeps its place until it is dropped.
pub(crate) fn holding<P: Send + 'static, T: 'static>(
    place: P,
    parts: BoxStream<'static, T>,
) -> BoxStream<'static, T> {
    let held = parts.inspect(move |_| {
        let _held = &place;
    });
    held.boxed()
}
