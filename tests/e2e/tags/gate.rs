//! A tag whose new values fail a test keeps its last version, and so does what stands on it.

use anyhow::{Result, ensure};
use serde_json::json;

use super::shop::Shop;

const TAGS: &str = "
tag: spent
kind: int
sql: SELECT oneid, CAST(sum(amount) AS BIGINT) AS value FROM orders GROUP BY oneid
tests:
- range: {min: 0}
- coverage: {min: 0.5}
---
tag: good_customer
kind: bool
rules: [{when: spent >= 50, value: true}]
---
tag: bought
kind: set
sql: SELECT oneid, item AS value FROM orders
tests: [{accepted: [soap, cream]}]
---
tag: level
kind: int
sql: SELECT oneid, max(amount) AS value FROM orders GROUP BY oneid
tests: [{drift: {psi_max: 0.25}}]
";

fn orders(people: std::ops::Range<u32>, amount: impl Fn(u32) -> i64) -> Vec<String> {
    let order = |person| format!("p{person},2026-01-01,soap,{}", amount(person));
    people.map(order).collect()
}

#[test]
fn values_that_fail_a_test_are_not_published() -> Result<()> {
    let mut shop = Shop::start(TAGS)?;
    shop.sell(&orders(1..41, i64::from))?;
    shop.client().ask(&["tag", "run"])?;
    let spent = shop.show("spent")?;
    let version = &spent["versions"][0];
    let tenths = ["4", "8", "12", "16", "20", "24", "28", "32", "36"];
    ensure!(version["deciles"] == json!(tenths), "{spent}");
    ensure!(version["inputs"]["tables"] == json!(["orders"]), "{spent}");
    ensure!(spent["tag"]["failing"].is_null(), "{spent}");

    // Two people have what they cannot have, and one buys what does not exist.
    let wrong = ["x1,2026-01-02,soap,-7", "x2,2026-01-02,sope,-9"].map(str::to_owned);
    shop.sell(&wrong)?;
    shop.run_not_taken(&[], "bought, good_customer, spent")?;
    let spent = shop.show("spent")?;
    ensure!(spent["versions"].as_array().map(Vec::len) == Some(1));
    let failed = &spent["tag"]["failing"]["tests"];
    let mut people = [shop.oneid("x1")?, shop.oneid("x2")?];
    people.sort_unstable();
    let expected = json!([{
        "test": "range: {min: 0}",
        "found": "2 of 42 values are out of range: the minimum is -9 and the maximum is 40",
        "examples": people,
    }]);
    ensure!(*failed == expected, "{failed}");
    let bought = shop.show("bought")?;
    let failed = &bought["tag"]["failing"]["tests"][0];
    ensure!(failed["examples"] == json!([shop.oneid("x2")?]), "{bought}");
    ensure!(shop.client().count("spent < 0")? == 0);
    ensure!(
        shop.client().count("level < 0")? == 2,
        "it has no such test"
    );

    // What reads a failed tag waits for it, whoever asks.
    shop.run_not_taken(&["good_customer"], "good_customer")?;
    let held = shop.show("good_customer")?;
    ensure!(held["tag"]["failing"]["held_by"] == "spent", "{held}");

    shop.sell(&["x1,2026-01-03,soap,100", "x2,2026-01-03,soap,9"].map(str::to_owned))?;
    shop.client()
        .ask(&["tag", "run", "spent", "good_customer"])?;
    ensure!(shop.show("spent")?["tag"]["failing"].is_null());
    ensure!(shop.client().count("good_customer")? == 1);
    Ok(())
}

#[test]
fn a_distribution_that_moves_is_noticed() -> Result<()> {
    let mut shop = Shop::start(TAGS)?;
    shop.sell(&orders(1..101, i64::from))?;
    shop.client().ask(&["tag", "run", "level"])?;
    shop.sell(&orders(1..6, |_| 50))?;
    shop.client().ask(&["tag", "run", "level"])?;
    shop.sell(&orders(1..61, |_| 1_000))?;
    shop.run_not_taken(&["level"], "level")?;
    let level = shop.show("level")?;
    ensure!(level["versions"][0]["version"] == 2, "{level}");
    let found = level["tag"]["failing"]["tests"][0]["found"].as_str();
    ensure!(
        found.is_some_and(|found| found.starts_with("the population stability index (PSI) is ")),
        "{level}"
    );
    Ok(())
}

#[test]
fn who_has_no_new_value_keeps_the_last_one_where_that_is_asked_for() -> Result<()> {
    let tag = "
tag: last_week
kind: int
refresh: manual
on_missing: keep_last
sql: |
  SELECT oneid, CAST(sum(amount) AS BIGINT) AS value FROM orders
  WHERE at >= now() - INTERVAL '7 days' AND at <= now() GROUP BY oneid
";
    let mut shop = Shop::start(tag)?;
    let rows = [
        "a,2026-01-01,soap,3",
        "b,2026-01-01,soap,4",
        "b,2026-01-20,soap,5",
    ];
    shop.sell(&rows.map(str::to_owned))?;
    let run = |at: &str| shop.client().ask(&["tag", "run", "--as-of", at]);
    run("2026-01-02T00:00:00Z")?;
    ensure!(shop.client().count("last_week = 3 OR last_week = 4")? == 2);
    run("2026-01-21T00:00:00Z")?;
    ensure!(shop.client().count("last_week = 3")? == 1, "a keeps it");
    ensure!(
        shop.client().count("last_week = 5")? == 1,
        "b has a new one"
    );
    ensure!(shop.client().count("last_week = 4")? == 0);
    Ok(())
}
