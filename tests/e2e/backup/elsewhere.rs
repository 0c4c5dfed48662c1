//! A backup that is made while rows come in, restored into a cluster of other workers.

use std::path::Path;
use std::thread;

use anyhow::{Context, Result, anyhow, ensure};
use serde_json::Value;
use tagma_tests::harness::{Client, Cluster, Flags, files_below, write_file};

use super::answers::{answers, members};
use super::number;
use crate::shop::{define, load, run_tags};

/// Small figures, so that a few thousand rows are in runs, packs, map files and the journal, and
/// objects are deleted soon after they are replaced.
const FLAGS: Flags = Flags {
    coordinator: &[
        "--checkpoint-identifiers",
        "100",
        "--checkpoint-interval",
        "100ms",
        "--clean-interval",
        "100ms",
        "--clean-window",
        "1s",
    ],
    worker: &[
        "--flush-rows",
        "200",
        "--compact-runs",
        "2",
        "--clean-shard-interval",
        "100ms",
        "--clean-shard-window",
        "5s",
    ],
};

#[test]
fn a_restored_cluster_answers_as_the_old_one_did_and_goes_on() -> Result<()> {
    let old = Cluster::start_with(1, 2, FLAGS)?;
    let lived = live_through(&old);
    lived.map_err(|error| old.failure(&error))
}

fn live_through(old: &Cluster) -> Result<()> {
    let (client, folder) = (old.client(), old.folder());
    live(client, folder)?;
    let earlier = client.ask(&["count", "TRUE"])?;
    let earlier = number(&earlier, "index")?;
    run_tags(client)?;

    let place = folder.join("backups");
    let place = place.to_string_lossy();
    let writing = {
        let (client, folder) = (client.clone(), folder.to_owned());
        thread::spawn(move || load(&client, &folder, 1))
    };
    let first = client.ask(&["backup", "create", &place])?;
    let loaded = writing.join().map_err(|_| anyhow!("the load panicked"))?;
    loaded?;
    let index = number(&first, "index")?;

    // What is there is not copied again.
    let copies = folder.join("backups/objects");
    let before = files_below(&copies)?;
    let second = client.ask(&["backup", "create", &place])?;
    let new = number(&second, "new_objects")?;
    ensure!(new < number(&second, "objects")?, "{second}");
    let copied = files_below(&copies)?.len() - before.len();
    ensure!(u64::try_from(copied)? == new, "{copied} files: {second}");

    let restored = restore(&place, index)?;
    let both = [(client, folder), (restored.client(), restored.folder())];
    let compared = same_at(both, earlier)
        .and_then(|()| same_at(both, index))
        .and_then(|()| go_on(both));
    compared.map_err(|error| restored.failure(&error))
}

/// A client and a folder for its files.
type Side<'a> = (&'a Client, &'a Path);

/// Compares every answer at an index.
fn same_at([old, restored]: [Side<'_>; 2], index: u64) -> Result<()> {
    let expected = answers(old.0, old.1, index)?;
    let found = answers(restored.0, restored.1, index)?;
    for (question, answer) in &expected {
        let found = found.get(question).context("it was not asked")?;
        ensure!(
            found == answer,
            "{question} at {index}: {found}, not {answer}"
        );
    }
    Ok(())
}

/// Orders and tags, a merge, lists, letters, and a load that was a mistake.
fn live(client: &Client, folder: &Path) -> Result<()> {
    define(client, folder)?;
    let wrong = "p1@example.com,,2026-02-01T00:00:00Z,much,suzhou";
    load_row(client, folder, "wrong", wrong)?;
    let mistake = "nobody@example.com,,2026-02-01T00:00:00Z,7,suzhou";
    load_row(client, folder, "mistake", mistake)?;
    let loads = client.ask(&["load", "list"])?;
    let id = loads["loads"][0]["id"].to_string();
    client.ask(&["load", "undo", &id])?;
    let merge = ["email:p1@example.com", "email:p2@example.com"];
    client.ask(&[&["identity", "merge"][..], &merge].concat())?;
    let staff = ["email:p3@example.com", "phone:13900000002", "email:later"];
    client.ask(&[&["list", "create", "staff"][..], &staff].concat())?;
    client.ask(&["segment", "freeze", "regular", "--as", "best"])?;
    Ok(())
}

fn load_row(client: &Client, folder: &Path, name: &str, row: &str) -> Result<Value> {
    let text = format!("email,phone,paid_at,amount,city\n{row}\n");
    let path = write_file(folder, &format!("{name}.csv"), &text)?;
    client.load_even_if_rejected(&["load", &path, "--table", "orders"])
}

/// A cluster of three coordinators and three workers, of the backup at `index`.
fn restore(place: &str, index: u64) -> Result<Cluster> {
    Cluster::start_on((3, 3), FLAGS, |folder| {
        let path = |name: &str| folder.join(name).to_string_lossy().into_owned();
        let (store, key, at) = (path("shared"), path("identity.key"), index.to_string());
        let target = ["--store", &store, "--key", &key, "--at", &at];
        let restored = Client::new("http://127.0.0.1:1")
            .ask(&[&["backup", "restore", place][..], &target].concat())?;
        ensure!(restored["index"] == index, "{restored}");
        Ok(())
    })
}

/// Both get what the other has; a file that was loaded before the backup changes nothing.
fn go_on([(old, folder), (restored, own)]: [Side<'_>; 2]) -> Result<()> {
    let (was, is) = (old.status()?, restored.status()?);
    ensure!(was["cluster_id"] != is["cluster_id"], "{was} {is}");
    let nodes = is["nodes"].as_array().into_iter().flatten();
    let voters = nodes.filter(|node| node["membership"] == "voter");
    ensure!(voters.count() == 3, "{is}");
    let index = number(&restored.ask(&["count", "TRUE"])?, "index")?;
    let again = load(restored, own, 0)?;
    ensure!(again["already_loaded"] == true, "{again}");
    ensure!(number(&again, "index")? < index, "{again}");
    load(restored, own, 1)?;
    run_tags(old)?;
    run_tags(restored)?;
    let (expected, found) = (
        members(old, folder, &["TRUE"])?,
        members(restored, own, &["TRUE"])?,
    );
    ensure!(found == expected, "{found}\nnot\n{expected}");
    Ok(())
}
