//! Random files under rules that change, over 1, 3 and 8 shards: compared with a cluster that has
//! had the newest rules from the start.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use tagma_tests::harness::{Client, Server, write_file};

use super::preview::{FREE, Said, change, start};
use crate::shard_counts::over_shard_counts;
use crate::undo::files::{File, random_file};
use crate::undo::sight::look;

const STEPS: usize = 24;

/// What one type may say.
const LINES: [&str; 5] = [
    "",
    "unique: true",
    "limit: {per_person: 1}",
    "limit: {per_person: 2}",
    "limit: {per_person: 4}",
];

#[test]
fn people_are_as_if_the_rules_had_always_held() -> Result<()> {
    over_shard_counts("people_are_as_if_the_rules_had_always_held", live)
}

fn live(shards: u16, seed: u64) -> Result<()> {
    let mut random = StdRng::seed_from_u64(seed ^ u64::from(shards));
    let count = shards.to_string();
    let flags = [
        "--shards",
        &count,
        "--flush-rows",
        "9",
        "--compact-runs",
        "2",
    ];
    let mut server = start(&flags, FREE)?;
    let mut files: Vec<File> = Vec::new();
    for step in 1..=STEPS {
        if random.random_bool(0.75) {
            let file = random_file(&mut random, step);
            load(server.client(), server.folder(), files.len(), &file)?;
            files.push(file);
            continue;
        }
        if random.random_bool(0.3) {
            server.process().kill()?;
            server.restart()?;
        }
        let said: Said = [(); 3].map(|()| LINES.choose(&mut random).copied().unwrap_or_default());
        let changed = change(server.client(), server.folder(), said);
        let changed = changed.and_then(|_| compare(&server, &flags, said, &files));
        changed.with_context(|| format!("step {step} over {shards} shards, {said:?}"))?;
    }
    Ok(())
}

fn load(client: &Client, folder: &Path, number: usize, file: &File) -> Result<()> {
    let path = write_file(folder, &format!("{number}.csv"), &file.text)?;
    client.load_even_if_rejected(&["load", &path, "--table", file.table])?;
    Ok(())
}

fn compare(server: &Server, flags: &[&str], said: Said, files: &[File]) -> Result<()> {
    let other = start(flags, said)?;
    for (number, file) in files.iter().enumerate() {
        load(other.client(), other.folder(), number, file)?;
    }
    let expected = look(other.client(), other.folder())?;
    let found = look(server.client(), server.folder())?;
    ensure!(
        found == expected,
        "{found:#?}\ninstead of {expected:#?}\nafter {files:?}"
    );
    Ok(())
}
