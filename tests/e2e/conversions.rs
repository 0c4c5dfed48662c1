//! Tables that change their kind or widen a column to text, and replaced rows that are moved aside.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Server, wait_until};

const SMALL: [&str; 4] = ["--flush-rows", "1", "--flush-interval", "50ms"];

const EVENTS: &str = "table: orders
kind: events
identifiers: {member: member}
time: day
columns: {order_no: int, day: date, amount: int, coupon: int, shipped: timestamp}
";

const READERS: &str = "segment: big_coupon
expr: EXISTS (SELECT 1 FROM orders WHERE coupon > 10)
---
segment: came_back
expr: sequence('(?1)(?2)', orders, amount > 0, amount > 0)
---
tag: spent
kind: int
live: true
sql: SELECT oneid, sum(amount) AS value FROM orders GROUP BY oneid
";

const HEADER: &str = "member,order_no,day,amount,coupon,shipped\n";
const WEEK_1: &str = "a,1,2026-01-01,100,9,2026-01-02T08:00:00Z\n\
                      a,2,2026-01-06,200,25,\n\
                      a,,2026-01-06,1,,\n\
                      a,,2026-01-06,2,,\n";
const WEEK_2: &str = "a,2,2026-01-06,200,25,\nb,3,2026-01-09,400,,\n";

#[test]
fn an_events_table_becomes_keyed_with_text_columns_and_keeps_its_past() -> Result<()> {
    let mut server = Server::start_with(&SMALL)?;
    let identifier = "identifier: member\nnormalize: none\n";
    server.apply(&format!("{identifier}---\n{EVENTS}---\n{READERS}"))?;
    load(&server, "week1.csv", WEEK_1)?;
    let before = load(&server, "week2.csv", WEEK_2)?["index"].to_string();
    assert_eq!(revenue(&server, &[])?, 903);

    let keyed = EVENTS.replace("kind: events", "kind: keyed\nkey: [order_no]");
    convert(&server, &keyed)?;
    assert_eq!(revenue(&server, &[])?, 703, "rows without a key stay");
    wait_until("the duplicate order is moved aside", || {
        let rows = server.metric("tagma_worker_superseded_rows_total")?;
        Ok((rows > 0.0).then_some(()).ok_or("none yet".to_owned()))
    })?;
    widen(&server, &keyed)?;
    load(&server, "week3.csv", "a,2,2026-01-06,150,SPRING,soon\n")?;
    assert_eq!(revenue(&server, &[])?, 653);

    server.restart()?;
    for (file, rows) in [("week1.csv", WEEK_1), ("week2.csv", WEEK_2)] {
        assert_eq!(load(&server, file, rows)?["already_loaded"], true);
    }
    assert_eq!(revenue(&server, &["--at", &before])?, 903);
    let client = server.client();
    assert_eq!(
        client.count_at("segment('big_coupon')", before.parse()?)?,
        1
    );
    let sql = "SELECT coupon, shipped FROM orders WHERE coupon IS NOT NULL ORDER BY order_no";
    assert_eq!(
        client.ask(&["sql", sql])?["rows"],
        json!([
            {"coupon": "9", "shipped": "2026-01-02T08:00:00Z"},
            {"coupon": "SPRING", "shipped": "soon"},
        ])
    );
    let newest = client.ask(&["load", "list"])?["loads"][0]["id"].to_string();
    client.ask(&["load", "undo", &newest])?;
    assert_eq!(revenue(&server, &[])?, 703);
    assert_eq!(client.count("segment('big_coupon')")?, 1);
    Ok(())
}

/// Order 1 has two lines and is exported twice, and order 2 moves to another member.
const LINES: &str = "a,1,2026-01-05,1,1,\na,1,2026-01-05,2,2,\na,2,2026-01-01,4,1,\n\
                     a,1,2026-01-05,8,1,\nb,2,2026-01-03,16,1,\nb,3,2026-01-02,32,1,\n";

#[test]
fn a_table_is_converted_in_every_direction_without_losing_a_row() -> Result<()> {
    let mut server = Server::start_with(&SMALL)?;
    let attributes = EVENTS.replace("kind: events", "kind: attributes");
    let attributes = attributes.replace("time: day\n", "");
    let tag = "tag: last_amount\nsource: orders.amount\n";
    let all = format!("identifier: member\n---\n{attributes}---\n{tag}");
    server.apply(&all)?;
    let first = load(&server, "lines.csv", LINES)?["index"].to_string();
    assert_eq!(revenue(&server, &[])?, 8 + 32);
    wait_until("the older rows of a member are moved aside", || {
        let rows = server.metric("tagma_worker_superseded_rows_total")?;
        Ok((rows >= 4.0).then_some(()).ok_or(format!("{rows} rows")))
    })?;
    let arguments = |flags: &'static str| {
        Vec::from_iter("table convert orders".split(' ').chain(flags.split(' ')))
    };
    let client = server.client();
    client.fails_with(&arguments("--kind events"), "last_amount")?;
    let by_order = "--kind keyed --key order_no --key-scope table --time day";
    let by_order = [arguments(by_order), vec!["--delete-tag", "last_amount"]].concat();
    let planned = client.ask(&[&by_order[..], &["--dry-run"]].concat())?;
    assert_eq!(planned["rows_after"], 3);
    let warnings = planned["warnings"].to_string();
    ensure!(
        warnings.contains("3 rows in effect instead of 2"),
        "{warnings}"
    );
    assert_eq!(client.ask(&by_order)?["rows_after"], 3);
    assert_eq!(revenue(&server, &[])?, 8 + 16 + 32);
    client.refused(&["tag", "show", "last_amount"])?;

    client.ask(&arguments("--key order_no --key coupon"))?;
    assert_eq!(revenue(&server, &[])?, 2 + 8 + 16 + 32);
    load(&server, "update.csv", "b,1,2026-01-04,64,2,\n")?;
    assert_eq!(revenue(&server, &[])?, 64 + 8 + 16 + 32);
    client.ask(&arguments("--kind events"))?;
    server.restart()?;
    let client = server.client();
    assert_eq!(revenue(&server, &[])?, 127);
    assert_eq!(revenue(&server, &["--at", &first])?, 8 + 32);
    let in_order = "sequence('(?1)(?2)(?3)', orders, amount = 32, amount = 16, amount = 64)";
    assert_eq!(
        client.count(in_order)?,
        1,
        "rows are ordered by the new time"
    );
    client.ask(&arguments("--kind attributes"))?;
    assert_eq!(revenue(&server, &[])?, 8 + 64, "the latest by time");

    let gone = server.file("gone.csv", "member\na\n")?;
    client.ask(&["load", &gone, "--table", "orders", "--delete"])?;
    client.fails_with(&arguments("--kind events"), "rows were deleted")?;
    assert_eq!(revenue(&server, &[])?, 64);
    rename_and_delete(&server, tag)
}

fn rename_and_delete(server: &Server, tag: &str) -> Result<()> {
    let client = server.client();
    client.ask(&["table", "rename", "orders", "门店订单", "--language", "zh"])?;
    let renamed = client.ask(&["table", "convert", "orders", "--kind", "attributes"])?;
    let document = renamed["document"].to_string();
    ensure!(document.contains("zh: 门店订单"), "{document}");
    let segment = "segment: big\nexpr: last_amount > 9\n";
    server.apply(&format!("{tag}---\n{segment}"))?;
    let delete = [
        "table",
        "delete",
        "orders",
        "--purge",
        "--delete-tag",
        "last_amount",
    ];
    client.fails_with(&delete, "used by segment big")?;
    client.ask(&["tag", "show", "last_amount"])?;
    client.ask(&["delete", "segment", "big"])?;
    assert_eq!(client.ask(&delete)?["people_removed"], 2);
    client.refused(&["tag", "show", "last_amount"])?;
    Ok(())
}

#[test]
fn the_plan_of_table_wide_keys_does_not_count_replaced_versions() -> Result<()> {
    let server = Server::start()?;
    let keyed = EVENTS.replace("kind: events", "kind: keyed\nkey: [order_no]");
    let segment = "segment: big\nexpr: EXISTS (SELECT 1 FROM orders WHERE amount > 100)";
    let documents = format!("identifier: member\n---\n{segment}\n---\n{keyed}key_scope: person\n");
    server.apply(&documents)?;
    load(&server, "week2.csv", WEEK_2)?;
    load(&server, "week3.csv", "a,2,2026-01-06,50,25,\n")?;
    let path = server.file("new.yaml", &format!("{keyed}key_scope: table\n"))?;
    let plan = server.client().ask(&["plan", "-f", &path])?;
    assert_eq!(plan["segments"][0]["after"], 1, "{plan}");
    Ok(())
}

#[test]
fn a_document_that_omits_a_key_scope_keeps_the_stored_one() -> Result<()> {
    let server = Server::start()?;
    let keyed = EVENTS.replace("kind: events", "kind: keyed\nkey: [order_no]");
    let unscoped = format!("identifier: member\n---\n{keyed}");
    let scope = || {
        Ok::<_, anyhow::Error>(
            server.client().ask(&["table", "show", "orders"])?["key_scope"].clone(),
        )
    };
    server.apply(&unscoped)?;
    assert_eq!(scope()?, "table");
    server.apply(&format!("{unscoped}key_scope: person\n"))?;
    let again = server.apply(&unscoped)?;
    assert_eq!(again["changes"][1]["change"], "unchanged", "{again}");
    assert_eq!(scope()?, "person");
    Ok(())
}

#[test]
fn a_new_column_that_captures_a_name_in_a_tag_is_reported() -> Result<()> {
    let server = Server::start()?;
    let gifts = "table: gifts\nkind: reference\nkey: [id]\ncolumns: {id: int}\n";
    let tag = "tag: gifts_sent\nkind: int\nsql: SELECT oneid, count(*) AS value FROM orders WHERE \
               EXISTS (SELECT 1 FROM gifts WHERE id = coupon) GROUP BY oneid\n";
    let all = format!("identifier: member\n---\n{EVENTS}---\n{gifts}---\n{tag}");
    server.apply(&all)?;
    let harmless = gifts.replace("id: int", "id: int, label: text");
    let warnings = server.apply(&harmless)?["warnings"].to_string();
    ensure!(!warnings.contains("gifts_sent"), "{warnings}");
    let capturing = harmless.replace("id: int", "id: int, coupon: int");
    let warnings = server.apply(&capturing)?["warnings"].to_string();
    let expected = "`coupon` in tag `gifts_sent` would refer to the new column";
    ensure!(warnings.contains(expected), "{warnings}");
    Ok(())
}

fn convert(server: &Server, keyed: &str) -> Result<()> {
    let client = server.client();
    wait_until("the live tag has a version", || {
        let tag = client.ask(&["tag", "show", "spent"])?;
        let is_live = tag["tag"]["live_index"].is_u64();
        Ok(is_live.then_some(()).ok_or(tag.to_string()))
    })?;
    let attributes = EVENTS.replace("kind: events", "kind: attributes");
    let parts = ["live tag `spent`", "segment `came_back`: its sequence"];
    rejected(server, &attributes, &parts)?;
    let ordinary = READERS.replace("live: true\n", "");
    rejected(server, &format!("{keyed}---\n{ordinary}"), &parts[..1])?;
    server.apply(&ordinary)?;
    rejected(server, keyed, &parts[..1])?;
    client.ask(&["tag", "run"])?;
    let misspelled = keyed.replace("[order_no]", "[order_nr]");
    let misspelled = misspelled.replace("columns: {", "columns: {order_nr: int, ");
    rejected(server, &misspelled, &["key column `order_nr`"])?;

    let plan = client.ask(&["plan", "-f", &server.file("plan.yaml", keyed)?])?;
    let warnings = plan["warnings"].to_string();
    ensure!(warnings.contains("5 rows in effect instead of 6"), "{plan}");
    let warnings = server.apply(keyed)?["warnings"].to_string();
    ensure!(warnings.contains("null in 2 of the 6 rows"), "{warnings}");
    client.ask(&["tag", "run"])?;
    assert_eq!(client.count("spent = 303")?, 1, "the tag is not skipped");
    client.fails_with(&["tag", "rollback", "spent", "--version", "1"], "is live")?;
    let moved = keyed.replace("time: day", "time: shipped");
    rejected(server, &moved, &["`time` of existing table"])
}

fn widen(server: &Server, keyed: &str) -> Result<()> {
    let amount = keyed.replace("amount: int", "amount: text");
    rejected(server, &amount, &["segment `came_back`"])?;
    let text = "coupon: text, shipped: text";
    let widened = keyed.replace("coupon: int, shipped: timestamp", text);
    rejected(server, &widened, &["would break segment `big_coupon`"])?;
    let segment = "segment: big_coupon\nexpr: EXISTS (SELECT 1 FROM orders WHERE coupon = '25')\n";
    let tag = "tag: coupons\nkind: int\nsql: SELECT oneid, count(coupon) AS value FROM orders \
               GROUP BY oneid\n";
    server.apply(tag)?;
    let applied = server.apply(&format!("{widened}---\n{segment}"))?;
    let warning = "column `coupon` of table `orders` becomes text, which compares and sorts \
                   differently: check the tags that read it (`coupons`)";
    assert_eq!(applied["warnings"], json!([warning]));
    assert_eq!(server.client().count("segment('big_coupon')")?, 1);
    Ok(())
}

fn revenue(server: &Server, flags: &[&str]) -> Result<i64> {
    let sql = ["sql", "SELECT sum(amount) AS total FROM orders"];
    let result = server.client().ask(&[&sql[..], flags].concat())?;
    let total = result["rows"][0]["total"].as_i64();
    total.with_context(|| format!("no total in {result}"))
}

fn load(server: &Server, file: &str, rows: &str) -> Result<Value> {
    let path = server.file(file, &format!("{HEADER}{rows}"))?;
    let command = ["load", &path, "--table", "orders", "--append"];
    let report = server.client().ask(&command)?;
    Ok(report["loads"][0].clone())
}

fn rejected(server: &Server, documents: &str, parts: &[&str]) -> Result<()> {
    let path = server.file("documents.yaml", documents)?;
    let message = server.client().refused(&["apply", "-f", &path])?.message;
    let is_complete = parts.iter().all(|part| message.contains(part));
    ensure!(is_complete, "expected {parts:?} in: {message}");
    Ok(())
}
