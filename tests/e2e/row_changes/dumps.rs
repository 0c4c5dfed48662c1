//! Repeated dumps through the command line: their time, their undo and the list of their loads.

use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_core::time::print_timestamp;
use tagma_tests::harness::wait_until;

use super::api::Api;

const TABLES: &str = "identifier: crm
---
table: members
kind: attributes
identifiers: {crm: who}
columns: {k: int, points: int}
---
table: others
kind: attributes
identifiers: {crm: who}
columns: {k: int}
";

fn now() -> Result<String> {
    let micros = SystemTime::now().duration_since(UNIX_EPOCH)?.as_micros();
    Ok(print_timestamp(i64::try_from(micros)?))
}

fn replace(api: &Api, rows: &str, taken_at: &str) -> Result<Value> {
    let text = format!("who,k,points\n{rows}");
    let file = api.server.file("dump.csv", &text)?;
    api.server.client().ask(&[
        "load",
        &file,
        "--table",
        "members",
        "--replace",
        "--taken-at",
        taken_at,
    ])
}

fn points(api: &Api) -> Result<Vec<(i64, i64)>> {
    api.pairs("SELECT k AS a, points AS b FROM members", api.index()?)
}

#[test]
fn a_dump_taken_before_a_change_is_rejected_and_a_later_one_outlives_the_first() -> Result<()> {
    let mut api = Api::start()?;
    api.apply(TABLES)?;
    let first = replace(&api, "a,1,10\nb,2,20\n", &now()?)?;
    let early = now()?;
    api.load("members", &["who=b k=2 points=21"])?;
    let rejected = format!("{:?}", replace(&api, "b,2,20\na,1,10\n", &early));
    ensure!(rejected.contains("could revert"), "{rejected}");
    ensure!(replace(&api, "b,2,20\na,1,10\n", "2199-01-01T00:00:00Z").is_err());
    assert_eq!(points(&api)?, [(1, 10), (2, 21)]);

    let late = now()?;
    api.load("others", &["who=a k=1"])?;
    for is_repeated in [false, true] {
        let report = replace(&api, "a,1,10\nb,2,22\n", &late)?;
        assert_eq!(report["replacement"]["already_replaced"], is_repeated);
    }
    api.undo(
        first["replacement"]["loads"][0]
            .as_u64()
            .context("no load")?,
    )?;
    assert_eq!(points(&api)?, [(1, 10), (2, 22)]);
    Ok(())
}

#[test]
fn loads_are_listed_in_pages_and_counted_by_a_metric() -> Result<()> {
    let mut api = Api::start()?;
    api.apply(TABLES)?;
    let mut ids = Vec::new();
    for table in ["members", "members", "others", "members", "members"] {
        ids.push(api.load(table, &["who=a k=1"])?.producer);
    }
    let list = |flags: &str| -> Result<Value> {
        let command = format!("load list {flags}");
        let page = api.ask(&Vec::from_iter(command.split_whitespace()))?;
        let loads = page["loads"].as_array().context("no loads")?;
        let listed = Vec::from_iter(loads.iter().map(|load| &load["id"]));
        Ok(json!([listed, page["next_before"]]))
    };
    ids.reverse();
    assert_eq!(list("")?, json!([ids, null]));
    assert_eq!(
        list("--table members --limit 2")?,
        json!([ids[..2], ids[1]])
    );
    let rest = list(&format!("--table members --limit 2 --before {}", ids[1]))?;
    assert_eq!(rest, json!([ids[3..], null]));
    wait_until("the metrics include the loads", || {
        let loads = api.server.metric("tagma_catalog_loads")?;
        let bytes = api.server.metric("tagma_catalog_bytes")?;
        let is_current = loads >= 5.0 && bytes > 1_000.0;
        Ok(is_current
            .then_some(())
            .ok_or(format!("{loads} loads in {bytes} bytes")))
    })
}
