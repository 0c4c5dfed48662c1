//! What an erasure does to published tag versions, their statistics, trends and static lists.

use std::fs;

use anyhow::{Context, Result};
use chrono::{DateTime, Days};
use serde_json::{Value, json};
use tagma_tests::harness::Server;

use super::decode::{find_markers, marker};

const TAGS: &str = "
{tag: n, refresh: manual, kind: int, source: members.n, history: 5}
---
{tag: city, refresh: manual, kind: category, source: members.city, history: 5}
---
{tag: note, refresh: manual, kind: text, source: members.note, history: 5}
---
{tag: likes, refresh: manual, kind: set, sql: 'SELECT oneid, city AS value FROM members'}
---
tag: place
refresh: manual
kind: int
sql: SELECT oneid, rank() OVER (ORDER BY n DESC) AS value FROM members
---
tag: last_item
kind: category
live: true
sql: SELECT oneid, last_value(item ORDER BY ts) AS value FROM orders GROUP BY oneid
---
tag: checked
refresh: manual
kind: category
source: members.city
tests: [{accepted: [north, south]}]
";

pub(super) fn ask(server: &Server, command: &str) -> Result<Value> {
    server.client().run(command)
}

/// 30 people with `n` from 1 to 30, and `gone`, whose values are markers and extremes. Version 1 of
/// each tag is from while `gone` was merged into `c1`, and version 3 shares the values of 2.
pub(super) fn shop() -> Result<Server> {
    let server = Server::start_with(&["--shards", "2"])?;
    let (mut members, mut orders) = ("id,n,city,note\n".to_owned(), "id,at,item\n".to_owned());
    for n in 1..=30 {
        let city = if n % 3 == 0 { "south" } else { "north" };
        members += &format!("c{n},{n},{city},note{n}\n");
        orders += &format!("c{n},2025-01-01,tea\n");
    }
    members += &format!("gone,987654,{},{}\n", marker("city"), marker("note"));
    orders += &format!("gone,2025-02-01,{}\n", marker("item"));
    for (table, text, flag) in [
        ("members", members, "--kind=attributes"),
        ("orders", orders, "--time=at"),
    ] {
        let path = server.file("rows.csv", &text)?;
        let load = format!("load {path} --table {table} --id=id --create {flag}");
        ask(&server, &load)?;
        fs::remove_file(path)?;
    }
    server.apply(TAGS)?;
    ask(&server, "identity merge id:c1 id:gone")?;
    ask(&server, "tag run n city note")?;
    ask(&server, "identity unmerge id:gone")?;
    for _ in 0..2 {
        let run = server.client().try_ask(&["tag", "run"], || Ok(false))?;
        assert!(run.is_none(), "`checked` fails its test");
    }
    let now = ask(&server, "count TRUE")?["as_of"].take();
    let now = DateTime::parse_from_rfc3339(now.as_str().context("no time")?)?;
    let day = now.date_naive() - Days::new(2);
    ask(&server, &format!("trend record --as-of {day}"))?;
    ask(&server, "list create chosen id:gone id:c2")?;
    ask(&server, "list add chosen id:c3")?;
    Ok(server)
}

/// Nothing that describes tags shows a value of `gone`, and the statistics are those of the others.
pub(super) fn check_hidden(server: &Server) -> Result<()> {
    let tags = ["n", "city", "note", "likes", "last_item", "checked"];
    let commands = tags.map(|tag| format!("tag history {tag}"));
    let others = ["tag show checked", "tag list", "tag runs", "trend tag city"];
    for command in commands.iter().map(String::as_str).chain(others) {
        let shown = ask(server, command)?.to_string();
        let is_shown = shown.contains("q7zk") || shown.contains("\"987654\"");
        assert!(!is_shown, "{command}: {shown}");
    }
    let n = &ask(server, "tag history n")?["versions"][0];
    let figures = [&n["rows"], &n["population"], &n["min"], &n["max"]];
    assert_eq!(json!(figures), json!([30, 30, "1", "30"]));
    let deciles = Vec::from_iter((1..10).map(|decile| (decile * 3).to_string()));
    assert_eq!(n["deciles"], json!(deciles));
    let city = &ask(server, "tag history city")?["versions"][0];
    let top = city["top"].as_array().context("no top values")?;
    let top = Vec::from_iter(top.iter().map(|one| &one["value"]));
    assert_eq!(json!(top), json!(["north", "south"]));
    for (expr, people) in [
        ("n > 20", 10),
        ("city = 'south'", 10),
        ("note = 'note7'", 1),
        ("likes IS NOT NULL", 30),
        ("last_item = 'tea'", 30),
        ("list('chosen')", 2),
    ] {
        assert_eq!(server.client().count(expr)?, people, "{expr}");
    }
    Ok(())
}

#[test]
fn erased_values_leave_every_tag_version_statistic_and_list() -> Result<()> {
    let mut server = shop()?;
    let trend = ask(&server, "trend tag city")?.to_string();
    assert!(trend.contains(&marker("city")), "{trend}");
    let failure = ask(&server, "tag show checked")?.to_string();
    assert!(failure.contains(&marker("city")), "{failure}");
    assert_eq!(server.client().count("at_version(n, 1) = 987654")?, 1);

    ask(&server, "privacy erase id:gone --yes --suppress none")?;
    check_hidden(&server)?;
    // `c1` had the erased person's values in version 1.
    server
        .client()
        .wait_for_count("at_version(n, 1) = 987654", 0)?;
    ask(&server, "privacy purge --wait")?;
    assert_eq!(find_markers(server.folder())?, Default::default());
    server.restart()?;
    check_hidden(&server)?;

    let client = server.client();
    assert_eq!(client.count("at_version(n, 1) IS NOT NULL")?, 29);
    ask(&server, "tag rollback n --version 1")?;
    assert_eq!(client.count("n IS NOT NULL")?, 29);
    // A global tag is computed again, although no row has changed.
    assert_eq!(client.count("place = 1")?, 0);
    ask(&server, "tag run")?;
    assert_eq!(client.count("place = 1 AND n = 30")?, 1);

    // The list has forgotten the identifier, and the live tag follows new rows.
    let rows = "id,at,item\ngone,2025-03-01,milk\nc5,2025-03-01,milk\n";
    let rows = server.file("later.csv", rows)?;
    ask(&server, &format!("load {rows} --table orders"))?;
    server.client().wait_for_count("last_item = 'milk'", 2)?;
    assert_eq!(client.count("list('chosen')")?, 2);
    Ok(())
}
