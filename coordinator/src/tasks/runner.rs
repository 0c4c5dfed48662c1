//! Runs a job in each term that this coordinator leads.
//!
//! Owns terms, preconditions, backoff, panics, cancellation and the job's status. A job gets a
//! [`Context`] that is bound to the term, so nothing that outlives its cancellation can commit.

use std::{
    panic::AssertUnwindSafe,
    sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed},
    time::Duration,
};

use futures::{FutureExt, future::BoxFuture};
use tagma_core::{
    ErrorKind, Term,
    backoff::Backoff,
    catalog::{Catalog, MIN_SERVING_LEVEL},
};
use tagma_store::crash::is_job_fault_injected;
use tokio::{sync::Mutex, time::sleep};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::{
    backup::replay::is_replay_pending,
    clock::now_micros,
    error::{Error, Result},
    service::{
        Context,
        jobs::{JobError, JobState, JobStatuses},
    },
};

const DEFAULT_BACKOFF: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(4));

/// The delay before a job that has panicked is restarted.
const PANIC_DELAY: Duration = Duration::from_secs(5);

/// The longest wait before a term's first pass, so that a job with a long interval shows a fault
/// early, and still runs if terms are short.
const FIRST_PAUSE_MAX: Duration = Duration::from_secs(45);

/// How often a waiting job's preconditions are checked.
const PRECONDITION_INTERVAL: Duration = Duration::from_millis(50);

type Condition<'a> = &'a (dyn Fn(&Catalog) -> bool + Sync);
type Work = Box<dyn Fn(&Context) -> BoxFuture<'_, Result<()>> + Send + Sync>;
type JobLoop = Box<dyn Fn(&Job) -> BoxFuture<'_, ()> + Send + Sync>;

/// A job and the conditions under which it runs.
pub(crate) struct LeaderJob {
    run: JobLoop,
    options: JobOptions,
}

#[derive(Clone, Copy)]
struct JobOptions {
    name: &'static str,
    backoff: Backoff,
    min_level: u32,
    awaits_replay: bool,
    awaits_disk_space: bool,
    is_cancel_safe: bool,
    starts_early: bool,
}

impl LeaderJob {
    /// A job that waits for [`MIN_SERVING_LEVEL`], for a restored cluster's erasure replay, and for
    /// disk space. `run` is a loop that does its work through [`Job::pass`]. It starts again in
    /// each term, and after a panic.
    pub(super) fn new<F>(name: &'static str, run: F) -> Self
    where
        F: Fn(&Job) -> BoxFuture<'_, ()> + Send + Sync + 'static,
    {
        let options = JobOptions {
            name,
            backoff: DEFAULT_BACKOFF,
            min_level: MIN_SERVING_LEVEL,
            awaits_replay: true,
            awaits_disk_space: true,
            is_cancel_safe: true,
            starts_early: true,
        };
        let run = Box::new(run);
        Self { run, options }
    }

    /// A job without state, which waits for `interval` before each pass.
    pub(super) fn periodic<F>(name: &'static str, interval: Duration, work: F) -> Self
    where
        F: Fn(&Context) -> BoxFuture<'_, Result<()>> + Clone + Send + Sync + 'static,
    {
        Self::new(name, move |job| {
            job.repeat(interval, Box::new(work.clone()))
        })
    }

    pub(super) fn with_backoff(mut self, first: Duration, max: Duration) -> Self {
        self.options.backoff = Backoff::new(first, max);
        self
    }

    /// Lets the job run while disk space is low.
    pub(super) fn despite_low_disk(mut self) -> Self {
        self.options.awaits_disk_space = false;
        self
    }

    /// Lets the job run before a restored cluster has replayed its erasures, and while disk space
    /// is low: the jobs that free space wait for that replay.
    pub(super) fn essential(mut self) -> Self {
        self.options.awaits_replay = false;
        self.despite_low_disk()
    }

    /// Lets the job run below [`MIN_SERVING_LEVEL`].
    pub(super) fn at_any_level(mut self) -> Self {
        self.options.min_level = 0;
        self
    }

    /// Lets a pass finish when the term ends or the coordinator stops.
    pub(super) fn uninterrupted(mut self) -> Self {
        self.options.is_cancel_safe = false;
        self
    }

    /// Lets a whole interval go by before the first pass.
    pub(super) fn starting_late(mut self) -> Self {
        self.options.starts_early = false;
        self
    }

    /// Runs the job in each term that this node leads, until `stop`, or until Raft has stopped.
    #[tagma_macros::boxed]
    pub(crate) async fn run(self, context: Context, stop: CancellationToken) {
        let mut leadership = context.raft.leadership();
        while !stop.is_cancelled() && leadership.has_changed().is_ok() {
            let term = leadership.borrow_and_update().led_term();
            let Some(term) = term else {
                stop.run_until_cancelled(leadership.changed()).await;
                continue;
            };
            let job = Job {
                context: context.bound_to(term),
                term,
                options: self.options,
                failures: AtomicU32::new(0),
                starts_early: AtomicBool::new(self.options.starts_early),
                in_pass: Mutex::new(()),
            };
            let cancelled = async {
                let ended = leadership.wait_for(|now| now.led_term() != Some(term));
                stop.run_until_cancelled(ended).await;
                if !self.options.is_cancel_safe {
                    drop(job.in_pass.lock().await);
                }
            };
            tokio::select! {
                biased;
                () = cancelled => {}
                () = self.supervise(&job) => {}
            }
            let statuses = JobStatuses::shared(&context);
            statuses.0.lock().remove(self.options.name);
        }
    }

    async fn supervise(&self, job: &Job) {
        loop {
            job.await_preconditions().await;
            job.record(catch_panic((self.run)(job)).await);
            sleep(PANIC_DELAY).await;
        }
    }
}

/// A job during one term.
pub(super) struct Job {
    /// A context that is bound to `term`, and so can commit nothing in another term.
    pub(super) context: Context,
    pub(super) term: Term,
    options: JobOptions,
    /// The number of consecutive failed passes.
    failures: AtomicU32,
    /// Whether [`FIRST_PAUSE_MAX`] applies to the next pass.
    starts_early: AtomicBool,
    in_pass: Mutex<()>,
}

impl Job {
    /// Waits for `pause`, or for the backoff after a failure, and then for the preconditions. Then
    /// does `work` and records its result.
    #[tagma_macros::boxed]
    pub(super) async fn pass(&self, pause: Duration, work: BoxFuture<'_, Result<()>>) {
        let starts_early = self.starts_early.swap(false, Relaxed);
        match self.failures.load(Relaxed) {
            0 if starts_early => sleep(pause.min(FIRST_PAUSE_MAX)).await,
            0 => sleep(pause).await,
            failures => sleep(self.options.backoff.delay(failures)).await,
        }
        self.await_preconditions().await;
        let _in_pass = self.in_pass.lock().await;
        if is_job_fault_injected(self.options.name) {
            return self.record(Err(Error::new(ErrorKind::Internal, "injected fault")));
        }
        self.record(work.await);
    }

    /// As [`Job::pass`], once the catalog meets `is_due`. A retry after a failure does not wait for
    /// that.
    #[tagma_macros::boxed]
    pub(super) async fn pass_when(&self, is_due: Condition<'_>, work: BoxFuture<'_, Result<()>>) {
        if self.failures.load(Relaxed) == 0 {
            until(&self.context, is_due).await;
        }
        self.pass(Duration::ZERO, work).await;
    }

    #[tagma_macros::boxed]
    async fn repeat(&self, interval: Duration, work: Work) {
        loop {
            let deferred = async { work(&self.context).await };
            self.pass(interval, deferred.boxed()).await;
        }
    }

    async fn await_preconditions(&self) {
        let context = &self.context;
        let statuses = JobStatuses::shared(context);
        let name = self.options.name;
        let ready = match self.failures.load(Relaxed) {
            0 => JobState::Ok,
            _ => JobState::Failing,
        };
        loop {
            let state = if self.options.awaits_replay && is_replay_pending(&context.catalog()) {
                JobState::AwaitingReplay
            } else if self.options.awaits_disk_space && context.room.check().is_err() {
                JobState::AwaitingDiskSpace
            } else {
                ready
            };
            statuses.0.lock().entry(name).or_default().state = state;
            let has_started = context.catalog().cluster.is_some()
                && context.catalog().level >= self.options.min_level;
            if state == ready && has_started {
                return;
            }
            sleep(PRECONDITION_INTERVAL).await;
        }
    }

    /// Updates the status, and logs an error unless the previous pass had the same one.
    fn record(&self, result: Result<()>) {
        let statuses = JobStatuses::shared(&self.context);
        let mut statuses = statuses.0.lock();
        let status = statuses.entry(self.options.name).or_default();
        let Err(error) = result else {
            self.failures.store(0, Relaxed);
            status.state = JobState::Ok;
            status.last_success = Some(now_micros());
            return;
        };
        let message = error.to_string();
        let was_failing = self.failures.fetch_add(1, Relaxed) > 0;
        let previous = status.last_error.take();
        let repeated = previous.filter(|last| was_failing && last.message == message);
        let last_erasure = self.context.catalog().erasures.last;
        if repeated.is_none() {
            warn!(name = self.options.name, %error, "a leader job failed; retrying");
        }
        status.state = JobState::Failing;
        status.last_error = Some(JobError {
            at: now_micros(),
            kind: error.kind(),
            message,
            // A repeated message may quote a person who was erased since, so it keeps the
            // `last_erasure` of its first occurrence.
            last_erasure: repeated.map_or(last_erasure, |last| last.last_erasure),
        });
    }
}

/// Turns a panic of `work` into an error.
pub(super) async fn catch_panic<T>(work: BoxFuture<'_, T>) -> Result<T> {
    let caught = AssertUnwindSafe(work).catch_unwind().await;
    caught.map_err(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text
            .or(panic.downcast_ref::<&str>().copied())
            .unwrap_or_default();
        Error::new(ErrorKind::Internal, format!("panicked: {text}"))
    })
}

/// Waits until the catalog meets a condition, or Raft has stopped.
#[tagma_macros::boxed]
pub(super) async fn until(context: &Context, is_met: Condition<'_>) {
    let mut applied = context.raft.applied();
    let _ = applied.wait_for(|_| is_met(&context.catalog())).await;
}

#[cfg(test)]
mod tests;
