//! Documents and secrets in a directory, and two tables of rows that are numbered from 1.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, wait_until, write_file};
use tempfile::TempDir;

const TABLES: &str = "
identifier: card
---
table: orders
kind: events
identifiers: {card: card}
columns: {n: int, batch: int}
add_columns: true
---
table: clicks
kind: events
identifiers: {card: card}
columns: {n: int}
";

pub(super) struct Project(TempDir);

impl Project {
    pub(super) fn new() -> Result<Self> {
        Ok(Self(tempfile::tempdir()?))
    }

    /// The flags that allow loopback and this project's secrets.
    pub(super) fn flags(&self) -> [String; 2] {
        let secrets = format!("--channel-secret-dirs={}", self.0.path().display());
        ["--channel-hosts=127.0.0.1".to_owned(), secrets]
    }

    /// Writes a file and returns its path.
    pub(super) fn file(&self, name: &str, text: &str) -> Result<String> {
        write_file(self.0.path(), name, text)
    }

    /// A file with the tables and these documents.
    pub(super) fn documents(&self, text: &str) -> Result<String> {
        self.file("all.yaml", &format!("{TABLES}---\n{text}"))
    }
}

/// Waits until `tagma connector show` satisfies a condition.
pub(super) fn wait_for(client: &Client, name: &str, is: impl Fn(&Value) -> bool) -> Result<Value> {
    wait_until(&format!("connector {name} gets there"), || {
        let shown = client.until_done(&["connector", "show", name])?;
        Ok(is(&shown).then(|| shown.clone()).ok_or(shown.to_string()))
    })
}

/// Checks that a table has each of the rows 1 to `last` once, and no other.
pub(super) fn check_rows(client: &Client, table: &str, last: u64) -> Result<()> {
    let index = client.until_done(&["count", "TRUE", "--linearizable"])?["index"].to_string();
    let sql = format!(
        "SELECT count(*) AS total, count(DISTINCT n) AS kinds, min(n) AS low, max(n) AS high \
         FROM {table}"
    );
    let found = client.until_done(&["sql", &sql, "--at", &index])?;
    let found = found["rows"].get(0).context("no row")?;
    let expected = json!({"total": last, "kinds": last, "low": 1, "high": last});
    ensure!(*found == expected, "{table}: {found}, not {expected}");
    Ok(())
}
