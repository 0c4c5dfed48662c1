//! The same questions while shards are added and move, and processes die: every answer is that of
//! its index, and none fails, though nobody asks a second time.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use anyhow::{Result, anyhow};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use tagma_tests::findings::{Named, command, test_seed};
use tagma_tests::generate::history::{History, HistoryShape};
use tagma_tests::generate::{Coverage, DEPTH_MAX, Generator};
use tagma_tests::harness::{Cluster, Flags, clock_at};

use super::random::{CLOCK, told, when, with_flags};
use super::site::Site;
use crate::cluster::{held_twice, owns_something, restart_coordinator};

const SHAPE: HistoryShape = HistoryShape {
    people: 240,
    stages: 3,
    rows: 60,
};

const SHARDS: u16 = 4;
const ADDED_SHARDS: u16 = 8;

/// Questions that are asked at least.
const QUESTIONS: u64 = 2_000;

/// Snapshots, checkpoints, flushes and merges never rest.
const COORDINATOR: &[&str] = &[
    "--checkpoint-identifiers",
    "50",
    "--checkpoint-interval",
    "100ms",
    "--snapshot-entries",
    "30",
];
const WORKER: &[&str] = &[
    "--flush-rows",
    "40",
    "--flush-interval",
    "100ms",
    "--compact-runs",
    "1",
];

#[test]
fn random_questions_while_shards_move_and_processes_die() -> Result<()> {
    let seed = test_seed();
    let test = "random_questions_while_shards_move_and_processes_die";
    let command = command("e2e", test, seed);
    let _named = Named::new(command.clone());
    let history = History::draw(seed, SHAPE);
    let clock = clock_at(CLOCK)?;
    let mut cluster = with_flags(&history, SHARDS, COORDINATOR, |coordinator| {
        let worker = WORKER;
        let flags = Flags {
            coordinator,
            worker,
        };
        Cluster::start_adjusted((3, 3), flags, &|program| {
            program.variables.push(clock.clone())
        })
    })?;
    let outcome = survey(&history, &mut cluster, seed);
    outcome.map_err(|error| cluster.failure(&error.context(command)))
}

/// Carries the history out, and asks until everything has moved and enough was asked.
fn survey(history: &History, cluster: &mut Cluster, seed: u64) -> Result<()> {
    let asked = cluster.client_of(1)?;
    let mut site = Site::new(history, SHARDS, &asked, cluster.folder())?;
    site.added_shards = ADDED_SHARDS;
    enact(&mut site, 0)?;
    site.learn_people()?;
    let count = (SHARDS + ADDED_SHARDS).to_string();
    thread::scope(|scope| {
        let growing = scope.spawn(|| asked.ask(&["cluster", "scale", "--shards", &count]));
        enact(&mut site, 1)?;
        growing.join().map_err(|_| anyhow!("a panic (above)"))?
    })?;
    enact(&mut site, 2)?;
    site.learn_people()?;
    let has_moved = AtomicBool::new(false);
    thread::scope(|scope| {
        let moving = scope.spawn(|| {
            let moved = move_everything(cluster);
            has_moved.store(true, Ordering::Relaxed);
            moved
        });
        let asked = ask_until(&has_moved, &site, seed);
        let moved = moving.join().map_err(|_| anyhow!("a panic (above)"))?;
        asked.and(moved)
    })
}

fn enact(site: &mut Site<'_>, stage: usize) -> Result<()> {
    let history = site.history;
    for step in &history.stages[stage] {
        site.enact(step)?;
        // The next query may go to a follower, which applies the step a moment later.
        site.served()?;
    }
    Ok(())
}

fn ask_until(has_moved: &AtomicBool, site: &Site<'_>, seed: u64) -> Result<()> {
    let mut rng = StdRng::seed_from_u64(seed);
    let world = &site.history.world;
    let mut generator = Generator::new(world, rng.random(), Coverage::default());
    let (first, served) = (site.first_run(), site.served()?);
    let mut number = 0;
    while number < QUESTIONS || !has_moved.load(Ordering::Relaxed) {
        let index = site.moments.draw(first, served, &mut rng);
        let question = generator.question_at(site.moments.world_at(index), DEPTH_MAX);
        let when = when(&question, index, number);
        site.ask(&question, &when).map_err(told)?;
        number += 1;
    }
    Ok(())
}

/// Every worker loses its shards in another way, then each shard is held twice, and workers and
/// coordinators die: all but the coordinator that is asked.
fn move_everything(cluster: &mut Cluster) -> Result<()> {
    let client = cluster.client().clone();
    client.ask(&["cluster", "drain", "w1"])?;
    client.ask(&["cluster", "drain", "w1", "--undo"])?;
    owns_something(&client, "w1")?;
    cluster.stop_worker(2)?;
    cluster.restart_worker(2)?;
    owns_something(&client, "w2")?;
    cluster.kill_worker(3)?;
    cluster.restart_worker(3)?;
    owns_something(&client, "w3")?;
    client.ask(&["cluster", "replicate", "2"])?;
    held_twice(&client, &[1, 2, 3])?;
    for worker in [1, 2] {
        cluster.kill_worker(worker)?;
        held_twice(&client, &[3 - worker, 3])?;
        cluster.restart_worker(worker)?;
    }
    for coordinator in [2, 3] {
        cluster.kill_coordinator(coordinator)?;
        restart_coordinator(cluster, coordinator)?;
    }
    Ok(())
}
