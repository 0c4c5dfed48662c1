//! Runs tags when they are due.
//!
//! Owns how many due runs go on at once. What is due stands in the catalog, so that nothing is lost
//! with a leader: the next one fires what this one has not ended, for the same instant.

use std::time::Duration;

use tagma_core::ErrorKind;
use tokio::{
    task::JoinSet,
    time::{MissedTickBehavior, interval},
};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::{
    error::Result,
    service::{Context, DueTags, OpenRun, TagService},
};

/// How often the leader looks.
const TICK: Duration = Duration::from_millis(500);

/// Due runs that go on at once: each has all tags of its instant, and all threads of a worker.
const RUNS_AT_ONCE: usize = 4;

/// Runs until `stop`.
pub(crate) async fn run_due_tags(context: Context, stop: CancellationToken) {
    let mut ticks = interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (tags, due) = (
        TagService::new(context.clone()),
        DueTags::new(context.clone()),
    );
    let mut runs = JoinSet::new();
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            _ = ticks.tick() => {}
            Some(_) = runs.join_next() => {}
        }
        let now = context.raft.leadership().borrow().clone();
        // Before the term's first entry is applied, a run of an earlier term may have ended.
        if !now.is_leader || now.first_index_of_term.is_none() {
            continue;
        }
        // They are made up for once there is room.
        if context.room.check().is_err() {
            continue;
        }
        while runs.len() < RUNS_AT_ONCE {
            match fire_next(&tags, &due).await {
                Ok(Some(run)) => drop(runs.spawn(carry_out(tags.clone(), run))),
                Ok(None) => break,
                Err(error) if error.kind() == ErrorKind::NotLeader => break,
                Err(error) => {
                    warn!(%error, "failed to start a scheduled tag run");
                    break;
                }
            }
        }
    }
}

async fn fire_next(tags: &TagService, due: &DueTags) -> Result<Option<OpenRun>> {
    let Some(next) = due.next().await? else {
        return Ok(None);
    };
    for tag in next.tags.iter().filter(|tag| tag.missed > 0) {
        let (tag, missed) = (tag.name.as_str(), tag.missed);
        warn!(
            tag,
            missed, "scheduled runs were missed: running only the latest"
        );
    }
    tags.fire(next).await.map(Some)
}

async fn carry_out(tags: TagService, run: OpenRun) {
    let job = run.job.0;
    match tags.carry_out(run).await {
        Ok(answer) => {
            let published = answer.versions.len();
            let versions = answer.versions.iter();
            let skipped = versions.filter(|one| one.published.reused.is_some());
            let skipped = skipped.count();
            info!(job, published, skipped, "scheduled tag run finished");
            for (tag, failure) in &answer.failures {
                warn!(job, tag = tag.as_str(), reason = ?failure.reason, "tag not published");
            }
        }
        Err(error) => warn!(job, %error, "scheduled tag run failed"),
    }
}
