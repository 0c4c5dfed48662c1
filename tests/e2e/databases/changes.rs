//! Connectors to sources whose rows come late, change, move and disappear.

use anyhow::{Result, ensure};
use serde_json::Value;

use super::{loader::Loader, shop::Shop};

const SOURCE: &str = "CREATE TABLE orders (id INT, customer VARCHAR(9), amount INT, at DATETIME);
    INSERT INTO orders VALUES (10, 'ann', 1, '2025-01-01 10:00:00'), (20, 'bob', 2, NULL),
    (30, 'ann', 3, '2025-01-01 12:00:00'), (40, NULL, 4, '2025-01-01 12:00:00')";

const TABLE: &str = "identifier: customer\n---\ntable: orders\nidentifiers: {customer: customer}\n\
                     columns: {id: int, amount: int, at: timestamp}\n";
const KEYED: &str = "kind: keyed\nkey: [id]\nkey_scope: table\nversion: at\n";

const COMPARE: [&str; 4] = ["connector", "run", "orders", "--compare"];

/// Runs the connector, and checks each `ID:AMOUNT` of the table and the rows written so far.
fn check(shop: &Shop<'_>, flags: &[&str], expected: &str, written: u64) -> Result<Value> {
    let status = shop.run(&[&["orders"], flags].concat())?;
    let found = shop.lines("SELECT concat(id, ':', amount) AS line FROM orders")?;
    ensure!(found.join(" ") == expected, "{found:?}, not {expected}");
    ensure!(status["rows"] == written, "not {written} rows: {status}");
    Ok(status)
}

fn warns(status: &Value, expected: &str) -> Result<()> {
    let warnings = status["warnings"].to_string();
    ensure!(warnings.contains(expected), "{expected}: {warnings}");
    Ok(())
}

#[test]
fn a_keyed_table_gets_every_change_once() -> Result<()> {
    Shop::with_each_database(&|shop| {
        shop.execute(SOURCE)?;
        let apply = |shop: &Shop<'_>, settings: &str| {
            let connector = shop.connector("orders", &format!("cursor: at, {settings}"));
            shop.apply(&format!("{TABLE}{KEYED}{connector}")).map(drop)
        };
        apply(shop, "query: orders")?;
        check(shop, &[], "10:1 20:2 30:3", 3)?;
        check_rereads(shop)?;
        check_comparisons(shop)?;

        // A wrong query deletes nothing, and a corrected one reads from the start.
        apply(
            shop,
            "query: 'SELECT * FROM orders WHERE id < 0', missing: delete",
        )?;
        shop.client
            .fails_with(&COMPARE, "unusual share of the table's 4 rows")?;
        shop.server.restart()?;
        let status = check(shop, &[], "10:9 20:7 31:5 50:8", 12)?;
        assert_eq!(status["held_deletions"], 4);
        shop.run(&["orders", "--compare", "--allow-deletions"])?;
        assert_eq!(check(shop, &[], "", 16)?["held_deletions"], 0);
        apply(shop, "query: orders, exclude: [extra]")?;
        check(shop, &[], "10:9 20:7 31:5 50:8", 20)?;

        let reset = ["connector", "reset", "orders", "--position"];
        shop.client
            .refused(&[&reset[..], &["2025-13-45"]].concat())?;
        shop.client
            .ask(&[&reset[..], &["2025-01-01 11:00:00"]].concat())?;
        check(shop, &[], "10:9 20:7 31:5 50:8", 21)?;
        shop.client.ask(&reset[..3])?;
        check(shop, &[], "10:9 20:7 31:5 50:8", 24)?;

        shop.execute("DELETE FROM orders WHERE id = 10")?;
        apply(shop, "query: orders, missing: keep")?;
        check(shop, &["--compare"], "10:9 20:7 31:5 50:8", 24)?;
        apply(
            shop,
            "query: orders, compare: '* * * * * *', missing: delete",
        )?;
        tagma_tests::harness::wait_until("a scheduled comparison deletes the row", || {
            let found = shop.lines("SELECT concat(id, '') AS line FROM orders")?;
            Ok((found == ["20", "31", "50"])
                .then_some(())
                .ok_or(found.join(" ")))
        })
    })
}

/// Late rows and rows without a cursor value arrive, and are not written again.
fn check_rereads(shop: &mut Shop<'_>) -> Result<()> {
    shop.execute(
        "INSERT INTO orders VALUES (31, 'bob', 5, '2025-01-01 11:30:00');
         UPDATE orders SET amount = 6 WHERE id = 20",
    )?;
    check(shop, &[], "10:1 20:6 30:3 31:5", 5)?;
    check(shop, &[], "10:1 20:6 30:3 31:5", 5)?;
    shop.execute("UPDATE orders SET amount = 7 WHERE id = 20; ALTER TABLE orders ADD extra INT")?;
    shop.server.restart()?;
    let status = check(shop, &[], "10:1 20:7 30:3 31:5", 6)?;
    assert_eq!(status["rejected"], 1, "order 40 is one dead letter");
    warns(&status, "columns `extra` are not loaded")
}

fn check_comparisons(shop: &Shop<'_>) -> Result<()> {
    shop.execute(
        "UPDATE orders SET amount = 9, customer = 'bob', at = '2024-01-01' WHERE id = 10;
         DELETE FROM orders WHERE id = 30;
         INSERT INTO orders VALUES (50, 'ann', 8, '2020-01-01', 0)",
    )?;
    check(shop, &[], "10:1 20:7 30:3 31:5", 6)?;
    // Order 10 has an older version now, so it is deleted and written.
    let status = check(shop, &["--compare"], "10:9 20:7 31:5 50:8", 10)?;
    warns(&status, "1 rows of the source are not in the table")?;
    check(shop, &["--compare"], "10:9 20:7 31:5 50:8", 10)?;
    assert_eq!(shop.client.count("(SELECT count(*) FROM orders) = 3")?, 1);

    // Rows of another writer are not deleted without a decision.
    let file = shop.file("other.csv", "id,customer,amount,at\n60,cat,1,2025-01-01\n")?;
    shop.client.ask(&["load", &file, "--table", "orders"])?;
    shop.client.fails_with(&COMPARE, "other writers")?;
    let id = shop.client.ask(&["load", "list"])?["loads"][0]["id"].to_string();
    shop.client.ask(&["load", "undo", &id])?;
    shop.execute("UPDATE orders SET customer = NULL WHERE id = 50")?;
    check(shop, &["--compare"], "10:9 20:7 31:5", 11)?;
    shop.execute("UPDATE orders SET customer = 'ann' WHERE id = 50")?;
    check(shop, &["--compare"], "10:9 20:7 31:5 50:8", 12).map(drop)
}

#[test]
fn a_comparison_does_not_miss_or_repeat_erased_and_expired_rows() -> Result<()> {
    Shop::with_each_database(&|shop| {
        let day = |days| (chrono::Utc::now() + chrono::Duration::days(days)).format("'%F'");
        let (old, recent, future) = (day(-400), day(-5), day(9));
        shop.execute(&format!(
            "CREATE TABLE orders (id INT, customer VARCHAR(9), amount INT, at DATETIME);
             INSERT INTO orders VALUES (10, 'ann', 1, {recent}), (11, 'ann', 2, {future}),
             (20, 'bob', 3, {old}), (21, 'bob', 4, {recent}), (22, 'bob', 5, {recent})"
        ))?;
        let connector = shop.connector("orders", "cursor: id, query: orders, missing: delete");
        let keyed = "kind: keyed\nkey: [id]\nkey_scope: table\ntime: at\n";
        shop.apply(&format!("{TABLE}{keyed}{connector}"))?;
        check(shop, &[], "10:1 11:2 20:3 21:4 22:5", 5)?;
        let client = &shop.client;
        client.ask(&["privacy", "erase", "customer:ann", "--yes"])?;
        client.ask(&["max-age", "table", "orders", "90d", "--yes"])?;
        let compare = |expected, written, suppressed: u64| {
            let status = check(shop, &["--compare"], expected, written)?;
            let dropped = status["suppressed"].as_u64().unwrap_or_default();
            let is_quiet = status["held_deletions"] == 0 && dropped == suppressed;
            ensure!(is_quiet, "not {suppressed} dropped rows: {status}");
            Ok(())
        };
        compare("21:4 22:5", 5, 0)?;
        client.ask(&["privacy", "purge", "--wait"])?;
        compare("21:4 22:5", 5, 0)?;

        // A moved appointment is sent once, and a row that becomes too old replaces its version.
        shop.execute(&format!(
            "UPDATE orders SET at = {} WHERE id = 11; UPDATE orders SET at = {old} WHERE id = 21",
            day(10)
        ))?;
        compare("22:5", 6, 1)?;
        compare("22:5", 6, 1)?;
        shop.execute(&format!("UPDATE orders SET at = {recent} WHERE id = 20"))?;
        compare("20:3 22:5", 7, 1)?;
        ensure!(client.count("TRUE")? == 1);
        Ok(())
    })
}

#[test]
fn a_comparison_deletes_all_accounts_of_a_missing_person() -> Result<()> {
    Shop::with_each_database(&|shop| {
        shop.execute(
            "CREATE TABLE orders (id INT, customer VARCHAR(9), amount INT);
             INSERT INTO orders VALUES (1, 'ann', 1), (2, 'anne', 2), (3, 'bob', 3)",
        )?;
        let connector = shop.connector("orders", "cursor: id, query: orders, missing: delete");
        let table = TABLE.replace(", at: timestamp", "");
        shop.apply(&format!("{table}kind: attributes\n{connector}"))?;
        check(shop, &[], "1:1 2:2 3:3", 3)?;
        let merge = ["identity", "merge", "customer:ann", "customer:anne"];
        shop.client.ask(&merge)?;
        shop.execute("DELETE FROM orders WHERE id < 3")?;
        check(shop, &["--compare"], "3:3", 5).map(drop)
    })
}

#[test]
fn null_clears_an_attribute_also_after_its_table_is_applied_again() -> Result<()> {
    Shop::with_each_database(&|shop| {
        shop.execute(
            "CREATE TABLE orders (id INT, customer VARCHAR(9), amount INT);
             INSERT INTO orders VALUES (1, 'ann', 1), (2, 'bob', 2)",
        )?;
        let connector = shop.connector("orders", "cursor: id, query: orders");
        let table = TABLE.replace(", at: timestamp", "");
        let documents = format!("{table}kind: attributes\n{connector}");
        shop.apply(&documents)?;
        check(shop, &[], "1:1 2:2", 2)?;
        shop.apply(&documents)?;
        shop.execute("UPDATE orders SET id = 3, amount = NULL WHERE id = 1")?;
        shop.run(&["orders"])?;
        let found =
            shop.lines("SELECT concat(id, ':', coalesce(amount, 0)) AS line FROM orders")?;
        ensure!(found == ["2:2", "3:0"], "{found:?}");
        Ok(())
    })
}

#[test]
fn a_new_connector_that_would_miss_late_rows_fails() -> Result<()> {
    Shop::with_each_database(&|shop| {
        shop.execute(SOURCE)?;
        let connector = shop.connector("orders", "cursor: at, query: orders");
        let table = TABLE.replace(", at: timestamp", "");
        shop.apply(&format!("{table}kind: events\n{connector}"))?;
        shop.client
            .fails_with(&["connector", "run", "orders"], "does not store `at`")
    })
}

#[test]
fn an_events_table_gets_late_rows_and_never_a_second_copy() -> Result<()> {
    Shop::with_each_database(&|shop| {
        shop.execute(SOURCE)?;
        let documents = |settings: &str| {
            let connector = shop.connector("orders", &format!("cursor: at, {settings}"));
            format!("{TABLE}kind: events\n{connector}")
        };
        let (first, changed) = (
            documents("query: orders"),
            documents("query: 'SELECT * FROM orders WHERE id > 0'"),
        );
        let compared = shop.file("x.yaml", &documents("query: orders, compare: '@daily'"))?;
        shop.client
            .fails_with(&["apply", "-f", &compared], "is an events table")?;
        shop.apply(&first)?;
        warns(&check(shop, &[], "10:1 30:3", 2)?, "1 rows are not loaded")?;
        shop.client.fails_with(&COMPARE, "is an events table")?;
        shop.execute(
            "INSERT INTO orders VALUES (30, 'ann', 3, '2025-01-01 12:00:00'),
             (31, 'bob', 5, '2025-01-01 11:30:00'), (99, 'bob', 9, '2999-01-01')",
        )?;
        let all = "10:1 30:3 30:3 31:5";
        warns(
            &check(shop, &[], all, 4)?,
            "1 rows have a `at` in the future",
        )?;
        shop.server.restart()?;
        let status = check(shop, &[], all, 4)?;
        ensure!(!status.to_string().contains("new cursor value"), "{status}");
        shop.execute("UPDATE orders SET amount = 6 WHERE id = 31")?;
        warns(&check(shop, &[], all, 4)?, "without a new cursor value")?;

        ensure!(
            shop.apply(&changed)?
                .to_string()
                .contains("keeps its position")
        );
        warns(
            &check(shop, &[], all, 4)?,
            "the query or the database has changed",
        )?;
        let reset = ["connector", "reset", "orders"];
        shop.client.fails_with(&reset, "--allow-duplicates")?;
        let accepted = [&reset[..], &["--position", "2025-01-01 12:00:00"]].concat();
        let status = shop.client.ask(&accepted)?;
        ensure!(!status.to_string().contains("changed"), "{status}");
        shop.client
            .ask(&[&reset[..], &["--allow-duplicates"]].concat())?;
        check(shop, &[], "10:1 10:1 30:3 30:3 30:3 30:3 31:5 31:6", 8).map(drop)
    })
}

#[test]
fn a_query_can_mark_rows_as_deleted() -> Result<()> {
    Shop::with_each_database(&|shop| {
        shop.execute(SOURCE)?;
        let query = "query: 'SELECT orders.*, amount = 0 AS _deleted FROM orders', cursor: at";
        shop.apply(&format!(
            "{TABLE}{KEYED}{}",
            shop.connector("orders", query)
        ))?;
        check(shop, &[], "10:1 20:2 30:3", 3)?;
        shop.execute("UPDATE orders SET amount = 0, at = '2025-02-01' WHERE id = 30")?;
        check(shop, &[], "10:1 20:2", 4)?;
        shop.execute("UPDATE orders SET amount = 0 WHERE id = 10")?;
        check(shop, &["--compare"], "20:2", 5)?;
        check(shop, &["--compare"], "20:2", 5).map(drop)
    })
}

#[test]
fn an_integer_cursor_reads_an_overlap_of_rows() -> Result<()> {
    Shop::with_each_database(&|shop| {
        shop.execute(SOURCE)?;
        let connector = shop.connector("orders", "query: orders, cursor: id, overlap: 3");
        shop.apply(&format!("{TABLE}kind: events\n{connector}"))?;
        check(shop, &[], "10:1 20:2 30:3", 3)?;
        shop.execute("INSERT INTO orders VALUES (15, 'bob', 5, NULL), (35, 'bob', 6, NULL)")?;
        check(shop, &[], "10:1 20:2 30:3 35:6", 4)?;

        // A load has no cursor, and keeps rows that are NULL in any column.
        let (url, home) = (shop.url_with_password(), shop.server.folder());
        let client = &shop.client;
        let query = "SELECT concat('p', id) AS phone, at, customer FROM orders";
        assert_eq!(Loader::new(client, home).load(&url, query, &[])?["rows"], 6);
        Ok(())
    })
}

#[test]
fn a_renamed_column_holds_the_connector_until_it_is_mapped_or_excluded() -> Result<()> {
    Shop::with_each_database(&|shop| {
        shop.execute(SOURCE)?;
        let table = TABLE.replace("id: int", "id: int, note: text");
        let apply = |settings: &str| {
            let connector = shop.connector("orders", &format!("cursor: at, {settings}"));
            shop.apply(&format!("{table}{KEYED}add_columns: true\n{connector}"))
        };
        apply("query: orders")?;
        check(shop, &[], "10:1 20:2 30:3", 3)?;
        // Only another writer fills `note`, which the source never had.
        let rows = "id,customer,amount,at,note\n60,cat,6,2025-01-01,gift\n";
        let file = shop.file("other.csv", rows)?;
        shop.client.ask(&["load", &file, "--table", "orders"])?;
        check(shop, &[], "10:1 20:2 30:3 60:6", 3)?;

        shop.execute(
            "ALTER TABLE orders RENAME COLUMN amount TO total;
             UPDATE orders SET total = 9, at = '2025-01-02' WHERE id = 10",
        )?;
        let held = "no longer has `amount` (probably renamed: amount → total)";
        shop.client.fails_with(&COMPARE[..3], held)?;
        shop.client
            .fails_with(&COMPARE, "select `total AS amount`")?;
        let amounts = || shop.lines("SELECT concat(id, ':', amount) AS line FROM orders");
        assert_eq!(amounts()?, ["10:1", "20:2", "30:3", "60:6"]);
        shop.client.refused(&["sql", "SELECT total FROM orders"])?;

        apply("query: 'SELECT id, customer, total AS amount, at FROM orders'")?;
        shop.run(&["orders"])?;
        assert_eq!(amounts()?, ["10:9", "20:2", "30:3", "60:6"]);
        apply("query: 'SELECT id, customer, at FROM orders'")?;
        shop.client
            .fails_with(&COMPARE[..3], "adding `amount` to its `exclude`")?;
        apply("query: 'SELECT id, customer, at FROM orders', exclude: [amount]")?;
        shop.run(&["orders"])?;
        assert_eq!(amounts()?[0], "10:", "the loss is accepted");
        Ok(())
    })
}
