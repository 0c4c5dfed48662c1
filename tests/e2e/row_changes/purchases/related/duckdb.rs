//! DuckDB gets the orders and items in effect, and derives the purchase from them itself.

use std::collections::BTreeSet;

use anyhow::Result;
use tagma_tests::harness::Peer;

use super::model::{CATEGORIES, PRODUCTS, State};
use super::runs::{RANDOM_STEP_COUNT, SETUPS, run};

const TABLES: &str = "
CREATE OR REPLACE TABLE orders (number INT, oneid BIGINT, time_us BIGINT, state TEXT,
  total DECIMAL(12, 2), refunded DECIMAL(12, 2));
CREATE OR REPLACE TABLE items (item_id INT, number INT, sku INT, quantity INT,
  price DECIMAL(12, 2), returned DECIMAL(12, 2));
";

/// `all_lines` has every status, `lines` are counted, and `sales` are also without guests.
const VIEWS: &str = "
CREATE OR REPLACE VIEW all_lines AS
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
CREATE OR REPLACE VIEW lines AS
SELECT *, min(day) OVER (PARTITION BY oneid) AS first_day FROM all_lines WHERE is_counted;
CREATE OR REPLACE VIEW sales AS FROM lines WHERE oneid IS NOT NULL;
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
    for (number, order) in &state.orders {
        sql += &format!(
            "INSERT INTO orders VALUES ({number}, {}, {}, '{}', {} * 0.01, {} * 0.01);",
            literal(order.person.map(|person| oneids[person])),
            order.time_us,
            order.state,
            order.total,
            literal(order.refunded)
        );
    }
    for (id, item) in &state.items {
        sql += &format!(
            "INSERT INTO items VALUES ({id}, {}, {}, {}, {} * 0.01, {} * 0.01);",
            item.number,
            item.sku,
            item.quantity,
            item.price,
            literal(item.returned)
        );
    }
    peer.ask(&format!("{sql}{VIEWS}")).map(drop)
}

fn literal(value: Option<i64>) -> String {
    value.map_or("NULL".to_owned(), |value| value.to_string())
}

#[test]
fn flat_and_related_shops_agree_with_duckdb() -> Result<()> {
    for setup in SETUPS {
        let peers = [Peer::duckdb()?, Peer::duckdb()?];
        if peers.iter().any(Option::is_none) {
            println!("skipped: needs {}", Peer::NEEDS);
            return Ok(());
        }
        let test = "flat_and_related_shops_agree_with_duckdb";
        run(test, setup, RANDOM_STEP_COUNT / 2, peers)?;
    }
    Ok(())
}
