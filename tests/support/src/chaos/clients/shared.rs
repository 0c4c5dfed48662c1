//! What clients and faults know of each other.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Result, bail};

use super::Lines;
use super::waits::{Wait, Waits};

/// Shared by all clients of a run.
#[derive(Debug)]
pub(in crate::chaos) struct Shared {
    pub(in crate::chaos) lines: Lines,
    /// Requests that are open.
    pub(in crate::chaos) waits: Arc<Waits>,
    started: Instant,
    /// How long clients go on with what is open once it is over.
    patience: Duration,
    /// Since when it is over.
    over: OnceLock<Instant>,
    /// Acknowledged rows.
    rows: AtomicU64,
    /// Operations on definitions.
    operations: AtomicU64,
    /// Answered random expressions.
    expressions: AtomicU64,
    /// Greatest acknowledged index.
    newest: AtomicU64,
    /// When rows were acknowledged, ascending, nanoseconds.
    acknowledgements: Mutex<Vec<u64>>,
    /// Requests that clients have given up.
    given_up: Mutex<Vec<String>>,
    /// What ended a client before it was over.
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

    /// Every client finishes what it does and ends.
    pub(in crate::chaos) fn end(&self) {
        let _the_first_counts = self.over.set(Instant::now());
    }

    pub(in crate::chaos) fn is_over(&self) -> bool {
        self.over.get().is_some()
    }

    /// A client begins to repeat a request until it is answered.
    pub(super) fn wait(&self, what: String) -> Wait {
        self.waits.begin(what)
    }

    /// Whether a request has to be given up: it has been over for long, and nobody answers.
    pub(super) fn is_in_vain(&self, wait: &Wait) -> bool {
        let over = self.over.get();
        let is_in_vain = over.is_some_and(|over| over.elapsed() > self.patience);
        if is_in_vain {
            lock(&self.given_up).push(wait.tell());
        }
        is_in_vain
    }

    /// Requests that clients have given up, a sentence each.
    pub(in crate::chaos) fn given_up(&self) -> Vec<String> {
        lock(&self.given_up).clone()
    }

    /// A client has ended before it was over.
    pub(in crate::chaos) fn fail(&self, error: &anyhow::Error) {
        let _the_first_counts = self.failure.set(format!("{error:#}"));
    }

    /// An error once a client has failed: nobody need wait for it.
    pub(in crate::chaos) fn check(&self) -> Result<()> {
        match self.failure.get() {
            Some(failure) => bail!("a client has failed: {failure}"),
            None => Ok(()),
        }
    }

    /// Rows were acknowledged with an index.
    pub(super) fn acknowledged(&self, rows: u32, index: u64) {
        self.newest.fetch_max(index, Ordering::SeqCst);
        self.rows.fetch_add(rows.into(), Ordering::SeqCst);
        let mut times = lock(&self.acknowledgements);
        times.push(self.now());
    }

    /// An operation on a definition has returned.
    pub(super) fn operated(&self) {
        self.operations.fetch_add(1, Ordering::SeqCst);
    }

    /// A random expression was answered.
    pub(super) fn expressed(&self) {
        self.expressions.fetch_add(1, Ordering::SeqCst);
    }

    /// Acknowledged rows so far.
    pub(in crate::chaos) fn rows(&self) -> u64 {
        self.rows.load(Ordering::SeqCst)
    }

    /// Operations on definitions so far.
    pub(in crate::chaos) fn operations(&self) -> u64 {
        self.operations.load(Ordering::SeqCst)
    }

    /// Answered random expressions so far.
    pub(in crate::chaos) fn expressions(&self) -> u64 {
        self.expressions.load(Ordering::SeqCst)
    }

    /// An index that whoever asks from now on must see.
    pub(in crate::chaos) fn newest(&self) -> u64 {
        self.newest.load(Ordering::SeqCst)
    }

    /// When rows were acknowledged first after a moment, nanoseconds.
    pub(in crate::chaos) fn first_after(&self, moment: u64) -> Option<u64> {
        let times = lock(&self.acknowledgements);
        let place = times.partition_point(|at| *at <= moment);
        times.get(place).copied()
    }

    /// Longest time between two moments in which no rows were acknowledged, nanoseconds.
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

    /// The same from the beginning to the last acknowledgement.
    pub(in crate::chaos) fn longest_silence(&self) -> u64 {
        let last = lock(&self.acknowledgements).last().copied();
        self.silence(0, last.unwrap_or(0))
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
