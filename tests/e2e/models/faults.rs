//! A worker or the leader fails during training. A run publishes the same scores once, or nothing.

use std::{fmt::Write, fs, thread};

use anyhow::{Context, Result, anyhow, ensure};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::Value;
use tagma_core::time::{parse_date, print_date};
use tagma_tests::harness::{Client, Cluster, Flags, Gate, Gates, Ground, wait_until};

use crate::cluster::held_twice;

const POINT: &str = "training.after_scan";

const DEFINITIONS: &str = "
identifier: id
---
{table: visits, kind: events, time: at, identifiers: {id: id}, columns: {at: date}}
---
{tag: will_visit, history: 10, predict: {table: visits, horizon: 7}}
---
{tag: likely, kind: bool, history: 10, rules: [{when: will_visit >= 0.5, value: true}]}
";

const TAGS: [&str; 2] = ["will_visit", "likely"];

const RUN: [&str; 5] = ["tag", "run", "--force", "--as-of", "2025-03-01T06:00:00Z"];

#[test]
fn a_failure_during_training_publishes_the_same_scores_once_or_nothing() -> Result<()> {
    skip_without_crash_points!();
    let gates = Gates::new()?;
    let ground = Ground {
        variables: vec![("TAGMA_FAILPOINTS".to_owned(), gates.setting(&[POINT]))],
        ..Ground::default()
    };
    let mut cluster = Cluster::start_on_ground(ground, (3, 2), Flags::default())?;
    let outcome = fail_in_turn(&mut cluster, &gates);
    outcome.map_err(|error| cluster.failure(&error))
}

fn fail_in_turn(cluster: &mut Cluster, gates: &Gates) -> Result<()> {
    let client = cluster.client().clone();
    load(cluster)?;
    client.until_done(&RUN)?;
    let first = scores(&client)?;
    ensure!(client.count("likely")? > 50, "{first}");
    let check = |versions: usize| -> Result<()> {
        ensure!(scores(&client)? == first, "the scores have changed");
        for tag in TAGS {
            let shown = client.until_done(&["tag", "show", tag])?;
            let found = shown["versions"].as_array().map(Vec::len);
            ensure!(found == Some(versions), "not {versions} versions: {shown}");
        }
        Ok(())
    };
    kill_a_worker(cluster, gates)?;
    check(2)?;
    depose_the_leader(cluster, gates)?;
    check(3)?;
    kill_the_leader(cluster, gates)?;
    check(3)?;
    client.until_done(&RUN)?;
    check(4)
}

fn load(cluster: &Cluster) -> Result<()> {
    let (mut csv, mut random) = ("id,at\n".to_owned(), StdRng::seed_from_u64(1));
    let today = parse_date("2025-03-01")?;
    for person in 0..600_u32 {
        for day in (today - 60..today).filter(|_| random.random_ratio(person % 10, 40)) {
            writeln!(csv, "p{person},{}", print_date(day))?;
        }
    }
    let [definitions, rows] = ["tags.yaml", "visits.csv"].map(|name| cluster.folder().join(name));
    fs::write(&definitions, DEFINITIONS)?;
    fs::write(&rows, csv)?;
    let client = cluster.client();
    client.until_done(&["cluster", "replicate", "2"])?;
    client.until_done(&["apply", "-f", &definitions.to_string_lossy()])?;
    client.until_done(&["load", &rows.to_string_lossy(), "--table", "visits"])?;
    held_twice(client, &[1, 2])?;
    Ok(())
}

/// The other worker repeats the scans, and the run continues.
fn kill_a_worker(cluster: &mut Cluster, gates: &Gates) -> Result<()> {
    let (client, shut) = (cluster.client().clone(), shut(cluster, gates)?);
    let run = start(&client)?;
    let killed = scanning_worker(&shut)?;
    cluster.kill_worker(killed)?;
    drop(shut);
    wait_for_state(&client, run, "published")?;
    cluster.restart_worker(killed)?;
    held_twice(&client, &[1, 2])?;
    Ok(())
}

/// The former leader stops training, and its caller gets the result of a new run.
fn depose_the_leader(cluster: &mut Cluster, gates: &Gates) -> Result<()> {
    let (old, shut) = (leader(cluster.client())?, shut(cluster, gates)?);
    let (caller, other) = (cluster.client_of(old)?, cluster.client_of(old % 3 + 1)?);
    let call = thread::spawn(move || caller.ask(&RUN));
    scanning_worker(&shut)?;
    let interrupted = wait_for_run(&other, &|run| run["state"] == "running")?;
    cluster.pause_coordinator(old)?;
    wait_for_state(&other, interrupted, "failed")?;
    cluster.resume_coordinator(old)?;
    // The scans of the first run have not returned yet.
    let repeated = wait_for_run(&other, &|run| run["state"] == "running")?;
    drop(shut);
    let answer = call.join().map_err(|_| anyhow!("the caller panicked"))??;
    ensure!(
        answer["run"] == repeated && repeated > interrupted,
        "{answer}"
    );
    Ok(())
}

/// The next leader closes the run.
fn kill_the_leader(cluster: &mut Cluster, gates: &Gates) -> Result<()> {
    let (client, shut) = (cluster.client().clone(), shut(cluster, gates)?);
    let (old, run) = (leader(&client)?, start(&client)?);
    scanning_worker(&shut)?;
    cluster.kill_coordinator(old)?;
    drop(shut);
    wait_for_state(&client, run, "failed")
}

/// Holds every scan of both workers before it returns.
fn shut(cluster: &mut Cluster, gates: &Gates) -> Result<Vec<Gate>> {
    let workers = ["w1", "w2"].into_iter();
    let shut = workers.map(|name| gates.shut(cluster.process(name)?.id(), POINT));
    shut.collect()
}

fn scanning_worker(shut: &[Gate]) -> Result<u64> {
    wait_until("a scan reaches its gate", || {
        let found = (1..).zip(shut).find(|(_, gate)| gate.standing() > 0);
        Ok(found.map(|(id, _)| id).ok_or(String::new()))
    })
}

fn leader(client: &Client) -> Result<u64> {
    client.status()?["leader"].as_u64().context("no leader")
}

fn start(client: &Client) -> Result<u64> {
    let started = client.ask(&[&RUN[..], &["--no-wait"]].concat())?;
    started["run"].as_u64().context("no run")
}

fn wait_for_run(client: &Client, is_wanted: &dyn Fn(&Value) -> bool) -> Result<u64> {
    let client = client.with_timeout("2s");
    wait_until("a run reaches its state", || {
        let listed = client.until_done(&["tag", "runs"])?;
        let mut runs = listed["runs"].as_array().into_iter().flatten();
        let found = runs.find(|run| is_wanted(run));
        let number = found.and_then(|run| run["run"].as_u64());
        Ok(number.ok_or(listed.to_string()))
    })
}

fn wait_for_state(client: &Client, number: u64, state: &str) -> Result<()> {
    wait_for_run(client, &|run| run["run"] == number && run["state"] == state).map(drop)
}

fn scores(client: &Client) -> Result<Value> {
    client.until_done(&["count", "TRUE", "--linearizable"])?;
    let sql = "SELECT oneid, will_visit, likely FROM people ORDER BY oneid";
    Ok(client.until_done(&["sql", sql])?["rows"].take())
}
