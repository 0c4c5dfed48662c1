//! On the leader: stores the daily scores and query counts of tags, and alerts their owners.

use std::time::Duration;

use futures::FutureExt;
use tagma_core::catalog::GOVERNANCE_LEVEL;
use tagma_tag_health::{alert_tag_owners, store_tag_usage};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::service::{
    Context,
    tag_health::{HealthHost, store_tag_health},
};

const STORE_INTERVAL: Duration = Duration::from_secs(600);
const ALERT_INTERVAL: Duration = Duration::from_secs(5);
const ALERT_RETRY_DELAY: Duration = Duration::from_secs(300);
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs until `stop`.
pub(crate) async fn watch_tag_health(context: Context, stop: CancellationToken) {
    tokio::select! {
        () = stop.cancelled() => {}
        () = store_scores(&context).boxed() => {}
        () = send_alerts(&context).boxed() => {}
    }
    if leads(&context) {
        let host = HealthHost::new(&context);
        let _best_effort = timeout(SHUTDOWN_TIMEOUT, store_tag_usage(&host)).await;
    }
}

fn leads(context: &Context) -> bool {
    let now = context.raft.leadership().borrow().clone();
    now.is_leader
        && now.first_index_of_term.is_some()
        && context.catalog().level >= GOVERNANCE_LEVEL
}

async fn store_scores(context: &Context) {
    loop {
        sleep(STORE_INTERVAL).await;
        // Each round measures for a limited time: continue while that makes progress.
        let mut unmeasured = usize::MAX;
        while unmeasured > 0 && leads(context) {
            match store_tag_health(context).await {
                Ok(left) if left < unmeasured => unmeasured = left,
                Ok(_) => break,
                Err(error) => {
                    warn!(%error, "failed to store the scores and usage of tags");
                    break;
                }
            }
        }
    }
}

async fn send_alerts(context: &Context) {
    loop {
        sleep(ALERT_INTERVAL).await;
        if !leads(context) || context.catalog().records.is_empty() {
            continue;
        }
        let failures = alert_tag_owners(&HealthHost::new(context)).await;
        let failures = failures.unwrap_or_else(|error| vec![error.to_string()]);
        if !failures.is_empty() {
            warn!(error = %failures.join("; "), "failed to alert tag owners");
            sleep(ALERT_RETRY_DELAY).await;
        }
    }
}
