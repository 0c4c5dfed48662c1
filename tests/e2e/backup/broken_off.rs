//! A backup whose process is killed half-way is none. The next one takes what was copied, and mends
//! what is not whole.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use tagma_tests::harness::{Client, Process, Program, Server, files_below};

use super::number;
use crate::shop::{Expected, check, define};

#[test]
fn what_was_cut_off_is_not_restored_and_the_next_backup_makes_it_whole() -> Result<()> {
    skip_without_crash_points!();
    let old = Server::start()?;
    let (client, folder) = (old.client(), old.folder());
    define(client, folder)?;
    let place = folder.join("backups");
    let shown = place.to_string_lossy();
    let key = old.data().join("identity.key");
    let key = key.to_string_lossy();
    let copies = place.join("objects");

    let mut copied = 0;
    for points in ["backup.after_copy=1*return", "backup.before_keep=1*return"] {
        cut_off(client, folder, &shown, points)?;
        let now = files_below(&copies)?.len();
        ensure!(now > copied, "{points}: {now} copies after {copied}");
        copied = now;
        let new = folder.join("new");
        let data = new.to_string_lossy();
        let restore = ["backup", "restore", &shown, "--data", &data, "--key", &key];
        let refused = client.refused(&restore)?;
        ensure!(refused.kind == "not_found", "{points}: {refused:?}");
        ensure!(!new.exists(), "{points}: something was restored");
    }

    // As a power cut leaves it where nobody waits for the disk.
    let torn = files_below(&copies)?.pop().context("no copies")?;
    let bytes = fs::read(&torn)?;
    fs::write(&torn, &bytes[..bytes.len() / 2])?;
    let made = client.ask(&["backup", "create", &shown])?;
    let (objects, new) = (number(&made, "objects")?, number(&made, "new_objects")?);
    ensure!(0 < new && new < objects, "{made}");
    client.ask(&["backup", "verify", &shown])?;
    let restored = Server::start_on(|data| {
        let data = data.to_string_lossy();
        let restore = ["backup", "restore", &shown, "--data", &data, "--key", &key];
        client.ask(&restore).map(drop)
    })?;
    check(restored.client(), folder, &Expected::after(0))
}

/// Makes a backup that is killed at a crash point.
fn cut_off(client: &Client, folder: &Path, place: &str, points: &str) -> Result<()> {
    let arguments = ["backup", "create", place, "--endpoint", client.endpoint()];
    let arguments = arguments.map(str::to_owned).to_vec();
    let log = folder.join("backup.log");
    let program = Program::new("tagma backup create", arguments, log);
    Process::start(&program, Some(points))?.wait_for_crash(points)?;
    Ok(())
}
