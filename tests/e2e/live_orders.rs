//! Live tags over a purchase whose orders and lines are in two tables.

use anyhow::Result;
use tagma_tests::harness::Server;

const DOCUMENTS: &str = "
identifier: member
normalize: none
---
table: orders
kind: keyed
key: [order_id]
key_scope: table
time: at
identifiers: {member: member}
guests: {by: order_id}
columns: {order_id: int, at: date, state: text}
---
table: items
key: [item_id]
parent: {table: orders, on: {order_id: order_id}}
columns: {item_id: int, order_id: int, sku: text, price: int}
---
business_event: purchase
kind: purchase
sources:
  - table: orders
    status: {value: state, counted: [paid], cancelled: [closed]}
    lines: {table: items, amount: price, properties: {sku: sku}}
---
{tag: spend, live: true, aggregate: {table: purchase, function: sum, column: amount}}
---
tag: buys_tea
kind: bool
live: true
rules: [{when: \"EXISTS (SELECT 1 FROM purchase WHERE sku = 'tea')\", value: true}]
";

fn load(server: &Server, table: &str, rows: &str) -> Result<()> {
    let header = match table {
        "orders" => "order_id,member,at,state",
        _ => "item_id,order_id,sku,price",
    };
    server.load(table, "rows.csv", &format!("{header}\n{rows}\n"))?;
    Ok(())
}

/// Ann has bought tea for 30 and a mug for 20, and Bob a mug for 7.
fn start() -> Result<Server> {
    let server = Server::start_with(&["--shards", "2"])?;
    server.apply(DOCUMENTS)?;
    let orders = "1,ann,2026-03-01,paid\n2,bob,2026-03-02,paid";
    load(&server, "orders", orders)?;
    load(&server, "items", "1,1,tea,30\n2,1,mug,20\n3,2,mug,7")?;
    server.client().ask(&["tag", "run"])?;
    Ok(server)
}

/// Checks that one person has spent each of `amounts`, and no other person anything.
fn expect(server: &Server, amounts: &[u32], tea_buyers: u64) -> Result<()> {
    let client = server.client();
    for amount in amounts {
        assert_eq!(client.count(&format!("spend = {amount}"))?, 1, "{amount}");
    }
    assert_eq!(client.count("spend > 0")?, u64::try_from(amounts.len())?);
    assert_eq!(client.count("buys_tea = TRUE")?, tea_buyers);
    Ok(())
}

#[test]
fn a_live_tag_follows_the_status_of_a_parent() -> Result<()> {
    let server = start()?;
    expect(&server, &[50, 7], 1)?;
    load(&server, "orders", "1,ann,2026-03-01,closed")?;
    expect(&server, &[7], 0)?;
    load(&server, "items", "3,2,tea,9")?;
    expect(&server, &[9], 1)?;
    load(&server, "orders", "1,bob,2026-03-01,paid")?;
    expect(&server, &[59], 1)
}

#[test]
fn a_guest_row_changes_no_person() -> Result<()> {
    let server = start()?;
    load(&server, "orders", "3,,2026-03-03,paid")?;
    load(&server, "items", "4,3,tea,100\n5,4,tea,200")?;
    expect(&server, &[50, 7], 1)?;
    load(&server, "orders", "4,bob,2026-03-04,paid")?;
    expect(&server, &[50, 207], 2)
}
