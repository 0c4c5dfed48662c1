//! Runs and reads for past days, and backfills.

use std::thread;

use anyhow::{Context, Result};
use chrono::{DateTime, Days};
use serde_json::{Value, json};

use super::shop::Shop;
use crate::documents::editor::Editor;

const DEFINITIONS: &str = "
{tag: spent, refresh: manual, aggregate: {table: orders, function: sum, column: amount}}
---
{tag: level, kind: category, refresh: manual, rules: [{when: spent >= 500, value: gold}]}
---
{tag: one, kind: int, refresh: manual, sql: 'SELECT oneid, 1 AS value FROM people'}
---
{tag: followed, live: true, aggregate: {table: orders, function: sum, column: amount}}
---
{segment: buyers, expr: 'EXISTS (SELECT 1 FROM orders)'}
---
{segment: gold, expr: level = 'gold'}
---
tag: total
kind: int
sql: |
  SELECT p.oneid, coalesce(p.total, 0) + coalesce(n.amount, 0) AS value FROM people p
  LEFT JOIN (SELECT oneid, sum(amount) AS amount FROM orders WHERE at = today() GROUP BY oneid) n
  ON p.oneid = n.oneid
";

#[test]
fn a_past_day_has_its_own_values_and_leaves_those_of_today() -> Result<()> {
    let mut shop = Shop::start(DEFINITIONS)?;
    let now = shop.client().ask(&["count", "TRUE"])?["as_of"].take();
    let today = DateTime::parse_from_rfc3339(now.as_str().context("no time")?)?.date_naive();
    let [first, second, third] = [4, 3, 2].map(|days| (today - Days::new(days)).to_string());
    shop.sell(&[
        format!("a,{first},soap,100"),
        format!("a,{second},soap,600"),
        format!("b,{third},soap,500"),
    ])?;
    let client = shop.client().clone();
    let count_on = |expr: &str, day: &str| -> Result<Value> {
        Ok(client.ask(&["count", expr, "--as-of", day])?["count"].take())
    };
    client.ask(&["tag", "run", "spent", "level", "one"])?;
    let advice = format!("tagma tag run spent --as-of {first}");
    for command in [
        &["count", "spent > 0"][..],
        &["sql", "SELECT max(spent) FROM people"],
        &["lookup", "phone:a", "--tags", "spent"],
        &["tag", "run", "level"],
    ] {
        client.fails_with(&[command, &["--as-of", first.as_str()]].concat(), &advice)?;
    }
    client.fails_with(&["transitions", "level", "--as-of", &first], "run level")?;
    assert_eq!(
        count_on("one = 1", &first)?,
        2,
        "it does not depend on the time"
    );

    let backfill = ["tag", "run", "--from", &first, "--to", &third];
    // The server dies before it publishes the first day, and then after the second.
    for (point, passed) in [("publish.before_propose", 0), ("publish.after_propose", 1)] {
        let server = &mut shop.server;
        server.relaunch(Some(&format!("{point}={passed}*off->1*return")))?;
        server.wait_ready()?;
        thread::scope(|scope| {
            let running = scope.spawn(|| client.ask(&backfill));
            server.process().wait_for_crash(point)?;
            server.restart()?;
            running.join().expect("the client does not panic")
        })?;
        assert_eq!(
            client.count("level = 'gold' AND previous(level) IS NULL")?,
            2
        );
        assert_eq!(
            count_on("followed = 100 AND spent = 100 AND total = 100", &first)?,
            1
        );
        assert_eq!(
            count_on("total = 700 AND previous(spent) = 100", &second)?,
            1
        );
        assert_eq!(client.count("total = spent")?, 2);
    }
    let yesterday = (today - Days::new(1)).to_string();
    let advice = format!("tagma tag run followed --as-of {yesterday}");
    client.fails_with(&["count", "followed > 0", "--as-of", &yesterday], &advice)?;
    let number = second.replace('-', "");
    let moved = client.ask(&["transitions", "level", "--to", &number])?;
    assert_eq!(moved["from_version"].to_string(), first.replace('-', ""));
    let on_day = client.ask(&["transitions", "level", "--as-of", &second])?;
    assert_eq!(on_day["cells"], moved["cells"]);
    let moved = client.ask(&["transitions", "level", "--from", &number])?;
    assert_eq!(moved["to_version"], 1);
    for (segment, sizes) in [("gold", [0, 1, 2]), ("buyers", [1, 1, 2])] {
        let trend = client.ask(&["trend", "segment", segment])?;
        let recorded = [0, 1, 2].map(|day| &trend["points"][day]["count"]);
        assert_eq!(json!(recorded), json!(sizes), "{segment}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refreshed_tag_follows_today_and_a_preview_its_day() -> Result<()> {
    let mut shop = Shop::start("")?;
    shop.sell(&["a,2020-01-01,soap,1", "b,2020-01-03,soap,2"].map(str::to_owned))?;
    let largest = json!({"table": "orders", "function": "max", "column": "amount"});
    shop.apply(&json!({"tag": "largest", "aggregate": largest}).to_string())?;
    let client = shop.client();
    client.run("tag run --as-of 2020-01-02")?;
    assert_eq!(client.count("largest > 0")?, 2);

    let mut editor = Editor::new(client.endpoint(), None)?;
    let day = DateTime::parse_from_rfc3339("2020-01-02T00:00:00Z")?;
    editor.as_of_us = Some(day.timestamp_micros());
    let copy = json!({"sql": "SELECT oneid, largest AS value FROM people"});
    for tag in [&json!({"aggregate": largest}), &copy] {
        assert_eq!(editor.preview(tag, 0).await?.with_value, 1, "{tag}");
    }
    let own = json!({"tag": "largest", "sql": copy["sql"]});
    assert_eq!(
        editor.preview(&own, 0).await?.with_value,
        0,
        "no day before"
    );
    editor.as_of_us = Some(0);
    let error = editor.preview(&copy, 0).await.expect_err("no run");
    assert!(error.to_string().contains("tag run largest"), "{error}");
    Ok(())
}
