//! Purchases that are proposed for common exports have the totals that their rows add up to.

use std::fs;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_tests::harness::{Server, words};

const EXPORTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures/shop-exports");

fn run(server: &Server, command: &str) -> Result<Value> {
    server.client().run(command)
}

fn rejected(server: &Server, command: &str) -> Result<String> {
    Ok(server.client().refused(&words(command))?.message)
}

/// Runs a command whose last argument is a file with this name and text.
fn run_on(server: &Server, command: &str, name: &str, text: &str) -> Result<Value> {
    let path = server.file(name, text)?;
    server
        .client()
        .ask(&Vec::from_iter(command.split(' ').chain([path.as_str()])))
}

fn create(server: &Server, table: &str, flags: &str) -> Result<Value> {
    let csv = fs::read_to_string(format!("{EXPORTS}/{table}.csv"))?;
    run_on(
        server,
        &format!("load --table {table} {flags} --create"),
        "first.csv",
        &csv,
    )
}

fn totals(preview: &Value) -> Value {
    let keys = ["occurrences", "people", "amount", "net_amount"];
    Value::from_iter(keys.map(|key| preview[key].clone()))
}

#[test]
fn common_exports_get_the_right_totals() -> Result<()> {
    let server = Server::start()?;
    for (table, id, time, expected) in [
        (
            "taobao",
            "买家会员名",
            "订单创建时间",
            json!([2, 2, "176.00", "176.00"]),
        ),
        (
            "shopify",
            "email",
            "created_at",
            json!([2, 2, "100.00", "80.00"]),
        ),
        (
            "woocommerce",
            "email",
            "order_date",
            json!([2, 2, "88.00", "78.00"]),
        ),
        ("till", "card", "sold_at", json!([3, 2, "19.00", "16.00"])),
        (
            "log",
            "uid",
            "at --event event",
            json!([1, 1, "100.00", "70.00"]),
        ),
    ] {
        create(&server, table, &format!("--id {id} --time {time}"))?;
        let proposed = run(&server, &format!("event propose {table}"))?;
        assert_eq!(totals(&proposed), expected, "{proposed}");
    }
    let message = rejected(&server, "event propose log --confirm")?;
    assert!(message.contains("log.event=pay"), "{message}");
    assert_eq!(run(&server, "event list")?["events"], json!([]));
    let saved = run(
        &server,
        "event propose log --confirm --answer log.event=order",
    )?;
    assert_eq!(totals(&saved), json!([2, 2, "170.00", "140.00"]));
    Ok(())
}

/// The total is on every line. Order 1 has a refund on its second line, order 2 another currency,
/// order 3 is cancelled although paid, and the second line of order 4 has an outdated total.
#[test]
fn irregular_orders_do_not_inflate_the_totals() -> Result<()> {
    let server = Server::start()?;
    create(&server, "irregular", "--id buyer --time at")?;
    let proposed = run(&server, "event propose irregular")?;
    assert_eq!(totals(&proposed), json!([3, 3, null, null]));
    let warnings = proposed["warnings"].to_string();
    for part in ["different currencies", "products are omitted"] {
        assert!(warnings.contains(part), "{warnings}");
    }
    run(&server, "event propose irregular --save")?;
    let sql = "SELECT currency, CAST(sum(amount) AS BIGINT) AS paid, \
               CAST(sum(net_amount) AS BIGINT) AS net FROM purchase GROUP BY 1 ORDER BY 1";
    let expected = json!([
        {"currency": "EUR", "paid": 20, "net": 20},
        {"currency": "USD", "paid": 103, "net": 73},
    ]);
    assert_eq!(server.client().ask(&["sql", sql])?["rows"], expected);
    Ok(())
}

const RELATED_TABLES: &str = "
identifier: member
---
table: orders
kind: keyed
key: [order_id]
key_scope: table
time: at
identifiers: {member: member}
columns: {order_id: int, at: date}
---
table: details
key: [order_id, product_id]
parent: {table: orders, on: {order_id: order_id}}
columns:
  order_id: int
  product_id: int
  unit_price: 'decimal(9,2)'
  quantity: int
  discount: 'decimal(3,2)'
---
{table: products, kind: reference, key: [product_id], columns: {product_id: int, category_id: int}}
---
table: categories
kind: reference
key: [category_id]
columns: {category_id: int, category_name: text}
";

#[test]
fn related_tables_get_discounted_lines_with_categories() -> Result<()> {
    let server = Server::start()?;
    run_on(&server, "apply -f", "tables.yaml", RELATED_TABLES)?;
    for (table, csv) in [
        (
            "orders",
            "order_id,member,at\n1,a,2026-03-01\n2,b,2026-03-02\n",
        ),
        (
            "details",
            "order_id,product_id,unit_price,quantity,discount\n\
             1,1,10.00,3,0.00\n1,2,20.00,2,0.25\n2,1,10.00,1,0.00\n",
        ),
        ("products", "product_id,category_id\n1,7\n2,8\n"),
        ("categories", "category_id,category_name\n7,tea\n8,cups\n"),
    ] {
        run_on(&server, &format!("load --table {table}"), "rows.csv", csv)?;
    }
    let proposed = run(&server, "event propose --confirm")?;
    assert_eq!(proposed["occurrences"], 2, "{proposed}");
    let amount = proposed["amount"].as_str().context("no amount")?;
    assert_eq!(amount.trim_end_matches('0'), "70.", "{proposed}");
    let cups = "(SELECT sum(amount) FROM purchase WHERE category_name = 'cups') = 30";
    assert_eq!(server.client().count(cups)?, 1);
    Ok(())
}

#[test]
fn an_order_event_that_arrives_again_counts_once() -> Result<()> {
    let server = Server::start()?;
    let csv = |day| format!("uid,at,event,order_id,total\na,{day},Order Completed,W1,50.25\n");
    let create = "load --table log --create --id uid --time at --event event";
    run_on(&server, create, "first.csv", &csv("2026-06-01 10:00:00"))?;
    run(&server, "event propose --confirm")?;
    let again = csv("2026-06-02 08:00:00");
    run_on(&server, "load --table log", "second.csv", &again)?;
    let spent = "(SELECT sum(net_amount) FROM purchase) = 50.25";
    assert_eq!(server.client().count(spent)?, 1);
    Ok(())
}

const CURRENCY_TAGS: &str = "
{tag: spent, kind: 'decimal(18,2)', refresh: manual,
  sql: 'SELECT oneid, sum(amount) AS value FROM purchase GROUP BY oneid'}
---
{tag: dollars, kind: 'decimal(18,2)', refresh: manual,
  sql: \"SELECT oneid, sum(amount) AS value FROM purchase WHERE currency = 'USD' GROUP BY oneid\"}
---
{tag: is_large, kind: bool, refresh: manual,
  rules: [{when: '(SELECT sum(amount) FROM purchase) > 100', value: true}]}
";

#[test]
fn totals_across_currencies_are_rejected() -> Result<()> {
    let server = Server::start()?;
    let csv = |row: &str| format!("buyer,at,order_no,paid,currency\na,2026-03-01 10:00:00,{row}\n");
    let load = "load --table orders";
    let first = format!("{load} --id buyer --time at --create --kind keyed --key order_no");
    run_on(&server, &first, "first.csv", &csv("o1,10.00,USD"))?;
    run_on(&server, load, "case.csv", &csv("o0,0.00,usd"))?;
    run(&server, "event propose --confirm")?;
    run_on(&server, "apply -f", "tags.yaml", CURRENCY_TAGS)?;
    let client = server.client();
    for (row, is_mixed) in [
        ("o2,20.00,USD", false),
        ("o3,3000.00,JPY", true),
        ("o3,19.00,USD", false),
    ] {
        let loaded = run_on(&server, load, &format!("{row}.csv"), &csv(row))?;
        assert_eq!(loaded["effect"].to_string().contains("sales"), !is_mixed);
        run(&server, "events --metric purchase.orders")?;
        run(&server, "tag run dollars")?;
        for tag in ["spent", "is_large"] {
            assert_eq!(run(&server, &format!("tag run {tag}")).is_err(), is_mixed);
        }
        let dollars = "(SELECT sum(amount) FROM purchase WHERE currency = 'USD') BETWEEN 30 AND 49";
        assert_eq!(client.count(dollars)?, 1);
        let split = "events --metric purchase.sales --split currency --from 2026-03-01 \
                     --to 2026-03-01";
        let split = run(&server, split)?;
        let total = |series: &Value| series["current"]["total"]["value"].clone();
        assert_eq!(total(&split["all"]).is_null(), is_mixed);
        assert!(total(&split["groups"][0]).is_string(), "{split}");
        let listed = "sum(amount) FROM purchase WHERE currency IN ('USD', 'JPY')";
        let having = "SELECT oneid FROM purchase GROUP BY oneid HAVING sum(amount) > 1";
        let renamed = "SELECT sum(a) FROM (SELECT amount AS a FROM purchase)";
        for command in [
            &["events", "--metric", "purchase.sales"][..],
            &["count", "(SELECT metric(purchase.sales) FROM purchase) > 1"],
            &["count", &format!("(SELECT {listed}) > 1")],
            &["sql", &format!("SELECT {listed}")],
            &["sql", "SELECT metric(purchase.sales) FROM purchase"],
            &["sql", having],
            &["sql", renamed],
            &["sql", "SELECT sum(amount), max(currency) FROM purchase"],
        ] {
            if is_mixed {
                client.fails_with(command, "select one `currency`")?;
            } else {
                client.ask(command)?;
            }
        }
    }
    Ok(())
}

#[test]
fn a_first_load_prints_the_proposal_and_saves_nothing() -> Result<()> {
    let server = Server::start()?;
    let output = std::process::Command::new(tagma_tests::harness::binary()?)
        .args("load --table shop --create --id 会员卡号 --time 下单时间 --endpoint".split(' '))
        .args([
            server.client().endpoint(),
            &format!("{EXPORTS}/pet_shop.csv"),
        ])
        .output()?;
    let notes = String::from_utf8_lossy(&output.stderr);
    for part in ["已关闭", "335.00 paid", "event propose shop --confirm"] {
        assert!(notes.contains(part), "{notes}");
    }
    assert_eq!(run(&server, "event list")?["events"], json!([]));
    Ok(())
}

#[test]
fn a_purchase_is_confirmed_linked_classified_adopted_and_deleted() -> Result<()> {
    let server = Server::start()?;
    create(&server, "pet_shop", "--id 会员卡号 --time 下单时间")?;
    let saved = run(&server, "event propose --save")?;
    assert_eq!(totals(&saved), json!([3, 2, "335.00", "235.00"]));
    assert_eq!(saved["event"]["confirmed"], false);
    run(&server, "event confirm purchase")?;
    assert_eq!(run(&server, "event list")?["events"][0]["confirmed"], true);

    create(&server, "products", "--kind reference --key 商品编码")?;
    let linked = run(&server, "event propose products --save")?;
    assert_eq!(totals(&linked), totals(&saved));
    assert!(linked["warnings"].to_string().contains("no match"));
    let cat_food = "EXISTS (SELECT 1 FROM purchase WHERE 品类 = '猫粮')";
    assert_eq!(server.client().count(cat_food)?, 1);

    let tag = "{tag: spent, aggregate: {table: pet_shop, function: sum, column: 实付金额, \
               where: \"订单状态 <> '已关闭'\"}}";
    run_on(&server, "apply -f", "tag.yaml", tag)?;
    let mut csv = "会员卡号,下单时间,订单号,订单状态,实付金额\n".to_owned();
    for order in 0..10 {
        csv += &format!("P4,2026-04-01 10:00:00,F{order},已自提,10.00\n");
    }
    let held = run_on(&server, "load --table pet_shop", "second.csv", &csv);
    let held = format!("{:#?}", held.err());
    assert!(held.contains("no class for the status '已自提'"), "{held}");
    assert_eq!(
        totals(&run(&server, "event show purchase")?),
        totals(&saved)
    );
    run(&server, "event classify purchase --counted 已自提")?;
    run_on(&server, "load --table pet_shop", "second.csv", &csv)?;
    assert_eq!(
        totals(&run(&server, "event show purchase")?),
        json!([13, 3, "435.00", "335.00"])
    );

    let view = "{view: sales, events: {rows: EXISTS (SELECT 1 FROM pet_shop), measure: sum, \
                column: 实付金额}}";
    run_on(&server, "apply -f", "view.yaml", view)?;
    let converted = run(&server, "event convert purchase")?;
    let view = converted["conversions"][1]["yaml"]
        .as_str()
        .context("no view")?;
    assert!(
        view.contains("FROM purchase") && view.contains("column: amount"),
        "{view}"
    );
    run_on(&server, "plan -f", "view.yaml", view)?;
    let yaml = converted["conversions"][0]["yaml"].as_str();
    run_on(
        &server,
        "apply -f",
        "tag.yaml",
        yaml.context("no conversion")?,
    )?;
    run(&server, "tag run")?;
    assert_eq!(
        server.client().count("spent = 5")?,
        1,
        "without P2's refunded order"
    );

    run_on(
        &server,
        "apply -f",
        "metric.yaml",
        "{metric: units, of: purchase, sum: 数量}",
    )?;
    assert!(run(&server, "get metric")?.to_string().contains("units"));
    run(&server, "delete metric units")?;
    assert!(rejected(&server, "delete event purchase")?.contains("spent"));
    run(&server, "tag delete spent")?;
    run(&server, "delete event purchase")?;
    assert_eq!(run(&server, "get metric")?["metrics"], json!([]));
    Ok(())
}
