//! Adds the shards that were declared, or that `--shards` asks for.

use std::time::Duration;

use tagma_core::catalog::{ADDED_SHARDS_LEVEL, Catalog};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::runner::Job;
use crate::service::{Context, added_shards::grow};

/// The pause between attempts to read the current catalog.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// `configured` is the value of `--shards`, if it was given.
#[tagma_macros::boxed]
pub(super) async fn run(job: &Job, configured: Option<u16>) {
    let wanted = |catalog: &Catalog| catalog.declared_shards.max(configured.unwrap_or(0));
    let is_due = |catalog: &Catalog| {
        catalog.level >= ADDED_SHARDS_LEVEL && wanted(catalog) > catalog.shard_count()
    };
    loop {
        let work = async {
            let count = wanted(&job.context.catalog());
            grow(&job.context, count).await
        };
        job.pass_when(&is_due, Box::pin(work)).await;
    }
}

/// Warns if `--shards` differs from the cluster's number, once the catalog here is current.
#[tagma_macros::boxed]
pub(crate) async fn report_shard_count(context: Context, configured: u16, stop: CancellationToken) {
    let current = async {
        while context.catalog().cluster.is_none() || context.read_index().await.is_err() {
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        context.catalog().shard_count()
    };
    match stop.run_until_cancelled(current).await {
        Some(shards) if configured < shards => warn!(
            configured,
            shards, "--shards is below the cluster's number of shards, which cannot be reduced"
        ),
        Some(shards) if configured > shards => warn!(
            configured,
            shards,
            "--shards is above the cluster's number of shards: this coordinator adds the others \
             when it is the leader and no upgrade is pending"
        ),
        _ => {}
    }
}
