//! Exports that overlap: the hold of repeated rows, and the conversion.

use anyhow::{Context, Result};
use serde_json::json;
use tagma_tests::harness::{Server, wait_for_ok, write_file};

use super::{
    api::{Files, table},
    command::{Shell, orders},
};

const TOKEN: &str = "tagma-test-admin-token-0123456789abcdef";
const NEW: &str = "--id customer --time paid_at --create --kind events";

#[tokio::test(flavor = "multi_thread")]
async fn rows_that_a_table_already_has_hold_their_file() -> Result<()> {
    let directory = tempfile::tempdir()?;
    let path = write_file(directory.path(), "token", TOKEN)?;
    let flags = ["--shards", "2", "--auth", "--admin-token-file", &path];
    let server = Server::launch_with(&flags, None)?;
    let (server, token) = (&server, Some(TOKEN));
    let shell = Shell { server, token };
    wait_for_ok("the server answers", || shell.json("count TRUE"))?;
    shell.write("week1.csv", &orders(0..600, 10))?;
    shell.write("week2.csv", &orders(365..1_000, 20))?;
    shell.write("week3.csv", &orders(1_000..1_100, 10))?;
    check_key(&shell)?;
    check_identical_rows(&shell)?;
    check_changed_rows(&shell)?;
    check_hidden_column(&shell)?;
    check_upload(&shell).await
}

fn check_key(shell: &Shell<'_>) -> Result<()> {
    let command = "tagma table convert orders --kind keyed --key order_id";
    shell.notes(&format!("load week1.csv --table orders {NEW}"), 0)?;
    shell.says("load week2.csv --table orders --dry-run", 1, command)?;
    shell.says("load week2.csv --table orders", 1, command)?;
    shell.says("load week1.csv --table orders", 0, "already loaded")?;
    assert_eq!(shell.totals("orders")?, "600,6000");
    let found = &shell.json("load week2.csv --table orders --append")?["loads"][0]["duplicates"];
    assert_eq!(
        (&found["rows"], &found["key"]),
        (&json!(235), &json!(["order_id"])),
        "{found}"
    );
    assert_eq!(found["convert"], command);
    let apart = shell.notes("load week3.csv --table orders", 0)?;
    assert!(!apart.contains("already ha"), "{apart}");
    assert_eq!(shell.totals("orders")?, "1335,19700");

    let convert = "table convert orders --kind keyed --key";
    shell.says(&format!("{convert} order"), 1, "has no column `order`")?;
    let dry = shell.json(&format!("{convert} order_id --dry-run"))?;
    assert_eq!(
        (&dry["rows_after"], &dry["index"]),
        (&json!(1_100), &json!(null)),
        "{dry}"
    );
    shell.says(
        &format!("{convert} order_id"),
        0,
        "1,335 rows before, 1,100 rows after",
    )?;
    assert_eq!(shell.json("table show orders")?["key_scope"], "table");
    assert_eq!(shell.totals("orders")?, "1100,17350");
    Ok(())
}

/// A file that was first loaded while it was still being written, and has no key.
fn check_identical_rows(shell: &Shell<'_>) -> Result<()> {
    let partial = "customer,day,amount\na,2026-03-01,5\na,2026-03-01,5\nb,2026-03-02,5\n";
    shell.write("partial.csv", partial)?;
    shell.write(
        "whole.csv",
        &format!("{partial}c,2026-03-02,5\nc,2026-03-02,5\n"),
    )?;
    let both =
        "load partial.csv whole.csv --table visits --id customer --time day --create --kind events";
    let expected = "`whole.csv` is held: table `visits` already has at least 3 of its rows";
    shell.says(both, 1, expected)?;
    assert_eq!(shell.totals("visits")?, "3,15");
    shell.notes("load whole.csv --table visits --append", 0)?;

    let created = shell.json("token create feed --role service --deny count")?;
    let token = created["secret"].as_str();
    let service = Shell { token, ..*shell };
    shell.write("again.csv", "customer,day,amount\nb,2026-03-02,5\n")?;
    let load = &service.json("load again.csv --table visits")?["loads"][0];
    let reason = load["duplicates_unchecked"].to_string();
    assert!(reason.contains("needs the `count` permission"), "{load}");
    assert_eq!(
        (&load["rows"], &load["duplicates"]),
        (&json!(1), &json!(null))
    );
    shell.says(
        "table convert visits --kind attributes",
        0,
        "9 rows before, 3 rows after",
    )
}

/// The time of an order changes with its row.
fn check_changed_rows(shell: &Shell<'_>) -> Result<()> {
    let export = |day: &str| {
        let text = format!("order_id,customer,updated_at\n1,a,{day}\n2,b,{day}\n");
        shell.write("changed.csv", &text)
    };
    let load = "load changed.csv --table changed --id customer --time updated_at";
    export("2026-03-01")?;
    shell.notes(&format!("{load} --create --kind events"), 0)?;
    export("2026-03-02")?;
    shell.says(load, 1, "already has at least 2 of its rows")
}

/// A caller who may not read a column can omit it from new rows only.
fn check_hidden_column(shell: &Shell<'_>) -> Result<()> {
    let load = "load parcels.csv --table parcels";
    shell.write("parcels.csv", "id,customer,note\n1,a,x\n")?;
    let new = "--create --id customer --kind keyed --key id --sensitivity note=restricted";
    shell.notes(&format!("{load} {new}"), 0)?;
    let created = shell.json("token create parcels --role service")?;
    let token = created["secret"].as_str();
    let service = Shell { token, ..*shell };
    shell.write("parcels.csv", "id,customer\n2,a\n")?;
    service.notes(load, 0)?;
    shell.write("parcels.csv", "id,customer\n1,a\n")?;
    service.says(load, 1, "it lacks `note`")
}

async fn check_upload(shell: &Shell<'_>) -> Result<()> {
    shell.notes(&format!("load week1.csv --table uploaded {NEW}"), 0)?;
    let files = Files::new(shell.server.client().endpoint(), shell.token)?;
    let moved = orders(365..1_000, 20).replace("\n400,c0,", "\n400,c1,");
    let id = files.stage("week2.csv", moved.as_bytes()).await?;
    assert_eq!(
        files.preview(&id, None, None).await?.proposed_key,
        ["order_id"]
    );
    files.start(&id, table("uploaded"), false).await?;
    let failure = files.ended(&id).await?.failure.context("not held")?;
    assert!(failure.message.contains("at least 234"), "{failure:?}");
    let mut target = table("uploaded");
    target.append = true;
    let report = files.load(&id, target).await?;
    let found = report.duplicates.context("no duplicates")?;
    assert_eq!((found.rows, found.estimated), (234, false));

    let keyless = "order_id,customer,paid_at,amount\n,c1,2026-04-01,1\n,c2,2026-04-01,1\n";
    shell.write("keyless.csv", keyless)?;
    shell.notes("load keyless.csv --table uploaded", 0)?;
    let undecided = "table convert uploaded --kind keyed --key order_id";
    shell.says(
        undecided,
        1,
        "1 key of table `uploaded` appears under several people",
    )?;
    let command = found.convert_command.trim_start_matches("tagma ");
    let remedy = &format!("{command} --key-scope table");
    shell.says(&format!("{remedy} --dry-run"), 0, "would have 1,002 rows")?;
    shell.says(remedy, 0, "1,237 rows before, 1,002 rows after")
}
