//! Starts every tag run that no user has requested: scheduled, live, stale and manual tags.
//!
//! Each [`Trigger`] chooses its tags from the catalog, so nothing is lost when the leader changes.
//! The triggers run concurrently, so that a long refresh does not delay a live tag, and a slow run
//! does not keep its trigger from starting others. Only the manual trigger always waits for its
//! runs, whose SQL is generated.

use std::{
    collections::{BTreeMap, BTreeSet},
    slice,
    sync::Arc,
    time::Duration,
};

use futures::FutureExt;
use parking_lot::Mutex;
use tagma_core::{
    ErrorKind,
    catalog::{Catalog, JobId},
    schema::Name,
};
use tagma_manual_tags::{Publisher, TagRunner};
use tagma_tag_health::RefreshPlanner;
use tokio::{
    sync::OwnedRwLockWriteGuard,
    task::JoinSet,
    time::{Instant, timeout},
};
use tokio_util::task::AbortOnDropHandle;
use tracing::{info, warn};

use super::{
    live::{LivePlanner, PAUSE_FIRST},
    runner::{Job, catch_panic},
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{Context, DueTags, NodeHost, OpenRun, TagService},
};

pub(super) const TICK: Duration = Duration::from_millis(50);

/// The time between two checks for due tags by an idle trigger.
const IDLE_INTERVAL: Duration = Duration::from_millis(500);
const MANUAL_INTERVAL: Duration = Duration::from_millis(200);

/// The maximum concurrent runs per trigger. Each has all tags that were due, and uses all of a
/// worker's threads.
const CONCURRENT_RUNS: usize = 4;

/// How long a trigger waits for its run. Tags that become due meanwhile share the next one.
const SLOW_RUN: Duration = Duration::from_secs(5);

/// After this time, a warning is logged that the tags of a slow run wait for each other.
const SHARED_RUN_WARNING: Duration = Duration::from_secs(10 * 60);

/// How long a failed run keeps this job failing if no run succeeds: longer than any trigger's pause
/// before a retry.
const FAILURE_LIFETIME: Duration = Duration::from_secs(11 * 60);

/// A reason to run tags, with its state.
enum Trigger {
    /// Scheduled tags, with the runs in progress.
    Schedule(JoinSet<()>),
    Live(LivePlanner, Vec<SlowRun>),
    Refresh(RefreshPlanner, Vec<SlowRun>),
    Manual(Publisher),
}

/// A run for which its trigger has stopped waiting.
struct SlowRun {
    job: JobId,
    task: AbortOnDropHandle<FinishedRun>,
    /// When to warn that the run is slow; `None` if it has only one tag, or after the warning.
    warn_at: Option<Instant>,
}

/// What a planner needs to know of a run.
struct FinishedRun {
    tags: Vec<Name>,
    /// The run's ID; `None` if the run could not be opened.
    job: Option<JobId>,
    /// The catalog before the run was opened.
    catalog: Arc<Catalog>,
    /// The tags that the run did not publish, or the error that failed the whole run.
    rejected: Result<BTreeSet<Name>>,
}

impl FinishedRun {
    fn report_to(self, planner: &mut LivePlanner) {
        let tags = BTreeSet::from_iter(self.tags);
        let rejected = self.rejected.as_ref().ok();
        planner.ended(&self.catalog, &tags, rejected, Instant::now());
    }

    fn error_kind(&self) -> Option<ErrorKind> {
        self.rejected.as_ref().err().map(Error::kind)
    }
}

#[tagma_macros::boxed]
pub(super) async fn run(job: &Job) {
    let runs = TagRuns {
        context: job.context.clone(),
        tags: TagService::new(job.context.clone()),
        failures: Arc::default(),
    };
    let first = Instant::now() + IDLE_INTERVAL;
    // Each trigger with the time of its next turn.
    let mut waiting = vec![
        (Trigger::Schedule(JoinSet::new()), first),
        (Trigger::Live(LivePlanner::default(), Vec::new()), first),
        (
            Trigger::Refresh(RefreshPlanner::default(), Vec::new()),
            first,
        ),
        (
            Trigger::Manual(Publisher::default()),
            Instant::now() + MANUAL_INTERVAL,
        ),
    ];
    let mut turns: JoinSet<(Trigger, Instant)> = JoinSet::new();
    loop {
        let work = async {
            while let Some(ended) = turns.try_join_next() {
                waiting.extend(ended.ok());
            }
            for (trigger, _) in waiting.extract_if(.., |(_, at)| *at <= Instant::now()) {
                turns.spawn(runs.clone().take_turn(trigger));
            }
            runs.check()
        };
        job.pass(TICK, Box::pin(work)).await;
    }
}

/// Starts and finishes the runs of all triggers.
#[derive(Clone)]
struct TagRuns {
    context: Context,
    tags: TagService,
    /// By trigger, the last failure since one of its runs succeeded.
    failures: Arc<Mutex<BTreeMap<&'static str, (Instant, ErrorKind)>>>,
}

impl TagRuns {
    async fn take_turn(self, mut trigger: Trigger) -> (Trigger, Instant) {
        // Each returns the pause before its next turn.
        let (name, turn) = match &mut trigger {
            Trigger::Schedule(running) => ("scheduled", self.run_scheduled(running).boxed()),
            Trigger::Live(planner, slow) => ("live", self.run_live(planner, slow).boxed()),
            Trigger::Refresh(planner, slow) => ("refresh", self.run_refresh(planner, slow).boxed()),
            Trigger::Manual(publisher) => ("manual", self.run_manual(publisher).boxed()),
        };
        let pause = catch_panic(turn).await.unwrap_or_else(|error| {
            self.note_failure(name, &error);
            PAUSE_FIRST
        });
        (trigger, Instant::now() + pause)
    }

    async fn run_scheduled(&self, running: &mut JoinSet<()>) -> Duration {
        while running.len() < CONCURRENT_RUNS
            && let Some(run) = self.fire_next().await.transpose()
        {
            let has_started = run.is_ok();
            let runs = self.clone();
            let finished = async move { drop(runs.finish("scheduled", run).await) };
            if !has_started {
                finished.await;
                break;
            }
            running.spawn(finished);
        }
        if running.is_empty() {
            return IDLE_INTERVAL;
        }
        // Other due tags may be waiting for the end of a run.
        let _ended = timeout(IDLE_INTERVAL, running.join_next()).await;
        Duration::ZERO
    }

    async fn fire_next(&self) -> Result<Option<OpenRun>> {
        let Some(next) = DueTags::new(self.context.clone()).next().await? else {
            return Ok(None);
        };
        for tag in next.tags.iter().filter(|tag| tag.missed > 0) {
            let missed = tag.missed;
            warn!(tag = %tag.name, missed, "scheduled runs were missed: running only the latest");
        }
        self.tags.fire(next).await.map(Some)
    }

    async fn run_live(&self, planner: &mut LivePlanner, slow: &mut Vec<SlowRun>) -> Duration {
        use ErrorKind::{Conflict, NotLeader, Unavailable};
        for run in self.take_finished(slow).await {
            // Cancelling a slow run counts as a failure, so the planner separates a runaway tag
            // from the others.
            if !matches!(run.error_kind(), Some(Unavailable | NotLeader)) {
                run.report_to(planner);
            }
        }
        if slow.len() >= CONCURRENT_RUNS {
            return IDLE_INTERVAL;
        }
        let started = Instant::now();
        let tags = planner.next(&self.context.catalog(), now_micros(), started);
        if tags.is_empty() {
            return IDLE_INTERVAL;
        }
        let Some(run) = self.start("live", Vec::from_iter(tags), None, slow).await else {
            return Duration::ZERO;
        };
        // No tag is at fault: a worker is missing, or the run was cancelled.
        if matches!(run.error_kind(), Some(Unavailable | NotLeader | Conflict)) {
            return PAUSE_FIRST;
        }
        run.report_to(planner);
        IDLE_INTERVAL.saturating_sub(started.elapsed())
    }

    async fn run_refresh(&self, planner: &mut RefreshPlanner, slow: &mut Vec<SlowRun>) -> Duration {
        for run in self.take_finished(slow).await {
            planner.ended(&self.context.catalog(), &run.tags, run.job, now_micros());
        }
        if slow.len() >= CONCURRENT_RUNS {
            return IDLE_INTERVAL;
        }
        let Some((tags, guard)) = self.tags.next_refresh(planner).await else {
            let _idle = timeout(IDLE_INTERVAL, self.tags.awaited()).await;
            return Duration::ZERO;
        };
        let started = self.start(TagService::REFRESH_REQUEST, tags, Some(guard), slow);
        if let Some(run) = started.await {
            planner.ended(&self.context.catalog(), &run.tags, run.job, now_micros());
        }
        Duration::ZERO
    }

    /// Runs `tags`. After [`SLOW_RUN`], it adds the run to `slow` and returns `None`.
    #[tagma_macros::boxed]
    async fn start(
        &self,
        trigger: &'static str,
        tags: Vec<Name>,
        opening: Option<OwnedRwLockWriteGuard<()>>,
        slow: &mut Vec<SlowRun>,
    ) -> Option<FinishedRun> {
        let catalog = self.context.catalog();
        let run = self.begin(trigger, &tags).await;
        drop(opening);
        let job = run.as_ref().ok().map(|run| run.job);
        let warn_at = (tags.len() > 1).then(|| Instant::now() + SHARED_RUN_WARNING);
        let runs = self.clone();
        let finished = async move {
            let rejected = runs.finish(trigger, run).await;
            FinishedRun {
                tags,
                job,
                catalog,
                rejected,
            }
        };
        let Some(job) = job else {
            return Some(finished.await);
        };
        let mut task = AbortOnDropHandle::new(tokio::spawn(finished));
        if let Ok(joined) = timeout(SLOW_RUN, &mut task).await {
            return joined.ok();
        }
        slow.push(SlowRun { job, task, warn_at });
        None
    }

    /// Removes the runs that have ended from `slow`, and returns them. It waits for those that the
    /// catalog has closed, because their tags would otherwise be due again before the planner knows
    /// of the failure.
    async fn take_finished(&self, slow: &mut Vec<SlowRun>) -> Vec<FinishedRun> {
        let catalog = self.context.catalog();
        let mut finished = Vec::new();
        for mut run in std::mem::take(slow) {
            if run.warn_at.take_if(|at| *at <= Instant::now()).is_some() {
                warn!(
                    job = run.job.0,
                    "the tags of a slow run wait for each other: `tagma tag cancel` separates them"
                );
            }
            let is_closed = run.task.is_finished() || !catalog.jobs.contains_key(&run.job);
            if is_closed && let Ok(joined) = timeout(SLOW_RUN, &mut run.task).await {
                finished.extend(joined.ok());
            } else {
                slow.push(run);
            }
        }
        finished
    }

    async fn run_manual(&self, publisher: &mut Publisher) -> Duration {
        let host = NodeHost::new(self.context.clone());
        if let Some(error) = publisher.check_all(&host, self).await {
            self.note_failure("manual", &error);
        }
        MANUAL_INTERVAL
    }

    #[tagma_macros::boxed]
    async fn begin(&self, trigger: &str, tags: &[Name]) -> Result<OpenRun> {
        let names: Vec<String> = tags.iter().map(Name::to_string).collect();
        let request = Some(trigger).filter(|name| *name == TagService::REFRESH_REQUEST);
        let request = request.unwrap_or_default().to_owned();
        let run = self.tags.begin(&names, None, request, true).await;
        run.map_err(|error| error.about("run of", &names.join(", ")))
    }

    /// Carries out a run if it could be opened, and returns the tags that it did not publish.
    #[tagma_macros::boxed]
    async fn finish(&self, trigger: &'static str, run: Result<OpenRun>) -> Result<BTreeSet<Name>> {
        let job = run.as_ref().ok().map(|run| run.job.0);
        let ended = catch_panic(async { self.tags.carry_out(run?).await }.boxed()).await;
        let run = ended.unwrap_or_else(Err).inspect_err(|error| {
            warn!(job, trigger, %error, "tag run failed");
            self.note_failure(trigger, error);
        })?;
        self.failures.lock().remove(trigger);
        let published = run.versions.len();
        let versions = run.versions.iter();
        let skipped = versions
            .filter(|one| one.published.reused.is_some())
            .count();
        info!(job, trigger, published, skipped, "tag run finished");
        for (tag, failure) in &run.failures {
            warn!(job, %tag, reason = ?failure.reason, "tag not published");
        }
        Ok(run.failures.into_iter().map(|(tag, _)| tag).collect())
    }

    /// Reports a recent failure without its text, which may quote a person who was erased since.
    fn check(&self) -> Result<()> {
        let mut failures = self.failures.lock();
        failures.retain(|_, (at, _)| at.elapsed() < FAILURE_LIFETIME);
        let Some((trigger, (_, kind))) = failures.first_key_value() else {
            return Ok(());
        };
        let message = format!("a {trigger} run failed ({kind}): see `tagma tag runs` and the log");
        Err(Error::new(*kind, message))
    }

    /// Records a trigger's failure. A cancelled run, or a tag that is wrong or too large, is not a
    /// failure of the scheduler.
    fn note_failure(&self, trigger: &'static str, error: &Error) {
        use ErrorKind::{Conflict, Exhausted, Invalid, NotFound};
        if !matches!(error.kind(), Conflict | Exhausted | Invalid | NotFound) {
            let failure = (Instant::now(), error.kind());
            self.failures.lock().insert(trigger, failure);
        }
    }
}

#[tagma_macros::async_impl]
impl TagRunner for TagRuns {
    async fn run(&self, tag: &Name) -> Result<()> {
        let run = self.begin("manual", slice::from_ref(tag)).await;
        self.finish("manual", run).await.map(drop)
    }
}
