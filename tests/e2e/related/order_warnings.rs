//! Refunds are matched with their orders, and results warn of orders that would give wrong sales.

use anyhow::Result;
use tagma_tests::harness::wait_until;

use super::shop::{EVENT, ITEMS, ORDERS, Shop, TABLES, expect_no_text, expect_text, tables_with};

/// The same orders as [`EVENT`], without their lines.
const PLAIN_EVENT: &str = "
business_event: purchase
kind: purchase
sources:
  - table: orders
    status: {value: state, counted: [paid], pending: [unpaid], cancelled: [closed]}
    occurrence: order_id
    amount: total
";

/// The columns of the tables `refunds` and `erp`.
const HEADER: &str = "member,at,order_id,paid\n";

const MISSING_ORDER: &str = "refunds of `orders` whose order is missing (1, amount 20";

fn events_table(name: &str) -> String {
    format!(
        "table: {name}\nkind: events\ntime: at\nidentifiers: {{member: member}}\n\
         columns: {{at: date, order_id: int, paid: int}}\n"
    )
}

fn check_refunds(event: &str) -> Result<()> {
    let refunds = "    refunds: {table: refunds, occurrence: order_id, amount: paid}\n";
    let shop = Shop::start(&[
        TABLES,
        &events_table("refunds"),
        &format!("{event}{refunds}"),
    ])?;
    shop.load_orders(ORDERS)?;
    shop.load_items(ITEMS)?;
    // Order 1 counts, order 4 is unpaid, and order 9 is missing.
    let rows = "ann,2025-03-10,1,5\ncat,2025-03-10,4,7\nbob,2025-03-10,9,20\n";
    shop.load("refunds", &format!("{HEADER}{rows}"))?;
    assert_eq!(shop.totals("sales refunds net_sales")?, "175 25 150");
    assert_eq!(
        shop.sql("SELECT sum(net_amount) AS net FROM purchase")?,
        "150"
    );
    shop.expect_warnings(&[MISSING_ORDER])?;

    shop.load_orders("cat,4,2025-03-01,paid,south,7\n")?;
    assert_eq!(shop.totals("sales refunds net_sales")?, "182 32 150");
    // The missing order is older than the chart, and was closed.
    shop.load_orders("bob,9,2024-06-01,closed,south,20\n")?;
    assert_eq!(shop.totals("sales refunds net_sales")?, "182 12 170");
    shop.expect_warnings(&[])?;

    shop.load("refunds", &format!("{HEADER}ann,2025-03-11,2,-3\n"))?;
    assert_eq!(shop.totals("refunds")?, "15");
    shop.expect_warnings(&["both positive and negative refunds of `orders` (1,"])
}

#[test]
fn a_refund_counts_unless_its_order_is_present_and_does_not() -> Result<()> {
    check_refunds(PLAIN_EVENT)
}

#[test]
fn refunds_are_matched_with_orders_that_have_lines() -> Result<()> {
    check_refunds(EVENT)
}

#[test]
fn the_refunds_of_guests_are_checked_like_those_of_people() -> Result<()> {
    let guests = "guests: {by: order_id}";
    let refunds = "    refunds: {table: refunds, occurrence: order_id, amount: paid}\n";
    let shop = Shop::start(&[
        &tables_with(guests),
        &format!("{}{guests}\n", events_table("refunds")),
        &format!("{PLAIN_EVENT}{refunds}"),
    ])?;
    shop.load_orders(",5,2025-02-12,paid,north,25\n")?;
    let rows = ",2025-03-10,5,4\n,2025-03-10,9,20\n";
    shop.load("refunds", &format!("{HEADER}{rows}"))?;
    assert_eq!(shop.totals("sales refunds")?, "25 24");
    shop.expect_warnings(&[MISSING_ORDER])?;

    shop.load_orders(",9,2025-02-13,paid,north,20\n")?;
    shop.load("refunds", &format!("{HEADER},2025-03-11,5,-3\n"))?;
    shop.expect_warnings(&["both positive and negative refunds of `orders` (1,"])
}

#[test]
fn line_refunds_of_both_signs_are_reported_if_their_orders_count() -> Result<()> {
    let tables = TABLES.replace("price: int", "price: int, returned: int");
    let event = EVENT.replace("amount: price", "amount: price, refund: returned");
    let shop = Shop::start(&[&tables, &event])?;
    shop.load_orders(ORDERS)?;
    // Order 4 is unpaid.
    let items = "item_id,order_id,sku,price,returned\n\
                 1,1,tea,10,10\n2,1,cup,20,5\n5,4,tea,7,-7\n";
    shop.load("items", items)?;
    shop.expect_warnings(&[])?;

    shop.load_orders("cat,4,2025-03-01,paid,south,7\n")?;
    assert_eq!(shop.totals("refunds")?, "22");
    shop.expect_warnings(&["both positive and negative refunds of `orders` (1, amount -7"])
}

#[test]
fn an_order_in_two_sources_is_reported_until_one_yields() -> Result<()> {
    let shop = Shop::filled()?;
    let event = format!("{EVENT}  - table: erp\n    occurrence: order_id\n    amount: paid\n");
    shop.apply(&[&events_table("erp"), &event])?;
    // Only order 1 is shared, on another day: the shop's order 2 is Ann's.
    let rows = "ann,2025-01-11,1,35\nbob,2025-02-01,2,6\nbob,2025-02-02,50,9\n";
    shop.load("erp", &format!("{HEADER}{rows}"))?;
    assert_eq!(shop.totals("sales orders")?, "225 6");
    let shared = "counts orders twice that are in both `orders` and `erp` (1";
    shop.expect_warnings(&[shared])?;
    for command in [
        ["sql", "SELECT count(*) AS n FROM purchase"],
        ["count", "EXISTS (SELECT 1 FROM purchase)"],
    ] {
        expect_text(&shop.client.ask(&command)?["warnings"], shared)?;
    }

    shop.apply(&[&format!("{event}    yields_to: orders\n")])?;
    assert_eq!(shop.totals("sales orders")?, "190 5");
    assert_eq!(
        shop.sales(&["--split=source"])?,
        "all=190 orders=175 erp=15"
    );
    shop.expect_warnings(&[])?;

    // The shop decides whether a shared order counts.
    shop.load_orders("ann,1,2025-01-10,closed,north,35\n")?;
    assert_eq!(shop.totals("sales orders")?, "155 4");
    Ok(())
}

#[test]
fn orders_are_matched_in_the_zone_in_which_they_are_selected() -> Result<()> {
    let table = |name: &str| {
        format!(
            "{{table: {name}, kind: events, time: at, timezone: America/Denver, \
             identifiers: {{member: member}}, \
             columns: {{at: timestamp, order_id: int, paid: int}}}}"
        )
    };
    let source = "where: at >= '2025-03-01 00:00:00', occurrence: order_id, amount: paid";
    let event = |yields_to: &str| {
        format!(
            "business_event: purchase\nkind: purchase\nsources:\n\
             - {{table: web, {source}, \
             refunds: {{table: refunds, occurrence: order_id, amount: paid}}}}\n\
             - {{table: erp, {source}{yields_to}}}\n"
        )
    };
    let [web, erp, refunds] = ["web", "erp", "refunds"].map(table);
    let shop = Shop::start(&[TABLES, &web, &erp, &refunds, &event("")])?;
    // In Denver, both orders are in February. The second is in March only east of UTC+8.
    let rows = "ann,2025-03-01T01:00:00Z,1,100\nann,2025-02-28T15:30:00Z,2,7\n";
    shop.load("web", &format!("{HEADER}{rows}"))?;
    // With equal amounts, they would count once without `yields_to`.
    let other_amounts = rows.replace(",100", ",101").replace(",7", ",8");
    shop.load("erp", &format!("{HEADER}{other_amounts}"))?;
    shop.load(
        "refunds",
        &format!("{HEADER}ann,2025-03-05T00:00:00Z,1,30\n"),
    )?;
    shop.expect_warnings(&["counts orders twice that are in both `web` and `erp` (1"])?;

    shop.apply(&[&event(", yields_to: web")])?;
    shop.expect_warnings(&[])?;
    assert_eq!(shop.totals("sales net_sales")?, "100 70");
    let sql = "SELECT CAST(sum(net_amount) AS BIGINT) AS net FROM purchase";
    assert_eq!(shop.sql(sql)?, "70");
    let in_tokyo = shop.client.ask(&["sql", sql, "--timezone=Asia/Tokyo"])?;
    assert_eq!(in_tokyo["rows"][0]["net"], 77);
    let spent = "(SELECT sum(net_amount) FROM purchase) = 77";
    let in_tokyo = shop
        .client
        .ask(&["count", spent, "--timezone=Asia/Tokyo"])?;
    assert_eq!(in_tokyo["count"], 1);

    let warning = "a tag with its own `timezone` can miss orders";
    let tag = "tag: spent\naggregate: {table: purchase, function: sum, column: net_amount}\n";
    expect_no_text(&shop.apply(&[tag])?, warning)?;
    let tag = format!("{tag}timezone: Asia/Tokyo\n");
    expect_text(&shop.apply(&[&tag])?, warning)?;
    let with_offset = event(", yields_to: web").replace(" 00:00:00'", "T00:00:00Z'");
    expect_no_text(&shop.apply(&[&with_offset, &tag])?, warning)?;
    expect_text(&shop.apply(&[&event(", yields_to: web")])?, warning)
}

#[test]
fn a_sum_that_ignores_the_status_points_to_the_event() -> Result<()> {
    let shop = Shop::filled()?;
    let warning = "includes rows that the event `purchase` does not count";
    let all = shop
        .client
        .ask(&["sql", "SELECT sum(total) AS sales FROM orders"])?;
    assert_eq!(all["rows"][0]["sales"], 182);
    expect_text(&all["warnings"], warning)?;
    let spenders = shop
        .client
        .ask(&["count", "(SELECT sum(total) FROM orders) > 5"])?;
    assert_eq!(spenders["count"], 3);
    expect_text(&spenders["warnings"], warning)?;
    let tag = "tag: spent\nkind: int\n\
               sql: SELECT oneid, sum(total) AS value FROM orders GROUP BY oneid";
    expect_text(&shop.apply(&[tag])?, warning)?;
    for sql in [
        "SELECT sum(total) AS sales FROM orders WHERE state = 'paid'",
        "SELECT sum(amount) AS sales FROM purchase",
    ] {
        let paid = shop.client.ask(&["sql", sql])?;
        assert_eq!(paid["rows"][0]["sales"], 175, "{sql}");
        expect_no_text(&paid, warning)?;
    }
    Ok(())
}

#[test]
fn a_caller_with_a_row_scope_learns_of_problems_without_their_figures() -> Result<()> {
    let refunds = "    refunds: {table: refunds, occurrence: order_id, amount: paid}\n";
    let event = format!("{PLAIN_EVENT}{refunds}");
    let mut shop = Shop::start_with_auth(&[TABLES, &events_table("refunds"), &event])?;
    shop.load_orders(ORDERS)?;
    shop.load("refunds", &format!("{HEADER}bob,2025-03-10,9,20\n"))?;
    shop.expect_warnings(&[MISSING_ORDER])?;

    let south = "EXISTS (SELECT 1 FROM orders WHERE store = 'south')";
    shop.sign_in_as_engineer(&["--scope", south])?;
    shop.expect_warnings(&["excludes some rows or may count them wrongly"])
}

#[test]
fn the_rows_of_an_event_are_checked_although_nothing_reads_it() -> Result<()> {
    let shop = Shop::start(&[TABLES])?;
    shop.load_items(ITEMS)?;
    let sql_requests = || {
        let name = r#"tagma_worker_requests_total{method="sql_part",outcome="ok"}"#;
        shop.server.metric(name)
    };
    shop.apply(&[EVENT])?;
    shop.expect_warnings(&["whose order has not arrived (5)"])?;
    shop.load_orders(ORDERS)?;

    // Unlike a load, an undo requests no check.
    let orders = shop.last_load()?;
    let before = sql_requests()?;
    shop.undo(&orders)?;
    wait_until("the event is checked", || {
        let is_checked = sql_requests()? > before;
        Ok(is_checked.then_some(()).ok_or("no query".to_owned()))
    })?;
    shop.expect_warnings(&["whose order has not arrived (5)"])
}
