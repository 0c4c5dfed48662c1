//! The ad hoc SQL queries of this coordinator: a queue that is fair between users, the suspension
//! of unread results, and cancellation.

use std::{
    cmp::Reverse,
    collections::HashMap,
    future::ready,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    time::{Duration, Instant},
};

use futures::{
    future::BoxFuture,
    stream::{self, BoxStream, StreamExt, TryStreamExt},
};
use parking_lot::Mutex;
use tagma_core::{ErrorKind, Message, message};
use tagma_proto::admission::{Full, GateMetrics, QUEUE_TIMEOUT};
use tokio::{
    sync::{mpsc, watch},
    time::timeout,
};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::task::AbortOnDropHandle;

use crate::{
    clock::now_micros,
    error::{Error, Result},
};

/// The request class in metrics and errors.
const CLASS: &str = "sql";

/// How long the rows of a query may wait for their client before the query is suspended.
const SUSPEND_AFTER: Duration = Duration::from_secs(1);

/// The maximum suspended queries per permit. Each keeps its buffers and its calls to workers.
const SUSPENDED_PER_PERMIT: usize = 2;

/// The estimated memory of a suspended query over a large table.
const SUSPENDED_BYTES: usize = 50 << 20;

/// The maximum queued queries of one user, per permit.
const QUEUED_PER_PERMIT: usize = 4;

/// The total number of queued queries is limited to this multiple of one user's limit.
const FULL_QUEUES_MAX: usize = 8;

/// What a query is doing. Only a running one holds a permit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum QueryState {
    Queued,
    Running,
    Suspended,
}

/// A query that has not ended.
#[derive(Clone)]
pub(crate) struct QueryEntry {
    pub(crate) number: u32,
    /// The user who sent the query; empty on a server without authentication.
    pub(crate) user: String,
    pub(crate) sql: Arc<str>,
    pub(crate) started_unix_us: i64,
    pub(crate) state: QueryState,
    /// Reports each state to the ticket, and finally the reason if the query is canceled.
    updates: watch::Sender<Result<QueryState>>,
}

/// Admits queries up to a concurrency limit.
pub(crate) struct SqlQueue {
    permits: usize,
    suspended_max: usize,
    next_number: AtomicU32,
    /// All queries that have not ended. Queued ones are in the order of their turns, and suspended
    /// ones oldest first.
    entries: Mutex<Vec<QueryEntry>>,
    metrics: GateMetrics,
}

/// Keeps a query in its queue until it is dropped.
pub(crate) struct QueryTicket {
    queue: Arc<SqlQueue>,
    number: u32,
    updates: watch::Receiver<Result<QueryState>>,
}

impl QueryEntry {
    fn set_state(&mut self, state: QueryState) {
        self.state = state;
        self.updates.send_modify(|update| *update = Ok(state));
    }

    /// Fails the query with `reason`. The error has no retry delay, so that clients do not start
    /// the query again.
    fn cancel(self, reason: Message) {
        let error = Error::new(ErrorKind::Exhausted, reason);
        self.updates.send_modify(|update| *update = Err(error));
    }
}

/// The number of each user's queries in `state`. Every user of `entries` has a count.
fn counts(entries: &[QueryEntry], state: QueryState) -> HashMap<&str, usize> {
    let mut counts = HashMap::new();
    for entry in entries {
        *counts.entry(entry.user.as_str()).or_insert(0) += usize::from(entry.state == state);
    }
    counts
}

fn positions(entries: &[QueryEntry], state: QueryState) -> impl Iterator<Item = usize> {
    (0..entries.len()).filter(move |at| entries[*at].state == state)
}

impl SqlQueue {
    /// Creates a queue that runs at most `permits` queries. `cursor_bytes` also limits the
    /// suspended queries by their estimated memory.
    pub(crate) fn new(
        role: &'static str,
        permits: usize,
        cursor_bytes: Option<usize>,
    ) -> Arc<Self> {
        let fitting = cursor_bytes.unwrap_or(usize::MAX) / SUSPENDED_BYTES;
        Arc::new(Self {
            permits,
            suspended_max: permits.saturating_mul(SUSPENDED_PER_PERMIT).min(fitting),
            // An ID from before a restart must not cancel another query.
            next_number: AtomicU32::new(now_micros() as u32),
            entries: Mutex::default(),
            metrics: GateMetrics::new(role, CLASS),
        })
    }

    /// Waits for the turn of a new query.
    ///
    /// # Errors
    /// Exhausted if the queue is full for this user or for all, the wait times out, or the query is
    /// canceled.
    pub(crate) async fn enter(self: &Arc<Self>, user: &str, sql: &str) -> Result<QueryTicket> {
        if let Some(ticket) = self.enqueue(user, sql) {
            let turn = timeout(QUEUE_TIMEOUT, ticket.wait(Some(QueryState::Running))).await;
            if let Ok(admitted) = turn {
                return admitted.map(|()| ticket);
            }
        }
        self.metrics.refused.increment(1);
        Err(Full::new(CLASS, self.permits).into())
    }

    pub(crate) fn list(&self) -> Vec<QueryEntry> {
        self.entries.lock().clone()
    }

    /// Cancels a query, and returns whether it existed.
    pub(crate) fn cancel(&self, number: u32) -> bool {
        let Some(entry) = self.remove(number) else {
            return false;
        };
        entry.cancel(message!("sql_canceled", "an admin canceled the query"));
        true
    }

    fn enqueue(self: &Arc<Self>, user: &str, sql: &str) -> Option<QueryTicket> {
        let mut entries = self.entries.lock();
        let queued = counts(&entries, QueryState::Queued);
        let per_user = self.permits.saturating_mul(QUEUED_PER_PERMIT);
        if queued.get(user).is_some_and(|own| *own >= per_user)
            || queued.values().sum::<usize>() >= per_user.saturating_mul(FULL_QUEUES_MAX)
        {
            return None;
        }
        let number = self.next_number.fetch_add(1, Ordering::Relaxed);
        let (sender, updates) = watch::channel(Ok(QueryState::Queued));
        entries.push(QueryEntry {
            number,
            user: user.to_owned(),
            sql: sql.into(),
            started_unix_us: now_micros(),
            state: QueryState::Queued,
            updates: sender,
        });
        self.dispatch(&mut entries);
        Some(QueryTicket {
            queue: Arc::clone(self),
            number,
            updates,
        })
    }

    fn remove(&self, number: u32) -> Option<QueryEntry> {
        let mut entries = self.entries.lock();
        let at = entries.iter().position(|entry| entry.number == number)?;
        let entry = entries.remove(at);
        self.dispatch(&mut entries);
        Some(entry)
    }

    /// Sets a query's state, and moves it behind all other queries.
    fn move_to(&self, number: u32, state: QueryState) {
        let mut entries = self.entries.lock();
        if let Some(at) = entries.iter().position(|entry| entry.number == number) {
            entries[at].set_state(state);
            entries[at..].rotate_left(1);
        }
        if let Some(at) = self.displaced(&entries) {
            entries.remove(at).cancel(unread_too_long());
        }
        self.dispatch(&mut entries);
    }

    /// The query to cancel if too many are suspended: the oldest one of the user who has the most.
    fn displaced(&self, entries: &[QueryEntry]) -> Option<usize> {
        let suspended = counts(entries, QueryState::Suspended);
        if suspended.values().sum::<usize>() <= self.suspended_max {
            return None;
        }
        positions(entries, QueryState::Suspended)
            .min_by_key(|at| Reverse(suspended[entries[*at].user.as_str()]))
    }

    /// Hands out the free permits.
    fn dispatch(&self, entries: &mut [QueryEntry]) {
        while let Some(at) = self.next_turn(entries) {
            entries[at].set_state(QueryState::Running);
            // Users with equally many running queries take turns.
            let user = entries[at].user.clone();
            entries.sort_by_key(|entry| entry.state == QueryState::Queued && entry.user == user);
        }
        let count = |state| positions(entries, state).count() as f64;
        self.metrics.running.set(count(QueryState::Running));
        self.metrics.waiting.set(count(QueryState::Queued));
    }

    /// The position of the next query to run: the first queued one of the user who runs the fewest.
    /// A query can run for an hour, so the last quarter of the permits is only for users who run
    /// none. Without authentication, no permit is reserved.
    fn next_turn(&self, entries: &[QueryEntry]) -> Option<usize> {
        let running = counts(entries, QueryState::Running);
        let free = self.permits - running.values().sum::<usize>();
        let queued = positions(entries, QueryState::Queued);
        let at = queued.min_by_key(|at| running[entries[*at].user.as_str()])?;
        let user = entries[at].user.as_str();
        let reserved = if user.is_empty() || running[user] == 0 {
            0
        } else {
            self.permits.div_ceil(4)
        };
        (free > reserved).then_some(at)
    }
}

impl QueryTicket {
    /// Runs `work`, and drops it if the query is canceled.
    ///
    /// # Errors
    /// Those of `work`; Exhausted if the query is canceled.
    pub(crate) async fn run<T>(&self, work: BoxFuture<'_, Result<T>>) -> Result<T> {
        tokio::select! {
            biased;
            Err(canceled) = self.wait(None) => Err(canceled),
            result = work => result,
        }
    }

    /// The rows of the query, which times out at `deadline`. While its client does not read, as
    /// with an open cursor, the query is suspended and holds no permit.
    pub(crate) fn suspendable<T: Send + 'static>(
        self,
        deadline: Option<Instant>,
        rows: BoxStream<'static, Result<T>>,
    ) -> BoxStream<'static, Result<T>> {
        let (sender, receiver) = mpsc::channel(1);
        let forward = async move {
            self.run(Box::pin(self.forward(deadline, rows, sender)))
                .await
        };
        let task = AbortOnDropHandle::new(tokio::spawn(forward));
        let failure = stream::once(task).filter_map(|ended| {
            let ended = ended.unwrap_or_else(|error| Err(Error::wrap(ErrorKind::Internal, &error)));
            ready(ended.err().map(Err))
        });
        ReceiverStream::new(receiver).map(Ok).chain(failure).boxed()
    }

    async fn forward<T>(
        &self,
        deadline: Option<Instant>,
        mut rows: BoxStream<'static, Result<T>>,
        client: mpsc::Sender<T>,
    ) -> Result<()> {
        while let Some(batch) = rows.try_next().await? {
            let is_unread = timeout(SUSPEND_AFTER, client.reserve()).await.is_err();
            if is_unread {
                self.queue.move_to(self.number, QueryState::Suspended);
            }
            if client.send(batch).await.is_err() {
                break;
            }
            if is_unread {
                // A client cannot retry half a result, so only the query's deadline ends this wait.
                // The `rows` stream then reports the timeout.
                self.queue.move_to(self.number, QueryState::Queued);
                let left = deadline.map_or(Duration::MAX, |at| {
                    at.saturating_duration_since(Instant::now())
                });
                let resumed = timeout(left, self.wait(Some(QueryState::Running))).await;
                resumed.unwrap_or(Ok(()))?;
            }
        }
        Ok(())
    }

    /// Waits until the query is in the `wanted` state, or fails when it is canceled.
    async fn wait(&self, wanted: Option<QueryState>) -> Result<()> {
        let mut updates = self.updates.clone();
        loop {
            let update = updates.borrow_and_update().clone();
            if Some(update?) == wanted {
                return Ok(());
            }
            let changed = updates.changed().await;
            changed.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
        }
    }
}

impl Drop for QueryTicket {
    fn drop(&mut self) {
        self.queue.remove(self.number);
    }
}

fn unread_too_long() -> Message {
    message!(
        "sql_result_unread",
        "the query was canceled, because too many results were left unread on this coordinator: \
         run it again and read all rows, or add a LIMIT"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROWS: [u32; 5] = [1, 2, 3, 4, 5];

    /// Starts a query, and reads its first row.
    async fn cursor(queue: &Arc<SqlQueue>, user: &str) -> BoxStream<'static, Result<u32>> {
        let ticket = queue.enter(user, "").await.expect("others are suspended");
        let mut rows = ticket.suspendable(None, stream::iter(ROWS.map(Ok)).boxed());
        assert_eq!(rows.try_next().await.expect("a row"), Some(1));
        rows
    }

    fn is_running(ticket: &QueryTicket) -> bool {
        *ticket.updates.borrow() == Ok(QueryState::Running)
    }

    #[test]
    fn one_user_can_fill_neither_the_permits_nor_the_queue() {
        for (user, running) in [("ann", 3), ("", 4)] {
            let queue = SqlQueue::new("test", 4, None);
            let flood = Vec::from_iter((0..100).filter_map(|_| queue.enqueue(user, "")));
            assert_eq!(flood.len(), running + 16);
            assert_eq!(flood.iter().filter(|one| is_running(one)).count(), running);
            let other = queue.enqueue("bob", "").expect("a queue of its own");
            assert_eq!(is_running(&other), running < 4);
        }
    }

    #[test]
    fn memory_limits_the_cursors_of_a_node_with_many_cores() {
        let queue = SqlQueue::new("test", 256, Some(1 << 30));
        let tickets = Vec::from_iter((0..30).filter_map(|_| queue.enqueue("", "")));
        for ticket in &tickets {
            queue.move_to(ticket.number, QueryState::Suspended);
        }
        let open = tickets.iter().filter(|one| one.updates.borrow().is_ok());
        assert_eq!(open.count(), 20);
    }

    #[test]
    fn users_take_turns() {
        let queue = SqlQueue::new("test", 1, None);
        let users = ["a", "a", "a", "a", "b", "b", "c"];
        let mut open = Vec::from(users.map(|user| (user, queue.enqueue(user, "").expect("room"))));
        let mut order = String::new();
        while let Some(at) = open.iter().position(|(_, ticket)| is_running(ticket)) {
            order += open.remove(at).0;
        }
        assert_eq!(order, "aabcaba");
    }

    #[tokio::test(start_paused = true)]
    async fn unread_results_block_no_query_and_the_user_with_most_loses_the_oldest() {
        let queue = SqlQueue::new("test", 1, None);
        let other = cursor(&queue, "bob").await;
        let oldest = cursor(&queue, "ann").await;
        let newest = cursor(&queue, "ann").await;
        drop(queue.enter("ann", "").await.expect("all are suspended"));
        let canceled = oldest.try_collect::<Vec<_>>().await;
        assert_eq!(canceled.expect_err("canceled").kind(), ErrorKind::Exhausted);
        for rows in [other, newest] {
            let rest = rows.try_collect::<Vec<_>>().await.expect("resumed");
            assert_eq!(rest, ROWS[1..]);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_suspended_query_waits_for_a_permit_longer_than_a_new_one() {
        let queue = SqlQueue::new("test", 1, None);
        let mut rest = cursor(&queue, "").await.try_collect::<Vec<_>>();
        let other = queue.enter("", "").await.expect("it is suspended");
        assert!(timeout(Duration::from_secs(60), &mut rest).await.is_err());
        drop(other);
        assert_eq!(rest.await.expect("resumed"), ROWS[1..]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_query_that_computes_keeps_its_permit_until_it_is_dropped() {
        let queue = SqlQueue::new("test", 1, None);
        let ticket = queue.enter("", "").await.expect("it is free");
        let rows = ticket.suspendable(None, stream::pending::<Result<u32>>().boxed());
        assert!(queue.enter("", "").await.is_err());
        drop(rows);
        assert!(queue.enter("", "").await.is_ok());
    }
}
