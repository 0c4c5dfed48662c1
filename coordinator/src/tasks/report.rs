//! Reports the metrics of ingestion, Raft, shards, tags, erasures and jobs.

use std::time::Duration;

use tagma_core::{
    LogIndex,
    catalog::{Catalog, Outcome, WorkerState, codec::encode_catalog},
    schedule::next_due,
};
use tokio::time::{MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;

use crate::{
    clock::now_micros,
    metrics::{self, SampledGauges},
    raft::{FeedEvent, RaftNode},
    served::Served,
    service::{
        Context, NodeHost, archive,
        integrity::Integrity,
        jobs::{JobState, JobStatuses},
    },
};

/// Interval between samples of the gauges.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// The pause after measuring the catalog, as a multiple of the time that this took.
const CATALOG_PAUSE_FACTOR: u32 = 200;
const CATALOG_PAUSE_MAX: Duration = Duration::from_secs(60);

/// Reports this coordinator's metrics until `stop`.
pub(crate) async fn report_metrics(context: Context, stop: CancellationToken) {
    metrics::register_counters();
    tokio::select! {
        () = stop.cancelled() => {}
        () = count_commits(&context.raft) => {}
        () = count_leader_changes(&context.raft) => {}
        () = sample_gauges(&context) => {}
        () = sample_catalog(&context) => {}
    }
}

/// Counts batches and tag runs on the leader that proposed them, so each is counted once.
async fn count_commits(raft: &RaftNode) {
    let (mut feed, leadership) = (raft.subscribe(), raft.leadership());
    // After a restart, the entries that are already in the log are applied again.
    let replayed = raft.last_log_index();
    while let Some(event) = feed.next().await {
        let FeedEvent::Applied(applied) = event else {
            continue;
        };
        let now = leadership.borrow().clone();
        if !now.is_leader || now.term != applied.term || applied.index <= replayed {
            continue;
        }
        if let Outcome::Batch(requests) = applied.outcome.as_ref() {
            metrics::batch_committed(requests);
            continue;
        }
        let catalog = raft.catalog();
        let newest_first = catalog.ended_runs.iter().rev();
        let recent = newest_first.take_while(|run| run.index >= applied.index);
        for run in recent.filter(|run| run.index == applied.index) {
            metrics::tag_run_ended(&run.end);
        }
    }
}

/// Counts each term that has a leader, except the first one that this process sees.
async fn count_leader_changes(raft: &RaftNode) {
    let mut leadership = raft.leadership();
    let mut last_term = None;
    loop {
        let now = leadership.borrow_and_update().clone();
        if now.leader.is_some() {
            let previous = last_term.replace(now.term);
            if previous.is_some_and(|term| term != now.term) {
                metrics::leader_changed();
            }
        }
        if leadership.changed().await.is_err() {
            return;
        }
    }
}

async fn sample_gauges(context: &Context) {
    let mut ticks = interval(SAMPLE_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut gauges = SampledGauges::default();
    loop {
        ticks.tick().await;
        let (catalog, now) = (context.catalog(), now_micros());
        sample_raft(context, &mut gauges);
        sample_shards(&context.served, &catalog, now, &mut gauges);
        sample_tags(&catalog, now, &mut gauges);
        sample_erasures(context, &mut gauges);
        sample_jobs(context, &mut gauges);
        gauges.set(metrics::ARCHIVE_LAG, archive::lag(context).as_secs_f64());
        let provenance = catalog.provenance();
        let is_held = provenance.lacks_refusals || provenance.is_copy;
        gauges.set(metrics::SENDING_HELD, is_held.into());
        sample_maintenance(context, &mut gauges);
        gauges.finish_sample();
    }
}

/// Samples the catalog's size and number of loads. Measuring the size encodes the catalog, so a
/// large one is sampled less often.
async fn sample_catalog(context: &Context) {
    let mut gauges = SampledGauges::default();
    loop {
        let catalog = context.catalog();
        let loads = catalog
            .producers
            .values()
            .filter(|one| one.load.is_some())
            .count();
        gauges.set(metrics::CATALOG_LOADS, loads as f64);
        let started = tokio::time::Instant::now();
        let measured = tokio::task::spawn_blocking(move || encode_catalog(&catalog).len());
        if let Ok(bytes) = measured.await {
            gauges.set(metrics::CATALOG_BYTES, bytes as f64);
        }
        let pause = started.elapsed() * CATALOG_PAUSE_FACTOR;
        tokio::time::sleep(pause.clamp(SAMPLE_INTERVAL, CATALOG_PAUSE_MAX)).await;
    }
}

fn sample_raft(context: &Context, gauges: &mut SampledGauges) {
    let raft = &context.raft;
    let leadership = raft.leadership().borrow().clone();
    let (last, applied) = (raft.last_log_index().0, raft.applied().borrow().0);
    let members = raft.members();
    let voters = || members.iter().filter(|member| member.votes);
    gauges.set(metrics::RAFT_HAS_LEADER, context.in_touch().is_ok().into());
    gauges.set(metrics::RAFT_IS_LEADER, leadership.is_leader.into());
    gauges.set(metrics::RAFT_TERM, leadership.term.0 as f64);
    gauges.set(metrics::RAFT_APPLIED_INDEX, applied as f64);
    gauges.set(metrics::RAFT_APPLY_LAG, last.saturating_sub(applied) as f64);
    gauges.set(metrics::RAFT_VOTERS, voters().count() as f64);
    if !leadership.is_leader {
        return;
    }
    let alive = voters().filter(|voter| voter.is_alive());
    gauges.set(metrics::RAFT_VOTERS_ALIVE, alive.count() as f64);
    for member in members.iter().filter(|member| member.node != context.node) {
        let lag = last.saturating_sub(member.last.unwrap_or_default().0) as f64;
        gauges.set_labeled(metrics::RAFT_REPLICATION_LAG, "node", &member.node, lag);
    }
}

fn sample_shards(served: &Served, catalog: &Catalog, now: i64, gauges: &mut SampledGauges) {
    let (mut unavailable, mut under_replicated) = (0_u32, 0_u32);
    for (shard, assignment) in &catalog.shards {
        let reports = assignment.holders();
        let reports = reports.filter_map(|worker| served.progress(*shard, worker));
        let applied: Vec<LogIndex> = reports.map(|progress| progress.applied).collect();
        under_replicated += u32::from(applied.len() < catalog.holders_wanted());
        let Some(best) = applied.into_iter().max() else {
            unavailable += 1;
            continue;
        };
        let entries = catalog.applied.0.saturating_sub(best.0) as f64;
        gauges.set_labeled(metrics::SHARD_LAG_ENTRIES, "shard", shard, entries);
        let oldest = catalog.stamps.get_next(&best.next());
        let age = oldest.map_or(0.0, |(_, stamp)| seconds_since(*stamp, now));
        gauges.set_labeled(metrics::SHARD_LAG_SECONDS, "shard", shard, age);
    }
    let workers = catalog.workers.values();
    let workers = workers.filter(|worker| worker.state != WorkerState::Removed);
    gauges.set(metrics::SERVED_INDEX, served.watch().borrow().0 as f64);
    gauges.set(metrics::SHARDS, catalog.shards.len() as f64);
    gauges.set(metrics::SHARDS_UNAVAILABLE, unavailable.into());
    gauges.set(metrics::SHARDS_UNDER_REPLICATED, under_replicated.into());
    gauges.set(metrics::WORKERS, workers.count() as f64);
    gauges.set(metrics::WORKERS_ALIVE, served.live_workers().len() as f64);
}

fn sample_tags(catalog: &Catalog, now: i64, gauges: &mut SampledGauges) {
    let index = catalog.applied;
    for tag in catalog.tag_names_at(index) {
        let name = tag.as_str();
        let is_failing = catalog.failing_at(name, index).is_some();
        gauges.set_labeled(metrics::TAG_FAILING, "tag", tag, is_failing.into());
        if let Some(version) = catalog.version_at(name, index) {
            let as_of = version.as_of.0 as f64 / 1e6;
            gauges.set_labeled(metrics::TAG_AS_OF, "tag", tag, as_of);
        }
        if let Some(due) = first_unfinished_run(catalog, name) {
            gauges.set_labeled(metrics::TAG_OVERDUE, "tag", tag, seconds_since(due, now));
        }
    }
}

fn sample_erasures(context: &Context, gauges: &mut SampledGauges) {
    // An error is ignored here, because the purge job reports it.
    if let Ok(status) = tagma_privacy::status(&NodeHost::new(context.clone())) {
        gauges.set(metrics::ERASURES_OPEN, status.open as f64);
        gauges.set(metrics::ERASURE_OVERDUE, status.overdue_by.as_secs_f64());
    }
}

fn sample_maintenance(context: &Context, gauges: &mut SampledGauges) {
    gauges.set(
        metrics::UPGRADE_PENDING,
        context.raft.is_level_held().into(),
    );
    if context.raft.leadership().borrow().is_leader {
        let damaged = Integrity::shared(context).damaged.lock().len();
        gauges.set(metrics::OBJECTS_DAMAGED, damaged as f64);
    }
}

fn sample_jobs(context: &Context, gauges: &mut SampledGauges) {
    for (name, job) in JobStatuses::read(context) {
        let is_failing = job.state == JobState::Failing;
        // Prometheus reserves the label `job`.
        gauges.set_labeled(metrics::JOB_FAILING, "name", &name, is_failing.into());
        if let Some(at) = job.last_success {
            gauges.set_labeled(metrics::JOB_LAST_SUCCESS, "name", &name, at as f64 / 1e6);
        }
        if let Some(at) = job.last_error.map(|error| error.at) {
            gauges.set_labeled(metrics::JOB_LAST_ERROR, "name", &name, at as f64 / 1e6);
        }
    }
}

/// The scheduled time of a tag's first run that has not ended; `None` without a schedule.
fn first_unfinished_run(catalog: &Catalog, tag: &str) -> Option<i64> {
    let due = catalog.tags.get(tag)?.due.as_ref()?;
    if due.owed.is_some() {
        return Some(due.last);
    }
    next_due(catalog, tag, due.last).map(|next| next.0)
}

/// Seconds between two times in microseconds; 0 if `earlier` is in the future.
fn seconds_since(earlier: i64, now: i64) -> f64 {
    now.saturating_sub(earlier).max(0) as f64 / 1e6
}
