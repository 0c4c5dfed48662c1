//! Random files over 1, 3 and 8 shards, undone in any order, some loaded anew or during an undo,
//! with kills in between: compared with a cluster that was only given the files that are left.

use std::path::Path;
use std::thread;

use anyhow::{Context, Result, anyhow, ensure};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tagma_tests::harness::{Client, Server, write_file};

use super::files::{DEFINITIONS, File, random_file};
use super::sight::look;
use crate::shard_counts::over_shard_counts;

const STEPS: usize = 45;

/// Steps after which everything is compared.
const COMPARE: usize = 15;

#[test]
fn undone_files_leave_no_trace() -> Result<()> {
    over_shard_counts("undone_files_leave_no_trace", live)
}

/// A cluster and the files that are loaded: (ID, file), in the order of loading.
struct Life {
    server: Server,
    random: StdRng,
    loaded: Vec<(u64, File)>,
    undone: Vec<File>,
    files: usize,
}

fn live(shards: u16, seed: u64) -> Result<()> {
    let mut life = Life {
        server: start(shards)?,
        random: StdRng::seed_from_u64(seed ^ u64::from(shards)),
        loaded: Vec::new(),
        undone: Vec::new(),
        files: 0,
    };
    for step in 1..=STEPS {
        let done = life.step();
        done.with_context(|| format!("step {step} over {shards} shards"))?;
        if step % COMPARE == 0 {
            let same = life.compare(shards);
            same.with_context(|| format!("after step {step} over {shards} shards"))?;
        }
    }
    Ok(())
}

fn start(shards: u16) -> Result<Server> {
    let shards = shards.to_string();
    let flags = [
        "--shards",
        &shards,
        "--flush-rows",
        "9",
        "--compact-runs",
        "2",
    ];
    let server = Server::start_with(&flags)?;
    server.apply(DEFINITIONS)?;
    Ok(server)
}

fn load(client: &Client, folder: &Path, number: usize, file: &File) -> Result<u64> {
    let path = write_file(folder, &format!("{number}.csv"), &file.text)?;
    let loaded = client.load_even_if_rejected(&["load", &path, "--table", file.table])?;
    ensure!(loaded["loads"][0]["already_loaded"] == false, "{loaded}");
    let listed = client.ask(&["load", "list"])?;
    listed["loads"][0]["id"].as_u64().context("no ID")
}

impl Life {
    fn step(&mut self) -> Result<()> {
        match self.random.random_range(0..20) {
            0..11 => self.load(),
            11..19 => self.undo(),
            _ => {
                self.server.process().kill()?;
                self.server.restart()
            }
        }
    }

    fn load(&mut self) -> Result<()> {
        self.files += 1;
        let again = !self.undone.is_empty() && self.random.random_bool(0.3);
        let file = match again {
            true => {
                let place = self.random.random_range(0..self.undone.len());
                self.undone.swap_remove(place)
            }
            false => random_file(&mut self.random, self.files),
        };
        let (client, folder) = (self.server.client(), self.server.folder());
        let id = load(client, folder, self.files, &file)?;
        self.loaded.push((id, file));
        Ok(())
    }

    fn undo(&mut self) -> Result<()> {
        if self.loaded.is_empty() {
            return Ok(());
        }
        let place = self.random.random_range(0..self.loaded.len());
        let (id, file) = self.loaded.remove(place);
        let client = self.server.client().clone();
        let before = client.ask(&["count", "TRUE"])?;
        let loads_meanwhile = self.random.random_bool(0.3);
        let undone = thread::scope(|scope| {
            let undo = scope.spawn(|| client.ask(&["load", "undo", &id.to_string()]));
            if loads_meanwhile {
                self.load()?;
            }
            undo.join().map_err(|_| anyhow!("the undo panicked"))?
        })?;
        ensure!(undone["already_undone"] == false, "{undone}");
        let index = before["index"].as_u64().context("no index")?;
        ensure!(
            before["count"] == client.count_at("TRUE", index)?,
            "{before}"
        );
        self.undone.push(file);
        Ok(())
    }

    fn compare(&self, shards: u16) -> Result<()> {
        let other = start(shards)?;
        for (number, (_, file)) in self.loaded.iter().enumerate() {
            load(other.client(), other.folder(), number, file)?;
        }
        let expected = look(other.client(), other.folder())?;
        let found = look(self.server.client(), self.server.folder())?;
        let files = &self.loaded;
        ensure!(
            found == expected,
            "{found:#?}\ninstead of {expected:#?}\nafter {files:?}"
        );
        Ok(())
    }
}
