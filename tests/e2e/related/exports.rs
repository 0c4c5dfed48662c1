//! What the files of one command replace: part files, lines with IDs, and older exports.

use anyhow::Result;

use super::shop::{EVENT, ITEMS, ORDER_HEADER, ORDERS, Shop, TABLES, expect_text, tables_with};
use crate::uploads::api::{Files, table};

const TILL: &str = "
identifier: member
priority: 1
---
table: till
kind: keyed
key: [_row_key]
key_scope: table
time: day
identifiers: {member: member}
columns: {day: date, amount: int}
next_file: range
";

fn till_file(shop: &Shop, name: &str, rows: &str) -> Result<String> {
    shop.file(name, &format!("member,day,amount\n{rows}"))
}

fn till_amounts(shop: &Shop) -> Result<String> {
    shop.sql("SELECT amount FROM till ORDER BY amount")
}

#[test]
fn the_part_files_of_a_day_replace_it_together() -> Result<()> {
    let shop = Shop::start(&[TILL])?;
    let file = |name: &str, rows: &str| till_file(&shop, name, rows);
    let first = file("a-1.csv", "ann,2025-03-01,1\nbob,2025-03-01,2\n")?;
    let second = file("a-2.csv", "cat,2025-03-01,3\ndan,2025-03-01,4\n")?;
    shop.run(&format!("load {first} {second} --table=till"))?;
    assert_eq!(till_amounts(&shop)?, "1, 2, 3, 4");

    // A late part joins those that are loaded.
    let third = file("a-3.csv", "eve,2025-03-01,5\n")?;
    let held = shop
        .client
        .refused_after_output(&["load", &third, "--table=till"])?;
    assert!(
        held.message.contains("a further part of an export"),
        "{held:?}"
    );
    shop.run(&format!("load {first} {second} {third} --table=till"))?;
    assert_eq!(till_amounts(&shop)?, "1, 2, 3, 4, 5");

    // Two exports of one day are loaded one after the other.
    let rows = "ann,2025-03-02,6\nbob,2025-03-02,7\n";
    let early = file("b.csv", &format!("{rows}cat,2025-03-02,8\n"))?;
    let late = file("c.csv", &format!("{rows}cat,2025-03-02,9\n"))?;
    shop.run(&format!("load {early} {late} --table=till"))?;
    assert_eq!(till_amounts(&shop)?, "1, 2, 3, 4, 5, 6, 7, 9");
    Ok(())
}

#[test]
fn rows_that_return_after_an_undo_are_hidden_by_later_exports() -> Result<()> {
    let shop = Shop::start(&[TILL])?;
    let load = |name: &str, rows: &str| -> Result<String> {
        let file = till_file(&shop, name, rows)?;
        shop.run(&format!("load {file} --table=till --allow-deletions"))?;
        shop.last_load()
    };
    load("monday.csv", "ann,2025-03-01,1\nbob,2025-03-01,900\n")?;
    let tuesday = load("tuesday.csv", "ann,2025-03-01,1\nann,2025-03-02,2\n")?;
    let wednesday = load("wednesday.csv", "ann,2025-03-01,1\nann,2025-03-03,3\n")?;
    shop.undo(&tuesday)?;
    assert_eq!(till_amounts(&shop)?, "1, 3");
    shop.undo(&wednesday)?;
    assert_eq!(till_amounts(&shop)?, "1, 900");
    Ok(())
}

#[test]
fn a_corrected_file_leaves_exactly_its_rows() -> Result<()> {
    let shop = Shop::start(&[TILL])?;
    let good = "ann,2025-03-01,1\n";
    let bad = format!("{good}bob,,2\ncat,2025-03-01,three\ndan,2025-03-01,\n");
    let bad = till_file(&shop, "bad.csv", &bad)?;
    let loaded = shop.run(&format!("load {bad} --table=till"))?;
    assert_eq!(loaded["loads"][0]["rejected"], 2);
    let fixed = format!("{good}bob,2025-03-01,2\ncat,2025-03-01,3\ndan,2025-03-01,4\n");
    let fixed = till_file(&shop, "fixed.csv", &fixed)?;
    shop.run(&format!("load {fixed} --table=till"))?;
    assert_eq!(till_amounts(&shop)?, "1, 2, 3, 4");
    Ok(())
}

#[test]
fn an_export_deletes_nothing_beside_a_failed_part() -> Result<()> {
    let shop = Shop::start(&[TILL])?;
    let first = till_file(&shop, "first.csv", "ann,2025-03-01,1\nbob,2025-03-01,2\n")?;
    shop.run(&format!("load {first} --table=till"))?;
    let good = till_file(&shop, "part-1.csv", "ann,2025-03-01,1\nann,2025-03-01,3\n")?;
    let broken = shop.file("part-2.csv", "who,what\nbob,2\n")?;
    assert!(
        shop.run(&format!("load {good} {broken} --table=till"))
            .is_err()
    );
    assert_eq!(till_amounts(&shop)?, "1, 2");
    Ok(())
}

#[test]
fn rows_that_the_server_rejects_keep_their_stored_versions() -> Result<()> {
    let shop = Shop::start(&[&tables_with("next_file: range"), EVENT])?;
    shop.load_orders(ORDERS)?;
    let file = format!("{ORDER_HEADER}{}", ORDERS.replace("bob", ""));
    let load = format!("load {} --table=orders", shop.file("again.csv", &file)?);
    for _ in 0..2 {
        assert!(shop.run(&load).is_err());
        assert_eq!(shop.totals("sales")?, "175");
    }
    shop.run(&format!("{load} --allow-deletions"))?;
    assert_eq!(shop.totals("sales")?, "75");
    Ok(())
}

#[test]
fn a_replayed_row_is_hidden_by_a_later_export() -> Result<()> {
    let shop = Shop::start(&[TILL])?;
    let first = "ann,2025-03-01,1\nbob,2025-03-01,2.5\nann,2025-03-02,3\nbob,2025-03-02,4.5\n";
    for (name, rows) in [("first.csv", first), ("second.csv", "ann,2025-03-02,3\n")] {
        shop.run(&format!(
            "load {} --table=till",
            till_file(&shop, name, rows)?
        ))?;
    }
    shop.apply(&[&TILL.replace("amount: int", "amount: 'decimal(21,1)'")])?;
    shop.run("dead-letter replay --table=till")?;
    assert_eq!(till_amounts(&shop)?, "1, 2.5, 3");
    Ok(())
}

/// A shop whose later files have changed orders and lines.
fn shop_with_changes() -> Result<Shop> {
    let tables = tables_with("next_file: changes") + "next_file: changes\n";
    Shop::start(&[&tables, EVENT])
}

#[test]
fn orders_with_their_lines_replace_lines_that_have_ids() -> Result<()> {
    let shop = shop_with_changes()?;
    shop.load_orders(ORDERS)?;
    shop.load_items(ITEMS)?;
    // A single line leaves the other lines of its order.
    shop.load_items("6,1,tea,5\n")?;
    assert_eq!(shop.items()?, "1, 2, 3, 4, 5, 6");

    shop.load_orders("ann,1,2025-01-10,paid,north,15\nann,2,2025-02-10,paid,north,40\n")?;
    shop.load_items("1,1,tea,10\n6,1,tea,5\n3,2,tea,40\n")?;
    assert_eq!(shop.items()?, "1, 3, 4, 5, 6");
    shop.undo(&shop.last_load()?)?;
    assert_eq!(shop.items()?, "1, 2, 3, 4, 5, 6");
    Ok(())
}

#[test]
fn an_older_export_of_changes_is_held() -> Result<()> {
    let shop = shop_with_changes()?;
    let export = |name: &str, state: &str| {
        shop.file(
            name,
            &format!("{ORDER_HEADER}ann,1,2025-01-10,{state},north,35\n"),
        )
    };
    let newer = export("orders_20250121.csv", "closed")?;
    let older = export("orders_20250114.csv", "paid")?;
    shop.run(&format!("load {newer} --table=orders"))?;
    let held = shop
        .client
        .refused_after_output(&["load", &older, "--table=orders", "--yes"])?;
    assert!(held.message.contains("older export"), "{held:?}");
    assert_eq!(shop.totals("sales")?, "0");
    shop.run(&format!("load {older} --table=orders --allow-deletions"))?;
    assert_eq!(shop.totals("sales")?, "35");
    Ok(())
}

#[test]
fn guests_by_implies_table_wide_keys() -> Result<()> {
    let shop = Shop::start(&[TABLES])?;
    let guest = shop.file(
        "guest.csv",
        "no,member,day\n1,,2025-03-01\n2,ann,2025-03-01\n",
    )?;
    let flags = "--create --id=member --time=day --kind=keyed --key=no --guests-by=no";
    shop.run(&format!("load {guest} --table=sales {flags}"))?;
    expect_text(&shop.run("table show sales")?, "\"key_scope\":\"table\"")?;
    shop.load("sales", "no,member,day\n1,bob,2025-03-01\n")?;
    assert_eq!(shop.sql("SELECT count(*) AS n FROM sales")?, "2");
    Ok(())
}

/// A flat table with a row per line, and its event.
const LINES: &str = "
identifier: member
priority: 1
---
table: lines
kind: keyed
key: [id]
key_scope: table
time: at
identifiers: {member: member}
columns: {id: int, number: int, at: timestamp, paid: int}
next_file: changes
---
business_event: purchase
kind: purchase
sources: [{table: lines, occurrence: number, amount: paid}]
";

/// Lines of a price of 1. Each five are an order, and each 30 a day.
fn lines(ids: impl IntoIterator<Item = u32>) -> String {
    let mut csv = "member,id,number,at,paid\n".to_owned();
    for id in ids {
        csv += &format!("ann,{id},{},2025-03-0{} 10:00:00,1\n", id / 5, 1 + id / 30);
    }
    csv
}

#[test]
fn a_flat_export_replaces_the_lines_of_its_orders() -> Result<()> {
    let shop = Shop::start(&[LINES])?;
    shop.load("lines", &lines(0..10))?;
    // One changed line is not a whole order.
    shop.load("lines", &lines([7]))?;
    assert_eq!(shop.totals("sales")?, "10");
    shop.load("lines", &lines(0..4))?;
    assert_eq!(shop.totals("sales orders")?, "9 2");
    Ok(())
}

#[test]
fn an_older_export_of_changes_is_recognized_by_its_rows() -> Result<()> {
    let shop = Shop::start(&[LINES])?;
    shop.load("lines", &lines(0..60))?;
    let older = shop.load("lines", &lines(0..30).replace(",1\n", ",2\n"));
    assert!(format!("{:#}", older.unwrap_err()).contains("older export"));
    assert_eq!(shop.totals("sales")?, "60");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upload_that_may_only_add_rows_still_records_its_days() -> Result<()> {
    let shop = Shop::start_with_auth(&[TILL])?;
    let load = |name: &str, rows: &str| -> Result<String> {
        let file = till_file(&shop, name, rows)?;
        shop.run(&format!("load {file} --table=till --allow-deletions"))?;
        shop.last_load()
    };
    load("monday.csv", "ann,2025-03-01,1\nbob,2025-03-01,900\n")?;
    let tuesday = load("tuesday.csv", "ann,2025-03-01,1\nann,2025-03-02,2\n")?;
    let created = shop.run("token create clerk --role=marketer --permit=upload")?;
    let files = Files::new(shop.client.endpoint(), created["secret"].as_str())?;
    let rows = "member,day,amount\nann,2025-03-01,1\nann,2025-03-03,3\n";
    let lacking = files.stage("lacking.csv", rows.as_bytes()).await?;
    files.start(&lacking, table("till"), false).await?;
    files.ended(&lacking).await?;
    assert_eq!(till_amounts(&shop)?, "1, 2");

    let whole = format!("{rows}ann,2025-03-02,2\n");
    let whole = files.stage("wednesday.csv", whole.as_bytes()).await?;
    files.load(&whole, table("till")).await?;
    shop.undo(&tuesday)?;
    assert_eq!(till_amounts(&shop)?, "1, 2, 3");
    Ok(())
}
