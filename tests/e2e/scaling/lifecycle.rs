//! A cluster grows, shrinks, grows again and loses a volume, while a client writes and counts.

use std::collections::BTreeMap;
use std::fs;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, PATIENCE, wait_until};

use super::load::start_load;
use super::pods::Pods;
use crate::visit_writer::{VISITS, VisitWriter};

#[test]
fn pods_come_and_go_without_a_failed_query_or_a_lost_row() -> Result<()> {
    let mut pods = Pods::new()?;
    let outcome = run(&mut pods);
    outcome.map_err(|error| pods.failure(&error))
}

fn run(pods: &mut Pods) -> Result<()> {
    let client = Client::new(&pods.url("c-0"));
    pods.start(&["c-0", "w-0", "w-1", "w-2"])?;
    scale(&client, "--coordinators=1 --workers=3 --wait")?;
    client.ask(&["cluster", "replicate", "2"])?;
    let definitions = pods.path("visits.yaml");
    fs::write(&definitions, VISITS)?;
    client.ask(&["apply", "-f", &definitions])?;

    let load = start_load(pods.url("c-0"));
    let outcome = grow(pods, &client, &load)
        .and_then(|()| shrink(pods, &client, &load))
        .and_then(|()| grow_again(pods, &client, &load))
        .and_then(|()| lose_a_volume(pods, &client, &load));
    let rows = load.finish()?;
    outcome?;
    let counted = client.ask(&["count", "TRUE", "--linearizable"])?;
    ensure!(counted["count"] == rows, "{rows} rows, {counted}");
    Ok(())
}

/// Coordinators 1 → 3 → 5 and workers 3 → 5. Then the leader's pod is deleted and re-created.
fn grow(pods: &mut Pods, client: &Client, load: &VisitWriter) -> Result<()> {
    scale(client, "--coordinators=3 --workers=5")?;
    // `--peers` does not list the last two pods, and they wait until the size includes them.
    pods.peers = 3;
    pods.start(&["c-1", "c-2", "c-3", "c-4", "w-3", "w-4"])?;
    scale(client, "--coordinators=3 --wait")?;
    ensure!(coordinators(client)?.len() == 3);
    scale(client, "--coordinators=5 --wait")?;
    let before = coordinators(client)?;

    load.connect_to(pods.url("c-4"))?;
    pods.delete(&["c-0"])?;
    pods.start(&["c-0"])?;
    scale(client, "--coordinators=5 --wait")?;
    ensure!(coordinators(client)? == before, "a restart keeps the ID");
    load.continues()
}

/// Coordinators 5 → 3 and workers 5 → 2, while the client is connected to a surplus pod.
fn shrink(pods: &mut Pods, client: &Client, load: &VisitWriter) -> Result<()> {
    let surplus = Client::new(&pods.url("c-4"));
    scale(&surplus, "--coordinators=3 --workers=2")?;
    wait_until("only the declared nodes are members", || {
        let (coordinators, workers) = (coordinators(client)?, workers(client)?);
        let is_done = coordinators.keys().eq(&[0, 1, 2]) && workers.keys().eq(["w-0", "w-1"]);
        let state = format!("{coordinators:?}, {workers:?}");
        Ok(is_done.then_some(()).ok_or(state))
    })?;
    let size = &client.status()?["declared_size"];
    ensure!(*size == json!({"coordinators": 3, "workers": 2}), "{size}");
    ensure!(!pods.is_ready("c-4")?, "a removed coordinator is ready");
    load.continues()?;
    load.connect_to(pods.url("c-0"))?;
    // c-4 and w-2 keep running.
    pods.delete(&["c-3", "w-3", "w-4"])?;
    pods.process("c-4")?.check_running()
}

/// Coordinators 3 → 5 and workers 2 → 4, from removed pods that still run or kept their volumes.
fn grow_again(pods: &mut Pods, client: &Client, load: &VisitWriter) -> Result<()> {
    scale(client, "--coordinators=5 --workers=4")?;
    let exit = pods.process("c-4")?.wait()?;
    ensure!(exit.code() == Some(1), "{exit}");
    pods.peers = 5;
    pods.start(&["c-3", "c-4", "w-3"])?;
    scale(client, "--coordinators=5 --workers=4 --wait")?;
    let (coordinators, workers) = (coordinators(client)?, workers(client)?);
    let new_ids = [
        coordinators[&3],
        coordinators[&4],
        workers["w-2"],
        workers["w-3"],
    ];
    ensure!(new_ids.iter().all(|id| *id > 5), "reused: {new_ids:?}");
    load.continues()
}

fn lose_a_volume(pods: &mut Pods, client: &Client, load: &VisitWriter) -> Result<()> {
    // Killing the leader would leave the outcome of a write unknown, which is not `UNAVAILABLE`.
    let leads = client.status()?["leader"] == coordinators(client)?[&1];
    let (ordinal, name) = if leads { (2, "c-2") } else { (1, "c-1") };
    pods.process(name)?.kill()?;
    fs::remove_dir_all(pods.path(name))?;
    pods.start(&[name])?;
    wait_until("the pod has replaced its predecessor", || {
        let status = client.status()?;
        let same_pod = nodes(&status).filter(|node| node["ordinal"] == ordinal);
        let states: Vec<Value> = same_pod
            .map(|node| json!([node["id"], node["membership"]]))
            .collect();
        let is_done = states == [json!([8, "voter"])];
        Ok(is_done.then_some(()).ok_or(format!("{states:?}")))
    })?;
    load.connect_to(pods.url(name))
}

fn scale(client: &Client, flags: &str) -> Result<()> {
    let command = ["cluster", "scale"].into_iter().chain(flags.split(' '));
    let (command, start): (Vec<&str>, _) = (command.collect(), Instant::now());
    let done = client.try_ask(&command, || Ok(start.elapsed() > PATIENCE))?;
    done.map(drop)
        .with_context(|| format!("{command:?} failed"))
}

fn nodes(status: &Value) -> impl Iterator<Item = &Value> {
    status["nodes"].as_array().into_iter().flatten()
}

/// The node IDs of the coordinators, by ordinal.
fn coordinators(client: &Client) -> Result<BTreeMap<u64, u64>> {
    let status = client.status()?;
    let ids = nodes(&status).filter_map(|node| node["ordinal"].as_u64().zip(node["id"].as_u64()));
    Ok(ids.collect())
}

/// The node IDs of the workers, by name.
fn workers(client: &Client) -> Result<BTreeMap<String, u64>> {
    let status = client.status()?;
    let workers = nodes(&status).filter(|node| node["role"] == "worker");
    let ids = workers.filter_map(|node| {
        let name = node["name"].as_str()?;
        Some((name.to_owned(), node["id"].as_u64()?))
    });
    Ok(ids.collect())
}
