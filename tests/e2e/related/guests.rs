//! Orders without a customer count in sales and orders, and never as people.

use anyhow::Result;
use serde_json::{Value, json};
use tagma_proto::pb::insight::v1::SuggestValuesRequest;
use tagma_tests::harness::wait_for_value;

use super::shop::{
    EVENT, ITEMS, ORDER_HEADER, ORDERS, SALES_BY_SKU, Shop, TABLES, expect_text, list,
    metric_totals, tables_with, text,
};
use crate::reads::api::{Api, column};

const GUESTS: &str = "guests: {by: order_id}";

/// Sales of 75 in two orders.
const GUEST_ORDERS: &str = "\
,5,2025-02-12,paid,north,25
,6,2025-03-12,paid,south,50
,7,2025-03-13,closed,south,9
";

const GUEST_ITEMS: &str = "6,5,tea,25\n7,6,pot,45\n8,7,cup,9\n";
const SALES_WITH_GUESTS: &str = "all=250 pot=145 tea=75 cup=20 adjustment=10";

fn start() -> Result<Shop> {
    let shop = Shop::start(&[&tables_with(GUESTS), EVENT])?;
    let loaded = shop.load_orders(&format!("{ORDERS}{GUEST_ORDERS}"))?;
    assert_eq!([&loaded["guests"], &loaded["rejected"]], [3, 0]);
    shop.load_items(&format!("{ITEMS}{GUEST_ITEMS}"))?;
    Ok(shop)
}

#[test]
fn guests_count_in_sales_and_orders_and_results_show_their_share() -> Result<()> {
    let shop = start()?;
    let chart = shop.chart("sales orders buyers", &[])?;
    assert_eq!(metric_totals(&chart, "all")?, "250 5 2");
    assert_eq!(metric_totals(&chart, "guests")?, "75 2 0");
    assert_eq!(shop.sales(&["--split=sku"])?, SALES_WITH_GUESTS);
    let by_buyers = "all=250 new_buyers=175 returning_buyers=0 guests=75";
    assert_eq!(shop.sales(&["--split-buyers"])?, by_buyers);
    let sql = "SELECT count(DISTINCT oneid) AS buyers, sum(amount) AS sales FROM purchase";
    assert_eq!(shop.sql(sql)?, "2 250");
    let sql = "SELECT order_id FROM orders WHERE oneid IS NULL ORDER BY 1";
    assert_eq!(shop.sql(sql)?, "5, 6, 7");

    let customers = shop.chart("sales orders", &["--in=EXISTS (SELECT 1 FROM orders)"])?;
    assert_eq!(metric_totals(&customers, "all")?, "175 3");
    expect_text(&customers["warnings"], "omits the guests")
}

/// The values `before` and `after` of the item with this name.
fn change(items: &Value, name: &str) -> Result<String> {
    let found = list(items)?.iter().filter(|item| item["name"] == name);
    let changes = found.map(|item| format!("{} {}", text(&item["before"]), text(&item["after"])));
    Ok(String::from_iter(changes))
}

#[test]
fn guests_are_in_statuses_plans_and_estimates() -> Result<()> {
    let shop = start()?;
    shop.expect_warnings(&[])?;
    let rows = format!("{ORDER_HEADER},8,2025-03-14,picked_up,north,30\n");
    let file = shop.file("picked.csv", &rows)?;
    shop.run(&format!("load {file} --table=orders --no-duplicate-check"))?;
    shop.expect_warnings(&["picked_up"])?;
    let shown = shop.run("event show purchase")?;
    expect_text(&shown["statuses"], "picked_up")?;
    assert_eq!(
        json!([shown["occurrences"], shown["people"]]),
        json!([5, 2])
    );

    let event = EVENT.replace("[paid]", "[paid, picked_up]");
    let file = shop.file("event.yaml", &event)?;
    let plan = shop.client.ask(&["plan", "-f", &file])?;
    assert_eq!(change(&plan["metrics"], "purchase.sales")?, "250 280");
    assert_eq!(change(&plan["metrics"], "purchase.buyers")?, "2 2");
    shop.apply(&[&event])?;

    let estimate = |table: &str, csv: &str| -> Result<String> {
        let file = shop.file("next.csv", csv)?;
        let planned = shop
            .client
            .ask(&["load", &file, "--table", table, "--dry-run"])?;
        change(&planned["effect"], "sales")
    };
    let orders = ",5,2025-02-12,closed,north,25\nann,9,2025-03-15,paid,north,100\n";
    assert_eq!(
        estimate("orders", &format!("{ORDER_HEADER}{orders}"))?,
        "280 355"
    );
    assert_eq!(
        estimate("items", "item_id,order_id,sku,price\n9,8,tea,30\n")?,
        "280 280"
    );
    Ok(())
}

#[tokio::test]
async fn values_that_only_guests_have_are_suggested_on_request() -> Result<()> {
    let shop = start()?;
    shop.load_orders(",8,2025-03-14,paid,kiosk,30\n")?;
    let api = Api::new(shop.client.endpoint(), None);
    for (table, include_guests, expected) in [
        ("orders", false, "south=2 north=1"),
        ("orders", true, "south=2 north=1 kiosk=0"),
        ("purchase", true, "north=1 south=1 kiosk=0"),
    ] {
        let request = SuggestValuesRequest {
            source: column(table, "store"),
            include_guests,
            ..SuggestValuesRequest::default()
        };
        let values = api.suggest(request).await?.values.into_iter();
        let values = Vec::from_iter(values.map(|one| format!("{}={}", one.value, one.people)));
        assert_eq!(values.join(" "), expected, "{table}");
    }
    Ok(())
}

#[test]
fn a_comparison_ends_with_the_last_order_of_a_guest() -> Result<()> {
    let range = "--by=month --from=2025-03-01 --to=2025-03-31";
    let chart = start()?.run(&format!("events --metric=purchase.sales {range} --compare"))?;
    assert_eq!(chart["coverage"]["to"], "2025-03-12");
    Ok(())
}

#[test]
fn a_guest_is_no_person_until_the_order_names_a_customer() -> Result<()> {
    let shop = start()?;
    shop.apply(&["{tag: spent, aggregate: {table: purchase, function: sum, column: amount}}"])?;
    shop.run("tag run")?;
    let pot_buyers = "EXISTS (SELECT 1 FROM purchase WHERE sku = 'pot')";
    assert_eq!(shop.client.count("TRUE")?, 3);
    assert_eq!(shop.client.count(pot_buyers)?, 1);
    assert_eq!(
        shop.sql("SELECT count(*) AS n, sum(spent) AS sales FROM people")?,
        "3 175"
    );

    shop.load_orders("dan,6,2025-03-12,paid,south,50\n")?;
    assert_eq!(shop.items_of("dan")?, "7");
    assert_eq!(shop.client.count(pot_buyers)?, 2);
    let chart = shop.chart("sales orders buyers", &[])?;
    assert_eq!(metric_totals(&chart, "all")?, "250 5 3");
    assert_eq!(metric_totals(&chart, "guests")?, "25 1 0");
    Ok(())
}

#[test]
fn a_table_rejects_rows_without_a_customer_until_it_keeps_guests() -> Result<()> {
    let shop = Shop::start(&[TABLES, EVENT])?;
    let loaded = shop.load_orders(&format!("{ORDERS}{GUEST_ORDERS}"))?;
    assert_eq!([&loaded["rows"], &loaded["rejected"]], [4, 3]);
    shop.load_items(&format!("{ITEMS}{GUEST_ITEMS}"))?;
    assert_eq!(shop.sales(&["--split=sku"])?, SALES_BY_SKU);
    assert!(shop.chart("sales", &[])?["guests"].is_null());

    shop.apply(&[&tables_with(GUESTS)])?;
    assert_eq!(shop.sales(&["--split=sku"])?, SALES_BY_SKU);
    shop.run("dead-letter replay")?;
    // A replay does not wait for the lines.
    wait_for_value(
        "the lines have joined the guests' orders",
        SALES_WITH_GUESTS,
        || shop.sales(&["--split=sku"]),
    )?;
    assert_eq!(shop.client.count("TRUE")?, 3);
    Ok(())
}
