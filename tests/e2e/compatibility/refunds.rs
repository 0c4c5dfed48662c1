//! An event from before level 8 subtracts every refund, and warns, until it is applied again.

use std::fs;

use anyhow::Result;
use tagma_tests::harness::{Server, wait_until};

const TABLES: &str = "
identifier: member
priority: 1
---
table: sales
kind: events
time: at
identifiers: {member: member}
columns: {at: date, sale_no: text, paid: int, state: text}
---
table: repayments
kind: events
time: at
identifiers: {member: member}
columns: {at: date, sale_no: text, paid: int}
";

const EVENT: &str = "
business_event: sale
sources:
  - table: sales
    occurrence: sale_no
    amount: paid
    status: {value: state, counted: [paid], cancelled: [closed]}
    refunds: {table: repayments, occurrence: sale_no, amount: paid}
";

const SALES: &str = "member,at,sale_no,paid,state
m1,2025-01-05,A,100,paid
m1,2025-01-06,B,50,closed
";

/// Of an order that counts, of one that is closed, and of one that is missing.
const REPAYMENTS: &str = "member,at,sale_no,paid
m1,2025-03-01,A,10
m1,2025-03-01,B,20
m1,2025-03-01,C,3
";

const MISSING: &str = "whose order is missing (1, amount 3";
const UNCOUNTED: &str = "whose order is not counted (1, amount 20";

fn expect_net_sales(server: &Server, net: i64, warnings: &[&str]) -> Result<()> {
    wait_until(&format!("net sales of {net} with {warnings:?}"), || {
        let sql = "SELECT CAST(sum(net_amount) AS BIGINT) AS net FROM sale";
        let found = server.client().ask(&["sql", sql])?;
        let shown = Vec::from_iter(super::script::items(&found["warnings"]));
        let text = found["warnings"].to_string();
        let is_expected = found["rows"][0]["net"] == net
            && shown.len() == warnings.len()
            && warnings.iter().all(|part| text.contains(part));
        Ok(is_expected.then_some(()).ok_or(found.to_string()))
    })
}

#[test]
fn an_event_of_level_7_subtracts_the_refund_of_a_closed_order_until_it_is_applied() -> Result<()> {
    let mut server = Server::launch(Some("refunds.unmatched=return"))?;
    server.wait_ready()?;
    let folder = server.folder().to_owned();
    let file = |name: &str, text: &str| -> Result<String> {
        fs::write(folder.join(name), text)?;
        Ok(folder.join(name).to_string_lossy().into_owned())
    };
    let client = server.client();
    let event = file("sale.yaml", EVENT)?;
    client.ask(&["apply", "-f", &file("sales.yaml", TABLES)?, &event])?;
    for (table, rows) in [("sales", SALES), ("repayments", REPAYMENTS)] {
        client.ask(&[
            "load",
            &file(&format!("{table}.csv"), rows)?,
            "--table",
            table,
        ])?;
    }
    server.process().stop()?;
    server.relaunch(None)?;
    server.wait_ready()?;
    expect_net_sales(&server, 67, &[MISSING, UNCOUNTED])?;

    server.client().ask(&["apply", "-f", &event])?;
    expect_net_sales(&server, 87, &[MISSING])
}
