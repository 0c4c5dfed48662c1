//! Publishes identity checkpoints when the map has grown, or old journal entries wait for one.

use tokio::time::{MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::{
    clock::now_micros, identity::Checkpoints, journal::OverdueEntries, service::Context,
    settings::CheckpointLimits,
};

/// Runs until `stop`, looking at the map once an interval.
pub(crate) async fn make_checkpoints(
    context: Context,
    checkpoints: Checkpoints,
    limits: CheckpointLimits,
    stop: CancellationToken,
) {
    let mut ticks = interval(limits.interval);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            _ = ticks.tick() => {}
        }
        if !context.raft.leadership().borrow().is_leader {
            continue;
        }
        let overdue = OverdueEntries::new(now_micros(), context.keep_journal);
        let advanced = checkpoints.advance(&context.raft, &context.directory, &limits, overdue);
        if let Err(error) = advanced.await {
            warn!(%error, "failed to write an identity checkpoint");
        }
    }
}
