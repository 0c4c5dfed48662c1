//! Runs and reads for past days, and backfills.

use anyhow::{Context, Result};
use chrono::{DateTime, Days};
use serde_json::{Value, json};

use super::shop::Shop;

const DEFINITIONS: &str = "
{tag: spent, refresh: manual, aggregate: {table: orders, function: sum, column: amount}}
---
{tag: level, kind: category, refresh: manual, rules: [{when: spent >= 500, value: gold}]}
---
{tag: one, kind: int, refresh: manual, sql: 'SELECT oneid, 1 AS value FROM people'}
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
    let client = shop.client();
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
    assert_eq!(
        count_on("one = 1", &first)?,
        2,
        "it does not depend on the time"
    );

    for _ in 0..2 {
        client.ask(&["tag", "run", "--from", &first, "--to", &third])?;
        assert_eq!(
            client.count("level = 'gold' AND previous(level) IS NULL")?,
            2
        );
        assert_eq!(count_on("spent = 100 AND total = 100", &first)?, 1);
        assert_eq!(
            count_on("total = 700 AND previous(spent) = 100", &second)?,
            1
        );
        assert_eq!(client.count("total = spent")?, 2);
    }
    let number = second.replace('-', "");
    let moved = client.ask(&["transitions", "level", "--to", &number])?;
    assert_eq!(moved["from_version"].to_string(), first.replace('-', ""));
    let moved = client.ask(&["transitions", "level", "--from", &number])?;
    assert_eq!(moved["to_version"], 1);
    for (segment, sizes) in [("gold", [0, 1, 2]), ("buyers", [1, 1, 2])] {
        let trend = client.ask(&["trend", "segment", segment])?;
        let recorded = [0, 1, 2].map(|day| &trend["points"][day]["count"]);
        assert_eq!(json!(recorded), json!(sizes), "{segment}");
    }
    Ok(())
}
