//! The maintenance that every coordinator does, whether or not it leads.

use std::time::Duration;

use tagma_core::catalog::MIN_SERVING_LEVEL;
use tagma_tag_health::store_tag_usage;
use tokio::{
    task::{JoinSet, spawn_blocking},
    time::{Instant, sleep, timeout},
};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::{
    archive::exit_when_fenced, journal_cache::evict_read_journal, placement::observe_workers,
    step_aside::watch_health, term_check,
};
use crate::service::{Context, NodeHost, archive, check_events, log_purge, prepare_tag_graph};

const SECOND: Duration = Duration::from_secs(1);

/// Spawns tasks that run until `stop`.
pub(crate) fn spawn_node_tasks(
    tasks: &mut JoinSet<()>,
    context: &Context,
    stop: &CancellationToken,
) {
    let mut every = |interval: Duration, work: fn(&Context)| {
        tasks.spawn(repeat(context.clone(), interval, work, stop.clone()));
    };
    every(SECOND / 10, evict_read_journal);
    every(SECOND / 5, observe_workers);
    every(5 * SECOND, |context| context.sql.sql().report_held());
    every(60 * SECOND, |context| {
        context.uploads.expire(Instant::now().into_std());
    });
    let health = stop
        .clone()
        .run_until_cancelled_owned(watch_health(context.clone()));
    tasks.spawn(async move {
        health.await;
    });
    let terms = stop
        .clone()
        .run_until_cancelled_owned(term_check::run(context.clone()));
    tasks.spawn(async move {
        terms.await;
    });
    tasks.spawn(follow_key_files(context.clone(), stop.clone()));
    tasks.spawn(follow_definitions(context.clone(), stop.clone()));
    tasks.spawn(follow_events(context.clone(), stop.clone()));
    tasks.spawn(measure_disks(context.clone(), stop.clone()));
    tasks.spawn(exit_when_fenced(context.clone(), stop.clone()));
    tasks.spawn(scrub_raft_files(context.clone(), stop.clone()));
    tasks.spawn(store_usage_at_shutdown(context.clone(), stop.clone()));
}

async fn repeat(context: Context, interval: Duration, work: fn(&Context), stop: CancellationToken) {
    while !stop.is_cancelled() {
        work(&context);
        stop.run_until_cancelled(sleep(interval)).await;
    }
}

async fn measure_disks(context: Context, stop: CancellationToken) {
    while stop.run_until_cancelled(sleep(SECOND / 2)).await.is_some() {
        let disks = context.room.clone();
        // A disk that hangs blocks only this task.
        let _measured = spawn_blocking(move || disks.look()).await;
    }
}

/// Keeps the published key files open, so that this node can accept keyed writes as a new leader.
async fn follow_key_files(context: Context, stop: CancellationToken) {
    let files = &context.sequencer.keys;
    let follow = async {
        loop {
            sleep(SECOND / 2).await;
            // With an outdated catalog, newer files would be deleted as unused.
            if context.caught_up(SECOND).await.is_err() {
                continue;
            }
            let catalog = context.catalog();
            let mut outcome = files.remove_unused(&catalog).await;
            for published in catalog.published_keys() {
                if context.room.check().is_ok() {
                    outcome = files.fetch(&context.store, published).await.and(outcome);
                }
            }
            crate::metrics::key_files_failing("download", outcome.is_err());
            if let Err(error) = outcome {
                warn!(%error, "failed to update the local key files; retrying");
                sleep(5 * SECOND).await;
            }
        }
    };
    stop.run_until_cancelled(follow).await;
}

async fn follow_definitions(context: Context, stop: CancellationToken) {
    while stop.run_until_cancelled(sleep(SECOND)).await.is_some() {
        stop.run_until_cancelled(prepare_tag_graph(&context)).await;
    }
}

async fn follow_events(context: Context, stop: CancellationToken) {
    stop.run_until_cancelled(check_events(&context)).await;
}

/// Removes erased data from this node's Raft files, step by step. A step is never cancelled, so
/// that the Raft log's file is closed on return.
async fn scrub_raft_files(context: Context, stop: CancellationToken) {
    while stop.run_until_cancelled(sleep(SECOND / 10)).await.is_some() {
        if let Err(error) = log_purge::scrub_own_files(&context).await {
            warn!(%error, "failed to remove erased data from the Raft files; retrying");
            stop.run_until_cancelled(sleep(SECOND)).await;
        }
    }
}

/// At shutdown, the leader saves the query counts of tags, which it holds in memory, and archives
/// the last log entries.
async fn store_usage_at_shutdown(context: Context, stop: CancellationToken) {
    stop.cancelled().await;
    let term = context.raft.leadership().borrow().led_term();
    if term.is_some() && context.catalog().level >= MIN_SERVING_LEVEL {
        let _best_effort = timeout(SECOND, store_tag_usage(&NodeHost::new(context.clone()))).await;
        let _best_effort = timeout(2 * SECOND, archive::sync(&context)).await;
    }
}
