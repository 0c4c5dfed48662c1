//! Closes tag runs whose coordinator is gone, because an open run keeps its log index readable, and
//! so prevents garbage collection.

use std::time::Duration;

use tagma_core::{
    catalog::{Command, JobEnd},
    message,
};
use tracing::info;

use super::runner::Job;
use crate::{error::Result, proposal::propose, raft::RaftNode, service::ActiveRuns};

#[tagma_macros::boxed]
pub(super) async fn run(job: &Job) {
    let runs = ActiveRuns::shared(&job.context);
    // The runs of the previous term are closed immediately.
    let mut pause = Duration::ZERO;
    loop {
        let work = close_orphans(&job.context.raft, &runs);
        job.pass(pause, Box::pin(work)).await;
        pause = Duration::from_secs(1);
    }
}

/// Fails the orphaned tag runs. Only the leader executes runs, so an open run that it does not know
/// is orphaned.
async fn close_orphans(raft: &RaftNode, runs: &ActiveRuns) -> Result<()> {
    for job in runs.orphans(&raft.catalog()) {
        let reason = message!(
            "run_interrupted",
            "the run's coordinator stopped or lost leadership: run it again"
        );
        let command = Command::FailJob {
            job,
            reason: reason.to_stored(raft.catalog().level),
            end: JobEnd::Lost,
        };
        let applied = propose(raft, command, None, None).await?;
        // A rejection means that the run has ended by itself.
        if !applied.outcome.is_refusal() {
            info!(job = job.0, "closed an orphaned tag run");
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::testing::Alone;

    #[tokio::test]
    async fn jobs_without_a_runner_are_closed_and_others_are_not() {
        let mut node = Alone::start().await;
        let left = node.open_job("vip").await;
        let floor = node.propose(Command::Barrier).await;
        node.propose(Command::AdvanceFloor { to: floor }).await;
        node.restart().await;
        let oldest = node.raft.catalog().oldest_kept();
        assert_eq!(oldest.0, left.0, "it pins its index");

        let runs = Arc::new(ActiveRuns::default());
        let running = runs.opening();
        let kept = node.open_job("vip").await;
        let running = running.opened(kept);
        close_orphans(&node.raft, &runs).await.expect("closed");
        node.until(|catalog| !catalog.jobs.contains_key(&left))
            .await;
        let catalog = node.raft.catalog();
        assert!(catalog.jobs.contains_key(&kept), "its runner lives");
        assert_eq!(catalog.failed_jobs.len(), 1);

        drop(running);
        close_orphans(&node.raft, &runs).await.expect("closed");
        node.until(|catalog| catalog.jobs.is_empty()).await;
        assert_eq!(node.raft.catalog().oldest_kept(), floor);
    }

    #[tokio::test]
    async fn a_job_that_is_being_opened_is_nobodys_orphan() {
        let node = Alone::start().await;
        let runs = Arc::new(ActiveRuns::default());
        let opening = runs.opening();
        let job = node.open_job("vip").await;
        assert!(runs.orphans(&node.raft.catalog()).is_empty());
        drop(opening);
        assert_eq!(runs.orphans(&node.raft.catalog()), [job]);
    }
}
