//! Counts, dates and SQL in tags and queries mean what their authors mean.

use anyhow::Result;
use serde_json::json;

use super::shop::Shop;

const TAGS: &str = "
{tag: soaps, aggregate: {table: orders, function: count, where: item = 'soap'}}
---
{tag: live_soaps, live: true, aggregate: {table: orders, function: count, where: item = 'soap'}}
---
tag: sparse_soaps
aggregate: {table: orders, function: count, where: item = 'soap', include_zero: false}
---
tag: soap_tier
aggregate:
  table: orders
  function: count
  where: item = 'soap'
  bins: [{below: 0, value: negative}, {below: 1, value: none}, {value: some}]
---
tag: spent
aggregate: {table: orders, function: sum, column: amount, where: item = 'soap', include_zero: false}
---
{tag: total, aggregate: {table: orders, function: sum, column: amount, where: item = 'soap'}}
---
tag: until_new_year
kind: int
sql: |
  SELECT oneid, count(*) AS value FROM orders
  WHERE ts + INTERVAL '1 hour' <= '2026-01-01' GROUP BY 1
---
tag: on_first_day
kind: int
sql: |
  SELECT oneid, count(*) AS value FROM (SELECT oneid, ts, date(ts) AS first_day FROM orders) AS own
  WHERE ts + INTERVAL '1 hour' <= first_day GROUP BY 1
---
tag: tail
kind: text
sql: SELECT oneid, max(substr(item, -2)) AS value FROM orders GROUP BY oneid
---
tag: place
kind: int
sql: SELECT oneid, rank() OVER (ORDER BY spent DESC) AS value FROM people
";

#[test]
fn a_person_without_rows_counts_zero_and_ranks_last() -> Result<()> {
    let mut shop = Shop::start(TAGS)?;
    shop.sell(&["a,2026-01-01,soap,3", "b,2026-01-02,oil,9"].map(str::to_owned))?;
    shop.client().ask(&["tag", "run"])?;
    let sql = "SELECT soaps, live_soaps, sparse_soaps, soap_tier, tail, place FROM people \
               ORDER BY spent DESC";
    let expected = json!([
        {"soaps": 1, "live_soaps": 1, "sparse_soaps": 1, "soap_tier": "some", "tail": "ap",
         "place": 1},
        {"soaps": 0, "live_soaps": 0, "sparse_soaps": null, "soap_tier": "none", "tail": "il",
         "place": 2},
    ]);
    assert_eq!(shop.client().ask(&["sql", sql])?["rows"], expected);

    let scores = "SELECT ntile(2) OVER (ORDER BY spent) AS n FROM people ORDER BY place";
    let expected = json!([{"n": 1}, {"n": null}]);
    assert_eq!(shop.client().ask(&["sql", scores])?["rows"], expected);

    shop.sell(&["c,2026-01-03,oil,1".to_owned()])?;
    shop.client().ask(&["tag", "run"])?;
    assert_eq!(shop.client().count("soaps = 0 AND live_soaps = 0")?, 2);
    assert_eq!(shop.client().count("total < 1")?, 2);
    assert_eq!(shop.client().count("until_new_year = 1")?, 1);
    assert_eq!(shop.client().count("on_first_day = 1")?, 3);
    Ok(())
}
