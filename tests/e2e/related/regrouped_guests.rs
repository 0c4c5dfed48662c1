//! A table whose `guests.by` splits the orders of a purchase is corrected.

use anyhow::Result;

use super::shop::{Shop, expect_no_text};

/// As version 0.5.0 imported an export with a row per sub-order.
const TABLES: &str = "
identifier: member
priority: 1
---
table: sales
kind: keyed
key: [line]
key_scope: table
time: at
identifiers: {member: member}
guests: {by: line}
columns: {line: int, number: int, at: date, paid: int}
next_file: range
---
table: gifts
key: [gift]
parent: {table: sales, on: {line: line}}
columns: {gift: int, line: int}
";

const EVENT: &str = "{business_event: purchase, kind: purchase, \
                     sources: [{table: sales, occurrence: number, amount: paid}]}";

/// Orders with three lines each. Only the first of every ten is a member's.
fn export(orders: u32, paid: u32) -> String {
    let mut csv = "member,line,number,at,paid\n".to_owned();
    for line in 0..3 * orders {
        let number = line / 3;
        let member = if number % 10 == 0 { "ann" } else { "" };
        csv += &format!("{member},{line},{number},2025-03-01,{paid}\n");
    }
    csv
}

fn load(shop: &Shop, name: &str, csv: &str, flags: &str) -> Result<String> {
    shop.run(&format!(
        "load {} --table=sales {flags}",
        shop.file(name, csv)?
    ))?;
    shop.last_load()
}

fn expect_totals(shop: &Shop, sales: u32, orders: u32) -> Result<()> {
    assert_eq!(shop.totals("sales orders")?, format!("{sales} {orders}"));
    Ok(())
}

#[test]
fn guests_are_regrouped_by_their_orders_also_after_an_undo() -> Result<()> {
    let mut shop = Shop::start(&[TABLES])?;
    let first = load(&shop, "first.csv", &export(20, 1), "--yes")?;
    let second = load(&shop, "second.csv", &export(20, 2), "--yes")?;
    shop.load("gifts", "gift,line\n1,4\n2,5\n")?;
    shop.apply(&[EVENT])?;
    expect_totals(&shop, 120, 20)?;
    assert_eq!(shop.client.count("TRUE")?, 1);

    // The document still applies, and nothing shows the internal column.
    let applied = shop.apply(&[TABLES])?;
    expect_no_text(&applied, "\"changed\"")?;
    expect_no_text(
        &shop.client.ask(&["sql", "SELECT * FROM sales"])?,
        "_arrival",
    )?;
    expect_no_text(&shop.run("table show sales")?, "_arrival")?;

    shop.undo(&second)?;
    expect_totals(&shop, 60, 20)?;
    let third = load(&shop, "third.csv", &export(19, 3), "--allow-deletions")?;
    expect_totals(&shop, 171, 19)?;
    shop.server.restart()?;
    shop.undo(&third)?;
    expect_totals(&shop, 60, 20)?;
    assert_eq!(shop.sql("SELECT count(*) AS n FROM gifts")?, "2");
    shop.undo(&first)?;
    expect_totals(&shop, 0, 0)
}

/// The same table without keys.
const EVENTS: &str = "
identifier: member
priority: 1
---
table: sales
kind: events
time: at
identifiers: {member: member}
guests: {by: line}
columns: {line: int, number: int, at: date, paid: int}
";

#[test]
fn guests_of_an_events_table_are_regrouped_and_undone_with_their_load() -> Result<()> {
    let shop = Shop::start(&[EVENTS])?;
    let first = load(&shop, "first.csv", &export(20, 1), "--yes")?;
    shop.apply(&[EVENT])?;
    expect_totals(&shop, 60, 20)?;
    expect_no_text(&shop.apply(&[EVENTS])?, "\"changed\"")?;
    // Further lines of the same orders.
    load(&shop, "second.csv", &export(20, 2), "--append")?;
    expect_totals(&shop, 180, 20)?;
    shop.undo(&first)?;
    expect_totals(&shop, 120, 20)?;
    assert_eq!(shop.sql("SELECT count(*) AS n FROM sales")?, "60");
    Ok(())
}

#[test]
fn a_held_dump_still_replaces_the_rows_that_were_regrouped_since() -> Result<()> {
    let shop = Shop::start(&[TABLES])?;
    load(&shop, "all.csv", &export(40, 1), "--yes")?;
    let few = export(2, 1);
    assert!(load(&shop, "few.csv", &few, "--replace").is_err());
    shop.apply(&[EVENT])?;
    expect_totals(&shop, 120, 40)?;
    load(&shop, "few.csv", &few, "--replace --allow-deletions")?;
    expect_totals(&shop, 6, 2)
}

#[test]
fn regrouping_continues_after_a_kill() -> Result<()> {
    skip_without_crash_points!();
    regroup_with_a_kill(TABLES)?;
    regroup_with_a_kill(EVENTS)
}

fn regroup_with_a_kill(tables: &str) -> Result<()> {
    let mut shop = Shop::start(&[tables])?;
    for (name, orders) in [("first.csv", 0..10), ("second.csv", 10..20)] {
        let all = export(orders.end, 1);
        let mut lines = Vec::from_iter(all.lines());
        lines.drain(1..=3 * orders.start as usize);
        load(&shop, name, &lines.join("\n"), "--append")?;
    }
    shop.server.relaunch(Some("children.after_copy=1*return"))?;
    shop.server.wait_ready()?;
    let file = shop.file("event.yaml", EVENT)?;
    let process = shop.server.process();
    shop.client
        .try_ask(&["apply", "-f", &file], || Ok(process.ended()?.is_some()))?;
    shop.server.process().wait()?;
    shop.server.restart()?;
    shop.apply(&[EVENT])?;
    expect_totals(&shop, 60, 20)
}

#[test]
fn an_event_is_not_read_until_its_guests_are_regrouped() -> Result<()> {
    skip_without_crash_points!();
    let mut shop = Shop::start(&[EVENTS])?;
    load(&shop, "first.csv", &export(20, 1), "--yes")?;
    shop.server.process().stop()?;
    shop.server.relaunch(Some("job.fails=return(children)"))?;
    shop.server.wait_ready()?;
    shop.apply(&[EVENT])?;
    let client = shop.client.with_timeout("15s");
    let chart = [
        "events",
        "--metric=purchase.orders",
        "--from=2025-03-01",
        "--to=2025-03-02",
    ];
    let sql = "SELECT count(DISTINCT occurrence) FROM purchase";
    let errors = std::thread::scope(|scope| {
        let sql = scope.spawn(|| client.ask(&["sql", sql]));
        let chart = client.ask(&chart);
        [chart, sql.join().expect("no panic")].map(Result::unwrap_err)
    });
    for error in errors {
        assert!(error.to_string().contains("not yet grouped"), "{error}");
    }
    assert_eq!(shop.sql("SELECT count(*) AS n FROM sales")?, "60");
    assert_eq!(shop.client.count("EXISTS (SELECT 1 FROM purchase)")?, 1);
    shop.server.restart()?;
    expect_totals(&shop, 60, 20)
}
