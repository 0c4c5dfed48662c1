//! A shop whose correct answers follow from the number of loaded files.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tagma_core::time::print_timestamp;
use tagma_tests::harness::{Client, write_file};

use super::site::Site;

/// Each file has this many new people. The n-th one has one order, of the amount n.
pub(super) const PEOPLE: u64 = 20;

const DEFINITIONS: &str = "
identifier: email
normalize: lower
priority: 1
---
table: orders
kind: events
time: paid_at
identifiers: {email: email}
columns: {paid_at: timestamp, amount: int, file: int, contact: text}
---
tag: spent
kind: int
level: derived
sql: SELECT oneid, sum(amount) AS value FROM orders GROUP BY oneid
---
channel: inbox
kind: sandbox
address: orders.contact
";

pub(super) struct Orders {
    pub(super) client: Client,
    directory: PathBuf,
}

/// Gives the same 20 table-wide keys to a new person, which must outrank all earlier rows.
pub(super) fn move_tickets(site: &Site) -> Result<()> {
    let client = site.cluster.client();
    let holder = UNIX_EPOCH.elapsed()?.as_micros();
    let rows = String::from_iter((0..20).map(|key| format!("h{holder},{key},{holder}\n")));
    let path = site.cluster.folder().join("tickets.csv");
    fs::write(&path, format!("holder,k,turn\n{rows}"))?;
    let load = "load --table=tickets --create --kind=keyed --id=holder --key=k --type=turn=int";
    client.until_done(&Vec::from_iter(load.split(' ').chain(path.to_str())))?;
    let earlier = format!("WHERE turn < {holder}");
    for (filter, expected) in [("", 20), ("WHERE turn > 0", 20), (earlier.as_str(), 0)] {
        let sql = format!("SELECT count(*) n FROM tickets {filter}");
        let found = client.until_done(&["sql", &sql, "--linearizable"])?;
        ensure!(found["rows"][0]["n"] == expected, "{sql}: {found}");
    }
    Ok(())
}

impl Orders {
    pub(super) fn define(site: &Site) -> Result<Self> {
        Self::define_at(site.cluster.client(), site.cluster.folder())
    }

    pub(super) fn define_at(client: &Client, directory: &Path) -> Result<Self> {
        let shop = Self {
            client: client.clone(),
            directory: directory.to_owned(),
        };
        shop.apply(DEFINITIONS)?;
        Ok(shop)
    }

    pub(super) fn apply(&self, documents: &str) -> Result<Value> {
        let path = write_file(&self.directory, "documents.yaml", documents)?;
        self.client.ask(&["apply", "-f", &path])
    }

    /// Runs a command whose arguments have no spaces.
    pub(super) fn run(&self, line: &str) -> Result<Value> {
        self.client.run(line)
    }

    pub(super) fn load(&self, file: u64) -> Result<Value> {
        let now = print_timestamp(UNIX_EPOCH.elapsed()?.as_micros().try_into()?);
        let rows =
            (1..=PEOPLE).map(|n| format!("p{file}-{n}@example.com,{now},{n},{file},p{file}-{n}"));
        let path = write_file(
            &self.directory,
            &format!("orders-{file}.csv"),
            &format!(
                "email,paid_at,amount,file,contact\n{}\n",
                Vec::from_iter(rows).join("\n")
            ),
        )?;
        self.client.ask(&["load", &path, "--table", "orders"])
    }

    /// The column `n` of a query's first row.
    pub(super) fn number(&self, sql: &str) -> Result<u64> {
        let result = self.client.ask(&["sql", sql])?;
        result["rows"][0]["n"]
            .as_u64()
            .with_context(|| format!("{sql}: {result}"))
    }

    /// Queries of the rows of files 1 to `files`, each with its correct result.
    pub(super) fn queries(files: u64) -> [(String, u64); 5] {
        let orders = format!("(SELECT oneid, amount FROM orders WHERE file <= {files})");
        let large = format!("(SELECT oneid FROM {orders} l WHERE amount > 15)");
        [
            (format!("SELECT sum(amount) AS n FROM {orders} o"), 210),
            (
                format!("SELECT count(DISTINCT oneid) AS n FROM {orders} o"),
                PEOPLE,
            ),
            (
                format!("SELECT count(oneid) AS n FROM people JOIN {large} o USING (oneid)"),
                5,
            ),
            (
                format!("SELECT count(*) AS n FROM {orders} o WHERE oneid NOT IN {large}"),
                15,
            ),
            (
                format!("SELECT count(*) AS n FROM {orders} o FULL JOIN {large} b USING (oneid)"),
                PEOPLE,
            ),
        ]
        .map(|(sql, per_file)| (sql, per_file * files))
    }

    /// Checks SQL and a count on the rows of files 1 to `files`.
    pub(super) fn check(&self, files: u64) -> Result<()> {
        for (sql, expected) in Self::queries(files) {
            let found = self.number(&sql)?;
            ensure!(found == expected, "{sql}: {found}, not {expected}");
        }
        let large = format!("EXISTS (SELECT 1 FROM orders WHERE amount > 15 AND file <= {files})");
        let found = self.client.count(&large)?;
        ensure!(found == 5 * files, "{large}: {found}");
        Ok(())
    }
}
