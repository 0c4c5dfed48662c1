//! A MariaDB database in the shape of macrozheng/mall, which has no foreign keys, and a PostgreSQL
//! database that declares them.

use std::{fmt::Write, fs};

use anyhow::{Context, Result};
use tagma_tests::harness::{Server, binary};

use super::{Totals, check_later_purchase, check_purchase, import, is_skipped, table, table_count};
use crate::databases::{MariaDb, Postgres};
use crate::python::environment::{NEEDS, Python};

/// Members 1 to 8 have the orders 1 to 24, of 180.00 each. Every third order is closed.
const MALL: &str = "
CREATE TABLE ums_member (id BIGINT PRIMARY KEY, username VARCHAR(64), password VARCHAR(64),
  nickname VARCHAR(64), phone VARCHAR(64), city VARCHAR(64), create_time DATETIME);
INSERT INTO ums_member SELECT seq, concat('user', seq), concat('hash', seq), concat('nick', seq),
  19900000000 + seq, '上海', '2025-01-01 10:00:00' FROM seq_1_to_10;
CREATE TABLE ums_admin (id BIGINT PRIMARY KEY, username VARCHAR(64), password VARCHAR(64),
  email VARCHAR(100), create_time DATETIME);
INSERT INTO ums_admin SELECT seq, concat('admin', seq), concat('hash', seq),
  concat('admin', seq, '@example.com'), '2025-01-01 10:00:00' FROM seq_1_to_3;
CREATE TABLE pms_product (id BIGINT PRIMARY KEY, name VARCHAR(64), price DECIMAL(10,2));
INSERT INTO pms_product SELECT seq, concat('product ', seq), 100 FROM seq_1_to_5;
CREATE TABLE oms_order (id BIGINT PRIMARY KEY, member_id BIGINT, order_sn VARCHAR(64),
  create_time DATETIME, total_amount DECIMAL(10,2), pay_amount DECIMAL(10,2),
  status INT COMMENT '订单状态：0->待付款；1->待发货；2->已发货；3->已完成；4->已关闭；5->无效订单',
  receiver_phone VARCHAR(32));
INSERT INTO oms_order SELECT seq, seq % 8 + 1, concat('SN', 1000 + seq),
  TIMESTAMP '2026-01-01 10:00:00' + INTERVAL seq DAY, 200, 180, if(seq % 3 = 0, 4, 3),
  '19900009999' FROM seq_1_to_24;
CREATE TABLE oms_order_item (id BIGINT PRIMARY KEY, order_id BIGINT, product_id BIGINT,
  product_price DECIMAL(10,2), product_quantity INT);
INSERT INTO oms_order_item SELECT seq, (seq + 1) DIV 2, seq % 5 + 1, 100, 1 FROM seq_1_to_48;
";

/// Customers 1 to 8 have the orders 1 to 24, of 180.50 each. Every third order is cancelled.
const POSTGRES_SHOP: &str = r#"
CREATE TABLE customers (customer_id int PRIMARY KEY, name text, email text, password text,
  photo bytea);
INSERT INTO customers SELECT n, 'Name ' || n, 'c' || n || '@example.com', 'hash' || n, '\x00ff'
  FROM generate_series(1, 10) AS n;
CREATE TABLE products (product_id int PRIMARY KEY, name text, category text);
INSERT INTO products VALUES (1, 'Dark roast', 'coffee'), (2, 'Oolong', 'tea');
CREATE TABLE orders (order_id int PRIMARY KEY, customer_id int REFERENCES customers,
  ordered_at timestamptz, status text, order_total numeric(10,2));
INSERT INTO orders SELECT n, n % 8 + 1, timestamptz '2026-01-01 10:00+00' + n * interval '1 day',
  CASE WHEN n % 3 = 0 THEN 'cancelled' ELSE 'paid' END, 180.50 FROM generate_series(1, 24) AS n;
CREATE TABLE "Order Items" (order_id int REFERENCES orders, product_id int REFERENCES products,
  quantity int, price numeric(10,2), PRIMARY KEY (order_id, product_id));
INSERT INTO "Order Items" SELECT order_id, product_id, 1, 90.25 FROM orders, products;
"#;

const POSTGRES_NEXT_ORDER: &str = r#"
INSERT INTO orders VALUES (25, 9, '2026-02-01 10:00+00', 'paid', 90.25);
INSERT INTO "Order Items" VALUES (25, 2, 1, 90.25);
"#;

#[allow(clippy::print_stdout, reason = "the test runner looks for this line")]
fn start_mall() -> Result<Option<(MariaDb, Server)>> {
    let Some(database) = MariaDb::start()? else {
        println!("skipped: needs {}", MariaDb::NEEDS);
        return Ok(None);
    };
    database.run(MALL)?;
    let server = Server::start_with(&["--channel-hosts=127.0.0.1"])?;
    Ok(Some((database, server)))
}

#[test]
fn mall_gets_connectors_that_read_neither_staff_nor_passwords() -> Result<()> {
    let Some((database, server)) = start_mall()? else {
        return Ok(());
    };
    let report = import(&server, &database.url())?;
    let totals = Totals {
        orders: 16,
        buyers: 8,
        sales_cents: 16 * 18_000,
    };
    check_purchase(&report, &totals)?;
    assert_eq!(report["people"], 10, "{report}");
    assert_eq!(table(&report, "oms_order_item")?["parent"], "oms_order");
    assert!(is_skipped(&report, "ums_admin"), "{report}");

    let connector = server.client().ask(&["connector", "show", "ums_member"])?;
    let settings = &connector["document"]["database"];
    assert_eq!(settings["password"], "stored");
    assert_eq!(
        settings["url"],
        format!("mysql://shop@{}/shop", database.address())
    );
    let query = settings["query"].as_str().context("no query")?;
    assert!(
        !query.contains("password") && !query.contains('*'),
        "{query}"
    );
    Ok(())
}

#[test]
fn the_commands_of_the_guide_import_a_database() -> Result<()> {
    let database = or_skip!(Postgres::start()?, Postgres::NEEDS);
    let python = or_skip!(Python::prepare()?, NEEDS);
    database.run(POSTGRES_SHOP)?;
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/e2e/reference/guides.py");
    let program = binary()?.to_string_lossy().into_owned();
    python.run(&[script, &program, "--database", &database.url()])?;
    Ok(())
}

#[test]
fn a_hundred_tables_are_proposed_from_samples() -> Result<()> {
    let Some((database, server)) = start_mall()? else {
        return Ok(());
    };
    let mut statements = String::new();
    for number in 0..95 {
        let count = if number == 0 { 50_000 } else { 10 };
        writeln!(
            statements,
            "CREATE TABLE job_log_{number} (id INT PRIMARY KEY) ENGINE=MEMORY \
             SELECT seq AS id FROM seq_1_to_{count};"
        )?;
    }
    database.run(&statements)?;
    let project = server.folder().join("project");
    let out = format!("--out={}", project.display());
    server.client().ask(&["import", &database.url(), &out])?;

    let status = database.run("SHOW GLOBAL STATUS LIKE 'Rows_sent'")?;
    let sent: u64 = status
        .split_whitespace()
        .last()
        .context("no count")?
        .parse()?;
    assert!(sent < 10_000, "{sent} rows were read");
    let connectors = fs::read_to_string(project.join("connectors.yaml"))?;
    assert!(connectors.contains("oms_order_item"), "{connectors}");
    assert!(!connectors.contains("secret"), "{connectors}");
    assert_eq!(table_count(&server)?, 0);
    Ok(())
}

#[test]
fn postgres_is_imported_after_a_rollback_and_a_second_run_reads_new_rows() -> Result<()> {
    let database = or_skip!(Postgres::start()?, Postgres::NEEDS);
    database.run(POSTGRES_SHOP)?;
    let server = Server::start_with(&["--channel-hosts=127.0.0.1"])?;
    let client = server.client();
    let url = database.url();
    let connector_count = || -> Result<usize> {
        let listed = client.ask(&["connector", "list"])?;
        Ok(listed["connectors"].as_array().context("no list")?.len())
    };

    let rejected = client.refused(&["import", &url, "--yes", "--answer=orders.time=colour"])?;
    for part in ["orders.time", "nothing was imported"] {
        assert!(rejected.message.contains(part), "{rejected:?}");
    }
    assert_eq!(table_count(&server)?, 0);
    assert_eq!(connector_count()?, 0);
    assert_eq!(client.count("TRUE")?, 0);

    // The rollback has deleted the identifier types, so this must declare them again.
    let first = import(&server, &url)?;
    let totals = Totals {
        orders: 16,
        buyers: 8,
        sales_cents: 16 * 18_050,
    };
    check_purchase(&first, &totals)?;
    assert_eq!(first["people"], 10, "{first}");
    assert_eq!(table(&first, "order_items")?["parent"], "orders");
    let connector = client.ask(&["connector", "show", "customers"])?;
    assert_eq!(
        connector["document"]["database"]["query"],
        r#"SELECT "customer_id", "name", "email" FROM "customers""#
    );

    database.run(POSTGRES_NEXT_ORDER)?;
    let totals = Totals {
        orders: 17,
        buyers: 9,
        sales_cents: 16 * 18_050 + 9_025,
    };
    let second = client.ask(&["import", &url, "--yes", "--answer=orders.cents=yes"])?;
    check_later_purchase(&server, &second, &totals)?;
    assert_eq!(connector_count()?, 4);
    let warnings = second["warnings"].to_string();
    assert!(warnings.contains("tagma event show purchase"), "{warnings}");
    // The figures are those of this import, and not of the connectors' lifetime.
    assert_eq!(table(&second, "customers")?["effect"][0]["after"], "0");
    assert_eq!(table(&second, "orders")?["effect"][0]["after"], "1");
    Ok(())
}

#[test]
fn an_import_waits_for_recent_rows_and_fails_if_none_can_be_read() -> Result<()> {
    let database = or_skip!(Postgres::start()?, Postgres::NEEDS);
    database.run(POSTGRES_SHOP)?;
    database.run("ALTER TABLE orders ADD updated_at timestamptz DEFAULT now() + interval '1 h'")?;
    let server = Server::start_with(&["--channel-hosts=127.0.0.1"])?;
    let url = database.url();
    let rejected = server.client().refused(&["import", &url, "--yes"])?;
    for part in ["`orders` has rows", "nothing was imported"] {
        assert!(rejected.message.contains(part), "{rejected:?}");
    }
    assert_eq!(table_count(&server)?, 0);

    database.run("UPDATE orders SET updated_at = now()")?;
    let totals = Totals {
        orders: 16,
        buyers: 8,
        sales_cents: 16 * 18_050,
    };
    check_purchase(&import(&server, &url)?, &totals)
}
