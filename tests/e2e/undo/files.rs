//! Tables of every kind, and files for them that know people by several types of identifiers.

use std::fmt::Write;

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, IteratorRandom};

/// Identifier types, the strongest first.
pub(crate) const TYPES: [&str; 3] = ["phone", "card", "mail"];

/// Values of each type.
const VALUES: u32 = 12;

/// Tables, and tags that together tell which rows a person has.
pub(crate) const DEFINITIONS: &str = "
identifier: phone
normalize: none
priority: 1
---
identifier: card
normalize: none
priority: 2
---
identifier: mail
normalize: none
priority: 3
---
table: orders
kind: events
identifiers: {phone: phone, card: card, mail: mail}
columns: {amount: int, code: text}
---
table: lines
kind: keyed
key: [line]
version: version
identifiers: {phone: phone, card: card, mail: mail}
columns: {line: int, version: int, amount: int}
---
table: members
kind: attributes
identifiers: {phone: phone, card: card, mail: mail}
columns: {city: text, level: int}
---
table: rates
kind: reference
key: [code]
columns: {code: text, factor: int}
---
tag: orders
kind: int
level: base
sql: SELECT oneid, count(*) AS value FROM orders GROUP BY oneid
---
tag: amounts
kind: int
level: base
sql: SELECT oneid, sum(amount) AS value FROM orders GROUP BY oneid
---
tag: squares
kind: int
level: base
sql: SELECT oneid, sum(amount * amount) AS value FROM orders GROUP BY oneid
---
tag: rated
kind: int
level: base
sql: >-
  SELECT orders.oneid, sum(amount * factor) AS value
  FROM orders JOIN rates ON orders.code = rates.code GROUP BY orders.oneid
---
tag: lines
kind: int
level: base
sql: SELECT oneid, sum(amount * line) AS value FROM lines GROUP BY oneid
---
tag: city
kind: category
level: base
sql: SELECT oneid, city AS value FROM members
---
tag: level
kind: int
level: base
sql: SELECT oneid, level AS value FROM members
";

/// Tags of [`DEFINITIONS`].
pub(crate) const TAGS: &str = "orders,amounts,squares,rated,lines,city,level";

/// A file and the table that it is for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct File {
    pub(crate) table: &'static str,
    pub(crate) text: String,
}

/// A file of a few rows, some of which go to the dead letters; no two files are the same.
pub(crate) fn random_file(random: &mut StdRng, number: usize) -> File {
    let tables = ["orders", "orders", "lines", "members", "rates"];
    let table = tables.choose(random).copied().unwrap_or("orders");
    let ids = TYPES.join(",");
    let heading = match table {
        "orders" => format!("{ids},amount,code"),
        "lines" => format!("{ids},line,version,amount"),
        "members" => format!("{ids},city,level"),
        _ => "code,factor".to_owned(),
    };
    let mut text = format!("{heading}\n");
    for row in 0..random.random_range(1..7) {
        let value = number * 100 + row;
        let code = random.random_range(0..4);
        let cells = match table {
            "orders" => format!("{},{value},r{code}", known_by(random)),
            "lines" => format!("{},{code},{value},{value}", known_by(random)),
            "members" => match random.random_bool(0.5) {
                true => format!("{},c{value},", known_by(random)),
                false => format!("{},,{value}", known_by(random)),
            },
            _ => format!("r{code},{value}"),
        };
        let _ = writeln!(text, "{cells}");
    }
    File { table, text }
}

/// One identifier, often two, rarely three or none.
fn known_by(random: &mut StdRng) -> String {
    let count = [0, 1, 1, 1, 1, 1, 2, 2, 2, 2, 3];
    let count = count.choose(random).copied().unwrap_or(1);
    let types = (0..TYPES.len()).sample(random, count);
    let cell = |(place, name): (usize, &&str)| match types.contains(&place) {
        true => format!("{name}{}", random.random_range(0..VALUES)),
        false => String::new(),
    };
    let cells: Vec<String> = TYPES.iter().enumerate().map(cell).collect();
    cells.join(",")
}
