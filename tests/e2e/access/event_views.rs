//! A business event in SQL and in tags: notices, redefinition, row scopes and sensitivity.

use anyhow::Result;
use serde_json::json;
use tagma_tests::harness::wait_until;

use super::store::{Session, Store};

const TABLES: &str = "
{identifier: member, normalize: none}
---
table: lines
kind: keyed
key: [id]
time: at
identifiers: {member: who}
columns: {id: int, number: int, at: date, state: text, paid: int, back: int, drug: text}
sensitivity: {drug: restricted}
";

const EVENT: &str = "
business_event: purchase
kind: purchase
sources:
  - table: lines
    occurrence: number
    amount: paid
    status: {value: state, counted: [paid], cancelled: [closed]}
    refunds: {column: back}
    properties: {medicine: drug}
";

const TAGS: &str = "
{tag: spent, aggregate: {table: purchase, function: sum, column: net_amount}}
---
{tag: frozen, refresh: manual, aggregate: {table: purchase, function: count}}
---
{tag: orders, live: true, aggregate: {table: purchase, function: count}}
---
{tag: class, live: true, rfm: {table: purchase, classes: [a, b, c, d, e, f, g, h]}}
---
{tag: secret, last: {table: purchase, column: medicine}}
---
{tag: big, kind: bool, rules: [{when: spent > 500, value: true}]}
---
tag: large_line
kind: bool
live: true
rules: [{when: EXISTS (SELECT 1 FROM purchase WHERE amount > 500), value: true}]
---
tag: place
kind: int
sql: SELECT oneid, rank() OVER (ORDER BY sum(amount) DESC) AS value FROM purchase GROUP BY oneid
";

const TWO_SOURCES: &str = "
{identifier: member, normalize: none}
---
table: sales
kind: keyed
key: [id]
key_scope: table
version: revision
time: at
identifiers: {member: who}
columns: {id: int, revision: int, at: timestamp, state: text, paid: int}
---
table: tills
kind: events
time: at
identifiers: {member: who}
columns: {at: date, sold: date, code: int, paid: int}
---
business_event: sale
sources:
  - table: sales
    where: paid <> 0
    amount: paid
    status: {value: state, counted: [paid], cancelled: [closed]}
    refunds: {where: paid < 0}
  - table: tills
    time: sold
    amount: paid
    status: {value: code, counted: [1, null], cancelled: [2]}
";

const NET_SALES: &str = "SELECT CAST(sum(net_amount) AS BIGINT) AS n FROM purchase";

fn load(store: &Store, rows: &[&str]) -> Result<()> {
    let rows = rows.join(",2026-01-02,insulin\n");
    let text = format!("who,id,number,state,paid,back,at,drug\n{rows},2026-01-02,insulin\n");
    let file = store.file("lines.csv", &text)?;
    store
        .admin
        .ask(&["load", &file, "--table", "lines", "--no-duplicate-check"])
        .map(drop)
}

fn warnings(session: &Session, command: &[&str]) -> Result<String> {
    Ok(session.ask(command)?["warnings"].to_string())
}

fn wait_for_one(store: &Store, expr: &str) -> Result<()> {
    wait_until(expr, || {
        let counted = store.admin.ask(&["count", expr])?;
        Ok((counted["count"] == 1)
            .then_some(())
            .ok_or(counted.to_string()))
    })
}

fn check_views(store: &Store, engineer: &Session) -> Result<()> {
    for dialect in ["", "SET dialect = postgres;"] {
        let result = engineer.ask(&["sql", &format!("{dialect}{NET_SALES}")])?;
        assert_eq!(result["rows"], json!([{"n": 170}]));
        assert!(result["warnings"].is_null(), "{result}");
    }
    for sql in [
        "SELECT * FROM purchase",
        "SELECT column_name FROM information_schema.columns WHERE table_name = 'purchase'",
        "SET dialect = postgres; SELECT attname FROM pg_attribute JOIN pg_class c \
         ON attrelid = c.oid WHERE relname = 'purchase'",
    ] {
        assert!(
            store
                .admin
                .ask(&["sql", sql])?
                .to_string()
                .contains("medicine")
        );
        let seen = engineer.ask(&["sql", sql])?.to_string();
        assert!(
            seen.contains("net_amount") && !seen.contains("medicine"),
            "{seen}"
        );
    }
    engineer.fails("invalid", &["sql", "SELECT medicine FROM purchase"])?;
    engineer.fails("not_found", &["tag", "show", "secret"])?;
    let audit = store
        .admin
        .ask(&["audit", "list", "--action", "SqlService/Query"])?;
    assert!(audit.to_string().contains(NET_SALES), "{audit}");
    Ok(())
}

fn check_notices(store: &Store) -> Result<()> {
    for command in [
        &["sql", "SELECT count(*) FROM purchase_occurrences"][..],
        &["sql", "SELECT max(spent) FROM people"],
        &["count", "EXISTS (SELECT 1 FROM purchase)"],
        &["count", "big"],
        &["tag", "run", "spent"],
    ] {
        let found = warnings(&store.admin, command)?;
        let is_reported =
            found.contains("2 rows of `lines` (amount 907") && found.contains("'picked'");
        assert!(is_reported, "{command:?}: {found}");
    }
    assert!(!warnings(&store.admin, &["count", "TRUE"])?.contains("picked"));
    let only_ann = "EXISTS (SELECT 1 FROM lines WHERE id = 1)";
    let scoped = store.session(&["--role", "engineer", "--scope", only_ann])?;
    let result = scoped.ask(&["sql", NET_SALES])?;
    assert_eq!(result["rows"], json!([{"n": 130}]));
    let found = result["warnings"].to_string();
    assert!(found.contains("excludes some rows"), "{found}");
    assert!(
        !found.contains("picked") && !found.contains("907"),
        "{found}"
    );
    Ok(())
}

#[test]
fn sql_and_tags_follow_an_event_and_report_its_unclassified_statuses() -> Result<()> {
    let store = Store::empty(&[])?;
    let admin = &store.admin;
    let all = [TAGS, EVENT, TABLES].join("---");
    store.apply(&all)?;
    load(
        &store,
        &[
            "ann,1,1,paid,100,20",
            "ann,2,1,paid,50,",
            "bob,3,2,paid,40,0",
            "bob,4,3,closed,999,0",
        ],
    )?;
    admin.ask(&["tag", "run"])?;
    wait_for_one(
        &store,
        "spent = 130 AND orders = 1 AND place = 1 AND class = 'a'",
    )?;
    check_views(&store, &store.session(&["--role", "engineer"])?)?;

    load(
        &store,
        &[
            "ann,5,4,picked,7,0",
            "bob,6,5,picked,900,0",
            "bob,7,6,paid,1,0",
        ],
    )?;
    wait_for_one(&store, "orders = 2")?;
    check_notices(&store)?;

    let broken = store.file("event.yaml", &EVENT.replace("medicine", "other"))?;
    let error = admin.fails("invalid", &["apply", "-f", &broken])?;
    assert!(error.contains("would break tag `secret`"), "{error}");

    store.apply(&EVENT.replace("[paid]", "[paid, picked]"))?;
    let bob = "spent = 941 AND orders = 3 AND big AND large_line AND place = 1 AND class = 'a'";
    wait_for_one(&store, &format!("{bob} AND frozen = 1"))?;
    let found = warnings(admin, &["count", "frozen = 1"])?;
    assert!(
        found.contains("out of date") && !found.contains("picked"),
        "{found}"
    );
    let found = warnings(admin, &["sql", "SELECT max(frozen) FROM people"])?;
    assert!(found.contains("out of date"), "{found}");
    Ok(())
}

#[test]
fn notices_report_the_excluded_lines_of_every_source_after_each_load() -> Result<()> {
    let store = Store::empty(&[])?;
    let admin = &store.admin;
    store.apply(TWO_SOURCES)?;
    let check = |table: &str, rows: &[&str], expected: &[&str]| -> Result<()> {
        let header = match table {
            "sales" => "who,id,revision,state,paid,at",
            _ => "who,code,paid,sold,at",
        };
        let file = store.file("rows.csv", &format!("{header}\n{}\n", rows.join("\n")))?;
        admin.ask(&["load", &file, "--table", table, "--no-duplicate-check"])?;
        let found = warnings(admin, &["count", "EXISTS (SELECT 1 FROM sale)"])?;
        let reported = found.matches("event `sale`").count();
        assert_eq!(reported, expected.len(), "{found}");
        assert!(expected.iter().all(|one| found.contains(one)), "{found}");
        Ok(())
    };

    // A cancelled line needs no time, and a row outside `where` needs no class.
    let sales = [
        "ann,1,1,paid,10,2026-01-02",
        "ann,2,1,closed,20,",
        "bob,3,1,test,0,2026-01-02",
    ];
    check("sales", &sales, &[])?;
    let tills = ["bob,,2,2026-01-02,2026-01-02", "bob,2,4,,2026-01-02"];
    check("tills", &tills, &[])?;

    let mut expected = vec![
        "1 row of `tills` (amount 8) with the unclassified status '7'",
        "1 row of `tills` (amount 16) without a time",
    ];
    let tills = ["ann,7,8,,2026-01-03", "bob,,16,,2026-01-03"];
    check("tills", &tills, &expected)?;

    // An order line and a refund line with one status form one group.
    expected.extend([
        "1 row of `sales` (amount 40) with the unclassified status NULL",
        "1 row of `sales` (amount 50) without a time",
        "2 rows of `sales` (amount 35) with the unclassified status 'new'",
    ]);
    let sales = [
        "ann,4,1,new,30,2026-01-02",
        "bob,5,1,new,-5,2026-01-02",
        "bob,6,1,,40,2026-01-02",
        "bob,7,1,paid,50,",
    ];
    check("sales", &sales, &expected)?;

    expected[4] = "1 row of `sales` (amount 5) with the unclassified status 'new'";
    check("sales", &["ann,4,2,paid,30,2026-01-02"], &expected)
}

#[test]
fn the_effect_of_a_load_has_totals_only_for_a_caller_who_may_count() -> Result<()> {
    let store = Store::empty(&[])?;
    store.apply(TWO_SOURCES)?;
    let loader = store.session(&["--role", "service", "--deny", "count"])?;
    let all = ["rows", "people", "sales", "orders", "merges", "rejected"];
    for (session, who, expected) in [(&store.admin, "ann", &all[..]), (&loader, "bob", &all[5..])] {
        let text = format!("who,at,sold,code,paid\n{who},2026-01-02,2026-01-02,1,10\n");
        let file = store.file("tills.csv", &text)?;
        let dry_run = ["load", &file, "--table", "tills", "--dry-run"];
        for command in [&dry_run[..], &dry_run[..4]] {
            let result = session.ask(command)?;
            let figures = result["effect"].as_array().into_iter().flatten();
            let names = Vec::from_iter(figures.filter_map(|figure| figure["name"].as_str()));
            assert_eq!(names, expected, "{command:?}");
        }
    }
    Ok(())
}
