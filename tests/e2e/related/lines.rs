//! Lines wait for their order, and follow its customer and its status.

use anyhow::Result;
use serde_json::json;
use tagma_tests::harness::wait_for_value;

use super::shop::{
    EVENT, ITEMS, ORDER_HEADER, ORDERS, SALES_BY_SKU, Shop, TABLES, expect_no_text, expect_text,
};

const LIVE_TAG: &str = "
tag: tea
live: true
aggregate: {table: purchase, where: sku = 'tea', function: sum, column: amount}
";

#[test]
fn lines_without_an_order_are_counted_and_shown() -> Result<()> {
    let shop = Shop::start(&[TABLES, EVENT])?;
    let loaded = shop.load_items(&format!("{ITEMS}6,9,tea,3\n7,9,cup,4\n"))?;
    assert_eq!([&loaded["rows"], &loaded["rejected"]], [7, 0]);
    assert_eq!(shop.client.count("TRUE")?, 0);
    assert_eq!(shop.items()?, "");
    expect_text(&shop.run("table show items")?, "has 7 rows waiting")?;

    let orders = shop.file("orders.csv", &format!("{ORDER_HEADER}{ORDERS}"))?;
    let loaded = shop.client.ask(&["load", &orders, "--table", "orders"])?;
    let waiting = json!({"table": "items", "parent": "orders", "rows": 2, "of_deleted_parents": 0});
    assert_eq!(loaded["waiting"], json!([waiting]));
    assert_eq!(shop.items()?, "1, 2, 3, 4, 5");
    assert_eq!(shop.sales(&["--split=sku"])?, SALES_BY_SKU);
    shop.expect_warnings(&["lines of `items` whose order has not arrived (2)"])?;
    expect_text(&shop.run("table show items")?, "has 2 rows waiting")?;

    shop.load_orders("bob,9,2025-03-09,paid,south,7\n")?;
    assert_eq!(shop.items_of("bob")?, "4, 6, 7");
    shop.expect_warnings(&[])?;
    expect_no_text(&shop.run("table show items")?, "waiting for a row")
}

#[test]
fn lines_follow_their_order_to_another_customer_and_leave_with_it() -> Result<()> {
    let shop = Shop::filled()?;
    shop.load_orders("bob,1,2025-01-10,paid,north,35\n")?;
    assert_eq!(shop.items_of("ann")?, "3");
    assert_eq!(shop.items_of("bob")?, "1, 2, 4");
    assert_eq!(shop.sales(&["--split=sku"])?, SALES_BY_SKU);

    let deleted = shop.file("deleted.csv", "order_id\n1\n")?;
    shop.client
        .ask(&["load", &deleted, "--table", "orders", "--delete"])?;
    assert_eq!(shop.items()?, "3, 4, 5");
    assert_eq!(shop.sales(&["--split=sku"])?, "all=140 pot=100 tea=40");
    // The lines of a deleted order do not wait for it.
    shop.expect_warnings(&[])
}

#[test]
fn lines_follow_an_order_that_a_re_resolution_moves() -> Result<()> {
    let card = "identifier: card\npriority: 2\n";
    let tables = TABLES.replace("{member: member}", "{member: member, card: card}");
    let shop = Shop::start(&[card, &tables, EVENT])?;
    // The store's own card joins all customers.
    let rows = Vec::from_iter(ORDERS.lines().map(|row| format!("store,{row}\n")));
    shop.load("orders", &format!("card,{ORDER_HEADER}{}", rows.concat()))?;
    shop.load_items(ITEMS)?;
    assert_eq!(shop.items_of("bob")?, "1, 2, 3, 4, 5");

    shop.apply(&[&format!("{card}blocked: [store]\n")])?;
    shop.run("identity re-resolve")?;
    assert_eq!(shop.items_of("ann")?, "1, 2, 3");
    assert_eq!(shop.items_of("bob")?, "4");
    assert_eq!(shop.items_of("cat")?, "5");
    assert_eq!(shop.sales(&["--split=sku"])?, SALES_BY_SKU);

    // A later line goes to its order's new person.
    shop.load_items("6,3,cup,0\n")?;
    assert_eq!(shop.items_of("bob")?, "4, 6");
    Ok(())
}

#[test]
fn a_live_tag_follows_the_status_of_a_parent() -> Result<()> {
    let shop = Shop::filled()?;
    shop.apply(&[LIVE_TAG])?;
    shop.run("tag run")?;
    let expect_amounts = |expected: &str| {
        wait_for_value(&format!("the tag has {expected}"), expected, || {
            shop.sql("SELECT tea FROM people WHERE tea > 0 ORDER BY tea")
        })
    };
    expect_amounts("50")?;
    // No line is written: Cat pays, and one of Ann's orders is closed.
    shop.load_orders("cat,4,2025-03-01,paid,south,7\n")?;
    expect_amounts("7, 50")?;
    shop.load_orders("ann,2,2025-02-10,closed,north,40\n")?;
    expect_amounts("7, 10")?;
    // No order is written.
    shop.load_items("6,3,tea,2\n")?;
    expect_amounts("2, 7, 10")?;
    // Ann's other order goes to Bob.
    shop.load_orders("bob,1,2025-01-10,paid,north,35\n")?;
    expect_amounts("7, 12")
}
