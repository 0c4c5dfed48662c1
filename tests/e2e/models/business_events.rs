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
