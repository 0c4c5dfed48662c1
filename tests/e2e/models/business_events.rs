//! Models of a purchase that has statuses, two sources and a table of refunds.

use std::fmt::Write;

use anyhow::Result;

use super::shop::{Later, PEOPLE, Shop};

const DOCUMENTS: &str = "
table: bookings
kind: events
time: at
identifiers: {id: id}
columns: {at: date, price: int, state: text}
---
table: refunds
kind: events
time: at
identifiers: {id: id}
columns: {at: date, total: int}
---
business_event: purchase
kind: purchase
sources:
  - {name: web, table: orders, where: channel = 'web', amount: amount}
  - {name: store, table: orders, where: channel = 'store', amount: amount}
  - table: bookings
    amount: price
    status: {value: state, counted: [paid], cancelled: [closed]}
    refunds: {table: refunds, amount: total}
---
tag: net_spend
lifetime_value: {table: purchase, amount: net_amount, horizon: 90}
---
tag: buys_again
predict: {table: purchase, horizon: 14, eligible: {table: purchase}}
";

#[test]
fn models_of_an_event_ignore_cancelled_orders_and_deduct_refunds() -> Result<()> {
    let shop = Shop::open("3", Later::Rows)?;
    shop.apply(DOCUMENTS)?;
    let mut closed = "id,at,price,state\n".to_owned();
    for person in 0..PEOPLE {
        writeln!(closed, "p{person},{},900,closed", shop.date(-3))?;
    }
    shop.load("bookings", &closed)?;
    let refund = format!("id,at,total\np5,{},100000\n", shop.date(-1));
    shop.load("refunds", &refund)?;
    shop.ask(&shop.run_on(0, "n spend net_spend buys_again"))?;

    let mut expected = shop.values("spend")?;
    assert_ne!(expected[&5], "0.00");
    expected.insert(5, "0.00".to_owned());
    assert!(shop.values("net_spend")? == expected);

    let scores = shop.values("buys_again")?;
    assert!(scores.keys().eq(expected.keys()), "only buyers are scored");
    let reasons = shop.ask("tag explain buys_again id:p5")?;
    assert_eq!(reasons["score"], scores[&5]);
    let features = shop.ask("tag model buys_again")?["features"].to_string();
    assert!(features.contains("purchase") && !features.contains("net_amount"));
    Ok(())
}

const ORDER_DOCUMENTS: &str = "
table: flat
kind: events
time: at
identifiers: {id: id}
columns: {at: date, num: int, state: text, price: int}
---
table: heads
kind: keyed
key: [num]
key_scope: table
time: at
identifiers: {id: id}
columns: {at: date, num: int, state: text}
---
table: items
key: [item]
parent: {table: heads, on: {num: num}}
columns: {item: int, num: int, price: int}
---
business_event: flat_sale
sources:
  - table: flat
    occurrence: num
    amount: price
    status: {value: state, counted: [paid], cancelled: [closed]}
---
business_event: related_sale
sources:
  - table: heads
    status: {value: state, counted: [paid], cancelled: [closed]}
    lines: {table: items, amount: price}
---
tag: flat_spend
lifetime_value: {table: flat_sale, amount: amount, horizon: 90}
---
tag: related_spend
lifetime_value: {table: related_sale, amount: amount, horizon: 90}
";

#[test]
fn models_are_equal_for_flat_and_related_orders() -> Result<()> {
    let shop = Shop::open("3", Later::Rows)?;
    shop.apply(ORDER_DOCUMENTS)?;
    let mut flat = "id,at,num,state,price\n".to_owned();
    let mut heads = "id,at,num,state\n".to_owned();
    let mut items = "item,num,price\n".to_owned();
    let mut number = 0;
    for (person, days) in shop.orders.iter().enumerate() {
        for day in days {
            number += 1;
            let state = if number % 7 == 0 { "closed" } else { "paid" };
            let head = format!("p{person},{},{number},{state}", shop.date(*day));
            writeln!(heads, "{head}")?;
            for (line, price) in [10 + person % 80, 1 + number % 19].into_iter().enumerate() {
                writeln!(flat, "{head},{price}")?;
                writeln!(items, "{},{number},{price}", 2 * number + line)?;
            }
        }
    }
    for (table, csv) in [("flat", flat), ("heads", heads), ("items", items)] {
        shop.load(table, &csv)?;
    }
    shop.ask(&shop.run_on(0, "n flat_spend related_spend"))?;
    let expected = shop.values("flat_spend")?;
    assert!(expected.values().any(|value| value != "0.00"));
    assert!(shop.values("related_spend")? == expected);
    Ok(())
}
