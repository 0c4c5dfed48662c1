//! Loading: a file through `tagma load` into an empty cluster, until its rows are served.
//!
//! Each run uses a new cluster and creates the table and its people. Because of `--create`, a text
//! file is read twice: once for types and the digest, and once for rows. A load needs about ten
//! sequential commits, so below a few hundred thousand rows the disk determines the rate.

use std::path::Path;
use std::time::Instant;

use anyhow::{Result, ensure};

use super::machine::load_average;
use super::report::{Figure, Report, Target, median};
use super::subject::{Cluster, Subject};
use super::{Scale, orders, purchases};
use crate::demo::client::number;

/// Rows a second that every load has to reach, until they are served.
pub(super) const ROWS_PER_SECOND: f64 = 150_000.0;

/// A generated file and how it is loaded.
struct Source<'a> {
    what: &'static str,
    path: &'a Path,
    flags: &'a [&'a str],
    rows: u64,
    people: u64,
}

/// Loads each file several times.
pub(crate) fn measure(subject: &Subject, scale: &Scale, report: &mut Report) -> Result<()> {
    println!(
        "\n==> load: files of {} rows, timed until the rows can be queried",
        scale.rows
    );
    let path = subject.file("purchases.txt");
    let source = Source {
        what: "load purchases, 4 columns, text",
        path: &path,
        flags: purchases::LOAD,
        rows: scale.rows,
        people: purchases::write(&path, scale.rows, scale.seed)?,
    };
    source.measure(subject, scale.runs, report)?;
    std::fs::remove_file(&path)?;
    let path = subject.file("orders.csv");
    let people = orders::write_csv(&path, scale.rows, scale.seed)?;
    let source = Source {
        what: "load orders, 12 columns, CSV",
        path: &path,
        flags: orders::LOAD,
        rows: scale.rows,
        people,
    };
    source.measure(subject, scale.runs, report)?;
    std::fs::remove_file(&path)?;
    let path = subject.file("orders.parquet");
    orders::write_parquet(&path, scale.rows, scale.seed)?;
    let source = Source {
        what: "load orders, 12 columns, Parquet",
        path: &path,
        ..source
    };
    source.measure(subject, scale.runs, report)?;
    std::fs::remove_file(&path)?;
    Ok(())
}

/// Loads one file alternately with and without the archive.
pub(crate) fn measure_archive(subject: &Subject, scale: &Scale, report: &mut Report) -> Result<()> {
    println!(
        "\n==> archive: loads of {} rows with and without it",
        scale.rows
    );
    let path = subject.file("orders.csv");
    let source = Source {
        what: "load rate with the archive",
        path: &path,
        flags: orders::LOAD,
        rows: scale.rows,
        people: orders::write_csv(&path, scale.rows, scale.seed)?,
    };
    let flags: [&[&str]; 2] = [&[], &["--no-archive"]];
    let mut rates = [Vec::new(), Vec::new()];
    for run in 0..scale.runs as usize {
        for side in [run % 2, 1 - run % 2] {
            let cluster = subject.cluster_with(flags[side])?;
            rates[side].push(scale.rows as f64 / source.load(&cluster)?);
            cluster.stop()?;
        }
    }
    println!("  rows/s of each run, with and without: {rates:.0?}");
    let [with, without] = rates.map(median);
    report.add(
        Figure::new(
            source.what,
            100.0 * with / without,
            "% of the rate without it",
        )
        .target(Target::AtLeast(95.0))
        .beside("rows/s with", with)
        .beside("rows/s without", without),
    );
    Ok(std::fs::remove_file(&path)?)
}

impl Source<'_> {
    fn measure(&self, subject: &Subject, runs: u32, report: &mut Report) -> Result<()> {
        let bytes = self.path.metadata()?.len();
        let mut rates = Vec::new();
        let mut loads = Vec::new();
        for _ in 0..runs {
            loads.extend(load_average());
            let cluster = subject.cluster()?;
            let seconds = self.load(&cluster)?;
            cluster.stop()?;
            rates.push(self.rows as f64 / seconds);
        }
        let slowest = rates.iter().copied().fold(f64::INFINITY, f64::min);
        let rate = median(rates);
        let megabytes = bytes as f64 / 1e6;
        report.add(
            Figure::new(self.what, rate, format!("rows/s, median of {runs}"))
                .target(Target::AtLeast(ROWS_PER_SECOND))
                .beside("slowest rows/s", slowest)
                .beside("MB/s", rate / self.rows as f64 * megabytes)
                .beside("people created", self.people as f64)
                .beside("load average", median(loads)),
        );
        Ok(())
    }

    /// Seconds from the start of the command to its end: rows are served then.
    fn load(&self, cluster: &Cluster) -> Result<f64> {
        let started = Instant::now();
        let answer = cluster.client.load(self.path, self.flags)?;
        let seconds = started.elapsed().as_secs_f64();
        for (what, found, expected) in [
            ("rows", number(&answer, &["loads", "0", "rows"])?, self.rows),
            (
                "dead letters",
                number(&answer, &["loads", "0", "rejected"])?,
                0,
            ),
            ("people", cluster.client.count("TRUE")?, self.people),
        ] {
            ensure!(
                found == expected,
                "{}: found {found} {what}, expected {expected}",
                self.what
            );
        }
        Ok(seconds)
    }
}
