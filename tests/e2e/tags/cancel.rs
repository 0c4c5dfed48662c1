//! A run that is cancelled publishes nothing and leaves nothing behind.

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Gates, Server, wait_until};

use super::shop::Shop;

pub(super) const SPENT: &str = "
tag: spent
refresh: manual
kind: int
sql: SELECT oneid, CAST(sum(amount) AS BIGINT) AS value FROM orders GROUP BY oneid
";

fn run_of(shop: &Shop, number: u64) -> Result<Value> {
    let listed = shop.client().ask(&["tag", "runs"])?;
    let runs = listed["runs"].as_array().context("no runs")?;
    let run = runs.iter().find(|run| run["run"] == number);
    run.cloned().context("it is not listed")
}

#[test]
fn a_cancelled_run_changes_nothing() -> Result<()> {
    skip_without_crash_points!();
    // Cleanup deletes what a shard writes after the cancellation.
    let flags = ["--shards=2", "--clean-interval=100ms", "--clean-window=1s"];
    let mut shop = Shop::over(Server::start_with(&flags)?, SPENT)?;
    shop.sell(&["a,2026-01-01,soap,3".to_owned()])?;
    let begin = |shop: &Shop| -> Result<u64> {
        let begun = shop.client().ask(&["tag", "run", "--force", "--no-wait"])?;
        begun["run"].as_u64().context("no number")
    };
    let first = begin(&shop)?;
    wait_until("it is published", || {
        let run = run_of(&shop, first)?;
        Ok(if run["state"] == "published" {
            Ok(())
        } else {
            Err(run.to_string())
        })
    })?;
    let before = shop.stored()?;

    // The next one stands still before it stores anything.
    shop.server.process().stop()?;
    let (gates, point) = (Gates::new()?, "publish.before_pack");
    shop.server.relaunch(Some(&gates.setting(&[point])))?;
    shop.server.wait_ready()?;
    let gate = gates.shut(shop.server.process().id(), point)?;
    let second = begin(&shop)?;
    wait_until("the run reaches the gate", || {
        let reached = (gate.standing() > 0).then_some(());
        Ok(reached.ok_or_else(|| "no shard is there".to_owned()))
    })?;
    ensure!(run_of(&shop, second)?["state"] == "running");
    let number = second.to_string();
    shop.client().ask(&["tag", "cancel", &number])?;
    drop(gate);
    let run = run_of(&shop, second)?;
    ensure!(run["state"] == "cancelled", "{run}");
    shop.client()
        .fails_as(&["tag", "cancel", &number], "not_found")?;
    let shown = shop.show("spent")?;
    ensure!(
        shown["versions"].as_array().map(Vec::len) == Some(1),
        "{shown}"
    );
    ensure!(shown["tag"]["failing"].is_null(), "{shown}");
    wait_until("nothing of it is left", || {
        let now = shop.stored()?;
        Ok(if now == before {
            Ok(())
        } else {
            Err(format!("{now} files, {before} before"))
        })
    })
}
