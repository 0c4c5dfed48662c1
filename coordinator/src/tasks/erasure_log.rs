//! The leader writes and replays the erasure log, and every coordinator scrubs its Raft files when
//! a purge asks for it.

use std::time::Duration;

use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::{
    backup::replay::is_replay_pending,
    error::Result,
    service::{Context, erasure_log, log_purge},
};

const TICK: Duration = Duration::from_millis(100);

/// Pause after an error.
const RETRY: Duration = Duration::from_secs(1);

/// Runs until `stop`.
pub(crate) async fn maintain_erasure_log(context: Context, stop: CancellationToken) {
    while let Some(result) = stop.run_until_cancelled(lead(&context)).await {
        if let Err(error) = &result {
            warn!(%error, "failed to write or replay the erasure log; retrying");
        }
        pause(&result, &stop).await;
    }
}

async fn lead(context: &Context) -> Result<()> {
    let now = context.raft.leadership().borrow().clone();
    if !now.is_leader || now.first_index_of_term.is_none() {
        Ok(())
    } else if is_replay_pending(&context.catalog()) {
        erasure_log::replay(context).await
    } else {
        erasure_log::sync(context).await
    }
}

/// Runs until `stop`. A step is never cancelled, so that the log's file is closed on return.
pub(crate) async fn scrub_raft_files(context: Context, stop: CancellationToken) {
    while !stop.is_cancelled() {
        let result = log_purge::scrub_own_files(&context).await;
        if let Err(error) = &result {
            warn!(%error, "failed to remove erased data from the Raft files; retrying");
        }
        pause(&result, &stop).await;
    }
}

async fn pause(result: &Result<()>, stop: &CancellationToken) {
    let time = if result.is_ok() { TICK } else { RETRY };
    stop.run_until_cancelled(sleep(time)).await;
}
