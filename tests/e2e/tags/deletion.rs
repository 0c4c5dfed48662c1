//! A tag is deleted once nothing reads it, and stays where it was in the past.

use anyhow::{Context, Result, ensure};

use super::shop::Shop;

const TAGS: &str = "
tag: spent
kind: int
sql: SELECT oneid, CAST(sum(amount) AS BIGINT) AS value FROM orders GROUP BY oneid
---
tag: twice
kind: int
sql: SELECT oneid, spent * 2 AS value FROM people
---
tag: big
kind: bool
rules: [{when: spent >= 50, value: true}]
---
segment: spenders
expr: spent > 0
---
template: buyer
priority: 1
sections: [{heading: All, tags: [spent]}]
";

const OTHER: &str = "
tag: spent
refresh: manual
kind: category
sql: SELECT oneid, max(item) AS value FROM orders GROUP BY oneid
";

#[test]
fn a_tag_is_deleted_once_nothing_reads_it() -> Result<()> {
    let mut shop = Shop::start(TAGS)?;
    shop.sell(&["a,2026-01-01,soap,3", "b,2026-01-01,cream,70"].map(str::to_owned))?;
    let run = shop.client().ask(&["tag", "run"])?;
    let before = run["index"].as_u64().context("no index")?;

    let refused = shop.client().refused(&["tag", "delete", "spent"])?;
    ensure!(refused.kind == "conflict", "{refused:?}");
    let readers = "tag `spent` is used by spenders, tag big, template buyer, tag twice";
    ensure!(refused.message.contains(readers), "{refused:?}");
    for arguments in [
        ["delete", "segment", "spenders"],
        ["delete", "template", "buyer"],
        ["tag", "delete", "big"],
        ["tag", "delete", "twice"],
        ["tag", "delete", "spent"],
    ] {
        shop.client().ask(&arguments)?;
    }
    shop.client()
        .fails_as(&["tag", "delete", "spent"], "not_found")?;
    shop.client().fails_with(&["count", "spent > 0"], "spent")?;
    ensure!(shop.client().count_at("spent >= 50", before)? == 1);

    // Another one has its name, and nothing else of it.
    shop.apply(OTHER)?;
    ensure!(shop.client().count("spent IS NOT NULL")? == 0);
    shop.client().ask(&["tag", "run", "spent"])?;
    let shown = shop.show("spent")?;
    let versions = shown["versions"].as_array().context("no versions")?;
    ensure!(
        versions.len() == 1 && versions[0]["version"] == 1,
        "{shown}"
    );
    ensure!(shop.client().count("spent = 'soap'")? == 1);
    ensure!(shop.client().count_at("spent >= 50", before)? == 1);
    Ok(())
}
