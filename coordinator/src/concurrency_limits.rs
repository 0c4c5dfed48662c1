//! How much this node works on at once, by what it costs, so that heavy work leaves room for cheap
//! questions.
//!
//! Owns the limits. A question passes its gate once the index is served that it is read at: whoever
//! waits for an index keeps nobody out. What the cluster does by itself passes none.

use std::{
    collections::VecDeque,
    future::ready,
    num::NonZeroUsize,
    sync::Arc,
    time::{Duration, Instant},
};

use futures::stream::{self, BoxStream, StreamExt, TryStreamExt};
use parking_lot::Mutex;
use tagma_core::{ErrorKind, message, segment::Bound};
use tagma_proto::admission::{Full, Gate, GateLimits, Place};
use tokio::{
    sync::{mpsc, oneshot},
    time::{sleep, timeout},
};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::task::AbortOnDropHandle;

use crate::{
    error::{Error, Result},
    settings::AtOnce,
};

/// Role of this node in metrics.
const ROLE: &str = "coordinator";

/// Requests in one batch of the sequencer: fewer at once would make batches smaller.
const LOADS: usize = 1_000;

/// How long the rows of a SQL query may wait for their client before the query is suspended.
const SUSPEND_AFTER: Duration = Duration::from_secs(1);

/// Suspended queries for each SQL permit. Each keeps its buffers and its calls to workers.
const SUSPENDED_PER_PERMIT: usize = 2;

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
    /// The suspended SQL queries, oldest first. Dropping an entry cancels its query.
    suspended: Mutex<VecDeque<oneshot::Sender<()>>>,
    suspended_max: usize,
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
        let sql = set.sql.map_or(4 * processors, usize::from);
        Self {
            counts: gate("counts", set.counts, 64 * processors),
            insights: gate("insights", set.insights, 4 * processors),
            sql: gate("sql", None, sql),
            exports: gate("exports", set.exports, 8 * processors),
            loads: gate("loads", set.loads, LOADS),
            suspended: Mutex::default(),
            suspended_max: sql.saturating_mul(SUSPENDED_PER_PERMIT),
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

    /// The rows of a SQL query that has `permit` and times out at `deadline`. While its client does
    /// not read, as with an open cursor, the query is suspended and holds no permit.
    pub(crate) fn suspendable<T: Send + 'static>(
        self: Arc<Self>,
        permit: Place,
        deadline: Option<Instant>,
        rows: BoxStream<'static, Result<T>>,
    ) -> BoxStream<'static, Result<T>> {
        let (sender, receiver) = mpsc::channel(1);
        let forward = async move { self.forward(permit, deadline, rows, sender).await };
        let task = AbortOnDropHandle::new(tokio::spawn(forward));
        let failure = stream::once(task).filter_map(|ended| {
            let ended = ended.unwrap_or_else(|error| Err(Error::wrap(ErrorKind::Internal, &error)));
            ready(ended.err().map(Err))
        });
        ReceiverStream::new(receiver).map(Ok).chain(failure).boxed()
    }

    async fn forward<T>(
        &self,
        permit: Place,
        deadline: Option<Instant>,
        mut rows: BoxStream<'static, Result<T>>,
        client: mpsc::Sender<T>,
    ) -> Result<()> {
        let mut permit = Some(permit);
        while let Some(batch) = rows.try_next().await? {
            let slot = if let Ok(slot) = timeout(SUSPEND_AFTER, client.reserve()).await {
                slot
            } else {
                let canceled = self.suspend();
                drop(permit.take());
                tokio::select! {
                    slot = client.reserve() => slot,
                    _ = canceled => return Err(unread_too_long()),
                }
            };
            let Ok(slot) = slot else { break };
            slot.send(batch);
            if permit.is_none() {
                permit = self.resume(deadline).await;
            }
        }
        Ok(())
    }

    /// Registers a suspended query. The result completes if a later one displaces it.
    fn suspend(&self) -> oneshot::Receiver<()> {
        let (entry, canceled) = oneshot::channel();
        let mut suspended = self.suspended.lock();
        suspended.retain(|entry| !entry.is_closed());
        if suspended.len() >= self.suspended_max {
            suspended.pop_front();
        }
        suspended.push_back(entry);
        canceled
    }

    /// Waits for a permit, because a client cannot retry half a result. `None` after the deadline,
    /// which the rows report themselves.
    async fn resume(&self, deadline: Option<Instant>) -> Option<Place> {
        while deadline.is_none_or(|deadline| Instant::now() < deadline) {
            match self.sql.enter().await {
                Ok(permit) => return Some(permit),
                Err(full) => sleep(Duration::from_millis(full.retry_after_ms())).await,
            }
        }
        None
    }
}

fn unread_too_long() -> Error {
    let message = message!(
        "sql_result_unread",
        "the query was canceled, because too many results were left unread on this coordinator: \
         run it again and read all rows, or add a LIMIT"
    );
    Error::new(ErrorKind::Exhausted, message)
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
    use super::*;

    const ROWS: [u32; 5] = [1, 2, 3, 4, 5];

    fn one_permit() -> Arc<Gates> {
        let set = AtOnce {
            sql: NonZeroUsize::new(1),
            ..AtOnce::default()
        };
        Arc::new(Gates::new(&set, 1))
    }

    /// Starts a query, and reads its first row.
    async fn cursor(gates: &Arc<Gates>) -> BoxStream<'static, Result<u32>> {
        let permit = gates.sql.enter().await.expect("the others are suspended");
        let rows = stream::iter(ROWS.map(Ok)).boxed();
        let mut rows = Arc::clone(gates).suspendable(permit, None, rows);
        assert_eq!(rows.try_next().await.expect("a row"), Some(1));
        rows
    }

    #[tokio::test(start_paused = true)]
    async fn unread_results_block_no_query_and_the_oldest_is_canceled() {
        let gates = one_permit();
        let oldest = cursor(&gates).await;
        let open = [cursor(&gates).await, cursor(&gates).await];
        drop(gates.sql.enter().await.expect("all are suspended"));
        let canceled = oldest.try_collect::<Vec<_>>().await;
        assert_eq!(canceled.expect_err("canceled").kind(), ErrorKind::Exhausted);
        for rows in open {
            let rest = rows.try_collect::<Vec<_>>().await.expect("resumed");
            assert_eq!(rest, ROWS[1..]);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_suspended_query_waits_for_a_permit_longer_than_a_new_one() {
        let gates = one_permit();
        let mut rest = cursor(&gates).await.try_collect::<Vec<_>>();
        let other = gates.sql.enter().await.expect("it is suspended");
        assert!(timeout(Duration::from_secs(60), &mut rest).await.is_err());
        drop(other);
        assert_eq!(rest.await.expect("resumed"), ROWS[1..]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_query_that_computes_keeps_its_permit_until_it_is_dropped() {
        let gates = one_permit();
        let permit = gates.sql.enter().await.expect("it is free");
        let rows = stream::pending::<Result<u32>>().boxed();
        let rows = Arc::clone(&gates).suspendable(permit, None, rows);
        assert!(gates.sql.enter().await.is_err());
        drop(rows);
        assert!(gates.sql.enter().await.is_ok());
    }
}
