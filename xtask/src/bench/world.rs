//! The demo's world: five sources that know the same people by other identifiers, loaded into one
//! empty cluster until their rows are served and everybody who was merged has moved.

mod again;
mod sources;
pub(crate) mod undo;

use std::fs;
use std::time::Instant;

use anyhow::{Result, ensure};
use serde_json::Value;

use self::again::{load_twice, served_index, undo_last};
use self::sources::{SOURCES, WORLD, generate, load_source};
use super::Scale;
use super::load::ROWS_PER_SECOND;
use super::machine::{self, ProcessorTime};
use super::report::{Figure, Report, Target};
use super::subject::{Cluster, Subject};
use crate::cargo::Workspace;
use crate::demo::client::{number, utf8};

/// Definitions of the identifiers and tables of the sources.
const DEFINITIONS: &str = "docs/examples/clinic";

/// What all sources together took.
#[derive(Debug, Default)]
struct Sum {
    rows: u64,
    seconds: f64,
    /// Rows a second of each source.
    rates: Vec<(&'static str, f64)>,
}

/// Generates the world and loads it.
pub(crate) fn measure(
    workspace: &Workspace,
    subject: &Subject,
    scale: &Scale,
    report: &mut Report,
) -> Result<()> {
    println!(
        "\n==> world: the demo's five sources, {} people",
        scale.people
    );
    let figure = with_files(subject, scale, |made| load(workspace, subject, made))?;
    report.add(figure);
    Ok(())
}

/// Generates the files for `work`, which gets their description. They are removed even if it fails.
fn with_files<T>(
    subject: &Subject,
    scale: &Scale,
    work: impl FnOnce(&Value) -> Result<T>,
) -> Result<T> {
    let result = generate(subject, scale).and_then(|made| work(&made));
    let files = subject.file(WORLD);
    if files.exists() {
        fs::remove_dir_all(files)?;
    }
    result
}

/// Starts an empty cluster with the definitions of the sources.
fn defined_cluster(workspace: &Workspace, subject: &Subject) -> Result<Cluster> {
    let cluster = subject.cluster()?;
    let definitions = workspace.root().join(DEFINITIONS);
    let definitions = utf8(&definitions)?;
    cluster.client.ask_quietly(&["apply", "-f", definitions])?;
    Ok(cluster)
}

/// Loads all sources. Also returns the served index from before the last one.
fn load_sources(subject: &Subject, cluster: &Cluster, made: &Value) -> Result<(Sum, u64)> {
    let mut sum = Sum::default();
    let mut before_last = 0;
    for source in SOURCES {
        before_last = served_index(&cluster.client)?;
        let rows = number(made, &["tables", source])?;
        sum.load(subject, cluster, source, rows)?;
    }
    Ok((sum, before_last))
}

/// Loads all sources and asks what became of their people.
fn load(workspace: &Workspace, subject: &Subject, made: &Value) -> Result<Figure> {
    let cluster = defined_cluster(workspace, subject)?;
    let before = spent(&cluster);
    let (sum, before_last) = load_sources(subject, &cluster, made)?;
    let spent = spent(&cluster).zip(before).map(|(now, then)| now - then);
    let status = cluster.client.ask_quietly(&["cluster", "status"])?;
    let pending = number(&status, &["pending_merges"])?;
    ensure!(pending == 0, "{pending} merges are still pending");
    let merges = number(&status, &["identity_rules", "merged"])?;
    let peak = machine::peak_bytes(cluster.server_process());
    let figure = figure(&sum, spent, peak).beside("merges", merges as f64);
    let twice = load_twice(subject, &cluster.client)?;
    let undone = undo_last(subject, &cluster.client, before_last)?;
    cluster.stop()?;
    Ok(figure
        .beside("seconds of all files again", twice)
        .beside("seconds of undoing the last file", undone))
}

/// Processor time of both sides so far; `None` where the system does not tell.
fn spent(cluster: &Cluster) -> Option<Spent> {
    Some(Spent {
        client: ProcessorTime::of_ended_children()?.seconds(),
        server: ProcessorTime::of(cluster.server_process())?.seconds(),
    })
}

/// Processor seconds, user and system.
#[derive(Debug, Clone, Copy)]
struct Spent {
    client: f64,
    server: f64,
}

impl std::ops::Sub for Spent {
    type Output = Self;

    fn sub(self, before: Self) -> Self {
        Self {
            client: self.client - before.client,
            server: self.server - before.server,
        }
    }
}

impl Sum {
    /// Loads a source that has so many rows.
    fn load(
        &mut self,
        subject: &Subject,
        cluster: &Cluster,
        source: &'static str,
        rows: u64,
    ) -> Result<()> {
        let started = Instant::now();
        let loads = load_source(subject, &cluster.client, source)?;
        let seconds = started.elapsed().as_secs_f64();
        let mut found = 0;
        for load in &loads {
            found += number(load, &["rows"])? + number(load, &["rejected"])?;
        }
        ensure!(
            found == rows,
            "{source}: found {found} rows including dead letters, expected {rows}"
        );
        let rate = rows as f64 / seconds;
        println!("  {source}: {rows} rows in {seconds:.1} s");
        self.rows += rows;
        self.seconds += seconds;
        self.rates.push((source, rate));
        Ok(())
    }
}

fn figure(sum: &Sum, spent: Option<Spent>, peak_bytes: Option<u64>) -> Figure {
    let rate = sum.rows as f64 / sum.seconds;
    let mut figure = Figure::new(
        "load the demo data, 5 sources, CSV",
        rate,
        "rows/s, one run",
    )
    .target(Target::AtLeast(ROWS_PER_SECOND))
    .beside("rows", sum.rows as f64)
    .beside("seconds", sum.seconds);
    for (source, rate) in &sum.rates {
        figure = figure.beside(&format!("rows/s of {source}"), *rate);
    }
    if let Some(spent) = spent {
        let each = (spent.client + spent.server) * 1e6 / sum.rows as f64;
        figure = figure
            .beside("client's processor seconds", spent.client)
            .beside("server's processor seconds", spent.server)
            .beside("processor microseconds a row", each);
    }
    if let Some(bytes) = peak_bytes {
        figure = figure.beside("server's peak memory, MiB", (bytes >> 20) as f64);
    }
    figure.with_load_average()
}
