//! Three coordinators and three workers, a process each: what a question costs beside one process,
//! and for how long nobody is served when one of them is killed.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};
use serde_json::Value;

use super::report::{Figure, Report, Target, median, p99};
use super::subject::{Cluster, Subject};
use super::wait::pause_until;
use super::{Scale, segment};
use crate::demo::client::{Client, decimal, number};

/// What a question may cost more than in one process.
const ROUTING_MS: f64 = 1.0;
/// Rows are taken again by then after a leader has died.
const WRITES_MS: f64 = 3_000.0;
/// The shards of a dead worker are read again by then where nobody else holds them.
const READS_MS: f64 = 5_000.0;

/// For how long clients go on, and when the process is killed meanwhile.
const LASTING: &str = "6s";
const BEFORE: Duration = Duration::from_secs(1);

/// Of each role.
const PROCESSES: usize = 3;
/// Entries that a coordinator's log may lack and still count as caught up.
const NEAR: u64 = 100;

/// Asks one process and several the same, then kills those.
pub(crate) fn measure(subject: &Subject, scale: &Scale, report: &mut Report) -> Result<()> {
    println!(
        "\n==> cluster: {} people, on one and on six processes; then {} kills per scenario",
        scale.people, scale.deaths
    );
    let alone = subject.cluster()?;
    segment::prepare(subject, &alone, scale)?;
    let in_one = segment::ask_bools(&alone, scale)?;
    alone.stop()?;
    let mut cluster = subject.cluster_of_six()?;
    wait_until_whole(&mut cluster, 1)?;
    segment::prepare(subject, &cluster, scale)?;
    let in_six = segment::ask_bools(&cluster, scale)?;
    report.add(routing(&in_one, &in_six, scale)?);
    report.add(leaders_die(&mut cluster, scale)?);
    let people = number(&in_six, &["count"])?;
    report.add(only_holders_die(&mut cluster, scale, people)?);
    let replicated = ["cluster", "replicate", "2"];
    cluster.client.ask_quietly(&replicated)?;
    report.add(replicated_holders_die(&mut cluster, scale, people)?);
    // The last one has only just been started: it would not hear yet that it is to stop.
    wait_until_whole(&mut cluster, 2)?;
    cluster.stop()
}

fn routing(in_one: &Value, in_six: &Value, scale: &Scale) -> Result<Figure> {
    let (one, six) = (decimal(in_one, "p50_ms")?, decimal(in_six, "p50_ms")?);
    let what = "added latency of a count on 3 workers compared with one process";
    let figure = Figure::new(
        what,
        (six - one).max(0.0),
        format!("ms, p50 of {}", scale.calls),
    );
    Ok(figure
        .with_load_average()
        .target(Target::AtMost(ROUTING_MS))
        .beside("p50 ms in one process", one)
        .beside("p50 ms over 3 workers", six)
        .beside("p99 ms in one process", decimal(in_one, "p99_ms")?)
        .beside("p99 ms over 3 workers", decimal(in_six, "p99_ms")?))
}

/// Somebody sends rows while leaders are killed; in the end each row is there once.
fn leaders_die(cluster: &mut Cluster, scale: &Scale) -> Result<Figure> {
    let rows = ["--table", "customers", "--id", "crm_id"];
    let (mut waits, mut acknowledged) = (Vec::new(), 0);
    for _ in 0..scale.deaths {
        wait_until_whole(cluster, 1)?;
        let status = cluster.client.ask_quietly(&["cluster", "status"])?;
        let leader = format!("coordinator c{}", number(&status, &["leader"])?);
        let told = outage(cluster, &leader, &rows)?;
        acknowledged += number(&told, &["rows", "acknowledged"])?;
        waits.push(decimal(&told["rows"], "longest_wait_ms")?);
    }
    let everybody = ["count", "TRUE", "--linearizable"];
    let found = number(&cluster.client.ask_quietly(&everybody)?, &["count"])?;
    let expected = scale.people + acknowledged;
    ensure!(
        found == expected,
        "found {found} people, but {expected} were acknowledged"
    );
    let what = "write outage after the leader is killed";
    Ok(waiting(what, waits)
        .target(Target::AtMost(WRITES_MS))
        .beside("rows acknowledged, each there once", acknowledged as f64))
}

/// Somebody counts while workers are killed that alone hold their shards.
fn only_holders_die(cluster: &mut Cluster, scale: &Scale, people: u64) -> Result<Figure> {
    let told = workers_die(cluster, scale, (people, 1))?;
    let what = "read outage after a shard's only worker is killed";
    Ok(waiting(what, told.waits)
        .target(Target::AtMost(READS_MS))
        .beside("answers, all of them right", told.answered as f64)
        .beside("questions that failed", told.failed as f64))
}

/// Somebody counts while workers are killed whose shards others hold, too.
fn replicated_holders_die(cluster: &mut Cluster, scale: &Scale, people: u64) -> Result<Figure> {
    let told = workers_die(cluster, scale, (people, 2))?;
    let what = "failed queries when a worker is killed, two holders per shard";
    let figure = Figure::new(what, told.failed as f64, "in total");
    Ok(figure
        .with_load_average()
        .target(Target::AtMost(0.0))
        .beside("answers, all of them right", told.answered as f64)
        .beside("deaths", told.waits.len() as f64)
        .beside("longest wait, ms", p99(told.waits)))
}

/// What became of questions while workers died.
#[derive(Debug, Default)]
struct Questions {
    /// The longest wait for an answer at each death, ms.
    waits: Vec<f64>,
    answered: u64,
    failed: u64,
}

/// Kills one worker after the other; `people` is the right answer, `holders` how many workers hold
/// each shard.
fn workers_die(
    cluster: &mut Cluster,
    scale: &Scale,
    (people, holders): (u64, usize),
) -> Result<Questions> {
    let mut told = Questions::default();
    for worker in (1..=PROCESSES).cycle().take(scale.deaths as usize) {
        wait_until_whole(cluster, holders)?;
        let expr = [segment::bools()];
        let asked = outage(cluster, &format!("worker w{worker}"), &expr)?;
        let asked = &asked["questions"];
        let found = number(asked, &["count"])?;
        ensure!(found == people, "found {found} people, expected {people}");
        told.waits.push(decimal(asked, "longest_wait_ms")?);
        told.answered += number(asked, &["answered"])?;
        told.failed += number(asked, &["failed"])?;
    }
    Ok(told)
}

/// What a client tells that goes on while a process is killed, which is started again afterwards.
fn outage(cluster: &mut Cluster, process: &str, asked: &[&str]) -> Result<Value> {
    let command = [&["bench", "outage", "--for", LASTING][..], asked].concat();
    let Cluster { server, client, .. } = cluster;
    let client: &Client = client;
    let told = thread::scope(|scope| {
        let asking = scope.spawn(|| client.ask_quietly(&command));
        pause_until(Instant::now() + BEFORE);
        let killed = server.kill(process);
        let told = asking.join().map_err(|_| anyhow!("the client panicked"))?;
        killed.and(told)
    })?;
    server.restart(process)?;
    Ok(told)
}

/// Waits until every process does its part, and each shard is held by so many workers.
fn wait_until_whole(cluster: &mut Cluster, holders: usize) -> Result<()> {
    let Cluster { server, client, .. } = cluster;
    let client: &Client = client;
    let status = ["cluster", "status", "--request-timeout", "2s"];
    server.wait_until(|_| {
        let status = client.ask_quietly(&status);
        status.is_ok_and(|status| is_whole(&status, holders))
    })
}

fn is_whole(status: &Value, holders: usize) -> bool {
    let newest = status["applied_index"].as_u64().unwrap_or(u64::MAX);
    let shards = all(status, "shards");
    let is_held = |shard: &Value| {
        let by = all(shard, "holders");
        by.len() == holders && by.iter().all(|holder| holder["applied_index"].is_u64())
    };
    let does_its_part = |node: &&Value| match node["role"] == "coordinator" {
        true => {
            let last = node["last_index"].as_u64();
            last.is_some_and(|last| last + NEAR >= newest)
        }
        false => shards.iter().any(|shard| {
            let by = all(shard, "holders");
            by.iter().any(|holder| holder["worker"] == node["id"])
        }),
    };
    let nodes = all(status, "nodes").into_iter();
    let alive = nodes.filter(|node| node["alive"] == true);
    status["leader"].is_u64()
        && shards.iter().all(|shard| is_held(shard))
        && alive.filter(does_its_part).count() == 2 * PROCESSES
}

/// The entries of a list.
fn all<'a>(answer: &'a Value, name: &str) -> Vec<&'a Value> {
    answer[name].as_array().into_iter().flatten().collect()
}

fn waiting(what: &str, waits: Vec<f64>) -> Figure {
    let unit = format!("ms, p99 of {}", waits.len());
    let middle = median(waits.clone());
    Figure::new(what, p99(waits), unit)
        .with_load_average()
        .beside("median ms", middle)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Three coordinators and three workers; worker 3 holds what `third` says.
    fn status(third: &Value) -> Value {
        let node = |role: &str, id: u64| json!({ "role": role, "id": id, "alive": true });
        let coordinators = (1..=3).map(|id| {
            let mut coordinator = node("coordinator", id);
            coordinator["last_index"] = json!(950);
            coordinator
        });
        let nodes = coordinators.chain((1..=3).map(|id| node("worker", id)));
        let held = |by: &Value| json!({ "holders": [by] });
        let by = |id: u64| json!({ "worker": id, "applied_index": 990 });
        json!({
            "leader": 2,
            "applied_index": 1_000,
            "nodes": nodes.collect::<Vec<_>>(),
            "shards": [held(&by(1)), held(&by(2)), held(third)],
        })
    }

    #[test]
    fn a_cluster_is_whole_once_every_worker_answers_for_something() {
        let whole = status(&json!({ "worker": 3, "applied_index": 990 }));
        assert!(is_whole(&whole, 1));
        assert!(!is_whole(&whole, 2), "each shard is held once");
        let opening = status(&json!({ "worker": 3, "applied_index": null }));
        assert!(!is_whole(&opening, 1));
        let idle = status(&json!({ "worker": 1, "applied_index": 990 }));
        assert!(!is_whole(&idle, 1));
        let mut behind = whole.clone();
        behind["nodes"][0]["last_index"] = json!(7);
        assert!(!is_whole(&behind, 1));
    }
}
