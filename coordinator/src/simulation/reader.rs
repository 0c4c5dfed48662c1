//! A client that checks linearizability: a read on any coordinator must see all earlier
//! acknowledged writes.

use std::time::Duration;

use rand::RngExt;
use tagma_core::LogIndex;
use tokio::time::{sleep, timeout};

use super::{
    client::{Client, PATIENCE},
    numbers::COORDINATORS,
    violation::{Bug, Violation},
};
use crate::service::Context;

/// Reads from random coordinators in a loop.
pub(super) async fn read(client: Client) {
    let mut dice = client.dice();
    loop {
        sleep(Duration::from_millis(dice.random_range(10..100))).await;
        let acknowledged = client.history.newest();
        let (node, bug) = (dice.random_range(COORDINATORS), client.bug);
        let ask = move |context| index(context, bug);
        let call = client.net.call(client.number, node, ask);
        let Ok(Some(Some(read))) = timeout(PATIENCE, call).await else {
            continue;
        };
        let stale = Violation::Stale {
            node,
            read,
            acknowledged,
        };
        client.history.read((read < acknowledged).then_some(stale));
    }
}

async fn index(context: Context, bug: Option<Bug>) -> Option<LogIndex> {
    if bug == Some(Bug::ReadsWithoutQuorum) {
        return Some(context.catalog().applied);
    }
    let index = context.raft.read_index().await.ok()?;
    // A real read uses the catalog, so the catalog must have reached the index too.
    Some(index.min(context.catalog().applied))
}
