//! Tags that are due run once for each instant, whatever dies in between.

use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Server, wait_until};

use super::shop::Shop;

/// Seconds from now until a run is due: enough to say so before.
const LEAD: u64 = 8;

fn now() -> Result<u64> {
    Ok(SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs())
}

/// A tag that is due once a day at a second of it, UTC.
fn daily(name: &str, second: u64, sql: &str) -> String {
    let (hour, minute, second) = (second / 3_600 % 24, second / 60 % 60, second % 60);
    format!("tag: {name}\nkind: int\nschedule: {second} {minute} {hour} * * *\nsql: {sql}\n")
}

const SPENT: &str = "SELECT oneid, CAST(sum(amount) AS BIGINT) AS value FROM orders GROUP BY oneid";

fn versions(shop: &Shop, tag: &str) -> Result<Vec<Value>> {
    let shown = shop.show(tag)?;
    shown["versions"].as_array().cloned().context("no versions")
}

fn first_version(shop: &Shop, tag: &str) -> Result<Value> {
    wait_until(&format!("{tag} has run"), || {
        let first = versions(shop, tag)?.into_iter().next();
        Ok(first.ok_or_else(|| "no version".to_owned()))
    })
}

/// People in a segment once the version is served: it is shown before.
fn count_since(shop: &Shop, version: &Value, expr: &str) -> Result<u64> {
    let index = version["index"].to_string();
    let answer = shop.client().ask(&["count", expr, "--at-least", &index])?;
    answer["count"].as_u64().context("no count")
}

/// The instant as the command line tells it.
fn told(second: u64) -> String {
    let second = i64::try_from(second).unwrap_or(i64::MAX);
    tagma_core::time::print_timestamp(second * 1_000_000)
}

#[test]
fn due_tags_run_by_themselves_in_the_order_in_which_they_read() -> Result<()> {
    let mut shop = Shop::start("")?;
    shop.sell(&[
        "a,2026-01-01,soap,3".to_owned(),
        "b,2026-01-01,soap,4".to_owned(),
    ])?;
    let due = now()? + LEAD;
    // By name, the reader would come first.
    let reader = "SELECT oneid, spent + 1 AS value FROM people WHERE spent IS NOT NULL";
    let broken = "SELECT oneid, amount AS value FROM orders";
    shop.sell(&["b,2026-01-02,soap,5".to_owned()])?;
    let documents = [
        daily("after", due, reader),
        daily("broken", due, broken),
        daily("spent", due, SPENT),
    ];
    shop.apply(&documents.join("---\n"))?;
    let shown = shop.show("spent")?;
    ensure!(shown["tag"]["next_run"] == told(due), "{shown}");
    let version = first_version(&shop, "after")?;
    ensure!(version["as_of"] == told(due), "{version}");
    ensure!(count_since(&shop, &version, "after = 4 OR after = 10")? == 2);
    // One broken tag keeps no other back, and says why it has no value.
    let failing = wait_until("the broken tag has failed", || {
        let shown = shop.show("broken")?;
        let failing = shown["tag"]["failing"].clone();
        Ok(if failing.is_null() {
            Err(shown.to_string())
        } else {
            Ok(failing)
        })
    })?;
    ensure!(failing["error"].is_string(), "{failing}");
    let shown = shop.show("spent")?;
    ensure!(
        shown["tag"]["next_run"] == told(due + 24 * 60 * 60),
        "{shown}"
    );
    ensure!(
        shown["versions"].as_array().map(Vec::len) == Some(1),
        "{shown}"
    );
    Ok(())
}

#[test]
fn a_due_run_that_dies_is_begun_again_and_counts_once() -> Result<()> {
    skip_without_crash_points!();
    for point in ["publish.before_propose", "publish.after_propose"] {
        let mut shop = Shop::over(Server::start_with(&["--shards", "2"])?, "")?;
        shop.sell(&["a,2026-01-01,soap,3".to_owned()])?;
        shop.server.process().stop()?;
        shop.server.relaunch(Some(&format!("{point}=1*return")))?;
        ensure!(shop.server.ready_or_ended()?, "it ended before its time");
        let due = now()? + LEAD;
        shop.apply(&daily("spent", due, SPENT))?;
        shop.server.process().wait()?;
        shop.server.restart()?;
        let version = first_version(&shop, "spent")?;
        ensure!(version["as_of"] == told(due), "{point}: {version}");
        ensure!(count_since(&shop, &version, "spent = 3")? == 1);
        let all = versions(&shop, "spent")?;
        ensure!(all.len() == 1, "{point}: {all:?}");
    }
    Ok(())
}
