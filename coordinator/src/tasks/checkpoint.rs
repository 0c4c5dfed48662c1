//! Publishes identity checkpoints when the map has grown, old journal entries wait for one, or
//! erased people are to be purged.

use tokio::time::{MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::{
    clock::now_micros,
    identity::Checkpoints,
    journal::OverdueEntries,
    service::{Context, MapPurge},
    settings::CheckpointLimits,
};

/// Runs until `stop`, looking at the map once an interval, and when a purge is requested.
pub(crate) async fn make_checkpoints(
    context: Context,
    checkpoints: Checkpoints,
    limits: CheckpointLimits,
    stop: CancellationToken,
) {
    let mut ticks = interval(limits.interval);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let purge = MapPurge::shared(&context);
    let mut requested = purge.requested.subscribe();
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            _ = ticks.tick() => {}
            _ = requested.changed() => {}
        }
        if !context.raft.leadership().borrow().is_leader {
            continue;
        }
        let through = *requested.borrow_and_update();
        if !context.directory.is_purged(through) {
            let mut outcome = purge.outcome.lock().await;
            let purged = checkpoints.purge(&context.raft, &context.directory, through);
            if let Some(purged) = purged.await.transpose() {
                *outcome = Some(purged);
            }
        }
        let overdue = OverdueEntries::new(now_micros(), context.keep_journal);
        let advanced = checkpoints.advance(&context.raft, &context.directory, &limits, overdue);
        if let Err(error) = advanced.await {
            warn!(%error, "failed to write an identity checkpoint");
        }
    }
}
