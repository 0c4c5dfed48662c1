//! SQL on a key other than `oneid` runs across the workers, and gives the rows of one worker.

use std::fmt::Write;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{
    Client, Cluster, Flags, free_address, metric_at, wait_until, write_file,
};

use super::owns_something;

const ROWS: u64 = 300_000;

/// Each coupon has two rows, which belong to different people.
const QUERIES: [&str; 3] = [
    "SELECT count(*) AS n, sum(b.amount - a.amount) AS total FROM orders a \
     JOIN orders b ON a.coupon = b.coupon AND a.amount < b.amount",
    "SELECT sum(amount - lag) AS total FROM (SELECT amount, \
     lag(amount) OVER (PARTITION BY coupon ORDER BY amount) AS lag FROM orders) t",
    "SELECT coupon, sum(amount) AS total FROM orders GROUP BY coupon ORDER BY 2 DESC LIMIT 2",
];

#[test]
fn a_self_join_gives_the_same_rows_on_one_and_three_workers() -> Result<()> {
    let metrics = free_address()?.to_string();
    let flags = ["--metrics", &metrics];
    let mut cluster = Cluster::start_with(1, 1, Flags::of_coordinators(&flags))?;
    let outcome = compare(&mut cluster, &metrics);
    outcome.map_err(|error| cluster.failure(&error))
}

fn rows(client: &Client, sql: &str) -> Result<Value> {
    Ok(client.until_done(&["sql", sql])?["rows"].clone())
}

fn compare(cluster: &mut Cluster, metrics: &str) -> Result<()> {
    let client = cluster.client().clone();
    let mut csv = "customer,day,coupon,amount\n".to_owned();
    for row in 0..ROWS {
        writeln!(csv, "c{},2026-01-01,k{},{row}", row % 999, row / 2)?;
    }
    let file = write_file(cluster.folder(), "orders.csv", &csv)?;
    client.ask(&[
        "load", &file, "--table", "orders", "--id", "customer", "--time", "day", "--create",
    ])?;
    let received = || metric_at(metrics, "tagma_sql_received_rows_total");
    let expected: Result<Vec<Value>> = QUERIES.iter().map(|sql| rows(&client, sql)).collect();
    let expected = expected?;
    ensure!(expected[0][0]["n"] == json!(ROWS / 2), "{}", expected[0]);
    ensure!(received()? >= 3.0 * ROWS as f64);

    cluster.add_worker(&[])?;
    cluster.add_worker(&[])?;
    owns_something(&client, "w2")?;
    owns_something(&client, "w3")?;
    for (sql, expected) in QUERIES.iter().zip(&expected) {
        // While shards still move, a query may fall back to the coordinator.
        wait_until(
            "the coordinator receives only its sample of the input",
            || {
                let before = received()?;
                let found = rows(&client, sql)?;
                assert_eq!(found, *expected, "{sql}");
                let count = received()? - before;
                Ok((count < 60_000.0)
                    .then_some(())
                    .ok_or(format!("{count} rows for {sql}")))
            },
        )?;
    }

    cluster.kill_worker(2)?;
    ensure!(rows(&client, QUERIES[0])? == expected[0]);
    Ok(())
}
