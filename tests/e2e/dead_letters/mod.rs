//! Rows that went to no table: read again once each, and kept for a time.

mod expiry;
mod export;
mod kills;
mod replay;

use anyhow::{Context, Result};
use serde_json::Value;
use tagma_tests::harness::Client;

/// Tables whose numbers are whole.
const NARROW: &str = "
identifier: phone
normalize: trim
---
table: orders
kind: events
identifiers: {phone: phone}
columns: {amount: int}
---
table: members
kind: attributes
identifiers: {phone: phone}
columns: {level: int}
";

/// The same tables once they take fractions, and tags that tell what is in them.
const WIDE: &str = "
table: orders
kind: events
identifiers: {phone: phone}
columns: {amount: 'decimal(21,2)'}
---
table: members
kind: attributes
identifiers: {phone: phone}
columns: {level: 'decimal(21,2)'}
---
tag: orders
kind: int
level: base
sql: SELECT oneid, count(*) AS value FROM orders GROUP BY oneid
---
tag: level
kind: decimal(18,2)
level: base
sql: SELECT oneid, CAST(level AS DECIMAL(18, 2)) AS value FROM members
";

fn letters(client: &Client, flags: &[&str]) -> Result<Vec<Value>> {
    let listed = client.ask(&[&["dead-letter", "list"], flags].concat())?;
    let letters = listed["letters"].as_array();
    Ok(letters.context("no letters")?.clone())
}
