//! Runs a random test over 1, 3 and 8 shards, side by side.

use std::thread::{self, JoinHandle};

use anyhow::{Context, Result, anyhow};
use tagma_tests::findings::{command, test_seed};

/// Calls `live` with each number of shards and the seed. `test` is the name that repeats it.
#[allow(clippy::print_stdout, reason = "shown where the test fails")]
pub(crate) fn over_shard_counts(test: &str, live: fn(u16, u64) -> Result<()>) -> Result<()> {
    let seed = test_seed();
    let command = command("e2e", test, seed);
    println!("repeat with: {command}");
    let lives = [1, 3, 8].map(|shards| thread::spawn(move || live(shards, seed)));
    // All have to end, also after an error, so that no process outlives the test.
    for life in lives.map(JoinHandle::join) {
        let life = life.map_err(|_| anyhow!("a thread panicked"))?;
        life.with_context(|| format!("repeat with: {command}"))?;
    }
    Ok(())
}
