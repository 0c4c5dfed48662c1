//! Tags follow loads, merges and undos, and stale tags say so.

use std::time::UNIX_EPOCH;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_core::time::print_timestamp;
use tagma_proto::pb::export::v1::FileFormat;
use tagma_tests::harness::{Server, wait_until};

use super::shop::Shop;
use crate::uploads::api::{Files, file, members};

const TAGS: &str = "
tag: spent
aggregate: {table: orders, function: sum, column: amount}
refresh: on_load
---
tag: tier
kind: category
rules: [{when: spent >= 10, value: high}, {when: spent > 0, value: low}]
refresh: on_load
---
tag: capped
aggregate: {table: orders, function: max, column: amount}
tests: [{range: {max: 100}}]
refresh: on_load
---
tag: item
last: {table: orders, column: item}
refresh: manual
text: code
";

fn sell(shop: &mut Shop, rows: &[&str]) -> Result<()> {
    shop.sell(&Vec::from_iter(rows.iter().map(|row| (*row).to_owned())))
}

/// Waits until no tag is being refreshed, and returns the names and causes of the stale ones.
fn stale(shop: &Shop) -> Result<String> {
    wait_until("no tag is being refreshed", || {
        let listed = shop.client().ask(&["tag", "list"])?;
        let tags = listed["tags"].as_array().context("no tags")?;
        if tags.iter().any(|tag| tag["stale"]["refreshing"] == true) {
            return Ok(Err(listed.to_string()));
        }
        let stale = tags.iter().filter_map(|tag| {
            let (name, cause) = tag["name"].as_str().zip(tag["stale"]["cause"].as_str())?;
            Some(format!("{name}: {cause}"))
        });
        Ok(Ok(Vec::from_iter(stale).join(", ")))
    })
}

fn count(shop: &Shop, expr: &str) -> Result<Value> {
    shop.client().ask(&["count", expr, "--linearizable"])
}

fn high(shop: &Shop) -> Result<Value> {
    Ok(count(shop, "tier = 'high'")?["count"].clone())
}

#[test]
fn tags_follow_their_data() -> Result<()> {
    let mut shop = Shop::start(TAGS)?;
    sell(&mut shop, &["a,2026-01-01,soap,6", "b,2026-01-01,tea,5"])?;
    shop.client().ask(&["tag", "run", "item"])?;
    assert_eq!((stale(&shop)?.as_str(), high(&shop)?), ("", json!(0)));

    // A new leader finds the change, and a failed test keeps the last version.
    sell(&mut shop, &["c,2026-01-02,gold,500"])?;
    shop.server.process().stop()?;
    shop.server.restart()?;
    assert_eq!(stale(&shop)?, "capped: data, item: data");
    assert_eq!(high(&shop)?, 1);
    let warned = count(&shop, "capped > 0 AND item IS NOT NULL")?;
    let warning = "tag `capped` is out of date and is not being refreshed: see `tagma tag show \
                   capped`";
    let outdated =
        "tag `item` is out of date and is not being refreshed: see `tagma tag show item`";
    assert_eq!(
        (&warned["count"], &warned["warnings"]),
        (&json!(2), &json!([warning, outdated]))
    );

    let loads = shop.client().ask(&["load", "list"])?;
    let loads = loads["loads"].as_array().context("no loads")?.iter();
    let last = loads.filter_map(|load| load["id"].as_u64()).max();
    let last = last.context("no load")?.to_string();
    shop.client().ask(&["load", "undo", &last])?;
    assert_eq!(
        (stale(&shop)?.as_str(), high(&shop)?),
        ("item: data", json!(0))
    );

    let merge = ["identity", "merge", "phone:a", "phone:b"];
    shop.client().ask(&merge)?;
    assert_eq!(
        (stale(&shop)?.as_str(), high(&shop)?),
        ("item: data", json!(1))
    );

    // Labels change no values: nothing becomes stale, and a run skips the tag.
    let labels = "value: low}]\nvalues: [{value: low, display: {zh: 低}}]";
    shop.apply(&TAGS.replace("value: low}]", labels))?;
    let shown = shop.show("tier")?;
    let values =
        json!([{"value": "low", "display": {"zh": "低"}}, {"value": "high", "display": {}}]);
    assert_eq!(shown["tag"]["values"], values);
    ensure!(shown["tag"]["stale"].is_null(), "{shown}");
    shop.client().ask(&["tag", "run"])?;
    let reused = &shop.show("tier")?["versions"][0]["reused_from"];
    assert_eq!(*reused, shown["versions"][0]["version"]);

    let tgi = shop
        .client()
        .ask(&["tgi", "--in", "tier = 'high'"])?
        .to_string();
    ensure!(tgi.contains("spent") && !tgi.contains("item"), "{tgi}");
    Ok(())
}

const WITHOUT_SETTINGS: &str = "
{tag: spent, aggregate: {table: orders, function: sum, column: amount}}
---
{tag: tier, kind: category, rules: [{when: spent >= 100, value: high}]}
---
tag: runs
kind: int
sql: SELECT oneid, coalesce(runs, 0) + 1 AS value FROM people
";

#[test]
fn queries_and_runs_of_the_command_line_see_refreshed_tags() -> Result<()> {
    let mut shop = Shop::start("")?;
    sell(&mut shop, &["a,2026-01-01,soap,40", "b,2026-01-01,tea,160"])?;
    shop.apply(WITHOUT_SETTINGS)?;
    assert_eq!(shop.client().count("tier = 'high'")?, 1);
    assert_eq!(shop.show("tier")?["tag"]["refresh"], "on_load");

    sell(&mut shop, &["a,2026-01-02,soap,70"])?;
    let sql = ["sql", "SELECT min(spent) AS least FROM people"];
    assert_eq!(shop.client().ask(&sql)?["rows"][0]["least"], 110);

    sell(&mut shop, &["b,2026-01-02,tea,5"])?;
    let found = shop
        .client()
        .ask(&["lookup", "phone:b", "--tags", "spent"])?;
    assert_eq!(found["people"][0]["tags"]["spent"], "165");

    sell(&mut shop, &["c,2026-01-03,gold,500"])?;
    shop.client().ask(&["tag", "run", "spent"])?;
    let counted = shop
        .client()
        .ask(&["count", "tier = 'high'", "--no-wait"])?;
    assert_eq!(counted["count"], 3);
    assert_eq!(counted["warnings"], Value::Null);

    // Each day of this tag counts, so only a request starts one.
    assert_eq!(shop.client().count("runs > 0")?, 0);
    assert_eq!(shop.show("runs")?["tag"]["refresh"], "manual");
    Ok(())
}

#[test]
fn sends_syncs_and_exports_cover_the_rows_before_them() -> Result<()> {
    let files = tempfile::tempdir()?;
    let directory = files.path().to_string_lossy();
    let server = Server::start_with(&["--shards", "1", "--channel-file-roots", &directory])?;
    let mut shop = Shop::over(server, WITHOUT_SETTINGS)?;
    shop.apply(&format!(
        "{{channel: box, kind: sandbox}}\n---\n\
         {{channel: out, kind: files, settings: {{location: '{directory}/sets'}}}}\n---\n\
         {{export: lake, destination: {{location: '{directory}/lake'}}, tags: [spent]}}"
    ))?;
    sell(&mut shop, &["a,2026-01-01,soap,40", "b,2026-01-01,tea,60"])?;
    shop.client().ask(&["tag", "run"])?;
    let is_current =
        |shop: &Shop| -> Result<bool> { Ok(shop.show("spent")?["tag"]["stale"].is_null()) };

    // Only the message reads the tag.
    sell(&mut shop, &["b,2026-01-02,gold,500"])?;
    let content = "--content=text=You have spent {{ spent }}";
    let send = ["deliver", "TRUE", "--channel=box", content, "--wait"];
    shop.client().ask(&send)?;
    assert!(is_current(&shop)?);

    sell(&mut shop, &["c,2026-01-03,gold,500"])?;
    let sync = [
        "deliver",
        "tier = 'high'",
        "--channel=out",
        "--set=high",
        "--wait",
    ];
    let synced = shop.client().ask(&sync)?;
    assert_eq!(synced["sync"]["members"], 2, "{synced}");

    sell(&mut shop, &["d,2026-01-04,gold,500"])?;
    shop.client().ask(&["export", "run", "lake"])?;
    assert!(is_current(&shop)?);

    sell(&mut shop, &["e,2026-01-05,gold,500"])?;
    let out = format!("--out={directory}/high.csv");
    let written = shop.client().ask(&["members", "tier = 'high'", &out])?;
    assert_eq!(written["count"], 4);

    sell(&mut shop, &["f,2026-01-06,gold,500"])?;
    let (_, csv) = tokio::runtime::Runtime::new()?.block_on(async {
        let files = Files::new(shop.client().endpoint(), None)?;
        let high = members("tier = 'high'", &[]);
        files.export_members(high, file(FileFormat::Csv)).await
    })?;
    assert_eq!(String::from_utf8(csv)?.lines().count(), 1 + 5);
    Ok(())
}

#[test]
fn a_journey_covers_the_row_that_started_it() -> Result<()> {
    const JOURNEY: &str = "
{table: visits, kind: events, time: at, identifiers: {phone: phone}, columns: {at: timestamp}}
---
{tag: seen, aggregate: {table: visits, function: count}}
---
{channel: box, kind: sandbox}
---
campaign: thanks
audience: seen = 1
start: {event: {table: visits}}
steps: [{send: {channel: box, content: {text: 'Visit {{ seen }}'}}}]
";
    let shop = Shop::start(JOURNEY)?;
    shop.client().ask(&["campaign", "start", "thanks"])?;
    let now = print_timestamp(i64::try_from(UNIX_EPOCH.elapsed()?.as_micros())?);
    let visit = format!("phone,at\na,{now}\n");
    let file = shop.server.file("visits.csv", &visit)?;
    let load = ["load", &file, "--table", "visits"];
    shop.client().ask(&load)?;
    // Without a value, the person would not enter.
    wait_until("the message is sent", || {
        let inbox = shop.client().ask(&["channel", "inbox", "box"])?.to_string();
        Ok(inbox.contains("Visit 1").then_some(()).ok_or(inbox))
    })
}

#[test]
fn a_new_day_refreshes_exactly_the_tags_that_read_the_clock() -> Result<()> {
    // The name, the dialect, the value, and whether it depends on the date.
    let tags = [
        ("by_curdate", "dialect: mysql", "year(curdate())", true),
        ("by_yesterday", "", "year(yesterday())", true),
        ("by_unix", "dialect: spark", "unix_timestamp()", true),
        ("by_comment", "", "amount /* not today() */", false),
        ("by_string", "", "amount + length('buy now')", false),
    ];
    let documents = tags.map(|(name, dialect, value, _)| {
        format!(
            "tag: {name}\nkind: int\nrefresh: on_load\n{dialect}\n\
             sql: SELECT oneid, {value} AS value FROM orders\n"
        )
    });
    let mut shop = Shop::over(Server::start_at("2020-06-01T00:00:00Z", &[])?, "")?;
    sell(&mut shop, &["a,2020-01-01,soap,6"])?;
    shop.apply(&documents.join("---\n"))?;
    assert_eq!(stale(&shop)?, "");
    let version = |shop: &Shop, name: &str| -> Result<u64> {
        let shown = shop.show(name)?;
        shown["versions"][0]["version"]
            .as_u64()
            .context("no version")
    };
    let before = tags.map(|(name, ..)| version(&shop, name));
    shop.server.relaunch(Some("clock.ahead=off"))?;
    shop.server.wait_ready()?;
    assert_eq!(stale(&shop)?, "");
    for ((name, _, _, reads_clock), before) in tags.into_iter().zip(before) {
        assert_eq!(version(&shop, name)? > before?, reads_clock, "{name}");
    }
    let current = "by_curdate > 2020 AND by_yesterday > 2020 AND by_unix > 1700000000";
    assert_eq!(count(&shop, current)?["count"], 1);
    Ok(())
}

#[test]
fn a_histogram_has_round_bins_and_an_exact_sum() -> Result<()> {
    let mut shop = Shop::start("")?;
    let mut rows = Vec::from_iter((1..=200).map(|n| format!("p{n},2026-01-01,soap,{n}")));
    rows.extend(["x", "y"].map(|id| format!("{id},2026-01-01,gold,9000000000000000000")));
    shop.sell(&rows)?;
    shop.apply(
        "tag: largest\nkind: int\nsql: SELECT oneid, amount AS value FROM orders\n---\n\
         tag: tenth\nkind: decimal(9,2)\nsql: SELECT oneid, CAST(max(amount) * 0.1 AS \
         DECIMAL(9, 2)) AS value FROM orders WHERE item = 'soap' GROUP BY oneid",
    )?;
    shop.client().ask(&["tag", "run"])?;
    let histogram = |arguments: &[&str]| -> Result<(Value, Vec<u64>)> {
        let arguments = [&["distribution", "--histogram", "--limit", "0"], arguments].concat();
        let found = &shop.client().ask(&arguments)?["tags"][0];
        let groups = found["groups"].as_array().context("no groups")?.iter();
        let counts = groups.filter_map(|group| group["count"].as_u64());
        Ok((found["summary"].clone(), counts.collect()))
    };
    let (summary, counts) = histogram(&["largest"])?;
    assert_eq!(summary["sum"], "18000000000000020100");
    assert_eq!(counts, [&[9][..], &[10; 19], &[1, 2]].concat());

    let (summary, counts) = histogram(&["tenth", "--in", "largest <= 100"])?;
    let expected = json!({"sum": "505.00", "mean": "5.0500", "min": "0.10", "max": "10.00"});
    assert_eq!(summary, expected);
    assert_eq!(counts, [&[4][..], &[5; 19], &[1]].concat());
    Ok(())
}
