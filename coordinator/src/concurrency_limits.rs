//! How much this node works on at once, by what it costs, so that heavy work leaves room for cheap
//! questions.
//!
//! Owns the limits. A question passes its gate once the index is served that it is read at: whoever
//! waits for an index keeps nobody out. What the cluster does by itself passes none.

use std::{future::pending, num::NonZeroUsize, time::Instant};

use futures::stream::{BoxStream, StreamExt};
use tagma_core::segment::Bound;
use tagma_proto::admission::{Full, Gate, GateLimits, Place};
use tokio::time::sleep_until;
use tokio_util::task::AbortOnDropHandle;

use crate::settings::AtOnce;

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
    pub(crate) sql: Gate,
    /// Members, as a stream or as a list.
    pub(crate) exports: Gate,
    /// Requests that bring rows.
    pub(crate) loads: Gate,
}

impl Gates {
    /// Gates with the limits that are set, and else with those that suit the processors.
    ///
    /// Insights and those that wait are together fewer than counts at once: a count that reads rows
    /// passes with the former, and keeps no place from the latter.
    pub(crate) fn new(set: &AtOnce, processors: usize) -> Self {
        let gate = |class, set: Option<NonZeroUsize>, usual: usize| {
            let at_once = set.map_or(usual, usize::from);
            let waiting = at_once.saturating_mul(4);
            Gate::new(ROLE, class, GateLimits { at_once, waiting })
        };
        Self {
            counts: gate("counts", set.counts, 64 * processors),
            insights: gate("insights", set.insights, 4 * processors),
            sql: gate("sql", set.sql, 4 * processors),
            exports: gate("exports", set.exports, 8 * processors),
            loads: gate("loads", set.loads, LOADS),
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

/// A place that is free again at `end`, and before where this is dropped: what is no longer worked
/// on keeps nobody out, however slowly it is read.
pub(crate) fn until(end: Option<Instant>, place: Place) -> AbortOnDropHandle<()> {
    let held = async move {
        let _held = place;
        match end {
            Some(end) => sleep_until(end.into()).await,
            None => pending().await,
        }
    };
    AbortOnDropHandle::new(tokio::spawn(held))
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

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures::stream;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_half_read_answer_has_a_place_until_its_time_is_over() {
        let (at_once, waiting) = (1, 1);
        let gate = Gate::new(ROLE, "questions", GateLimits { at_once, waiting });
        let answer = |end, place| holding(until(end, place), stream::iter([1, 2]).boxed());
        let place = gate.enter().await.expect("there is room");
        let mut endless = answer(None, place);
        assert_eq!(endless.next().await, Some(1));
        assert!(gate.enter().await.is_err(), "it is not read to its end");
        drop(endless);
        let place = gate.enter().await.expect("nobody reads it any more");
        let end = tokio::time::Instant::now() + Duration::from_secs(2);
        let mut late = answer(Some(end.into_std()), place);
        assert_eq!(late.next().await, Some(1));
        assert!(gate.enter().await.is_ok(), "its time is over");
        assert_eq!(late.next().await, Some(2));
    }
}
