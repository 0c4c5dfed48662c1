//! Events in a cluster. `streams/peers/test_events.py` covers the SDKs and write keys.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Cluster, PATIENCE};

use super::client::Browser;

const PATH: &str = "/v1/batch?token=shop";

/// Sends the first `count` events and a trait for each, and retries as an SDK does.
async fn send(mut browser: Browser, count: u64) -> Result<Value> {
    let message = |number: u64| {
        let kind = if number < count { "track" } else { "identify" };
        let number = number % count;
        json!({
            "type": kind, "event": "pay", "userId": "u1", "messageId": format!("{kind}{number}"),
            "timestamp": format!("2026-01-01T00:00:{number:02}Z"), "traits": {"step": number},
        })
    };
    let batch = Value::from_iter((0..2 * count).map(message));
    let deadline = Instant::now() + PATIENCE;
    loop {
        let reply = browser.post(PATH, batch.clone()).await?;
        if reply.status == 200 {
            return reply.json();
        }
        ensure!(
            reply.status >= 500 && Instant::now() < deadline,
            "{reply:?}"
        );
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn repeated_events_are_ignored_by_every_coordinator_and_by_the_next_leader() -> Result<()> {
    let mut cluster = Cluster::start(3, 1)?;
    let names = cluster.names();
    let mut browsers = Vec::new();
    for name in &names[..3] {
        browsers.push(Browser::of(cluster.process(name)?)?);
    }
    let foreign = browsers[0].json_request(PATH, &json!([]));
    let foreign = foreign.header("origin", "https://shop.test");
    browsers[0]
        .send(foreign)
        .await?
        .fails(403, "other web sites")?;
    let concurrent = browsers.iter().map(|browser| send(browser.another(), 10));
    futures::future::try_join_all(concurrent).await?;
    let leader = cluster.client().status()?["leader"]
        .as_u64()
        .context("no leader")?;
    cluster.kill_coordinator(leader)?;
    let survivor = &browsers[leader as usize % 3];
    send(survivor.another(), 20).await?;
    let repeated = send(survivor.another(), 15).await?;
    ensure!(repeated["duplicates"] == 30, "{repeated}");
    let once = "(SELECT count(*) FROM shop_events) = 20 \
                AND EXISTS (SELECT 1 FROM shop_users WHERE step > 18)";
    let counted = cluster
        .client()
        .until_done(&["count", once, "--linearizable"])?;
    ensure!(counted["count"] == 1, "{counted}");
    Ok(())
}
