//! Undo, erasure and expiry reach lines through their orders, and remove no other line.

use anyhow::Result;
use chrono::{Days, Utc};
use tagma_tests::harness::wait_for_value;

use super::shop::{EVENT, ITEMS, ORDERS, SALES_BY_SKU, Shop, TABLES, expect_no_text, expect_text};

#[test]
fn undoing_orders_loses_no_line_of_another_load() -> Result<()> {
    let shop = Shop::start(&[TABLES, EVENT])?;
    shop.load_orders(ORDERS)?;
    let orders = shop.last_load()?;
    shop.load_items(ITEMS)?;
    shop.load_items("1,1,tea,15\n")?;
    let correction = shop.last_load()?;

    shop.undo(&orders)?;
    assert_eq!(shop.client.count("TRUE")?, 0);
    assert_eq!(shop.items()?, "");
    expect_text(&shop.run("table show items")?, "has 5 rows waiting")?;
    shop.load_orders(ORDERS)?;
    assert_eq!(
        shop.sales(&["--split=sku"])?,
        "all=175 pot=100 tea=55 cup=20"
    );

    // The version that the correction replaced has been kept too.
    shop.undo(&shop.last_load()?)?;
    shop.undo(&correction)?;
    shop.load_orders(ORDERS)?;
    assert_eq!(shop.sales(&["--split=sku"])?, SALES_BY_SKU);
    assert_eq!(shop.items_of("ann")?, "1, 2, 3");
    Ok(())
}

#[test]
fn undoing_lines_that_have_moved_leaves_the_totals_of_their_orders() -> Result<()> {
    let shop = Shop::start(&[TABLES, EVENT])?;
    shop.load_items(ITEMS)?;
    let items = shop.last_load()?;
    shop.load_orders(ORDERS)?;
    shop.load_orders("bob,1,2025-01-10,paid,north,35\n")?;
    shop.undo(&shop.last_load()?)?;
    assert_eq!(shop.items_of("ann")?, "1, 2, 3");

    shop.undo(&items)?;
    assert_eq!(shop.items()?, "");
    assert_eq!(shop.sales(&["--split=sku"])?, "all=175 adjustment=175");
    expect_no_text(&shop.run("table show items")?, "waiting for a row")
}

/// Erases Ann between two dumps. `load_dump` takes the orders and the lines.
fn erase_between_dumps(load_dump: fn(&Shop, &str, &str) -> Result<()>) -> Result<()> {
    let shop = Shop::start(&[TABLES, EVENT])?;
    load_dump(&shop, ORDERS, &format!("{ITEMS}9,1,pillbox,much\n"))?;
    expect_text(&shop.run("dead-letter list")?, "pillbox")?;
    shop.run("privacy erase member:ann --yes --purge")?;
    assert_eq!(shop.items()?, "4, 5");
    expect_no_text(&shop.run("dead-letter list")?, "pillbox")?;

    // The next dump also has a new line of an old order of hers, and an order that Tagma never had.
    let orders = "bob,5,2025-03-05,paid,south,3\nann,6,2025-03-06,paid,north,8\n";
    let items = "6,5,cup,3\n7,6,tea,8\n8,1,lid,5\n";
    load_dump(
        &shop,
        &format!("{ORDERS}{orders}"),
        &format!("{ITEMS}{items}"),
    )?;
    assert_eq!(shop.client.count("TRUE")?, 2);
    assert_eq!(shop.items()?, "4, 5, 6");
    assert_eq!(shop.sales(&["--split=sku"])?, "all=103 pot=100 cup=3");
    expect_no_text(&shop.run("table show items")?, "waiting for a row")?;

    // Her lines are not hidden but gone: an order with one of her numbers gets none.
    shop.load_orders("dan,1,2025-03-20,paid,north,1\n")?;
    assert_eq!(shop.items()?, "4, 5, 6");
    Ok(())
}

#[test]
fn a_dump_brings_back_no_line_of_an_erased_person() -> Result<()> {
    erase_between_dumps(|shop, orders, items| {
        shop.load_orders(orders)?;
        shop.load_items(items).map(drop)
    })
}

#[test]
fn a_dump_that_starts_with_the_lines_brings_back_none_of_an_erased_person() -> Result<()> {
    erase_between_dumps(|shop, orders, items| {
        shop.load_items(items)?;
        shop.load_orders(orders).map(drop)
    })
}

#[test]
fn a_rejected_line_is_exported_and_erased_with_the_buyer_of_its_order() -> Result<()> {
    let shop = Shop::filled()?;
    shop.load_orders("bob,2,2025-02-10,paid,north,40\n")?;
    shop.load_items("6,3,lid,1\n8,1,pillbox,much\n9,2,kettle,much\n")?;
    let export = shop.run("privacy export member:ann")?;
    expect_text(&export["dead_letters"], "pillbox")?;
    expect_no_text(&export, "kettle")?;

    shop.run("privacy erase member:ann --yes")?;
    expect_no_text(&shop.run("dead-letter list")?, "pillbox")
}

#[test]
fn a_dropped_order_keeps_its_lines_out_of_a_table_that_is_declared_later() -> Result<()> {
    let (orders, _) = TABLES.split_once("---\ntable: items").expect("two tables");
    let shop = Shop::start(&[orders])?;
    shop.load_orders(ORDERS)?;
    shop.run("privacy erase member:ann --yes")?;
    shop.load_orders(&format!("{ORDERS}bob,5,2025-03-05,paid,south,3\n"))?;
    shop.apply(&[TABLES])?;
    assert_eq!(shop.load_items(ITEMS)?["suppressed"], 3);
    assert_eq!(shop.items()?, "4, 5");
    Ok(())
}

#[test]
fn an_erasure_keeps_lines_out_of_a_table_that_is_declared_later() -> Result<()> {
    let (orders, _) = TABLES.split_once("---\ntable: items").expect("two tables");
    let shop = Shop::start(&[orders])?;
    shop.load_orders(ORDERS)?;
    shop.run("privacy erase member:ann --yes --purge")?;
    shop.apply(&[TABLES])?;
    assert_eq!(shop.load_items(ITEMS)?["suppressed"], 3);
    assert_eq!(shop.items()?, "4, 5");
    expect_no_text(&shop.run("table show items")?, "waiting for a row")
}

#[test]
fn lines_expire_with_their_order() -> Result<()> {
    let shop = Shop::start(&[TABLES, EVENT])?;
    let ago = |days: u64| Utc::now().date_naive() - Days::new(days);
    let old = ago(200);
    let recent = ago(10);
    shop.load_orders(&format!(
        "ann,1,{old},paid,north,35\nann,2,{recent},paid,north,40\n"
    ))?;
    shop.load_items("1,1,tea,10\n2,1,cup,20\n3,2,tea,40\n")?;
    assert_eq!(shop.items()?, "1, 2, 3");

    // All lines arrived just now: the order's time decides.
    shop.run("max-age table orders 90d --yes")?;
    assert_eq!(shop.items()?, "3");
    assert_eq!(shop.sql("SELECT sum(amount) AS sales FROM purchase")?, "40");
    shop.load_items("4,1,lid,5\n5,2,lid,0\n")?;
    assert_eq!(shop.items()?, "3, 5");

    // The lines return with their order, until both are purged.
    shop.run("max-age table orders 500d")?;
    assert_eq!(shop.items()?, "1, 2, 3, 4, 5");
    shop.run("max-age table orders 90d --yes")?;
    for (alone, reason) in [
        ("max-age table items 500d", "set the limit on `orders`"),
        ("trash purge items", "not in the trash"),
        ("trash restore orders", "raise its limit"),
    ] {
        let error = format!("{:?}", shop.run(alone).err());
        assert!(error.contains(reason), "{alone}: {error}");
    }
    shop.run("trash purge orders")?;
    shop.run("max-age table orders 500d")?;
    assert_eq!(
        shop.sql("SELECT item_id FROM items WHERE item_id <= 3")?,
        "3"
    );
    Ok(())
}

#[test]
fn restored_lines_follow_what_happened_to_their_orders_meanwhile() -> Result<()> {
    let shop = Shop::start(&[TABLES])?;
    shop.load_orders(ORDERS)?;
    shop.load_items(ITEMS)?;
    shop.run("table delete items")?;
    shop.load_orders("bob,1,2025-01-10,paid,north,35\n")?;
    shop.run("table delete orders")?;
    shop.run("privacy erase member:cat --yes")?;

    shop.client
        .fails_with(&["trash", "restore", "items"], "`orders` first")?;
    shop.run("trash restore orders")?;
    shop.run("trash restore items")?;
    wait_for_value("the lines of order 1 have moved", "1, 2, 4", || {
        shop.items_of("bob")
    })?;
    assert_eq!(shop.items()?, "1, 2, 3, 4");
    assert_eq!(shop.load_items("5,4,tea,7\n6,2,lid,1\n")?["suppressed"], 1);
    assert_eq!(shop.items_of("ann")?, "3, 6");
    Ok(())
}
