//! An order's total counts once in flat tables, and an array in a row can be its lines.

use anyhow::{Result, ensure};

use super::shop::{Shop, points};

const PAGES: &str = "
identifier: member
---
table: pages
kind: events
time: at
identifiers: {member: member}
columns: {at: date, action: text, order_id: int, total: int, products: text}
---
table: page_products
parent: {table: pages, array: products}
columns: {sku: text, price: int, quantity: int}
";

const PAGE_EVENT: &str = "
business_event: purchase
kind: purchase
sources:
  - table: pages
    where: action = 'ordered'
    occurrence: order_id
    total: total
";

const ARRAY_LINES: &str =
    "    lines: {table: page_products, amount: price * quantity, properties: {sku: sku}}\n";

const FLAT: &str = "
identifier: member
---
table: sales
kind: events
time: at
identifiers: {member: member}
columns: {at: date, number: int, total: int, sku: text, price: int}
---
business_event: purchase
kind: purchase
sources:
  - table: sales
    occurrence: number
    total: total
    lines: {amount: price, properties: {sku: sku}}
";

/// Order 1 repeats its total, and order 2 has it on its first line. Bob's order 1 is another order.
const SALES: &str = "member,at,number,total,sku,price
ann,2025-01-10,1,35,tea,10
ann,2025-01-10,1,35,cup,20
ann,2025-02-10,2,600,pot,300
ann,2025-02-10,2,,cup,290
bob,2025-02-11,1,40,tea,40
";

/// Ann reloads the page of order 1 twice, once in the next month. Order 2 has no valid array.
fn start(event: &str) -> Result<Shop> {
    let shop = Shop::start(&[PAGES, event])?;
    let order = r#"[{"sku":"tea","price":5,"quantity":2},{"sku":"cup","price":20,"quantity":1}]"#;
    let order = order.replace('"', "\"\"");
    let viewed = r#"[{"sku":"pot","price":100}]"#.replace('"', "\"\"");
    let rows = format!(
        "member,at,action,order_id,total,products\n\
         ann,2025-02-01,ordered,1,35,\"{order}\"\n\
         ann,2025-01-31,ordered,1,35,\"{order}\"\n\
         ann,2025-01-31,ordered,1,35,\"{order}\"\n\
         bob,2025-02-02,viewed,,,\"{viewed}\"\n\
         bob,2025-02-03,ordered,2,100,none\n"
    );
    shop.load("pages", &rows)?;
    Ok(shop)
}

#[test]
fn a_reloaded_order_counts_once_on_its_first_day() -> Result<()> {
    let shop = start(PAGE_EVENT)?;
    assert_eq!(shop.totals("sales orders repeat_buyers")?, "135 2 0");
    assert_eq!(points(&shop.chart("sales", &[])?["all"])?, "35 100 0");
    // A range that has only the reload does not have the order.
    let february = "events --metric=purchase.sales --by=month --from=2025-02-01 --to=2025-02-28";
    assert_eq!(points(&shop.run(february)?["all"])?, "100");
    let by_person = "SELECT sum(amount) AS spent FROM purchase GROUP BY oneid ORDER BY 1";
    assert_eq!(shop.sql(by_person)?, "35, 100");
    assert_eq!(
        shop.client
            .count("(SELECT sum(amount) FROM purchase) = 35")?,
        1
    );
    Ok(())
}

#[test]
fn a_refund_that_a_log_repeats_is_reported() -> Result<()> {
    let refunds = "{table: pages, where: action = 'refunded', occurrence: order_id, amount: total}";
    let shop = start(&format!("{PAGE_EVENT}    refunds: {refunds}\n"))?;
    let header = "member,at,action,order_id,total,products\n";
    let rows = "bob,2025-02-05,refunded,2,30,\nbob,2025-02-06,refunded,2,20,\n";
    shop.load("pages", &format!("{header}{rows}"))?;
    shop.expect_warnings(&[])?;
    shop.load("pages", &format!("{header}bob,2025-02-07,refunded,2,20,\n"))?;
    shop.expect_warnings(&["repeat the order and amount of another (1, amount 20"])
}

#[test]
fn an_array_is_a_table_and_gives_an_order_its_lines() -> Result<()> {
    let shop = start(&format!("{PAGE_EVENT}{ARRAY_LINES}"))?;
    let elements = "SELECT sku AS item, p.position, count(*) AS repeats, \
                    coalesce(sum(quantity), 0) AS units \
                    FROM page_products p GROUP BY 1, 2 ORDER BY 1";
    assert_eq!(shop.sql(elements)?, "cup 2 3 3, pot 1 1 0, tea 1 3 6");
    let has_seen_pot = "EXISTS (SELECT 1 FROM page_products WHERE sku = 'pot')";
    assert_eq!(shop.client.count(has_seen_pot)?, 1);
    assert_eq!(
        shop.sales(&["--split=sku"])?,
        "all=135 cup=20 tea=10 adjustment=105"
    );

    let file = shop.file("products.csv", "sku,price,quantity\nlid,1,1\n")?;
    let loaded = shop
        .client
        .ask(&["load", &file, "--table", "page_products"]);
    let error = format!("{:#}", loaded.expect_err("an array table stores no rows"));
    ensure!(error.contains("`pages`"), "{error}");
    Ok(())
}

#[test]
fn a_total_that_flat_lines_repeat_counts_once_and_their_amounts_add_up() -> Result<()> {
    let shop = Shop::start(&[FLAT])?;
    shop.load("sales", SALES)?;
    assert_eq!(shop.totals("sales orders")?, "675 3");
    let by_sku = "all=675 cup=310 pot=300 tea=50 adjustment=15";
    assert_eq!(shop.sales(&["--split=sku"])?, by_sku);
    let large =
        "SELECT sku FROM purchase WHERE order_amount > 500 AND NOT is_adjustment ORDER BY 1";
    assert_eq!(shop.sql(large)?, "cup, pot");

    let chart = shop.run("events --table=purchase --sum=order_amount");
    let metric = shop.apply(&["{metric: turnover, of: purchase, sum: order_amount}"]);
    for result in [chart, metric] {
        let error = format!("{:#}", result.expect_err("order 2 would count twice"));
        ensure!(error.contains("each line repeats it"), "{error}");
    }
    Ok(())
}
