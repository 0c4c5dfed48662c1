//! Workers come, are drained, stop and are removed, and no question fails meanwhile.

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Client, Cluster, wait_until};

use super::steady::Steady;
use crate::shop::{Expected, check, define};

#[tokio::test(flavor = "multi_thread")]
async fn no_question_fails_while_workers_come_and_go() -> Result<()> {
    let mut cluster = Cluster::start(3, 2)?;
    let outcome = live_through(&mut cluster).await;
    outcome.map_err(|error| cluster.failure(&error))
}

async fn live_through(cluster: &mut Cluster) -> Result<()> {
    let (client, folder) = (cluster.client().clone(), cluster.folder().to_owned());
    define(&client, &folder)?;
    let asking = Steady::begin(cluster, 3)?;

    cluster.add_worker(&["--zone", "b", "--capacity", "2"])?;
    owns_something(&client, "w3")?;
    let drained = client.ask(&["cluster", "drain", "w1"])?;
    ensure!(drained["shards_left"] == 0, "{drained}");
    ensure!(held_by(&client.status()?, "w1")? == 0, "it holds something");
    cluster.stop_worker(1)?;
    client.ask(&["cluster", "remove", "w1"])?;
    client.fails_as(&["cluster", "drain", "w1"], "not_found")?;

    // It hands its shards over without being told to.
    cluster.stop_worker(2)?;
    ensure!(held_by(&client.status()?, "w2")? == 0, "it left something");
    client.fails_as(&["cluster", "drain", "w3"], "unavailable")?;
    client.ask(&["cluster", "drain", "w3", "--undo"])?;

    // Whoever was removed is given nothing.
    cluster.restart_worker(1)?;
    cluster.restart_worker(2)?;
    owns_something(&client, "w2")?;
    let back = node(&client.status()?, "w1").is_ok();
    ensure!(!back, "a removed worker is part of the cluster again");

    asking.end().await?;
    check(&client, &folder, &Expected::after(0))
}

/// Waits until a worker owns a shard.
pub(crate) fn owns_something(client: &Client, worker: &str) -> Result<()> {
    wait_until(&format!("{worker} owns a shard"), || {
        let status = client.status()?;
        let owned = match node(&status, worker) {
            Ok(id) => shards(&status).filter(|shard| shard["owner"] == id).count(),
            Err(_) => 0,
        };
        Ok((owned > 0).then_some(()).ok_or(status.to_string()))
    })
}

/// How many shards a worker answers for.
fn held_by(status: &Value, worker: &str) -> Result<usize> {
    let id = node(status, worker)?;
    let holds = |shard: &&Value| {
        let holders = shard["holders"].as_array().into_iter().flatten();
        holders.into_iter().any(|holder| holder["worker"] == id)
    };
    Ok(shards(status).filter(holds).count())
}

fn node(status: &Value, worker: &str) -> Result<u64> {
    let mut nodes = status["nodes"].as_array().into_iter().flatten();
    let found = nodes.find(|node| node["name"] == worker);
    found
        .and_then(|node| node["id"].as_u64())
        .with_context(|| format!("no {worker}"))
}

fn shards(status: &Value) -> impl Iterator<Item = &Value> {
    status["shards"].as_array().into_iter().flatten()
}
