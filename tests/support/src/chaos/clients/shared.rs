//! State that the clients of a chaos run share with each other and with the fault injector.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Result, bail};

use super::Lines;
use super::waits::{Wait, Waits};

/// The state that all clients of a run share: connections, progress counters and the stop signal.
#[derive(Debug)]
pub(in crate::chaos) struct Shared {
    pub(in crate::chaos) lines: Lines,
    /// The requests that clients are still retrying.
    pub(in crate::chaos) waits: Arc<Waits>,
    started: Instant,
    /// How long clients keep retrying open requests after the run has ended.
    patience: Duration,
    /// When the run ended; unset while it is running.
    over: OnceLock<Instant>,
    /// The number of acknowledged rows.
    rows: AtomicU64,
    /// The number of recorded operations on saved segments and static lists.
    operations: AtomicU64,
    /// The number of random expressions that got a response.
    expressions: AtomicU64,
    /// The highest acknowledged log index.
    newest: AtomicU64,
    /// The time of each write acknowledgement, in nanoseconds since the start, ascending.
    acknowledgements: Mutex<Vec<u64>>,
    /// Descriptions of the requests that clients have abandoned.
    given_up: Mutex<Vec<String>>,
    /// The first error that stopped a client.
    failure: OnceLock<String>,
}

impl Shared {
    pub(in crate::chaos) fn new(lines: Lines, patience: Duration) -> Self {
        Self {
            lines,
            waits: Arc::default(),
            started: Instant::now(),
            patience,
            over: OnceLock::new(),
            rows: AtomicU64::new(0),
            operations: AtomicU64::new(0),
            expressions: AtomicU64::new(0),
            newest: AtomicU64::new(0),
            acknowledgements: Mutex::default(),
            given_up: Mutex::default(),
            failure: OnceLock::new(),
        }
    }

    /// Nanoseconds since the run began, by the one clock of all clients.
    pub(in crate::chaos) fn now(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }

    /// Ends the run. Each client finishes its current request and stops.
    pub(in crate::chaos) fn end(&self) {
        let _the_first_counts = self.over.set(Instant::now());
    }

    pub(in crate::chaos) fn is_over(&self) -> bool {
        self.over.get().is_some()
    }

    /// Registers a request that a client is about to retry until it gets a response.
    pub(super) fn wait(&self, what: String) -> Wait {
        self.waits.begin(what)
    }

    /// Whether to abandon a request because the run ended more than `patience` ago. If so, the
    /// request is recorded as abandoned.
    pub(super) fn should_abandon(&self, wait: &Wait) -> bool {
        let over = self.over.get();
        let should_abandon = over.is_some_and(|over| over.elapsed() > self.patience);
        if should_abandon {
            lock(&self.given_up).push(wait.tell());
        }
        should_abandon
    }

    /// Descriptions of the requests that clients have abandoned.
    pub(in crate::chaos) fn given_up(&self) -> Vec<String> {
        lock(&self.given_up).clone()
    }

    /// Records that a client stopped with an error. Only the first error is kept.
    pub(in crate::chaos) fn fail(&self, error: &anyhow::Error) {
        let _the_first_counts = self.failure.set(format!("{error:#}"));
    }

    /// Returns an error if a client has failed, so that callers stop waiting for progress.
    pub(in crate::chaos) fn check(&self) -> Result<()> {
        match self.failure.get() {
            Some(failure) => bail!("a client has failed: {failure}"),
            None => Ok(()),
        }
    }

    /// Records that `rows` rows were acknowledged at log index `index`.
    pub(super) fn acknowledged(&self, rows: u32, index: u64) {
        self.newest.fetch_max(index, Ordering::SeqCst);
        self.rows.fetch_add(rows.into(), Ordering::SeqCst);
        let mut times = lock(&self.acknowledgements);
        times.push(self.now());
    }

    /// Counts one operation on a definition.
    pub(super) fn operated(&self) {
        self.operations.fetch_add(1, Ordering::SeqCst);
    }

    /// Counts one random expression that got a response.
    pub(super) fn expressed(&self) {
        self.expressions.fetch_add(1, Ordering::SeqCst);
    }

    /// The number of rows acknowledged so far.
    pub(in crate::chaos) fn rows(&self) -> u64 {
        self.rows.load(Ordering::SeqCst)
    }

    /// The number of operations on saved segments and static lists so far.
    pub(in crate::chaos) fn operations(&self) -> u64 {
        self.operations.load(Ordering::SeqCst)
    }

    /// The number of random expressions that have got a response so far.
    pub(in crate::chaos) fn expressions(&self) -> u64 {
        self.expressions.load(Ordering::SeqCst)
    }

    /// The highest acknowledged log index, which any later linearizable read must include.
    pub(in crate::chaos) fn newest(&self) -> u64 {
        self.newest.load(Ordering::SeqCst)
    }

    /// The time of the first write acknowledgement after `moment`, in nanoseconds.
    pub(in crate::chaos) fn first_after(&self, moment: u64) -> Option<u64> {
        let times = lock(&self.acknowledgements);
        let place = times.partition_point(|at| *at <= moment);
        times.get(place).copied()
    }

    /// The longest gap without a write acknowledgement between `from` and `to`, in nanoseconds.
    pub(in crate::chaos) fn silence(&self, from: u64, to: u64) -> u64 {
        let times = lock(&self.acknowledgements);
        let within = times.iter().copied().filter(|at| (from..to).contains(at));
        let (mut last, mut longest) = (from, 0);
        for at in within.chain([to]) {
            longest = longest.max(at.saturating_sub(last));
            last = at;
        }
        longest
    }

    /// The longest gap without a write acknowledgement, in nanoseconds, from the start of the run
    /// to the last acknowledgement.
    pub(in crate::chaos) fn longest_silence(&self) -> u64 {
        let last = lock(&self.acknowledgements).last().copied();
        self.silence(0, last.unwrap_or(0))
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
