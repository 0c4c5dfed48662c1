//! A shop with customers, orders, lines, products and categories, in every kind of result.

use anyhow::{Context, Result};
use tagma_proto::{
    channel::connect,
    pb::profile::v1::{
        OccurrenceLine, SummarizePersonRequest, TimelineRequest,
        profile_service_client::ProfileServiceClient,
    },
};

use super::shop::{Shop, expect_text, plain, points};

const DEFINITIONS: &str = "
identifier: member
---
{table: customers, kind: attributes, identifiers: {member: member}, columns: {city: text}}
---
{tag: city, kind: category, source: customers.city}
---
table: orders
kind: keyed
key: [id]
key_scope: table
time: at
identifiers: {member: member}
columns: {id: int, at: timestamp, state: text, total: 'decimal(12,2)'}
---
table: items
key: [order_id, sku]
parent: {table: orders, on: {order_id: id}}
columns: {order_id: int, sku: text, quantity: int, price: 'decimal(12,2)'}
---
{table: products, kind: reference, key: [sku], columns: {sku: text, category_id: int}}
---
{table: categories, kind: reference, key: [id], columns: {id: int, name: text}}
---
business_event: purchase
kind: purchase
sources:
  - table: orders
    status: {value: state, counted: [paid], cancelled: [closed]}
    total: total
    lines:
      table: items
      amount: price * quantity
      lookups:
        - {table: products, on: {sku: sku}}
        - {table: categories, on: {products.category_id: id}}
      properties: {category: categories.name}
";

const CUSTOMERS: &str = "member,city\nann,Oslo\nbob,Rome\ncat,Rome\ndan,Oslo\n";
const PRODUCTS: &str = "sku,category_id\ngreen,1\nblack,1\ncup,2\npot,2\n";
const CATEGORIES: &str = "id,name\n1,tea\n2,tableware\n";

/// Order 1 has 5.50 of shipping, order 3 a discount of 10, and order 5 no lines.
const ORDERS: &str = "member,id,at,state,total
ann,1,2025-01-10T10:00:00Z,paid,35.50
ann,2,2025-02-10T10:00:00Z,paid,600.00
bob,3,2025-02-11T10:00:00Z,paid,90.00
cat,4,2025-03-01T10:00:00Z,closed,900.00
dan,5,2025-03-02T10:00:00Z,paid,12.00
";

const ITEMS: &str = "order_id,sku,quantity,price
1,green,2,5.00
1,cup,1,20.00
2,pot,1,300.00
2,cup,15,20.00
3,black,10,8.00
3,unlisted,1,20.00
4,black,100,9.00
";

const SALES: &str = "all=737.5 tableware=620 tea=90 no_match=20 adjustment=7.5";

/// The lines are loaded before their orders.
fn start() -> Result<Shop> {
    let shop = Shop::start(&[DEFINITIONS])?;
    shop.load("items", ITEMS)?;
    shop.load("orders", ORDERS)?;
    shop.load("products", PRODUCTS)?;
    shop.load("categories", CATEGORIES)?;
    shop.load("customers", CUSTOMERS)?;
    Ok(shop)
}

#[test]
fn a_shop_in_five_tables_has_the_right_sales() -> Result<()> {
    let shop = start()?;
    assert_eq!(
        shop.totals("sales orders buyers repeat_buyers")?,
        "737.5 4 3 1"
    );
    assert_eq!(points(&shop.chart("sales", &[])?["all"])?, "35.5 690 12");
    assert_eq!(shop.sales(&["--split=category"])?, SALES);
    shop.run("tag run")?;
    assert_eq!(
        shop.sales(&["--split-tag=city"])?,
        "all=737.5 Oslo=647.5 Rome=90"
    );
    shop.expect_warnings(&[])?;

    let by_category = "SELECT category, sum(amount) AS sales FROM purchase \
                       WHERE category IS NOT NULL GROUP BY category ORDER BY 2";
    assert_eq!(shop.sql(by_category)?, "tea 90, tableware 620");
    let adjustments =
        "SELECT occurrence, amount AS sales FROM purchase WHERE is_adjustment ORDER BY 1";
    assert_eq!(shop.sql(adjustments)?, "1 5.5, 3 -10, 5 12");
    let orders = "SELECT occurrence, amount AS sales FROM purchase_occurrences ORDER BY 1";
    assert_eq!(shop.sql(orders)?, "1 35.5, 2 600, 3 90, 5 12");
    Ok(())
}

#[test]
fn audiences_test_lines_and_whole_orders() -> Result<()> {
    let shop = start()?;
    let having = |condition: &str| format!("EXISTS (SELECT 1 FROM purchase WHERE {condition})");
    for (condition, people) in [
        ("category = 'tea'", 2),
        ("order_amount > 500", 1),
        // Ann's large order has no tea.
        ("order_amount > 500 AND category = 'tea'", 0),
        ("order_amount = 90 AND category = 'tea'", 1),
        ("order_amount = 12", 1),
    ] {
        assert_eq!(
            shop.client.count(&having(condition))?,
            people,
            "{condition}"
        );
    }
    let large_lines = shop.client.ask(&["count", &having("amount > 500")])?;
    assert_eq!(large_lines["count"], 0);
    expect_text(&large_lines["warnings"], "use `order_amount`")?;
    // The table itself also has the lines of cancelled orders.
    let black_tea = "EXISTS (SELECT 1 FROM items WHERE sku = 'black')";
    assert_eq!(shop.client.count(black_tea)?, 2);
    Ok(())
}

fn describe(line: &OccurrenceLine) -> String {
    let mut properties = line.properties.iter();
    let is_adjustment = properties.any(|property| property.column == "is_adjustment");
    let label = if is_adjustment { "adjustment " } else { "" };
    format!("{label}{}", plain(&line.amount))
}

#[tokio::test(flavor = "multi_thread")]
async fn the_customer_page_shows_each_order_once_with_its_lines() -> Result<()> {
    let shop = start()?;
    let mut profiles = ProfileServiceClient::new(connect(shop.client.endpoint())?);
    let request = SummarizePersonRequest {
        person: "member:ann".to_owned(),
        at: None,
    };
    let mut response = profiles.summarize_person(request).await?.into_inner();
    let summary = response.events.pop().context("no event")?;
    assert_eq!(summary.occurrences, 2);
    assert_eq!(plain(&summary.amount), "635.5");
    let favourites = summary.favourites.iter();
    let favourites = favourites.map(|one| format!("{}={}", one.value, plain(&one.net_amount)));
    assert_eq!(Vec::from_iter(favourites), ["tableware=620", "tea=10"]);

    let request = TimelineRequest {
        person: "member:ann".to_owned(),
        occurrences: true,
        ..TimelineRequest::default()
    };
    let mut orders = Vec::new();
    for entry in profiles.timeline(request).await?.into_inner().entries {
        let order = entry
            .occurrence
            .context("a row is shown beside its order")?;
        let mut lines = Vec::from_iter(order.lines.iter().map(describe));
        lines.sort();
        orders.push(format!(
            "{}={}: {}",
            order.key,
            plain(&order.amount),
            lines.join(", ")
        ));
    }
    assert_eq!(
        orders,
        ["2=600: 300, 300", "1=35.5: 10, 20, adjustment 5.5"]
    );
    Ok(())
}

#[test]
fn placed_and_waiting_lines_survive_a_kill() -> Result<()> {
    let mut shop = start()?;
    shop.load("items", "order_id,sku,quantity,price\n6,green,1,5.00\n")?;
    shop.server.process().kill()?;
    shop.server.restart()?;
    assert_eq!(shop.sales(&["--split=category"])?, SALES);

    // A line finds an order from before the kill, and an order finds the waiting line.
    shop.load("items", "order_id,sku,quantity,price\n5,cup,1,12.00\n")?;
    shop.load(
        "orders",
        "member,id,at,state,total\neve,6,2025-03-03T10:00:00Z,paid,5.00\n",
    )?;
    let sales = "all=742.5 tableware=632 tea=95 no_match=20 adjustment=-4.5";
    assert_eq!(shop.sales(&["--split=category"])?, sales);
    Ok(())
}
