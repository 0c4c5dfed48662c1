//! Prunes and checks the archive, and stops a coordinator whose cluster has been replaced.

use std::time::Duration;

use futures::{StreamExt, stream::FuturesUnordered};
use tagma_core::{ErrorKind, LogIndex};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tracing::{error, warn};

use super::{runner::Job, step_aside::healthy_leader};
use crate::{
    backup::FENCE_INTERVAL,
    service::{Context, archive},
};

const PRUNE_INTERVAL: Duration = Duration::from_secs(1);
const CHECK_INTERVAL: Duration = Duration::from_secs(3_600);

#[tagma_macros::boxed]
pub(super) async fn clean_up(job: &Job) {
    let context = &job.context;
    let mut pruned = LogIndex::ZERO;
    let mut checked = Instant::now();
    loop {
        let work = async {
            pruned = archive::prune(context, pruned).await?;
            if checked.elapsed() < CHECK_INTERVAL {
                return Ok(());
            }
            match archive::check(context).await {
                Err(error) if error.kind() == ErrorKind::Corrupt => {
                    warn!(%error, "the archive is corrupt: writing it again");
                    archive::rewrite(context).await?;
                }
                result => result?,
            }
            checked = Instant::now();
            Ok(())
        };
        job.pass(PRUNE_INTERVAL, Box::pin(work)).await;
    }
}

/// Runs until `stop`, and ends the process with code 1 once a recovery has fenced (replaced) the
/// cluster. A follower leaves polling the store to a healthy leader, and resumes it when that
/// leader exits or is replaced.
pub(super) async fn exit_when_fenced(context: Context, stop: CancellationToken) {
    let cluster = &context.raft.settings().cluster_id;
    let fenced = async {
        // The requests overlap, so that one that hangs does not delay the next.
        let mut requests = FuturesUnordered::new();
        let mut leadership = context.raft.leadership();
        loop {
            let is_leader = leadership.borrow_and_update().is_leader;
            if is_leader || healthy_leader(&context.raft).is_none() {
                requests.push(tagma_archive::is_fenced(&context.store, cluster));
            }
            tokio::select! {
                true = finds_fence(&mut requests) => return,
                () = sleep(FENCE_INTERVAL) => {}
                Ok(()) = leadership.changed() => {}
            }
        }
    };
    if stop.run_until_cancelled(fenced).await.is_some() {
        error!("a recovery has replaced this cluster: terminating the process");
        std::process::exit(1);
    }
}

/// Waits until one of `requests` has found the fence, or all have ended.
async fn finds_fence(
    requests: &mut FuturesUnordered<impl Future<Output = tagma_archive::Result<bool>>>,
) -> bool {
    while let Some(found) = requests.next().await {
        if found == Ok(true) {
            return true;
        }
    }
    false
}
