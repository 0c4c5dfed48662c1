//! Writes that stop and resume: a full reference table, and a disk that accepts no key files.

use std::fs;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Server, wait_for_value};

fn start(table: &str, memory: &str) -> Result<Server> {
    let server = Server::start_with(&["--shards=1", "--sql-memory=1GiB", memory])?;
    server.apply(&format!("table: t\nkey: [k]\n{table}"))?;
    Ok(server)
}

/// Loads 1,500 rows of `width` bytes.
fn load(server: &Server, width: usize, flags: &[&str]) -> Result<Value> {
    let text = "x".repeat(width);
    let rows = String::from_iter((0..1_500).map(|key| format!("p{key},{key},{text}\n")));
    let file = server.file("t.csv", &format!("who,k,v\n{rows}"))?;
    server
        .client()
        .ask(&[&["load", &file, "--table=t"][..], flags].concat())
}

fn expect_width(server: &Server, width: usize) -> Result<()> {
    let sql = "SELECT length(v) AS width, count(*) AS n FROM t GROUP BY 1";
    let found = server.client().ask(&["sql", sql])?;
    assert_eq!(found["rows"], json!([{"width": width, "n": 1_500}]));
    Ok(())
}

#[test]
fn a_dump_replaces_a_full_reference_table_and_frees_its_space() -> Result<()> {
    let table = "kind: reference\ncolumns: {k: int, who: text, v: text}";
    let server = start(table, "--memory=4GiB")?;
    load(&server, 44_000, &[])?;
    let rejected = format!("{:?}", load(&server, 1_000, &[]));
    ensure!(rejected.contains("would have"), "{rejected}");
    load(&server, 1_001, &["--replace"])?;
    load(&server, 1_002, &[])?;
    expect_width(&server, 1_002)
}

#[test]
fn keyed_writes_stop_on_a_failing_disk_and_resume_after_its_repair() -> Result<()> {
    let table = "kind: keyed\nkey_scope: table\nversion: v\nidentifiers: {crm: who}\n\
                 columns: {k: int, v: text}\n---\nidentifier: crm";
    let server = start(table, "--memory=256MiB")?;
    let until_failing = |operations: f64| {
        wait_for_value("the metric of key files", operations, || {
            server.metric("tagma_key_files_failing")
        })
    };
    let directory = server.data().join("coordinator/keys");
    fs::write(&directory, "not a directory")?;
    // The versions fill the leader's memory for keys, possibly before the end of this load.
    let _filling = load(&server, 45_000, &[]);
    until_failing(2.0)?;
    let rejected = format!("{:?}", load(&server, 1, &[]));
    ensure!(rejected.contains("repair its disk"), "{rejected}");
    fs::remove_file(&directory)?;
    until_failing(0.0)?;
    load(&server, 45_000, &[])?;
    load(&server, 1, &[])?;
    expect_width(&server, 45_000)
}
