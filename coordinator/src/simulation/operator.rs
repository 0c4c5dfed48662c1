//! The simulated operator, which creates the cluster and may replace one coordinator.

use std::time::Duration;

use tagma_core::catalog::Command;
use tokio::time::sleep;

use super::{
    client::Client,
    numbers::{CLUSTER, HOLDERS, LATE_ADDRESS, SHARDS},
};
use crate::{
    proposal::{propose, propose_accepted},
    service::{Context, CoordinatorService},
    testing::new_cluster,
};

/// The delay before a coordinator is replaced, chosen so that it happens during the faults.
const BEFORE_REPLACING: Duration = Duration::from_secs(3);

/// Creates the cluster and sets its replication. Then replaces coordinator `replaced`, if given.
pub(super) async fn operate(client: Client, replaced: Option<u64>) {
    client.ask(create).await;
    client.ask(replicate).await;
    let Some(replaced) = replaced else {
        return;
    };
    sleep(BEFORE_REPLACING).await;
    let late = client.ask(move |context| replace(context, replaced)).await;
    client.history.let_in(late);
}

async fn create(context: Context) -> Option<()> {
    let create = new_cluster(CLUSTER, SHARDS);
    // The catalog rejects the command if an earlier attempt was committed, which counts as success.
    let created = propose(&context.raft, Command::CreateCluster(create), None, None).await;
    created.ok().map(drop)
}

async fn replicate(context: Context) -> Option<()> {
    let command = Command::SetReplication { holders: HOLDERS };
    let replicated = propose_accepted(&context.raft, command, None).await;
    replicated.ok().map(drop)
}

async fn replace(context: Context, replaced: u64) -> Option<u64> {
    let coordinators = CoordinatorService::new(context);
    let added = coordinators.add(LATE_ADDRESS.to_owned(), false, Some(replaced));
    added.await.ok()
}
