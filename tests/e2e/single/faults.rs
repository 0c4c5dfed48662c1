//! A disk without room, and an object that is damaged: what can be answered is answered, and what
//! is wrong is told.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Server, wait_until};

#[test]
fn without_room_on_its_disk_a_server_answers_and_takes_nothing() -> Result<()> {
    let mut server = Server::start_with(&["--keep-free", "1000000GiB"])?;
    let file = server.file("all.yaml", "segment: everyone\nexpr: 'TRUE'\n")?;
    let apply = ["apply", "-f", &file];
    let refused = server.client().with_timeout("2s").refused(&apply)?;
    ensure!(refused.kind == "exhausted", "{refused:?}");
    ensure!(refused.message.contains("the disk of "), "{refused:?}");
    ensure!(server.client().count("TRUE")? == 0);
    server.process().stop()?;
    server.set_flags(&[]);
    server.restart()?;
    server.client().ask(&apply)?;
    ensure!(server.client().count("segment('everyone')")? == 0);
    Ok(())
}

#[test]
fn a_shard_stands_still_before_a_damaged_entry_until_it_may_skip_it() -> Result<()> {
    let mut server = Server::start_with(&["--shards", "1", "--flush-interval", "1h"])?;
    let client = server.client().clone();
    let file = server.file("visits.csv", "crm_id,city\n1,Aberdeen\n2,Bergen\n")?;
    client.ask(&[
        "load", &file, "--table", "visits", "--id", "crm_id", "--create",
    ])?;
    let visits = || client.ask(&["sql", "SELECT count(*) AS n FROM visits"]);
    ensure!(visits()?["rows"] == json!([{"n": 2}]));
    server.process().stop()?;
    damage(&server.data(), b"Aberdeen")?;
    server.relaunch(None)?;

    let entry = wait_until("the shard stands still", || Ok(standing(&client)))?;
    client.ask(&["cluster", "skip", &entry])?;
    server.wait_ready()?;
    let counted = client.ask(&["count", "TRUE"])?;
    ensure!(counted["count"] == 2, "people stay: {counted}");
    ensure!(
        counted["warnings"][0]
            .as_str()
            .is_some_and(|text| text.contains(&entry)),
        "{counted}"
    );
    ensure!(visits()?["rows"] == json!([{"n": 0}]));
    client.ask(&["cluster", "skip", &entry, "--settled"])?;
    let counted = client.ask(&["count", "TRUE"])?;
    ensure!(counted["warnings"] == Value::Null, "{counted}");
    Ok(())
}

/// The entry before which the only shard stands still, from words that name its object.
fn standing(client: &Client) -> Result<String, String> {
    let status = client.ask(&["cluster", "status"]);
    let status = status.map_err(|error| error.to_string())?;
    let stopped = status["shards"][0]["stopped"].as_str().unwrap_or_default();
    let entry = stopped.split("journal entry ").nth(1);
    let entry = entry.and_then(|rest| rest.split([' ', ':']).next());
    let entry = entry.filter(|_| stopped.contains("object journal/"));
    entry.map(str::to_owned).ok_or_else(|| status.to_string())
}

/// Flips a bit of `text` in the journal object that holds it.
fn damage(data: &Path, text: &[u8]) -> Result<()> {
    let mut folders: Vec<PathBuf> = vec![data.join("objects/journal")];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            if path.is_dir() {
                folders.push(path);
                continue;
            }
            let mut bytes = fs::read(&path)?;
            let place = bytes.windows(text.len()).position(|part| part == text);
            if let Some(place) = place {
                bytes[place] ^= 1;
                return fs::write(&path, bytes).context("damaged");
            }
        }
    }
    anyhow::bail!("no journal object holds the text")
}
