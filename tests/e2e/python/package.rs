//! The package `tagma` of the examples: people into pandas, events out of it.
//!
//! Owns what is loaded. The script that asks compares the answers with pandas over the same file.

use std::fmt::Write;
use std::fs;

use anyhow::Result;
use tagma_tests::harness::Server;

use super::environment::{NEEDS, Python};

/// The script that asks.
const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/e2e/python/in_pandas.py");

const CUSTOMERS: u64 = 200_000;

const CITIES: [&str; 5] = ["上海", "杭州", "苏州", "北京", "广州"];

const TABLES: &str = "
identifier: member_no
normalize: none
priority: 1
---
table: customers
kind: attributes
identifiers: {member_no: member_no}
columns: {city: text, spent: 'decimal(12,2)', orders: int}
---
table: visits
kind: events
time: at
identifiers: {member_no: who}
columns: {page: text, at: timestamp, paid: 'decimal(10,2)'}
---
table: coupons
kind: keyed
key: [code]
key_scope: table
identifiers: {member_no: who}
columns: {code: int}
";

const TAGS: &str = "
tag: city
kind: category
source: customers.city
---
tag: spent
kind: decimal(12,2)
source: customers.spent
---
tag: orders
kind: int
source: customers.orders
---
segment: in_shanghai
expr: city = '上海'
---
channel: box
kind: sandbox
";

#[test]
fn pandas_is_told_what_was_loaded_and_sends_each_row_once() -> Result<()> {
    let python = or_skip!(Python::prepare()?, NEEDS);
    let server = Server::start()?;
    let (client, folder) = (server.client(), server.folder());
    let file = |name: &str, text: &str| {
        let path = folder.join(name);
        fs::write(&path, text)?;
        anyhow::Ok(path.to_string_lossy().into_owned())
    };
    let customers = file("customers.csv", &customers()?)?;
    client.ask(&["apply", "-f", &file("tables.yaml", TABLES)?])?;
    client.ask(&["load", &customers, "--table", "customers"])?;
    client.ask(&["apply", "-f", &file("tags.yaml", TAGS)?])?;
    client.ask(&["tag", "run"])?;
    let python = python.with_tagma(folder)?;
    python.run(&[SCRIPT, client.endpoint(), &customers])?;
    Ok(())
}

/// The file: every seventh customer has no number of orders.
fn customers() -> Result<String> {
    let mut text = "member_no,city,spent,orders\n".to_owned();
    for (number, city) in (0..CUSTOMERS).zip(CITIES.iter().cycle()) {
        let cents = number * 131 % 50_000 + 1;
        let orders = match number % 7 {
            0 => String::new(),
            orders => orders.to_string(),
        };
        let (yuan, cents) = (cents / 100, cents % 100);
        writeln!(text, "M{number},{city},{yuan}.{cents:02},{orders}")?;
    }
    Ok(text)
}
