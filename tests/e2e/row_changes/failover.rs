//! A new leader ranks table-wide keys against the rows that the old one accepted.

use std::{collections::BTreeSet, ffi::OsString, fs};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Cluster, Flags, wait_until, write_file};

const ORDERS: &str = "identifier: crm
---
table: orders
kind: keyed
key: [k]
key_scope: table
version: v
identifiers: {crm: who}
columns: {k: int, v: int, amount: int, note: int}
";

/// Orders 100 to 399 have no amount. They make the keys due for a checkpoint.
fn filler(version: u32) -> String {
    String::from_iter((100..400).map(|key| format!("z,{key},{version},0,,\n")))
}

struct Shop(Cluster);

impl Shop {
    fn run(scenario: fn(&mut Self) -> Result<()>) -> Result<()> {
        let flags = Flags {
            coordinator: &["--checkpoint-keys=200", "--checkpoint-interval=50ms"],
            worker: &["--flush-interval=100ms"],
        };
        let mut shop = Self(Cluster::start_with(3, 1, flags)?);
        shop.apply(ORDERS)?;
        scenario(&mut shop).map_err(|error| shop.0.failure(&error))
    }

    fn ask(&self, arguments: &[&str]) -> Result<Value> {
        self.0.client().until_done(arguments)
    }

    fn file(&self, name: &str, text: &str) -> Result<String> {
        write_file(self.0.folder(), name, text)
    }

    fn apply(&self, documents: &str) -> Result<Value> {
        self.ask(&["apply", "-f", &self.file("orders.yaml", documents)?])
    }

    fn load(&self, rows: &str) -> Result<Value> {
        let csv = format!("who,k,v,amount,note,_deleted\n{rows}");
        let file = self.file("orders.csv", &csv)?;
        self.ask(&["load", &file, "--table", "orders"])
    }

    fn key_files(&self, directory: &str) -> BTreeSet<OsString> {
        let files = fs::read_dir(self.0.folder().join(directory).join("keys"));
        let files = files.into_iter().flatten().flatten();
        files.map(|file| file.file_name()).collect()
    }

    /// Waits until all coordinators have the same key files, and these are not `old`.
    fn published_after(&self, old: &BTreeSet<OsString>) -> Result<BTreeSet<OsString>> {
        wait_until("published key files", || {
            let [a, b, c] = ["c1", "c2", "c3"].map(|node| self.key_files(node));
            let is_done = !a.is_empty() && a != *old && a == b && a == c;
            Ok(is_done.then_some(a).ok_or(format!("{b:?} {c:?}")))
        })
    }

    fn leader(&self) -> Result<u64> {
        self.ask(&["cluster", "status"])?["leader"]
            .as_u64()
            .context("no leader")
    }

    /// Loads rows through a new leader. Returns whether that leader continued from key files.
    fn fail_over(&mut self, rows: &str) -> Result<bool> {
        let old = self.leader()?;
        self.0.kill_coordinator(old)?;
        self.load(rows)?;
        let new = format!("c{}", self.leader()?);
        self.0.restart_coordinator(old)?;
        let log = self.0.process(&new)?.log();
        let (_, index) = log
            .rsplit_once("after_index")
            .context("no keys were read")?;
        Ok(index.chars().find(char::is_ascii_digit) != Some('0'))
    }

    fn expect_total(&self, total: u64) -> Result<()> {
        let sql = "SELECT count(*) - count(DISTINCT k) AS twice, sum(amount) AS total FROM orders";
        let found = self.ask(&["sql", sql, "--linearizable"])?;
        ensure!(
            found["rows"] == json!([{"twice": 0, "total": total}]),
            "{total}: {found}"
        );
        Ok(())
    }
}

#[test]
fn keys_stay_unique_when_the_leader_dies() -> Result<()> {
    Shop::run(|shop| {
        shop.load("a,1,5,1,,\na,2,5,2,,\na,3,5,4,,\n,3,6,,,true\n")?;
        // Order 1 moves. The other two rows are older than what the table has.
        ensure!(!shop.fail_over("b,1,6,8,,\nb,2,4,16,,\nb,3,5,32,,\n")?);
        shop.expect_total(10)?;

        // Order 5 is a dead letter. The second load follows the checkpoint, and resets order 2.
        shop.load(&(filler(1) + "a,5,9,1000,x,\n"))?;
        shop.published_after(&BTreeSet::new())?;
        shop.load("a,4,5,64,,\n,2,,,,true\n")?;
        ensure!(shop.fail_over("c,1,5,1,,\nc,2,1,128,,\nc,3,5,1,,\nc,4,4,1,,\nc,100,2,0,,\n")?);
        shop.expect_total(200)?;

        // A replayed row keeps its place, before the checkpoint.
        shop.apply(&ORDERS.replace("note: int", "note: text"))?;
        shop.ask(&["dead-letter", "replay"])?;
        shop.fail_over("c,5,8,1,,\n")?;
        shop.expect_total(1200)
    })
}

#[test]
fn key_files_follow_repairs_purges_undos_and_expiry() -> Result<()> {
    Shop::run(|shop| {
        shop.load(&(filler(1) + "a,1,9,1,,\nb,2,9,2,,\n"))?;
        let load = shop.ask(&["load", "list"])?["loads"][0]["id"].to_string();
        let local = shop.published_after(&BTreeSet::new())?;
        let stored = shop.key_files("shared");
        let object = stored.last().context("no object")?;
        let object = shop.0.folder().join("shared/keys").join(object);
        fs::remove_file(&object)?;
        ensure!(shop.0.client().refused(&["cluster", "verify"])?.kind == "corrupt");
        shop.ask(&["cluster", "repair"])?;
        shop.ask(&["cluster", "verify"])?;
        let stored = shop.key_files("shared");

        // No file keeps a purged key, so a lower version takes effect.
        shop.ask(&["privacy", "erase", "crm:a", "--yes"])?;
        shop.ask(&["privacy", "purge", "--wait"])?;
        for directory in ["shared", "c1", "c2", "c3"] {
            let left = shop.key_files(directory);
            ensure!(
                left.is_disjoint(&local) && left.is_disjoint(&stored),
                "{directory}"
            );
        }
        shop.load("c,1,1,4,,\nc,2,1,8,,\n")?;
        shop.expect_total(6)?;

        shop.ask(&["load", "undo", &load])?;
        shop.fail_over("d,2,2,16,,\n")?;
        shop.expect_total(20)?;

        // Expiry rebuilds the files, and keeps the keys that have not expired.
        shop.load(&filler(2))?;
        let local = shop.published_after(&local)?;
        shop.apply(&format!("{ORDERS}max_age: 30d\n"))?;
        shop.ask(&["trash", "purge", "orders"])?;
        shop.published_after(&local)?;
        shop.load("e,1,2,32,,\ne,2,1,64,,\n")?;
        shop.expect_total(48)
    })
}
