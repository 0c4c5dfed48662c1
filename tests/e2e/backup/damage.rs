//! Damaged copies, missing and wrong keys, places that are taken.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use tagma_tests::harness::{Client, Process, Program, Server, files_below};

use crate::shop::{Expected, check, define, load, run_tags};

/// Flips a bit in the middle of the largest copy; its path.
fn damage(place: &Path) -> Result<PathBuf> {
    let mut copies = Vec::new();
    for path in files_below(&place.join("objects"))? {
        copies.push((fs::metadata(&path)?.len(), path));
    }
    let (_, largest) = copies.into_iter().max().context("no copies")?;
    let mut bytes = fs::read(&largest)?;
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&largest, bytes)?;
    Ok(largest)
}

#[test]
fn a_flipped_bit_is_told_refused_and_mended_by_the_next_backup() -> Result<()> {
    let old = Server::start()?;
    let (client, folder) = (old.client(), old.folder());
    define(client, folder)?;
    let place = folder.join("backups");
    let shown = place.to_string_lossy();
    client.ask(&["backup", "create", &shown])?;
    client.ask(&["backup", "verify", &shown])?;
    let damaged = damage(&place)?;
    let name = damaged.file_name().context("no name")?.to_string_lossy();
    let told = client.refused(&["backup", "verify", &shown])?;
    ensure!(told.kind == "corrupt" && told.code == 1, "{told:?}");
    ensure!(told.message.contains(&*name), "{told:?}");

    let key = old.data().join("identity.key");
    let key = key.to_string_lossy();
    let restored = Server::start_on(|data| {
        let data = data.to_string_lossy();
        let restore = ["backup", "restore", &shown, "--data", &data, "--key", &key];
        let refused = client.refused(&restore)?;
        ensure!(refused.kind == "corrupt", "{refused:?}");
        ensure!(refused.message.contains(&*name), "{refused:?}");
        let half = does_not_start(&data, folder)?;
        ensure!(
            half.contains("the restore into this store is incomplete"),
            "{half}"
        );

        fs::remove_file(&damaged)?;
        let made = client.ask(&["backup", "create", &shown])?;
        let index = made["index"].to_string();
        client.ask(&["backup", "verify", &shown, "--at", &index])?;
        client.ask(&restore).map(drop)
    })?;
    check(restored.client(), folder, &Expected::after(0))?;
    load(restored.client(), folder, 1)?;
    run_tags(restored.client())?;
    check(restored.client(), folder, &Expected::after(1))?;
    check(client, folder, &Expected::after(0))
}

/// The log of a `tagma up` that has to end by itself.
fn does_not_start(data: &str, folder: &Path) -> Result<String> {
    let anywhere = "127.0.0.1:0";
    let arguments = [
        "up",
        "--data",
        data,
        "--listen",
        anywhere,
        "--metrics",
        anywhere,
    ];
    let arguments = arguments.map(str::to_owned).to_vec();
    let log = folder.join("half.log");
    let program = Program::new("tagma up on half a cluster", arguments, log);
    let status = Process::start(&program, None)?.wait()?;
    ensure!(!status.success(), "it ended as if all were well");
    Ok(fs::read_to_string(&program.log)?)
}

#[test]
fn restoring_needs_the_key_and_an_empty_place() -> Result<()> {
    let old = Server::start()?;
    let other = Server::start()?;
    let (client, folder) = (old.client(), old.folder());
    define(client, folder)?;
    let path = |name: &str| folder.join(name).to_string_lossy().into_owned();
    let (place, new) = (path("backups"), path("new"));
    let restore = |more: &[&str]| {
        let arguments = [&["backup", "restore", &place][..], more].concat();
        client.refused(&arguments)
    };
    let nothing = restore(&["--data", &new])?;
    ensure!(nothing.code == 2, "{nothing:?}");
    ensure!(
        nothing
            .message
            .contains("do not contain the identifier key"),
        "{nothing:?}"
    );
    let key = old.data().join("identity.key");
    let key = key.to_string_lossy();
    let missing = restore(&["--data", &new, "--key", &key])?;
    ensure!(missing.kind == "not_found", "{missing:?}");

    client.ask(&["backup", "create", &place])?;
    let wrong = other.data().join("identity.key");
    let wrong = restore(&["--data", &new, "--key", &wrong.to_string_lossy()])?;
    ensure!(wrong.kind == "invalid", "{wrong:?}");
    ensure!(
        wrong.message.contains("the key does not match"),
        "{wrong:?}"
    );
    ensure!(!folder.join("new").exists(), "nothing is left behind");
    let taken = old.data().join("objects");
    let taken = taken.to_string_lossy();
    let taken_by = restore(&["--store", &taken, "--key", &key])?;
    ensure!(taken_by.kind == "conflict", "{taken_by:?}");
    client.fails_as(&["backup", "create", &taken], "conflict")?;
    of_another_cluster(other.client(), &place)
}

/// Two clusters do not share a place: the newest backup there would be anybody's.
fn of_another_cluster(other: &Client, place: &str) -> Result<()> {
    let refused = other.refused(&["backup", "create", place])?;
    ensure!(refused.kind == "conflict", "{refused:?}");
    ensure!(
        refused.message.contains("a different cluster"),
        "{refused:?}"
    );
    Ok(())
}
