//! The journal is stored compressed, and an idle server deletes all of it without a restart.

use std::fmt::Write;
use std::fs;

use anyhow::{Result, ensure};
use serde_json::json;
use tagma_tests::harness::{Client, Server, wait_until};

use super::clean::journal;

const PEOPLE: u64 = 8_000;

/// Rows are never flushed because of their age, and no threshold triggers a checkpoint.
const FLAGS: [&str; 4] = ["--shards", "4", "--flush-interval", "1h"];

const CLEANUP_FLAGS: [&str; 8] = [
    "--keep-journal",
    "100ms",
    "--checkpoint-interval",
    "50ms",
    "--clean-interval",
    "50ms",
    "--clean-window",
    "50ms",
];

#[test]
fn a_compressed_journal_is_replayed_restored_and_deleted_when_idle() -> Result<()> {
    let mut server = Server::start_with(&FLAGS)?;
    let client = server.client().clone();
    load(&server, PEOPLE)?;
    let first = client.ask(&["count", "TRUE", "--linearizable"])?["index"].to_string();
    let mut cities = 0;
    for path in journal(&server.data())? {
        let bytes = fs::read(path)?;
        cities += bytes.windows(8).filter(|text| *text == b"Aberdeen").count();
    }
    ensure!(cities < 1_000, "{cities} uncompressed values");

    let place = server.folder().join("backup");
    let place = place.to_string_lossy();
    client.ask(&["backup", "create", &place])?;
    let key = server.data().join("identity.key");
    let restored = Server::start_on(|data| {
        let (data, key) = (data.to_string_lossy(), key.to_string_lossy());
        let restore = ["backup", "restore", &place, "--data", &data, "--key", &key];
        client.ask(&restore).map(drop)
    })?;
    check_visits(restored.client(), &[], PEOPLE)?;

    server.process().stop()?;
    server.set_flags(&[&FLAGS[..], &CLEANUP_FLAGS].concat());
    server.restart()?;
    wait_for_empty_journal(&server)?;
    // An entry of the current term, without a new identifier, and without rows for three shards.
    load(&server, 1)?;
    wait_for_empty_journal(&server)?;
    server.process().stop()?;
    server.restart()?;
    check_visits(&client, &[], PEOPLE + 1)?;
    check_visits(&client, &["--at", &first], PEOPLE)?;
    load(&server, 2)?;
    ensure!(client.count("TRUE")? == PEOPLE, "identifiers are known");
    Ok(())
}

/// Loads one visit for each of the first `people`.
fn load(server: &Server, people: u64) -> Result<()> {
    let mut text = "crm_id,city,home\n".to_owned();
    for person in 0..people {
        // A constant column is stored once, so only one that varies shows the compression.
        let home = if person < 8 { "Dundee" } else { "Aberdeen" };
        writeln!(text, "c{person},Aberdeen,{home}")?;
    }
    let file = server.file(&format!("visits-{people}.csv"), &text)?;
    let load = [
        "load", &file, "--table", "visits", "--id", "crm_id", "--create", "--append",
    ];
    server.client().ask(&load).map(drop)
}

fn check_visits(client: &Client, flags: &[&str], expected: u64) -> Result<()> {
    let sql = "SELECT count(*) AS n FROM visits WHERE city = 'Aberdeen'";
    let result = client.ask(&[&["sql", sql], flags].concat())?;
    ensure!(result["rows"] == json!([{"n": expected}]), "{result}");
    Ok(())
}

fn wait_for_empty_journal(server: &Server) -> Result<()> {
    wait_until("the journal is empty", || {
        Ok(match journal(&server.data()) {
            Ok(left) if left.is_empty() => Ok(()),
            other => Err(format!("{other:?}")),
        })
    })
}
