//! Audiences, rule tags, funnels, paths and retention over a business event with two sources.

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Server};

const DEFINITIONS: &str = r#"
{identifier: id, normalize: trim}
---
table: till
kind: events
time: at
timezone: UTC
identifiers: {id: id}
columns: {receipt: text, at: timestamp, sku: text, paid: 'decimal(12,2)', state: text}
---
table: web
kind: events
time: shipped
timezone: UTC
identifiers: {id: id}
columns: {receipt: text, shipped: timestamp, ordered: date, price: int, units: int, back: int}
---
{table: products, kind: reference, key: [sku], columns: {sku: text, category: text}}
---
business_event: purchase
kind: purchase
sources:
  - table: till
    occurrence: receipt
    amount: paid
    status: {value: state, counted: [paid], cancelled: [closed]}
    refunds: {where: paid < 0}
    lookups: [{table: products, on: {sku: sku}}]
    properties: {category: products.category}
  - table: web
    time: ordered
    occurrence: receipt
    amount: price * units
    refunds: {column: back}
---
{metric: food_sales, of: purchase, sum: net_amount, where: "category = 'food'"}
---
tag: buyer
kind: category
rules:
  - {value: repeat, when: '(SELECT metric(purchase.orders) FROM purchase) >= 2'}
  - {value: food, when: "EXISTS (SELECT 1 FROM purchase WHERE category = 'food')"}
"#;

/// `a` has one order of two lines and a refund; `b` the same number in both sources; `c` two lines
/// without a number, one of an unknown product; `d` only a closed order.
const TILL: &str = "id,receipt,at,sku,paid,state
a,1,2026-03-02 10:00:00,ball,5.50,paid
a,1,2026-03-02 10:00:05,tin,20.00,paid
a,1,2026-03-04 10:00:00,tin,-8.00,paid
b,2,2026-03-02 11:00:00,tin,10.25,paid
c,,2026-03-02 12:00:00,ball,1.00,paid
c,,2026-03-10 12:00:00,new,2.00,paid
d,3,2026-03-02 13:00:00,tin,99.00,closed
";

const WEB: &str = "id,receipt,shipped,ordered,price,units,back
b,2,2026-03-20 00:00:00,2026-03-05,10,3,4
";

/// Conditions, each with the people who satisfy it.
const AUDIENCES: [(&str, &str); 20] = [
    ("EXISTS (SELECT 1 FROM purchase)", "abc"),
    (
        "EXISTS (SELECT 1 FROM purchase WHERE category IS NULL)",
        "bc",
    ),
    ("EXISTS (SELECT 1 FROM purchase WHERE source = 'web')", "b"),
    ("EXISTS (SELECT 1 FROM purchase WHERE is_refund)", "a"),
    (
        "EXISTS (SELECT 1 FROM purchase WHERE ts >= '2026-03-05T00:00:00Z')",
        "bc",
    ),
    (
        "EXISTS (SELECT 1 FROM purchase WHERE ts >= '2026-03-05T00:00:01Z')",
        "c",
    ),
    ("(SELECT count(*) FROM purchase) = 2", "bc"),
    ("(SELECT count(1) FROM purchase) = 1", "a"),
    ("(SELECT count(ts) FROM purchase) = 2", "abc"),
    ("(SELECT metric(purchase.orders) FROM purchase) = 2", "bc"),
    (
        "(SELECT metric(purchase.repeat_rate) FROM purchase) = 0",
        "a",
    ),
    (
        "(SELECT metric(purchase.average_order) FROM purchase) IN (25.5, 20.125)",
        "ab",
    ),
    ("(SELECT metric(food_sales) FROM purchase) = 12", "a"),
    (
        "(SELECT sum(net_amount) FROM purchase) IN (17.5, 36.25, 3)",
        "abc",
    ),
    ("(SELECT last(amount) FROM purchase) = 30", "b"),
    ("sequence('(?1)(?2)', purchase, TRUE, TRUE)", "bc"),
    (
        "funnel_step(INTERVAL '7 days', purchase, TRUE, TRUE) = 2",
        "b",
    ),
    (
        "funnel_step(INTERVAL '7 days', till, paid > 6, EXISTS (SELECT 1 FROM purchase)) = 2",
        "b",
    ),
    (
        "path_step(0, purchase, category = 'toys', label => category) = 'food'",
        "a",
    ),
    ("buyer = 'food'", "a"),
];

fn shop() -> Result<Server> {
    let server = Server::start()?;
    let client = server.client();
    server.apply(DEFINITIONS)?;
    let products = "sku,category\nball,toys\ntin,food\n";
    for (table, rows) in [("till", TILL), ("web", WEB), ("products", products)] {
        server.load(table, &format!("{table}.csv"), rows)?;
    }
    client.ask(&["tag", "run"])?;
    Ok(server)
}

/// Some fields of each item in a list of a command's result.
fn fields(client: &Client, command: &str, list: &str, names: [&str; 2]) -> Result<Value> {
    let result = client.run(command)?;
    let items = result[list]
        .as_array()
        .with_context(|| result.to_string())?;
    Ok(items
        .iter()
        .map(|item| json!(names.map(|name| &item[name])))
        .collect())
}

#[test]
fn conditions_and_analyses_count_occurrences_of_all_sources() -> Result<()> {
    let server = shop()?;
    let client = server.client();
    for (expr, people) in AUDIENCES {
        assert_eq!(client.count(expr)?, people.len() as u64, "{expr}");
        for person in people.chars() {
            let found = client.ask(&["contains", expr, "--person", &format!("id:{person}")])?;
            assert_eq!(found["contains"], true, "{person}: {expr}");
        }
    }

    let funnel = "funnel TRUE TRUE --table=purchase --window=7d --split=category";
    let groups = fields(client, funnel, "groups", ["value", "steps"])?;
    assert_eq!(
        groups,
        json!([["food", [2, 1]], ["toys", [2, 0]], [null, [2, 0]]])
    );
    let paths = "paths TRUE --table=purchase --label=source --steps=1";
    let branches = fields(client, paths, "branches", ["label", "count"])?;
    assert_eq!(
        branches,
        json!([[null, 3], ["till", 1], ["web", 1], [null, 1]])
    );
    let retention = "retention --table=purchase --first=TRUE --by=week --periods=2 \
                     --timezone=UTC --as-of=2026-03-12T00:00:00Z";
    let cohorts = fields(client, retention, "cohorts", ["count", "returned"])?;
    assert_eq!(cohorts, json!([[3, [3, 1]], [1, [1]]]));

    for (expr, problem) in [
        (
            "(SELECT metric(purchase.orders) FROM till) > 1",
            "not `till`",
        ),
        ("(SELECT metric(1) FROM purchase) > 1", "name of a metric"),
        (
            "EXISTS (SELECT 1 FROM purchase WHERE sku = 'tin')",
            "`sku` does not exist",
        ),
    ] {
        client.fails_with(&["count", expr], problem)?;
    }
    Ok(())
}
