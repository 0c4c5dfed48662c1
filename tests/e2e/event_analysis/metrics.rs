//! Metrics of a purchase with lines, statuses, refunds, a lookup and two sources.

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Server};

use super::{list, load, series};

const DEFINITIONS: &str = "
{identifier: id, normalize: trim}
---
table: lines
kind: events
time: at
timezone: UTC
identifiers: {id: id}
columns:
  {number: text, at: timestamp, state: text, sku: text, paid: 'decimal(12,2)',
   returned: 'decimal(12,2)'}
---
table: web
kind: events
time: sold
timezone: UTC
identifiers: {id: id}
columns: {number: text, sold: date, total: int}
---
{table: products, kind: reference, key: [code], columns: {code: text, category: text}}
---
business_event: purchase
kind: purchase
sources:
  - table: lines
    occurrence: number
    amount: paid
    status: {value: state, counted: [paid, shipped], cancelled: [closed]}
    refunds: {column: returned}
    lookups: [{table: products, on: {sku: code}}]
    properties: {sku: sku, category: products.category}
  - table: web
    occurrence: number
    amount: total
    refunds: {where: total < 0}
---
{metric: food_sales, of: purchase, sum: amount, where: category = 'food'}
---
{metric: food_share, formula: food_sales / purchase.sales, format: percent}
---
{metric: products_sold, of: purchase, distinct: sku}
---
{view: sales, events: {metrics: [purchase.sales, food_share], split_column: category}}
---
{tag: next_category, recommend: {table: purchase, column: category}}
";

/// The data ends on 24 March at 11:18, so only the first order of 14 March is compared.
const LINES: &str = "id,number,at,state,sku,paid,returned
a,7,2026-03-01 09:00:00,paid,f1,1.00,
a,8,2026-03-14 11:59:59,paid,f1,80.00,
a,9,2026-03-14 12:00:00,paid,f1,900.00,
a,1,2026-03-22 10:00:00,paid,f1,10.00,
a,1,2026-03-22 10:00:00,paid,t1,20.00,5.00
b,2,2026-03-23 10:00:00,shipped,f1,30.00,
b,2,2026-03-23 10:00:00,shipped,f2,10.00,
c,3,2026-03-23 10:00:00,closed,f1,500.00,
c,4,2026-03-23 11:00:00,picked,f1,700.00,
c,5,2026-03-24 11:18:00,paid,unlisted,5.00,
";

/// Order 1 is another order than the store's. The person `d` has only a refund.
const WEB: &str = "id,number,sold,total\na,1,2026-03-23,25\nd,6,2026-03-25,-4\n";

fn ten_days(client: &Client, flags: &str) -> Result<Value> {
    let fixed = "events --days=10 --timezone=UTC --as-of=2026-03-31T10:00:00Z";
    client.ask(&Vec::from_iter(fixed.split(' ').chain(flags.split(' '))))
}

/// The total of each series, without trailing zeros.
fn totals(result: &Value) -> Result<String> {
    let mut found = Vec::new();
    for (name, one) in series(result)? {
        found.push(match one["current"]["total"]["value"].as_str() {
            Some(total) => format!("{name}={}", total.parse::<f64>()?),
            None => format!("{name}=-"),
        });
    }
    Ok(found.join(" "))
}

fn check_metrics(client: &Client) -> Result<()> {
    let expected = [
        ("purchase.sales", [100.0, 50.0, 20.0, 25.0, 5.0]),
        ("purchase.net_sales", [91.0, 50.0, 15.0, 21.0, 5.0]),
        ("purchase.refunds", [9.0, 0.0, 5.0, 4.0, 0.0]),
        ("purchase.orders", [4.0, 2.0, 1.0, 1.0, 1.0]),
        ("purchase.buyers", [3.0, 2.0, 1.0, 1.0, 1.0]),
        ("purchase.average_order", [25.0, 25.0, 20.0, 25.0, 5.0]),
        ("purchase.repeat_rate", [0.333333333, 0.0, 0.0, 0.0, 0.0]),
        ("food_share", [0.5, 1.0, 0.0, 0.0, 0.0]),
        ("products_sold", [4.0, 2.0, 1.0, 0.0, 1.0]),
    ];
    let flags = expected
        .map(|(name, _)| format!("--metric={name}"))
        .join(" ");
    let result = ten_days(client, &format!("{flags} --split=category --compare"))?;
    let metrics = list(&result["metrics"])?;
    assert_eq!(metrics.len(), expected.len());
    for (found, (name, [all, food, toys, none, unmatched])) in metrics.iter().zip(expected) {
        let expected =
            format!("all={all} food={food} toys={toys} no_value={none} no_match={unmatched}");
        assert_eq!(totals(found)?, expected, "{name}");
        assert_ne!(found["sentence"], "");
    }
    assert_eq!(result["all"]["previous"]["total"]["value"], "80.00");
    let coverage = ["to", "shortened", "comparable"].map(|key| &result["coverage"][key]);
    assert_eq!(json!(coverage), json!(["2026-03-24", true, true]));
    assert!(
        result["warnings"].to_string().contains("picked"),
        "{result}"
    );
    // A day without orders has no average.
    assert!(metrics[5]["all"]["current"]["points"][9]["value"].is_null());
    let food = result["groups"][0]["current"]["total"]["segment"].as_str();
    assert_eq!(client.count(food.context("a segment")?)?, 2);

    for (flags, expected) in [
        ("--event=purchase --split=source", "all=4 lines=3 web=1"),
        ("--event=purchase --average=amount", "all=25"),
        // Only `a` has bought before the range.
        (
            "--metric=purchase.sales --split-buyers",
            "all=100 new_buyers=45 returning_buyers=55",
        ),
        (
            "--metric=purchase.new_buyers --split=category",
            "all=2 food=1 no_match=1",
        ),
        ("--metric=purchase.orders --where=category='food'", "all=2"),
        (
            "--metric=purchase.orders --split=sku --groups=1",
            "all=4 f1=2 other=3 no_value=1",
        ),
    ] {
        assert_eq!(totals(&ten_days(client, flags)?)?, expected, "{flags}");
    }
    Ok(())
}

#[test]
fn metrics_count_orders_once_and_compare_equal_spans() -> Result<()> {
    // Rows in memory are scanned, and flushed ones are read through their index.
    for flags in [
        ["--shards=3", "--flush-interval=1h"],
        ["--shards=1", "--flush-rows=1"],
    ] {
        let server = Server::start_with(&flags)?;
        let client = server.client();
        server.apply(DEFINITIONS)?;
        load(&server, "lines", LINES)?;
        load(&server, "web", WEB)?;
        load(
            &server,
            "products",
            "code,category\nf1,food\nf2,food\nt1,toys\n",
        )?;
        client.ask(&["tag", "run"])?;
        check_metrics(client)?;
        let affinity = client.ask(&["affinity", "--table=purchase", "--column=category"])?;
        assert_eq!(affinity["buyers"], 2);

        client.ask(&["identity", "merge", "id:b", "id:c"])?;
        assert_eq!(
            totals(&ten_days(client, "--metric=purchase.repeat_rate")?)?,
            "all=1"
        );
        for (flag, problem) in [
            ("--metric=purchase.sails", "purchase.sales"),
            ("--split=occurrence", "identify single people or rows"),
            ("--table=lines", "rows are selected from `lines`"),
        ] {
            client.fails_with(&["events", "--metric=food_share", flag], problem)?;
        }
        let view = server.file("view.yaml", "{view: v, events: {metrics: [absent]}}")?;
        assert!(
            client
                .refused(&["apply", "-f", &view])?
                .message
                .contains("absent")
        );
    }
    Ok(())
}
