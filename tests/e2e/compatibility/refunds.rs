//! An event from before level 8 subtracts every refund, and warns, until it is applied again.

use std::fs;

use anyhow::{Context, Result};
use tagma_tests::harness::wait_until;

use super::fixture::{Fixture, Origin};
use super::script::ScriptRunner;

const TABLES: &str = "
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

fn expect_net_sales(runner: &mut ScriptRunner<'_>, net: i64, warnings: &[&str]) -> Result<()> {
    wait_until(&format!("net sales of {net} with {warnings:?}"), || {
        let found = runner
            .run_step("tagma sql \"SELECT CAST(sum(net_amount) AS BIGINT) AS net FROM sale\"")?;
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
    let mut fixtures = Fixture::all()?.into_iter();
    let fixture = fixtures.find(|fixture| fixture.directory.ends_with("v4"));
    let work = fixture.context("no fixture v4")?.unpack()?;
    for (name, text) in [
        ("sales.yaml", TABLES),
        ("sale.yaml", EVENT),
        ("sales.csv", SALES),
        ("repayments.csv", REPAYMENTS),
    ] {
        fs::write(work.path().join(name), text)?;
    }
    let flags = ["--hold-feature-level"];
    let mut runner = ScriptRunner::start(work.path(), Origin::DataDirectory, &flags)?;
    runner.run_step("tagma apply -f sales.yaml sale.yaml")?;
    runner.run_step("tagma load sales.csv --table sales")?;
    runner.run_step("tagma load repayments.csv --table repayments")?;
    expect_net_sales(&mut runner, 67, &[])?;

    runner.run_step("tagma cluster finalize")?;
    expect_net_sales(&mut runner, 67, &[MISSING, UNCOUNTED])?;

    runner.run_step("tagma apply -f sale.yaml")?;
    expect_net_sales(&mut runner, 87, &[MISSING])
}
