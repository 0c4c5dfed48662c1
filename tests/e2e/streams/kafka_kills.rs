//! The source and the server are killed at twenty instants that a seed draws, while messages keep
//! coming: each is in the table once, and every offset agrees with the rows.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::json;
use tagma_tests::findings::test_seed;
use tagma_tests::harness::{Process, Server};

use super::broker::{Broker, exclusive};
use super::source::{stands_at_the_end, start, totals, until_end};
use super::visits::{declare, each_once};

/// How often something is killed.
const KILLS: usize = 20;

/// How long everything lives at most between two kills.
const LIFE: Duration = Duration::from_millis(700);

/// Partitions of the topic.
const PARTITIONS: i32 = 3;

/// So small that flushes and checkpoints never rest.
const SMALL: [&str; 6] = [
    "--flush-rows",
    "500",
    "--flush-interval",
    "100ms",
    "--checkpoint-interval",
    "50ms",
];

/// Messages that were sent.
#[derive(Default)]
struct Sent {
    people: u64,
    bad: u64,
}

#[test]
fn twenty_kills_of_source_and_server_take_each_message_once() -> Result<()> {
    let _lock = exclusive();
    let seed = test_seed();
    let test = "twenty_kills_of_source_and_server_take_each_message_once";
    let command = format!("TAGMA_SEED={seed} cargo xtask test kafka -- {test}");
    println!("repeat with: {command}");
    let mut server = Server::start_with(&SMALL)?;
    let outcome = live_through(&mut server, seed);
    outcome.map_err(|error| {
        let what = format!("{error:#}\nrepeat with: {command}\n");
        server.process().failure(&what)
    })
}

fn live_through(server: &mut Server, seed: u64) -> Result<()> {
    let mut random = StdRng::seed_from_u64(seed);
    declare(server)?;
    let mut broker = Broker::start(1, "visits", PARTITIONS)?;
    let mut sent = Sent::default();
    let mut source = start(&broker, server.client(), server.folder())?;
    for _ in 0..KILLS {
        send_some(&mut broker, &mut sent, &mut random)?;
        pass(LIFE.mul_f64(random.random()));
        kill_some(server, &mut source, &broker, &mut random)?;
    }
    source.kill()?;
    let report = until_end(&broker, server.client())?;
    stands_at_the_end(&broker, &report)?;
    let (rows, rejected) = totals(server.client())?;
    ensure!(
        (rows, rejected) == (sent.people, sent.bad),
        "{rows} rows of {} messages, {rejected} dead letters of {}",
        sent.people,
        sent.bad
    );
    each_once(server.client(), sent.people, 0)?;
    server.process().kill()?;
    server.restart()?;
    each_once(server.client(), sent.people, 0)
}

/// Mostly messages of people of their own; some that are no rows, some without content.
fn send_some(broker: &mut Broker, sent: &mut Sent, random: &mut StdRng) -> Result<()> {
    for _ in 0..random.random_range(50..400) {
        let partition = random.random_range(0..PARTITIONS);
        match random.random_range(0..40) {
            0 => {
                broker.send(partition, Some("{\"who\": nobody}"))?;
                sent.bad += 1;
            }
            1 => broker.send(partition, None)?,
            _ => {
                let message = json!({"who": format!("C{}", sent.people), "n": sent.people});
                broker.send(partition, Some(&message.to_string()))?;
                sent.people += 1;
            }
        }
    }
    broker.flush()
}

/// Kills the source, the server, or both, and starts them again.
fn kill_some(
    server: &mut Server,
    source: &mut Process,
    broker: &Broker,
    random: &mut StdRng,
) -> Result<()> {
    let whom = random.random_range(0..3);
    if whom != 0 {
        server.process().check_running()?;
        server.process().kill()?;
    }
    // A source that has never been answered gives up where there is no server.
    let has_ended = source.ended()?.is_some();
    ensure!(
        !has_ended || whom != 0,
        "{}",
        source.failure("ended by itself")
    );
    if whom != 1 || has_ended {
        if !has_ended {
            source.kill()?;
        }
        if whom != 0 {
            server.restart()?;
        }
        *source = start(broker, server.client(), server.folder())?;
        return Ok(());
    }
    server.relaunch(None)?;
    server.wait_ready()
}

fn pass(time: Duration) {
    let end = Instant::now() + time;
    while let Some(left) = end.checked_duration_since(Instant::now()) {
        thread::park_timeout(left);
    }
}
