//! Row scopes and sensitivity apply to lines through their orders.

use anyhow::Result;

use super::shop::{EVENT, ITEMS, ORDERS, Shop, expect_no_text, expect_text, tables_with};

/// A shop whose table `orders` has one more key.
fn start(key: &str) -> Result<Shop> {
    let shop = Shop::start_with_auth(&[&tables_with(key), EVENT])?;
    shop.load_orders(ORDERS)?;
    shop.load_items(ITEMS)?;
    Ok(shop)
}

#[test]
fn a_row_scope_has_the_lines_of_its_people_and_no_guests() -> Result<()> {
    let mut shop = start("guests: {by: order_id}")?;
    shop.load_orders(",5,2025-02-12,paid,north,25\n")?;
    shop.load_items("6,5,tea,25\n7,9,tea,1\n")?;
    assert_eq!(shop.items()?, "1, 2, 3, 4, 5, 6");
    shop.expect_warnings(&["whose order has not arrived (1)"])?;

    let north = "EXISTS (SELECT 1 FROM orders WHERE store = 'north')";
    shop.sign_in_as_engineer(&["--scope", north])?;
    assert_eq!(shop.items()?, "1, 2, 3");
    assert_eq!(
        shop.sales(&["--split=sku"])?,
        "all=75 tea=50 cup=20 adjustment=5"
    );
    assert_eq!(
        shop.client
            .count("EXISTS (SELECT 1 FROM items WHERE sku = 'pot')")?,
        0
    );
    // The waiting line is in no scope.
    shop.expect_warnings(&["omits the guests"])?;
    let sales = shop
        .client
        .ask(&["sql", "SELECT sum(amount) AS sales FROM purchase"])?;
    assert_eq!(sales["rows"][0]["sales"], 75);
    expect_text(&sales["warnings"], "omits the guests")?;
    for table in ["_guests_items", "_waiting_items", "_order0_purchase"] {
        shop.client
            .refused(&["sql", &format!("SELECT * FROM {table}")])?;
    }
    Ok(())
}

#[test]
fn a_child_is_hidden_with_its_parent() -> Result<()> {
    let mut shop = start("sensitivity: {order_id: restricted}")?;
    assert_eq!(shop.items()?, "1, 2, 3, 4, 5");
    shop.sign_in_as_engineer(&[])?;
    assert_eq!(shop.client.count("TRUE")?, 3);
    expect_no_text(&shop.run("table list")?, "items")?;
    expect_no_text(&shop.run("profile member:bob")?, "\"pot\"")?;
    for command in [
        ["sql", "SELECT sku FROM items"],
        ["sql", "SELECT sku FROM purchase"],
        ["count", "EXISTS (SELECT 1 FROM items)"],
    ] {
        shop.client.refused(&command)?;
    }
    Ok(())
}

#[test]
fn a_restricted_total_cannot_be_read_from_adjustments() -> Result<()> {
    let mut shop = start("sensitivity: {total: restricted}")?;
    shop.sign_in_as_engineer(&[])?;
    assert_eq!(shop.items()?, "1, 2, 3, 4, 5");
    assert_eq!(shop.totals("orders buyers")?, "3 2");
    for column in ["amount", "net_amount", "order_amount"] {
        shop.client
            .refused(&["sql", &format!("SELECT {column} FROM purchase")])?;
    }
    Ok(())
}
