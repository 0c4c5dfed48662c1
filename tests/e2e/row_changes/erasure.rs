//! An erased person is in no result of any holder of a shard, and takes their keys along.

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Cluster, Flags, write_file};

use crate::cluster::held_twice;

const DEFINITIONS: &str = "identifier: crm
---
table: orders
kind: keyed
key: [k]
key_scope: table
version: v
identifiers: {crm: who}
columns: {k: int, v: int, amount: int}
---
table: visits
kind: events
time: seen
event: page
identifiers: {crm: who}
columns: {seen: timestamp, page: text}
---
tag: spent
kind: int
sql: SELECT oneid, sum(amount) AS value FROM orders GROUP BY oneid
---
tag: visited
kind: int
live: true
sql: SELECT oneid, count(*) AS value FROM visits GROUP BY oneid
";

/// Order 1 moves from `a` to `b`, and order 2 from `b` to `c`. Order 3 of `b` is deleted.
const ORDERS: &str = "a,1,1,1,\nb,1,2,2,\nb,2,1,4,\nc,2,2,8,\nb,3,1,16,\n,3,2,,true\na,4,1,32,\n";

const VISITS: &str = "who,seen,page
a,2026-01-01 10:00:00,home
b,2026-01-01 10:00:00,home
b,2026-01-01 10:05:00,cart
c,2026-01-02 10:00:00,home
c,2026-01-02 10:05:00,cart
";

struct Shop {
    client: Client,
    folder: PathBuf,
}

impl Shop {
    fn file(&self, name: &str, text: &str) -> Result<String> {
        write_file(&self.folder, name, text)
    }

    fn load(&self, table: &str, rows: &str) -> Result<Value> {
        let file = self.file("rows.csv", rows)?;
        self.client.until_done(&["load", &file, "--table", table])
    }

    fn order(&self, rows: &str) -> Result<Value> {
        self.load("orders", &format!("who,k,v,amount,_deleted\n{rows}"))
    }

    /// Undoing a load ranks all stored versions of all keys again.
    fn rank_again(&self, key: u32) -> Result<()> {
        self.order(&format!("c,{key},1,1000,\n"))?;
        let listed = self.client.until_done(&["load", "list"])?;
        let load = listed["loads"][0]["id"].as_u64().context("no load")?;
        let undo = ["load", "undo", &load.to_string()];
        self.client.until_done(&undo).map(drop)
    }

    /// The results that must not include `b`, at an index or now.
    fn results(&self, at: &[&str]) -> Result<Value> {
        let ask = |command: &[&str]| self.client.until_done(&[command, at].concat());
        let mut results = Vec::new();
        for expr in [
            "TRUE",
            "NOT spent > 10",
            "visited >= 2",
            "EXISTS (SELECT 1 FROM visits WHERE page = 'cart')",
            "funnel_step(3600, visits, page = 'home', page = 'cart') = 2",
        ] {
            results.push(ask(&["count", expr])?["count"].clone());
        }
        for sql in [
            "SELECT sum(amount) AS n FROM orders",
            "SELECT count(*) AS n FROM visits",
            "SELECT sum(spent) AS n FROM people",
        ] {
            results.push(ask(&["sql", sql])?["rows"][0]["n"].clone());
        }
        Ok(Value::from(results))
    }

    fn check(&self, at: &[&str], when: &str) -> Result<()> {
        let found = self.results(at)?;
        ensure!(
            found == json!([2, 1, 1, 1, 1, 40, 3, 40]),
            "{when}: {found}"
        );
        Ok(())
    }
}

#[test]
fn an_erased_person_is_gone_at_every_index_and_revives_no_older_version() -> Result<()> {
    let flags = Flags {
        coordinator: &["--shards", "3"],
        worker: &["--flush-rows", "1", "--flush-interval", "50ms"],
    };
    let mut cluster = Cluster::start_with(1, 2, flags)?;
    let outcome = erase(&mut cluster);
    outcome.map_err(|error| cluster.failure(&error))
}

fn erase(cluster: &mut Cluster) -> Result<()> {
    let shop = Shop {
        client: cluster.client().clone(),
        folder: cluster.folder().to_owned(),
    };
    let client = &shop.client;
    client.until_done(&["cluster", "replicate", "2"])?;
    client.until_done(&["apply", "-f", &shop.file("shop.yaml", DEFINITIONS)?])?;
    shop.order(ORDERS)?;
    shop.load("visits", VISITS)?;
    client.until_done(&["tag", "run"])?;
    held_twice(client, &[1, 2])?;
    let before = client.until_done(&["count", "TRUE", "--linearizable"])?["index"].to_string();
    let found = shop.results(&["--at", &before])?;
    ensure!(found == json!([3, 2, 2, 2, 2, 42, 5, 42]), "{found}");

    // This worker starts again from manifests that precede the erasure.
    cluster.kill_worker(1)?;
    client.until_done(&["privacy", "erase", "crm:b", "--yes"])?;
    shop.check(&["--at", &before], "at an older index")?;
    shop.rank_again(10)?;
    shop.check(&["--linearizable"], "before the purge")?;
    cluster.restart_worker(1)?;
    held_twice(client, &[1, 2])?;
    shop.check(&["--at", &before], "after a restart")?;

    client.until_done(&["privacy", "purge", "--wait"])?;
    cluster.kill_worker(2)?;
    shop.rank_again(11)?;
    shop.check(&["--linearizable"], "after the purge")?;
    shop.order("c,1,3,64,\n")?;
    let sql = "SELECT sum(amount) AS n FROM orders";
    let found = client.until_done(&["sql", sql, "--linearizable"])?;
    ensure!(found["rows"] == json!([{"n": 104}]), "{found}");
    Ok(())
}
