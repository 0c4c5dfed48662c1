//! DuckDB gets the orders and items in effect, and derives the purchase from them itself.

use std::collections::BTreeSet;

use anyhow::Result;
use tagma_tests::harness::Peer;

use super::model::{CATEGORIES, PRODUCTS, State};
use super::runs::{RANDOM_STEP_COUNT, SETUPS, run};
use super::store::Setup;

const TABLES: &str = "
CREATE OR REPLACE TABLE orders (number INT, oneid BIGINT, time_us BIGINT, state TEXT,
  total DECIMAL(12, 2), refunded DECIMAL(12, 2));
CREATE OR REPLACE TABLE items (item_id INT, number INT, sku INT, quantity INT,
  price DECIMAL(12, 2), returned DECIMAL(12, 2));
";

/// `all_lines` has every status, `lines` are counted, and `sales` are also without guests.
const DERIVED_TABLES: &str = "
CREATE OR REPLACE TABLE all_lines AS
WITH bought AS (
  SELECT number, 's' || sku AS sku, name AS category, FALSE AS is_adjustment,
    price * quantity AS paid, returned AS refund
  FROM items LEFT JOIN products USING (sku) LEFT JOIN categories ON id = category_id
  WHERE quantity > 0),
adjustments AS (
  SELECT number, NULL, NULL, TRUE, total - coalesce(sum(paid), 0), refunded
  FROM orders LEFT JOIN bought USING (number) GROUP BY number, total, refunded
  HAVING count(paid) = 0 OR total <> sum(paid) OR refunded <> 0)
SELECT *, paid - coalesce(refund, 0) AS net, state IN ('paid', 'shipped') AS is_counted,
  make_timestamp(time_us) AS happened, (happened + INTERVAL 8 HOUR)::DATE AS day
FROM (FROM bought UNION ALL FROM adjustments) JOIN orders USING (number);
CREATE OR REPLACE TABLE lines AS
SELECT *, min(day) OVER (PARTITION BY oneid) AS first_day FROM all_lines WHERE is_counted;
CREATE OR REPLACE TABLE sales AS FROM lines WHERE oneid IS NOT NULL;
";

/// Replaces DuckDB's tables.
pub(super) fn load(peer: &mut Peer, state: &State, oneids: &[i64]) -> Result<()> {
    let people = Vec::from_iter(BTreeSet::from_iter(oneids));
    let mut sql = format!(
        "{TABLES}
         CREATE OR REPLACE TABLE people AS SELECT unnest({people:?}) AS oneid;
         CREATE OR REPLACE TABLE products AS
         SELECT range AS sku, range % {CATEGORIES} AS category_id FROM range({PRODUCTS} - 1);
         CREATE OR REPLACE TABLE categories AS
         SELECT range AS id, 'g' || range AS name FROM range({CATEGORIES} - 1);"
    );
    let orders = state.orders.iter().map(|(number, order)| {
        format!(
            "({number}, {}, {}, '{}', {} * 0.01, {} * 0.01)",
            literal(order.person.map(|person| oneids[person])),
            order.time_us,
            order.state,
            order.total,
            literal(order.refunded)
        )
    });
    sql += &insert("orders", orders);
    let items = state.items.iter().map(|(id, item)| {
        format!(
            "({id}, {}, {}, {}, {} * 0.01, {} * 0.01)",
            item.number,
            item.sku,
            item.quantity,
            item.price,
            literal(item.returned)
        )
    });
    sql += &insert("items", items);
    peer.ask(&format!("{sql}{DERIVED_TABLES}")).map(drop)
}

/// One statement for all rows, because DuckDB needs milliseconds for each statement.
fn insert(table: &str, rows: impl Iterator<Item = String>) -> String {
    let rows = Vec::from_iter(rows).join(", ");
    if rows.is_empty() {
        return String::new();
    }
    format!("INSERT INTO {table} VALUES {rows};")
}

fn literal(value: Option<i64>) -> String {
    value.map_or("NULL".to_owned(), |value| value.to_string())
}

/// Without Python, the results are still compared with the oracle.
#[allow(clippy::print_stdout, reason = "the test runner looks for this line")]
fn long_run(test: &str, setup: Setup) -> Result<()> {
    let peers = [Peer::duckdb()?, Peer::duckdb()?];
    if peers.iter().any(Option::is_none) {
        println!("skipped: needs {}", Peer::NEEDS);
    }
    run(test, setup, RANDOM_STEP_COUNT, peers)
}

#[test]
fn long_flat_and_related_shops_agree_on_one_shard() -> Result<()> {
    long_run("long_flat_and_related_shops_agree_on_one_shard", SETUPS[0])
}

#[test]
fn long_flat_and_related_shops_agree_on_eight_shards() -> Result<()> {
    let test = "long_flat_and_related_shops_agree_on_eight_shards";
    long_run(test, SETUPS[1])
}
