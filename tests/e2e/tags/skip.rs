//! A run of all tags skips those whose definitions and inputs are unchanged, and no others.

use anyhow::{Context, Result, ensure};

use super::shop::Shop;

const TAGS: &str = "
table: prices
kind: reference
key: [item]
columns: {item: text, price: int}
---
tag: spent
refresh: manual
kind: int
sql: SELECT oneid, CAST(sum(amount) AS BIGINT) AS value FROM orders GROUP BY oneid
---
tag: listed
refresh: manual
kind: int
sql: SELECT oneid, max(price) AS value FROM orders JOIN prices USING (item) GROUP BY oneid
---
tag: past
refresh: manual
kind: int
sql: SELECT oneid, count(*) AS value FROM orders WHERE at < now() GROUP BY oneid
---
tag: big
refresh: manual
kind: bool
rules: [{when: spent > 5, value: true}]
---
tag: known
refresh: manual
kind: bool
sql: SELECT oneid, true AS value FROM people
";

/// Runs tags, and checks which of them were computed. Every tag gets a new version.
fn run(shop: &Shop, arguments: &[&str], expected: &str) -> Result<()> {
    let run = shop.client().ask(&[&["tag", "run"], arguments].concat())?;
    let versions = run["versions"].as_array().context("no versions")?;
    ensure!(
        versions.iter().all(|one| one["index"] == run["index"]),
        "{run}"
    );
    let computed = versions.iter().filter(|one| one["reused_from"].is_null());
    let computed: Vec<&str> = computed.filter_map(|one| one["tag"].as_str()).collect();
    ensure!(
        computed.join(" ") == expected,
        "{computed:?}, not {expected}"
    );
    Ok(())
}

#[test]
fn unchanged_tags_are_skipped() -> Result<()> {
    const ALL: &str = "big known listed past spent";
    let mut shop = Shop::start(TAGS)?;
    shop.sell(&["a,2026-01-01,soap,3", "b,2026-01-01,soap,9"].map(str::to_owned))?;
    run(&shop, &[], ALL)?;
    run(&shop, &[], "past")?;
    let newest = &shop.show("spent")?["versions"][0];
    ensure!(
        newest["version"] == 2 && newest["reused_from"] == 1,
        "{newest}"
    );
    ensure!(newest["max"] == "9" && shop.client().count("big AND spent = 9")? == 1);
    run(&shop, &["--force"], ALL)?;

    // A named tag is computed, and its dependents follow in the next run.
    run(&shop, &["spent"], "spent")?;
    run(&shop, &[], "big past")?;
    shop.sell(&["a,2026-01-02,soap,4".to_owned()])?;
    run(&shop, &[], "big listed past spent")?;
    ensure!(shop.client().count("big")? == 2);

    let prices = "item,price\nsoap,2\n";
    shop.server.load("prices", "prices.csv", prices)?;
    run(&shop, &[], "listed past")?;
    shop.apply("{tag: big, refresh: manual, kind: bool, rules: [{when: spent > 8, value: true}]}")?;
    run(&shop, &[], "big past")?;
    shop.client()
        .ask(&["tag", "rollback", "spent", "--version", "1"])?;
    run(&shop, &[], "big past spent")?;

    shop.client()
        .ask(&["identity", "merge", "phone:a", "phone:b"])?;
    run(&shop, &[], ALL)?;
    shop.sell(&["c,2026-01-03,soap,1".to_owned()])?;
    run(&shop, &[], ALL)
}
