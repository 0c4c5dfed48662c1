//! Coordinators come, are lost and go, while rows come in.

use std::time::Instant;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Client, Cluster, PATIENCE, Server, wait_for_ok, wait_until};

use super::writer::{finish_writer, start_writer};

#[test]
fn a_cluster_grows_to_five_replaces_a_lost_one_and_shrinks() -> Result<()> {
    let mut cluster = Cluster::start(1, 1)?;
    let outcome = live_through(&mut cluster);
    outcome.map_err(|error| cluster.failure(&error))
}

fn live_through(cluster: &mut Cluster) -> Result<()> {
    let (client, first) = (cluster.client().clone(), cluster.url_of(1)?);
    let writer = start_writer(cluster, first)?;
    for id in 2..=5 {
        let url = cluster.start_another_coordinator()?;
        let added = change(&client, &["add-coordinator", &url])?;
        ensure!(
            added["id"] == id && added["membership"] == "voter",
            "{added}"
        );
        writer.continues()?;
    }
    ensure!(voters(&client)? == [1, 2, 3, 4, 5]);

    // An empty folder does not go on under the number of what was in it.
    cluster.kill_coordinator(3)?;
    cluster.empty_coordinator(3)?;
    cluster.restart_coordinator(3)?;
    writer.continues()?;
    let replaced = change(&client, &["replace-coordinator", "3"])?;
    ensure!(replaced["id"] == 6, "{replaced}");
    ensure!(voters(&client)? == [1, 2, 4, 5, 6]);

    for id in ["5", "6"] {
        change(&client, &["remove-coordinator", id])?;
        writer.continues()?;
    }
    ensure!(voters(&client)? == [1, 2, 4]);
    says_that_it_was_removed(&cluster.client_of(5)?)?;
    finish_writer(writer, &client)?;

    // The worker was told of the first one alone.
    let counted = client.count("TRUE")?;
    cluster.kill_coordinator(1)?;
    let other = cluster.client_of(2)?.with_timeout("5s");
    let left = wait_for_ok("the others go on", || {
        other.ask(&["count", "TRUE", "--linearizable"])
    })?;
    ensure!(left["count"] == counted, "{counted} before, {left}");
    Ok(())
}

#[test]
fn a_learner_takes_rows_and_answers_without_a_vote() -> Result<()> {
    let mut cluster = Cluster::start(1, 1)?;
    let outcome = use_a_learner(&mut cluster);
    outcome.map_err(|error| cluster.failure(&error))
}

fn use_a_learner(cluster: &mut Cluster) -> Result<()> {
    let (client, url) = (
        cluster.client().clone(),
        cluster.start_another_coordinator()?,
    );
    let added = change(&client, &["add-coordinator", &url, "--learner"])?;
    ensure!(added["membership"] == "learner", "{added}");
    let learner = cluster.client_of(2)?;
    learner.until_done(&["count", "TRUE", "--linearizable"])?;
    let writer = start_writer(cluster, url)?;
    writer.continues()?;
    finish_writer(writer, &learner)?;
    let found = learner.ask(&["identity", "resolve", "crm_id:C1"])?;
    let known = client.ask(&["identity", "resolve", "crm_id:C1"])?;
    ensure!(
        found["oneid"] == known["oneid"] && !known["oneid"].is_null(),
        "{found}, {known}"
    );
    ensure!(voters(&client)? == [1]);

    // One voter and a learner: the majority is one.
    cluster.kill_coordinator(2)?;
    client.until_done(&["count", "TRUE", "--linearizable"])?;
    Ok(())
}

#[test]
fn the_only_coordinator_moves_to_another_address() -> Result<()> {
    let mut cluster = Cluster::start(1, 1)?;
    let outcome = move_the_only_one(&mut cluster);
    outcome.map_err(|error| cluster.failure(&error))
}

fn move_the_only_one(cluster: &mut Cluster) -> Result<()> {
    let (old, new) = (cluster.url_of(1)?, cluster.start_another_coordinator()?);
    let client = Client::new(&format!("{old},{new}"));
    change(&client, &["replace-coordinator", "1", &new])?;
    cluster.kill_coordinator(1)?;
    let left = cluster.client_of(2)?;
    wait_for_ok("the new one leads", || {
        left.with_timeout("5s")
            .ask(&["count", "TRUE", "--linearizable"])
    })?;
    ensure!(voters(&left)? == [2]);
    Ok(())
}

#[test]
fn a_coordinator_joins_only_with_the_store_and_the_key_of_its_cluster() -> Result<()> {
    let mut other = Server::start()?;
    other.process().stop()?;
    let path = |name: &str| other.data().join(name).display().to_string();
    let mut cluster = Cluster::start(1, 1)?;
    let url = cluster.start_another_coordinator()?;
    cluster.kill_coordinator(2)?;
    let correct = cluster.program("c2")?.clone();
    let client = cluster.client().clone();
    let adding = std::thread::spawn(move || change(&client, &["add-coordinator", &url]));
    for (store, error) in [("objects", "key differs"), ("empty", "store is empty")] {
        let program = cluster.program("c2")?;
        program.clone_from(&correct);
        program.set_flag("--store", &path(store));
        if store == "objects" {
            program.set_flag("--key", &path("identity.key"));
        }
        cluster.restart("c2")?;
        let process = cluster.process("c2")?;
        ensure!(!process.wait()?.success());
        ensure!(process.log().contains(error), "{}", process.log());
        ensure!(!adding.is_finished() && voters(cluster.client())? == [1]);
    }
    *cluster.program("c2")? = correct;
    cluster.restart("c2")?;
    adding.join().expect("the command does not panic")?;
    cluster.wait_ready()?;
    ensure!(voters(cluster.client())? == [1, 2]);
    Ok(())
}

/// Gives a command of `tagma cluster` that returns when all is as it says.
fn change(client: &Client, arguments: &[&str]) -> Result<Value> {
    let arguments = [&["cluster"][..], arguments].concat();
    let start = Instant::now();
    let done = client.try_ask(&arguments, || Ok(start.elapsed() > PATIENCE))?;
    done.with_context(|| format!("{arguments:?} was not done"))
}

/// Numbers of the coordinators that vote.
fn voters(client: &Client) -> Result<Vec<u64>> {
    let status = client.status()?;
    let nodes = status["nodes"].as_array().into_iter().flatten();
    let voters = nodes.filter(|node| node["membership"] == "voter");
    Ok(voters.filter_map(|node| node["id"].as_u64()).collect())
}

fn says_that_it_was_removed(removed: &Client) -> Result<()> {
    let client = removed.with_timeout("2s");
    let said = wait_until("it knows that it was removed", || {
        let refused = client.refused(&["count", "TRUE"]);
        let refused = refused.map_err(|error| error.to_string());
        Ok(
            refused.and_then(|refused| match refused.message.contains("removed") {
                true => Ok(refused),
                false => Err(refused.message),
            }),
        )
    })?;
    ensure!(said.kind == "unavailable", "{said:?}");
    Ok(())
}
