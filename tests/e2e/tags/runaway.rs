//! A tag whose run never ends does not block later tags of its trigger.

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_tests::harness::{Server, wait_until};

use super::shop::Shop;

/// For a person with 2,000 orders, the join has 8 billion rows, and its hash tables fit in memory.
const MISTAKE: &str = "
tag: mistake
kind: text
sql: >
  SELECT oneid, max(md5(concat_ws('', a.amount, b.amount, c.amount))) AS value
  FROM orders a JOIN orders b USING (oneid) JOIN orders c USING (oneid) GROUP BY 1
";

const SPENT: &str = "
tag: spent
aggregate: {table: orders, function: sum, column: amount}
";

/// Waits until the run of only `tag` has `state`.
fn wait_for_run(shop: &Shop, tag: &str, state: &str) -> Result<()> {
    wait_until(&format!("the run of {tag} is {state}"), || {
        let listed = shop.client().ask(&["tag", "runs"])?;
        let runs = listed["runs"].as_array().context("no runs")?;
        let is_wanted = |run: &Value| run["tags"] == json!([tag]) && run["state"] == state;
        let found = runs.iter().any(is_wanted).then_some(());
        Ok(found.ok_or_else(|| listed.to_string()))
    })
}

#[test]
fn a_tag_is_published_beside_a_runaway_of_its_trigger() -> Result<()> {
    for trigger in ["refresh: on_load", "live: true"] {
        let mut shop = Shop::over(Server::start_with(&["--shards=1"])?, "")?;
        let rows = (0..2_000).map(|amount| format!("a,2026-01-01,soap,{amount}"));
        shop.sell(&Vec::from_iter(rows))?;
        shop.apply(&format!("{MISTAKE}{trigger}"))?;
        wait_for_run(&shop, "mistake", "running")?;
        shop.apply(&format!("{SPENT}{trigger}"))?;
        wait_for_run(&shop, "spent", "published")?;
        wait_for_run(&shop, "mistake", "running")?;
    }
    Ok(())
}
