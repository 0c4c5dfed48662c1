//! Files that delete rows or replace a table, from the command line and as uploads.

use anyhow::{Context, Result};
use serde_json::json;
use tagma_proto::pb::ingest::v1::UploadTarget;
use tagma_tests::harness::Server;

use super::{
    api::{Files, table},
    command::{Shell, orders},
};

const KEYED: &str = "--kind keyed --id customer --create --key";

#[tokio::test(flavor = "multi_thread")]
async fn files_delete_rows_and_replace_tables_however_often_they_return() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    let (server, token) = (&server, None);
    let shell = Shell { server, token };
    shell.write("monday.csv", &orders(0..1_000, 10))?;
    shell.write("tuesday.csv", &orders(10..1_000, 20))?;
    shell.write("short.csv", &orders(0..100, 30))?;
    check_dumps(&shell)?;
    check_older_dump(&shell)?;
    check_held(&shell)?;
    check_deletions(&shell)?;
    check_other_tables(&shell)?;
    check_null_keys(&shell)?;
    check_untimed_deletion(&shell)?;
    check_uploads(&shell).await
}

/// After the dump was taken, order 4 is placed, order 1 is refunded and order 2 is deleted.
fn check_older_dump(shell: &Shell<'_>) -> Result<()> {
    let write = |name: &str, rows: &[(u32, u32, u32, bool)]| {
        let rows = rows.iter().map(|(id, amount, day, is_deleted)| {
            format!("c{id},{id},{amount},2025-01-0{day},{is_deleted}\n")
        });
        shell.write(
            name,
            &format!(
                "customer,id,amount,updated,_deleted\n{}",
                String::from_iter(rows)
            ),
        )
    };
    let first = [(1, 100, 1, false), (2, 200, 1, false), (3, 400, 1, false)];
    write("first.csv", &first)?;
    write(
        "changes.csv",
        &[(4, 50, 3, false), (1, 7, 3, false), (2, 0, 3, true)],
    )?;
    write("older.csv", &first[..2])?;
    write("newer.csv", &[(1, 8, 4, false)])?;
    shell.notes(
        &format!("load first.csv --table versioned {KEYED} id --version updated"),
        0,
    )?;
    shell.notes("load changes.csv --table versioned", 0)?;
    shell.says(
        "load older.csv --table versioned --replace",
        0,
        "deleted 1 of its 3 rows, and kept 3",
    )?;
    assert_eq!(shell.totals("versioned")?, "2,57");
    shell.notes("load newer.csv --table versioned --replace", 0)?;
    assert_eq!(shell.totals("versioned")?, "1,8");
    Ok(())
}

fn check_dumps(shell: &Shell<'_>) -> Result<()> {
    let first = format!("load monday.csv --table orders --time paid_at {KEYED} order_id --replace");
    shell.says(&first, 0, "key_scope is `table`")?;
    let tuesday = shell.json("load tuesday.csv --table orders --replace")?;
    assert_eq!(tuesday["replacement"]["deleted"], 10, "{tuesday}");
    assert_eq!(shell.totals("orders")?, "990,19800");
    let undo = format!("load undo {}", tuesday["replacement"]["loads"][0]);
    shell.says(
        &undo,
        0,
        "restored the rows that `orders` had before it was replaced",
    )?;
    assert_eq!(shell.totals("orders")?, "1000,10000");

    shell.notes("load tuesday.csv --table orders --replace", 0)?;
    shell.notes(&first, 0)?;
    assert_eq!(shell.totals("orders")?, "1000,10000");
    shell.says(&first, 0, "was already replaced")?;

    // A part of a dump is no dump, even if it was one before.
    shell.write("a.csv", &orders(0..990, 1))?;
    shell.write("b.csv", &orders(990..1_000, 2))?;
    for (files, totals) in [("b.csv a.csv", "1000,1010"), ("a.csv", "990,990")].repeat(2) {
        shell.notes(&format!("load {files} --table orders --replace"), 0)?;
        assert_eq!(shell.totals("orders")?, totals);
    }
    shell.says(
        "load short.csv missing.csv --table orders --replace",
        1,
        "missing.csv",
    )?;
    assert_eq!(shell.totals("orders")?, "990,990");
    shell.notes(&first, 0).map(drop)
}

fn check_held(shell: &Shell<'_>) -> Result<()> {
    let replace = "load short.csv --table orders --replace";
    shell.says(replace, 1, "would delete 900 of its 1,000 rows")?;
    assert_eq!(shell.totals("orders")?, "1000,12000");
    let allowed = shell.json(&format!("{replace} --allow-deletions"))?;
    assert_eq!(allowed["loads"][0]["already_loaded"], true, "{allowed}");
    assert_eq!(shell.totals("orders")?, "100,3000");
    Ok(())
}

fn check_deletions(shell: &Shell<'_>) -> Result<()> {
    shell.write("gone.csv", "order_id\n1\n2\nthree\n")?;
    let delete = "load gone.csv --table orders --delete";
    shell.says(delete, 0, "2 deletions, 1 rejected, 0 people created")?;
    shell.says(delete, 0, "already loaded")?;
    assert_eq!(shell.totals("orders")?, "98,2940");
    let letters = shell.json("dead-letter list --table orders")?.to_string();
    assert!(
        letters.contains("_deleted"),
        "a replay must delete: {letters}"
    );

    shell.write("back.csv", &orders(1..3, 5))?;
    shell.notes("load back.csv --table orders", 0)?;
    assert_eq!(shell.totals("orders")?, "100,2950");
    shell.notes(delete, 0)?;
    assert_eq!(shell.totals("orders")?, "98,2940");
    shell.says(
        "load back.csv --table orders",
        0,
        "may have changed or deleted its rows",
    )?;

    shell.write("keys.ndjson", "{\"order_id\": 3, \"_deleted\": true}\n")?;
    let mixed = "order_id,customer,paid_at,amount,_deleted\n4,,,,1\n5,c5,2026-03-02,1,0\n\
                 6,c6,2026-03-02,2,\n7,c7,2026-03-02,3,maybe\n";
    shell.write("mixed.csv", mixed)?;
    shell.says(
        "load keys.ndjson mixed.csv --table orders",
        0,
        "`maybe` is neither true nor",
    )?;
    assert_eq!(shell.totals("orders")?, "96,2823");
    shell.says(
        "load mixed.csv --table orders --delete",
        1,
        "would delete every row",
    )
}

/// A converted table can have rows without a key, which a dump deletes like any other.
fn check_null_keys(shell: &Shell<'_>) -> Result<()> {
    let keyed = "customer,sku,amount\na,k1,5\n";
    shell.write("keyless.csv", &format!("{keyed}{}", "b,,1\n".repeat(20)))?;
    shell.write("keyed.csv", keyed)?;
    shell.notes("load keyless.csv --table sparse --id customer --create", 0)?;
    shell.notes("table convert sparse --kind keyed --key sku", 0)?;
    let replace = "load keyed.csv --table sparse --replace";
    shell.says(replace, 1, "--allow-deletions")?;
    assert_eq!(shell.totals("sparse")?, "21,25");
    let allowed = shell.json(&format!("{replace} --allow-deletions"))?;
    assert_eq!(allowed["replacement"]["deleted"], 20, "{allowed}");
    assert_eq!(shell.totals("sparse")?, "1,5");
    Ok(())
}

/// After a deletion without a time, any later row counts, also one older than an earlier deletion.
fn check_untimed_deletion(shell: &Shell<'_>) -> Result<()> {
    let flags = "--table levels --kind attributes --id customer --time seen --create";
    let rows = "a,2025-01-01 10:00:00,1,false\na,2025-01-05 10:00:00,,true\n";
    shell.write(
        "timed.csv",
        &format!("customer,seen,amount,_deleted\n{rows}"),
    )?;
    shell.notes(&format!("load timed.csv {flags}"), 0)?;
    shell.write("untimed.csv", "customer\na\n")?;
    shell.notes("load untimed.csv --table levels --delete", 0)?;
    shell.write(
        "late.csv",
        "customer,seen,amount\na,2025-01-03 10:00:00,7\n",
    )?;
    shell.notes("load late.csv --table levels", 0)?;
    assert_eq!(shell.totals("levels")?, "1,7");
    Ok(())
}

fn check_other_tables(shell: &Shell<'_>) -> Result<()> {
    let events = "--table log --id customer --create";
    shell.notes(&format!("load back.csv {events}"), 0)?;
    shell.says(
        &format!("load mixed.csv {events}"),
        1,
        "an events table cannot delete rows",
    )?;
    shell.says(
        "load mixed.csv --table raw_log --id customer --create",
        0,
        "column `_deleted` is stored like any other",
    )?;
    shell.says(
        "load back.csv --table log --replace",
        1,
        "`log` is an events table",
    )?;

    shell.notes(&format!("load mixed.csv --table fresh {KEYED} order_id"), 0)?;
    assert!(
        !shell.json("table show fresh")?["columns"]
            .to_string()
            .contains("_deleted")
    );
    assert_eq!(shell.totals("fresh")?, "2,3");

    shell.write("plans.csv", "customer,plan,amount\na,gold,1\nb,gold,2\n")?;
    let shared = format!("load plans.csv --table plans {KEYED} plan");
    shell.says(
        &shared,
        0,
        "key_scope is `person`, because 1 key appears under several",
    )?;
    assert_eq!(shell.totals("plans")?, "2,3");
    shell.says(
        &format!("{shared} --key-scope table"),
        1,
        "its --key-scope is person",
    )?;
    let forced = format!("load plans.csv --table last {KEYED} plan --key-scope table");
    assert_eq!(shell.json(&forced)?["key_scope"], json!("table"));
    assert_eq!(shell.totals("last")?, "1,2");

    shell.notes(
        "load plans.csv --table members --kind attributes --id customer --create",
        0,
    )?;
    let old = "table: old\nkind: keyed\nkey: [plan]\nidentifiers: {customer: customer}\n\
               columns: {plan: text, amount: int}";
    shell.write("old.yaml", old)?;
    shell.notes("apply -f old.yaml", 0)?;
    shell.notes("load plans.csv --table old", 0)?;
    shell.says(
        "table convert old --key-scope table",
        0,
        "2 rows before, 1 row after",
    )?;

    shell.write("left.csv", "customer\na\n")?;
    shell.notes("load left.csv --table members --delete", 0)?;
    assert_eq!(shell.totals("members")?, "1,2");
    Ok(())
}

async fn check_uploads(shell: &Shell<'_>) -> Result<()> {
    shell.notes("load monday.csv --table orders --replace", 0)?;
    let files = Files::new(shell.server.client().endpoint(), None)?;
    let id = files
        .stage("short.csv", orders(0..100, 30).as_bytes())
        .await?;
    let replace = |allow_deletions| UploadTarget {
        replace: true,
        allow_deletions,
        ..table("orders")
    };
    files.start(&id, replace(false), false).await?;
    let failure = files.ended(&id).await?.failure.context("not held")?;
    assert_eq!(
        failure.held.map(|held| (held.deleted, held.total)),
        Some((900, 1_000))
    );
    assert_eq!(shell.totals("orders")?, "1000,10000");
    let replaced = files.load(&id, replace(true)).await?.replacement;
    assert_eq!(replaced.map(|replaced| replaced.deleted), Some(900));

    let id = files.stage("gone.csv", b"order_id\n9\n").await?;
    let delete = UploadTarget {
        delete: true,
        ..table("orders")
    };
    let undo = format!("load undo {}", files.load(&id, delete).await?.load);
    assert_eq!(shell.totals("orders")?, "99,2970");
    shell.says(
        &undo,
        0,
        "restored the rows of `orders` that only this load deleted",
    )?;
    assert_eq!(shell.totals("orders")?, "100,3000");
    Ok(())
}
