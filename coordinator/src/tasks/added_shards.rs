//! Adds shards until the cluster has the number that an operator has declared, or that `--shards`
//! asks for.

use std::time::Duration;

use tagma_core::catalog::Catalog;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::runner::Job;
pub(super) use crate::service::added_shards::JOB;
use crate::service::{
    Context,
    added_shards::{declare, grow},
};

/// The pause between attempts to read the current catalog.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// Adds shards whenever more are declared. `configured` is the value of `--shards`, if it was
/// given. It is declared once per term, so that an operator can cancel it.
#[tagma_macros::boxed]
pub(super) async fn run(job: &Job, mut configured: Option<u16>) {
    loop {
        let flag = configured.unwrap_or(0);
        let is_due = |catalog: &Catalog| catalog.declared_shards.max(flag) > catalog.shard_count();
        let work = async {
            let catalog = job.context.catalog();
            if flag > catalog.shard_count() + catalog.pending_shards() {
                declare(&job.context, flag.into()).await?;
            }
            configured = None;
            grow(&job.context, job.context.catalog().declared_shards).await
        };
        job.pass_when(&is_due, Box::pin(work)).await;
    }
}

/// Warns if `--shards` differs from the cluster's number of shards, once this node's catalog is
/// current.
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
