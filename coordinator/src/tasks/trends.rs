//! Records the daily figures of segments and tags, on the leader.

use std::time::Duration;

use tagma_insight::history::{self, is_snapshot_due};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::{
    clock::now_micros,
    service::{Context, InsightHost},
};

/// Time between checks, and before the first one, so that a start is not slowed down.
const TICK: Duration = Duration::from_secs(15 * 60);

/// Runs until `stop`.
pub(crate) async fn record_trends(context: Context, stop: CancellationToken) {
    while stop.run_until_cancelled(tick(&context)).await.is_some() {}
}

async fn tick(context: &Context) {
    sleep(TICK).await;
    let is_leader = context.raft.leadership().borrow().is_leader;
    let is_due = context
        .cluster()
        .is_ok_and(|cluster| is_snapshot_due(&context.catalog(), &cluster.zone, now_micros()));
    if !is_leader || !is_due {
        return;
    }
    let host = InsightHost::new(context.clone());
    if let Err(error) = history::record_trends(&host, None).await {
        warn!(%error, "failed to record the daily figures of segments and tags");
    }
}
