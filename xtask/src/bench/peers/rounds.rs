//! Loads the same rows into both, asks both in turn, and compares answers and times.

use std::fs;
use std::time::Instant;

use anyhow::{Context, Result, ensure};

use super::clickhouse::ClickHouse;
use super::events;
use super::questions::{QUESTIONS, Question};
use crate::bench::Scale;
use crate::bench::machine::load_average;
use crate::bench::report::{Figure, Report, Target, median};
use crate::bench::subject::{Cluster, Subject};
use crate::cargo::Workspace;
use crate::demo::client::number;

/// Timed calls of a question in each round, behind one that is not.
const CALLS: u32 = 3;

/// Loads the same events into both, asks both.
pub(crate) fn measure(
    workspace: &Workspace,
    subject: &Subject,
    scale: &Scale,
    report: &mut Report,
) -> Result<()> {
    println!(
        "\n==> peers: {} people, about {} events",
        scale.people, scale.rows
    );
    let file = subject.file("events.parquet");
    let rows = events::write(&file, scale)?;
    let mut peer = ClickHouse::start(workspace, &subject.file("clickhouse"))?;
    println!("  ClickHouse {}", peer.version());
    let path = file.to_str().context("the path is not valid UTF-8")?;
    let started = Instant::now();
    for statement in events::clickhouse_load(path) {
        peer.ask(&statement)?;
    }
    println!(
        "  ClickHouse loaded {rows} rows in {:.1} s",
        seconds(started)
    );
    let cluster = subject.cluster()?;
    let load = [&["load", path], events::LOAD].concat();
    let started = Instant::now();
    let answer = cluster.client.ask_quietly(&load)?;
    println!("  Tagma loaded {rows} rows in {:.1} s", seconds(started));
    let loaded = number(&answer, &["loads", "0", "rows"])?;
    ensure!(loaded == rows, "loaded {loaded} rows, expected {rows}");
    fs::remove_file(&file)?;
    for question in &QUESTIONS {
        report.add(question.measure(&cluster, &mut peer, scale.runs)?);
    }
    cluster.stop()
}

fn seconds(since: Instant) -> f64 {
    since.elapsed().as_secs_f64()
}

/// What one side has answered.
struct Answer {
    people: u64,
    /// Median of a round.
    milliseconds: f64,
}

impl Question {
    /// Tagma's median, which ClickHouse's is the bound of.
    fn measure(&self, cluster: &Cluster, peer: &mut ClickHouse, rounds: u32) -> Result<Figure> {
        let (mut ours, mut theirs) = (Vec::new(), Vec::new());
        let mut people = 0;
        for _ in 0..rounds {
            let (own, other) = (self.ask_tagma(cluster)?, self.ask_clickhouse(peer)?);
            ensure!(
                own.people == other.people,
                "{}: Tagma counted {} people, but ClickHouse counted {}",
                self.what,
                own.people,
                other.people
            );
            people = own.people;
            ours.push(own.milliseconds);
            theirs.push(other.milliseconds);
        }
        let (ours, theirs) = (median(ours), median(theirs));
        let unit = format!("ms, median of {}", rounds * CALLS);
        let figure = Figure::new(
            format!("{}, compared with ClickHouse", self.what),
            ours,
            unit,
        )
        .target(Target::AtMost(theirs))
        .beside("ClickHouse's ms", theirs)
        .beside("times faster", theirs / ours)
        .beside("people", people as f64);
        Ok(match load_average() {
            Some(load) => figure.beside("load average", load),
            None => figure,
        })
    }

    fn ask_tagma(&self, cluster: &Cluster) -> Result<Answer> {
        let calls = CALLS.to_string();
        let command = [
            "bench",
            "count",
            self.tagma,
            "--calls",
            &calls,
            "--warm-up",
            "1",
        ];
        let answer = cluster.client.ask_quietly(&command)?;
        let milliseconds = answer["p50_ms"].as_f64();
        Ok(Answer {
            people: number(&answer, &["count"])?,
            milliseconds: milliseconds.context("the response has no `p50_ms`")?,
        })
    }

    /// In the better of its two ways to aggregate.
    fn ask_clickhouse(&self, peer: &mut ClickHouse) -> Result<Answer> {
        let mut best = self.ask_one_way(peer, 0)?;
        let other = self.ask_one_way(peer, 1)?;
        ensure!(
            best.people == other.people,
            "ClickHouse's two aggregation methods returned different counts"
        );
        best.milliseconds = best.milliseconds.min(other.milliseconds);
        Ok(best)
    }

    fn ask_one_way(&self, peer: &mut ClickHouse, in_order: u8) -> Result<Answer> {
        let sql = self.clickhouse();
        let sql = format!("{sql} SETTINGS optimize_aggregation_in_order = {in_order}");
        let (_, text) = peer.ask(&sql)?;
        let mut times = Vec::new();
        for _ in 0..CALLS {
            times.push(peer.ask(&sql)?.0);
        }
        let people = text.trim().parse();
        Ok(Answer {
            people: people.with_context(|| format!("ClickHouse returned `{text}`, not a count"))?,
            milliseconds: median(times),
        })
    }
}
