//! A node whose store or disk fails steps aside, unless all nodes have the same fault.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Flags, Program, Volume, wait_until};

use super::proxy::Link;
use super::site::{Setup, Site};
use crate::cluster::held_twice;
use crate::shop::{Expected, check, define, load, run_tags};

/// The time within which writes must resume.
const RESUME_LIMIT: Duration = Duration::from_secs(15);

/// Longer than an idle node takes to be found sick, or to be trusted again.
const OBSERVATION: Duration = Duration::from_secs(20);

/// For a test in which no role may move, not even because the machine is busy.
fn long_timeouts<'a>() -> Setup<'a> {
    let flags = Flags::of_coordinators(&["--election-timeout", "3s", "--worker-timeout", "6s"]);
    Setup {
        flags,
        ..Setup::default()
    }
}

#[test]
fn a_leader_a_follower_and_a_worker_without_the_store_step_aside() -> Result<()> {
    Site::run(Setup::default(), |site| {
        open_shop(site)?;
        let mut file = 0;
        for link in [Link::Hung, Link::Cut] {
            for role in ["leader", "follower", "worker"] {
                let node = pick(site, role)?;
                file += 1;
                site.proxy(&node).set(link);
                survives(site, &node, file, "object store")
                    .with_context(|| format!("{role} {node}, {link:?}"))?;
                site.proxy(&node).set(Link::Up);
                returns(site, &node)?;
            }
        }
        all_answer(site, file)
    })
}

#[test]
fn a_leader_with_a_low_disk_and_a_worker_with_a_full_one_step_aside() -> Result<()> {
    let mut disks = BTreeMap::new();
    for node in ["c1", "c2", "c3", "w1"] {
        let disk = or_skip!(Volume::new()?, Volume::NEEDS);
        disks.insert(node.to_owned(), disk);
    }
    let adjust = |program: &mut Program| {
        if let Some(disk) = disks.get(program.short_name()) {
            program.set_flag("--data", &disk.path().join("data").to_string_lossy());
        }
    };
    let setup = Setup {
        adjust: Some(&adjust),
        ..Setup::default()
    };
    Site::run(setup, |site| {
        open_shop(site)?;
        for (file, node, free) in [
            (1, site.leader()?, 128 << 20),
            (2, "w1".to_owned(), 1 << 20),
        ] {
            disks[&node].fill_except(free)?;
            survives(site, &node, file, "the disk of").context(node.clone())?;
            disks[&node].free()?;
            returns(site, &node)?;
        }
        all_answer(site, 2)
    })
}

#[test]
fn no_node_steps_aside_for_a_slow_store_or_an_outage_of_all() -> Result<()> {
    Site::run(long_timeouts(), |site| {
        open_shop(site)?;
        let set_all = |link| {
            for node in site.cluster.names() {
                site.proxy(&node).set(link);
            }
        };
        let mut before = roles(site)?;
        let mut changed = Instant::now();
        wait_until("the shards stop moving", || {
            let now = roles(site)?;
            if now != before {
                changed = Instant::now();
                before = now;
            }
            Ok((changed.elapsed().as_secs() >= 2)
                .then_some(())
                .ok_or(before.to_string()))
        })?;
        all_answer(site, 0)?;

        for node in [site.leader()?.as_str(), "w1"] {
            site.proxy(node).set(Link::Slow(Duration::from_secs(2)));
        }
        stays_in_service(site, &before).context("a slow store")?;

        set_all(Link::Cut);
        stays_in_service(site, &before).context("an outage")?;
        for node in site.cluster.names() {
            ensure!(site.metric(&node, "tagma_node_sick")? == 1.0, "{node}");
            ensure!(site.metric(&node, "tagma_store_up")? == 0.0, "{node}");
        }
        let output = site.runbook("TagmaStoreUnavailable", &[])?;
        ensure!(output.matches("sick: ").count() == 6, "{output}");

        set_all(Link::Up);
        stays_in_service(site, &before).context("after the outage")?;
        load(site.cluster.client(), site.cluster.folder(), 1)?;
        run_tags(site.cluster.client())?;
        all_answer(site, 1)
    })
}

fn open_shop(site: &Site) -> Result<()> {
    let client = site.cluster.client();
    client.ask(&["cluster", "replicate", "2"])?;
    define(client, site.cluster.folder())?;
    held_twice(client, &[1, 2, 3])
}

fn pick(site: &Site, role: &str) -> Result<String> {
    let leader = site.leader()?;
    Ok(match role {
        "leader" => leader,
        "follower" if leader == "c1" => "c2".to_owned(),
        "follower" => "c1".to_owned(),
        _ => "w1".to_owned(),
    })
}

/// Loads a file and runs the tags right after a fault began. If `node` is a coordinator, the client
/// knows no other one.
fn survives(site: &Site, node: &str, file: u64, fault: &str) -> Result<()> {
    let began = Instant::now();
    let client = site.cluster.client_of(node[1..].parse()?)?;
    if fault.contains("disk") && node.starts_with('c') {
        wait_for_metric(site, node, "tagma_coordinator_read_only", |now| now == 1.0)?;
    }
    load(&client, site.cluster.folder(), file)?;
    let took = began.elapsed();
    ensure!(took < RESUME_LIMIT, "the load took {took:?}");
    run_tags(&client)?;
    wait_for_readiness(site, node, false)?;
    ensure!(site.leader()? != node, "it still leads");
    all_answer(site, file)?;
    for other in site.cluster.names() {
        ensure!(site.is_ready(&other) == (other != node), "{other}");
    }
    ensure!(site.metric(node, "tagma_node_sick")? == 1.0);
    let output = site.runbook("TagmaNodeSick", &[("METRICS", site.metrics[node].as_str())])?;
    ensure!(output.matches("sick: ").count() == 1, "{output}");
    ensure!(
        output.contains("has stepped aside") && output.contains(fault),
        "{output}"
    );
    Ok(())
}

fn returns(site: &Site, node: &str) -> Result<()> {
    wait_for_readiness(site, node, true)?;
    if node.starts_with('w') {
        wait_for_metric(site, node, "tagma_worker_shards_open", |open| open > 0.0)?;
    }
    held_twice(site.cluster.client(), &[1, 2, 3])
}

/// Each coordinator finds the newest person, and has everyone's tags right.
fn all_answer(site: &Site, file: u64) -> Result<()> {
    let expected = Expected::after(file);
    let newest = format!("email:p{}@example.com", expected.people() - 1);
    for id in 1..=3 {
        let client = site.cluster.client_of(id)?.with_timeout("10s");
        client.ask(&["count", "TRUE", "--linearizable"])?;
        let found = client.ask(&["contains", "TRUE", "--person", &newest])?;
        ensure!(found["contains"] == true, "{found}");
        check(&client, site.cluster.folder(), &expected)?;
    }
    Ok(())
}

/// The term and each shard's epoch, which rise whenever a role moves.
fn roles(site: &Site) -> Result<Value> {
    let status = site.cluster.client().status()?;
    let shards = status["shards"].as_array().context("no shards")?;
    let epochs = Vec::from_iter(shards.iter().map(|shard| &shard["epoch"]));
    Ok(json!([status["term"].as_u64().context("no term")?, epochs]))
}

fn stays_in_service(site: &Site, before: &Value) -> Result<()> {
    let began = Instant::now();
    let counts = Expected::after(0).counts();
    let client = site.cluster.client().with_timeout("10s");
    for (expression, count) in counts
        .iter()
        .cycle()
        .take_while(|_| began.elapsed() < OBSERVATION)
    {
        ensure!(client.count(expression)? == *count, "{expression}");
        for node in site.cluster.names() {
            ensure!(site.is_ready(&node), "{node} is not ready");
        }
    }
    let now = roles(site)?;
    ensure!(now == *before, "roles have moved from {before} to {now}");
    Ok(())
}

fn wait_for_readiness(site: &Site, node: &str, wanted: bool) -> Result<()> {
    wait_until(&format!("the readiness of {node} is {wanted}"), || {
        Ok((site.is_ready(node) == wanted)
            .then_some(())
            .ok_or_else(String::new))
    })
}

fn wait_for_metric(site: &Site, node: &str, name: &str, fits: fn(f64) -> bool) -> Result<()> {
    wait_until(name, || {
        let value = site.metric(node, name)?;
        Ok(fits(value).then_some(()).ok_or(value.to_string()))
    })
}
