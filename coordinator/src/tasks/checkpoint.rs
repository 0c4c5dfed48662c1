//! Publishes identity checkpoints when the identity map has grown, old journal entries or a repair
//! wait for one, or erased people are to be purged.

use std::time::Duration;

use tokio::time::timeout;

use super::runner::Job;
use crate::{
    clock::now_micros,
    identity::Checkpoints,
    journal::OverdueEntries,
    service::{MapPurge, integrity::Integrity},
    settings::CheckpointLimits,
};

#[tagma_macros::boxed]
pub(super) async fn run(job: &Job, checkpoints: Checkpoints, limits: CheckpointLimits) {
    let context = &job.context;
    let purge = MapPurge::shared(context);
    let mut requested = purge.requested.subscribe();
    loop {
        let _elapsed = timeout(limits.interval, requested.changed()).await;
        let through = *requested.borrow_and_update();
        let work = async {
            let mut purged = Ok(None);
            if !context.directory.is_purged(through) {
                let mut outcome = purge.outcome.lock().await;
                let purging = checkpoints.purge(&context.raft, &context.directory, through);
                purged = purging.await;
                *outcome = purged.clone().transpose().or(outcome.take());
            }
            let mut limits = limits;
            if *Integrity::shared(context).flush_through.lock() > context.directory.base_index() {
                limits.entries = 0;
            }
            let overdue = OverdueEntries::new(now_micros(), context.keep_journal);
            let advanced = checkpoints.advance(&context.raft, &context.directory, &limits, overdue);
            advanced.await.and(purged.map(drop))
        };
        job.pass(Duration::ZERO, Box::pin(work)).await;
    }
}
