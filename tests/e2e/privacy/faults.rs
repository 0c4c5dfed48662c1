//! Kills during a purge's rewrite of tags and during expiry, replicas, and splits during expiry.

use anyhow::{Result, ensure};
use serde_json::json;
use tagma_tests::harness::{Cluster, Flags, Server, wait_until, write_file};

use super::{
    decode::find_markers,
    max_age::{
        DEFINITIONS, FLAGS, VISITS, last_load, load, load_history, start, visit, wait_for_removal,
    },
    tag_values::{check_hidden, shop},
};
use crate::cluster::held_twice;

/// Starts the server with one crash point, gives it `command` until it is done or the server is
/// dead, and waits for its death.
fn crash(server: &mut Server, point: &str, command: &str) -> Result<()> {
    server.relaunch(Some(&format!("{point}=return")))?;
    if server.ready_or_ended()? {
        let client = server.client().with_timeout("2s");
        let words = Vec::from_iter(command.split(' '));
        wait_until(command, || {
            let answer = client.try_ask(&words, || Ok(server.process().ended()?.is_some()))?;
            let is_over = answer.is_some() || server.process().ended()?.is_some();
            Ok(is_over.then_some(()).ok_or("it has failed".to_owned()))
        })?;
    }
    wait_until(point, || Ok(server.process().ended()?.ok_or(String::new()))).map(drop)
}

#[test]
fn kills_during_a_rewrite_lose_no_tag_value_and_leave_no_erased_one() -> Result<()> {
    skip_without_crash_points!();
    let mut server = shop()?;
    // The first two points are passed for the former holder's values too, without a purge.
    for (point, command) in [
        ("publish.before_pack", "privacy erase id:gone --yes"),
        ("publish.after_pack", "privacy purge"),
        ("rewrite.before_propose", "privacy purge"),
        ("rewrite.after_propose", "privacy purge"),
        ("rewrite.after_propose", "privacy purge"),
    ] {
        crash(&mut server, point, command)?;
    }
    server.restart()?;
    check_hidden(&server)?;
    server.client().run("privacy purge --wait")?;
    assert_eq!(find_markers(server.folder())?, Default::default());
    check_hidden(&server)?;
    assert_eq!(server.client().count("at_version(n, 1) IS NOT NULL")?, 29);
    Ok(())
}

#[test]
fn kills_during_the_removal_of_expired_rows_change_no_answer() -> Result<()> {
    skip_without_crash_points!();
    for (seed, point) in (0..).zip([
        "commit.after_put",
        "commit.after_propose",
        "flush.before_commit",
        "compaction.after_put",
        "compaction.before_commit",
        "compaction.after_commit",
        "clean.before_delete",
    ]) {
        let mut server = start()?;
        let client = server.client().clone();
        let history = load_history(&client, server.folder())?;
        client.run("tag run")?;
        let limit = "max-age table visits 90d --yes";
        crash(&mut server, point, limit)?;
        server.restart()?;
        client.run(limit)?;
        wait_for_removal(&server, "old", "new")?;
        history.check_oracle(&client, seed * 1_000)?;
    }
    Ok(())
}

#[test]
fn replicas_hide_expired_rows_and_switch_to_the_rewritten_runs() -> Result<()> {
    let flags = Vec::from_iter(FLAGS.split_whitespace());
    let is_workers = |pair: &&[&str]| pair[0].contains("shard-") || pair[0].contains("flush");
    let (worker, coordinator): (Vec<_>, Vec<_>) = flags.chunks(2).skip(1).partition(is_workers);
    let flags = Flags {
        coordinator: &coordinator.concat(),
        worker: &worker.concat(),
    };
    let mut cluster = Cluster::start_with(1, 2, flags)?;
    let outcome = expire_on_replicas(&mut cluster);
    outcome.map_err(|error| cluster.failure(&error))
}

fn expire_on_replicas(cluster: &mut Cluster) -> Result<()> {
    let (client, folder) = (cluster.client().clone(), cluster.folder().to_owned());
    let path = write_file(&folder, "definitions.yaml", DEFINITIONS)?;
    client.until_done(&["cluster", "replicate", "2"])?;
    client.until_done(&["apply", "-f", &path])?;
    let history = load_history(&client, &folder)?;
    client.until_done(&["tag", "run"])?;
    held_twice(&client, &[1, 2])?;
    client.run("max-age table visits 90d --yes")?;
    history.check_oracle(&client, 0)?;
    client.run("trash purge visits")?;
    wait_until("no run has an expired value", || {
        let mut found = find_markers(&folder)?.remove("old").unwrap_or_default();
        // A coordinator's Raft log has the statistics of the load until its next snapshot.
        found.retain(|file| !file.to_string_lossy().contains("raft"));
        Ok(found.is_empty().then_some(()).ok_or(format!("{found:?}")))
    })?;
    // Each worker then answers alone, also for the shards of which it was the replica.
    for worker in [1, 2] {
        cluster.kill_worker(worker)?;
        history.check_oracle(&client, worker * 1_000)?;
        cluster.restart_worker(worker)?;
        held_twice(&client, &[1, 2])?;
    }
    Ok(())
}

#[test]
fn a_split_during_the_expiry_of_anonymous_people_spares_the_known_ones() -> Result<()> {
    let server = start()?;
    let client = server.client();
    let anonymous = "max-age set --anonymous-types device --anonymous 1s --yes";
    client.run(anonymous)?;
    // The leader searches every second, while each round splits people in two ways.
    for round in 1..=8 {
        let (member, device) = (format!("m{round}"), format!("d{round}"));
        let known = [visit(&member, &format!("own{round}"), 1, 1)];
        load(&server, "visits", VISITS, &known)?;
        let linked = [visit(&member, &device, 1, 100)];
        load(&server, "visits", VISITS, &linked)?;
        let link = last_load(client)?;
        load(&server, "visits", VISITS, &[visit("", &device, 1, 1_000)])?;
        let other = [visit(&format!("n{round}"), "", 1, 1)];
        load(&server, "visits", VISITS, &other)?;
        client.run(&format!("identity merge member:{member} member:n{round}"))?;
        client.run(&format!("load undo {link}"))?;
        client.run(&format!("identity unmerge member:n{round}"))?;
    }
    // Exactly the devices that the undos have left alone expire, with their rows.
    server.client().wait_for_count("TRUE", 16)?;
    let sql = "SELECT count(DISTINCT oneid) AS people, sum(amount) AS total FROM visits";
    let found = client.ask(&["sql", sql])?;
    ensure!(
        found["rows"] == json!([{"people": 16, "total": 16}]),
        "{found}"
    );
    Ok(())
}
