//! Harmful SQL: how long after its time it is stopped, and whether its memory comes back.
//!
//! The queries are joins, a sort that spills to disk, grouping, long strings and a window. A query
//! counts as stopped when no thread works on it. The time of the client's error is reported too.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use super::report::{Figure, Report, Target};
use super::subject::{Cluster, Subject};
use super::{Scale, purchases};

/// Purchases that the queries are over: enough for each to run for hours.
const ROWS: u64 = 200_000;

/// What a query may take.
const LIMIT: Duration = Duration::from_secs(2);

/// By how much it may outlive that, its last work included.
const LATE_SECONDS: f64 = 1.0;

/// Time for the last work to end, before the measurement gives up.
const PATIENCE: Duration = Duration::from_secs(60);

/// One that would run for hours.
struct Endless {
    what: &'static str,
    sql: &'static str,
    /// Whether each of its steps is short. Groups that fill the memory are sorted and written to
    /// disk in one, which takes as long as the memory is large.
    is_judged: bool,
}

/// Each in a way of its own.
const QUERIES: [Endless; 6] = [
    Endless {
        what: "cross join",
        sql: "SELECT count(*) FROM purchases a, purchases b, purchases c",
        is_judged: true,
    },
    Endless {
        what: "join without matches",
        sql: "SELECT count(*) FROM purchases a JOIN purchases b \
              ON a.dollar_value + b.dollar_value < 0 - a.number_of_cds",
        is_judged: true,
    },
    Endless {
        what: "sort that spills to disk",
        sql: "SELECT a.oneid, b.oneid AS other FROM purchases a, purchases b \
              ORDER BY a.dollar_value * b.dollar_value",
        is_judged: true,
    },
    Endless {
        what: "long strings",
        sql: "SELECT sum(regexp_count(replace(CAST(a.oneid AS TEXT), '4', \
              concat(CAST(b.oneid AS TEXT), CAST(a.oneid AS TEXT), CAST(b.oneid AS TEXT))), \
              '([0-9]+[1-8]+)+x')) FROM purchases a, purchases b",
        is_judged: true,
    },
    Endless {
        what: "window recomputed for each row",
        sql: "SELECT max(q) FROM (SELECT quantile(dollar_value, 0.5) \
              OVER (ORDER BY dollar_value ROWS UNBOUNDED PRECEDING) AS q FROM purchases) AS w",
        is_judged: true,
    },
    Endless {
        what: "grouping that spills to disk",
        sql: "SELECT count(*) FROM (SELECT a.oneid, b.oneid AS other, count(*) AS n \
              FROM purchases a, purchases b GROUP BY a.oneid, b.oneid) AS pairs",
        is_judged: false,
    },
];

/// Asks each, one after the other.
pub(crate) fn measure(subject: &Subject, scale: &Scale, report: &mut Report) -> Result<()> {
    println!("\n==> sql-limits: queries that would run for hours, with a time limit of {LIMIT:?}");
    let cluster = subject.cluster()?;
    let path = subject.file("purchases.txt");
    purchases::write(&path, ROWS, scale.seed)?;
    cluster.client.load(&path, purchases::LOAD)?;
    std::fs::remove_file(&path)?;
    let before = cluster.resident_bytes()?;
    for query in QUERIES {
        let (told, ended) = lateness(&cluster, query.sql).context(query.what)?;
        let figure = Figure::new(
            format!("time from limit to stop: {}", query.what),
            ended,
            "s",
        );
        let figure = figure.beside("told late, s", told);
        let target = query.is_judged.then_some(Target::AtMost(LATE_SECONDS));
        report.add(figure.target(target));
    }
    let megabytes = |bytes: u64| bytes as f64 / 1e6;
    report.add(
        Figure::new(
            "resident memory after all queries",
            megabytes(cluster.resident_bytes()?),
            "MB",
        )
        .beside("before, MB", megabytes(before)),
    );
    cluster.stop()
}

/// Seconds after its time at which the client was told, and at which nothing of the query ran.
fn lateness(cluster: &Cluster, sql: &str) -> Result<(f64, f64)> {
    let limit = format!("{}s", LIMIT.as_secs());
    let started = Instant::now();
    let late = || (started.elapsed().as_secs_f64() - LIMIT.as_secs_f64()).max(0.0);
    let Err(refused) = cluster.client.ask_quietly(&["sql", sql, "--time", &limit]) else {
        bail!("the query succeeded, but it should have exceeded its time limit");
    };
    let told = late();
    let refused = refused.to_string();
    ensure!(
        refused.contains("ran longer than"),
        "expected a timeout, but got: {refused}"
    );
    while running(cluster.metrics())? > 0.0 {
        ensure!(
            started.elapsed() < PATIENCE,
            "the query is still running after {PATIENCE:?}"
        );
        std::thread::park_timeout(Duration::from_millis(5));
    }
    Ok((told, late()))
}

/// Queries of which anything is left.
fn running(metrics: &str) -> Result<f64> {
    metric(metrics, "tagma_sql_queries_running")
}

/// The value of a metric without labels at the address `metrics`.
pub(super) fn metric(metrics: &str, name: &str) -> Result<f64> {
    let mut stream = TcpStream::connect(metrics)?;
    write!(
        stream,
        "GET /metrics HTTP/1.1\r\nHost: {metrics}\r\nConnection: close\r\n\r\n"
    )?;
    let mut text = String::new();
    stream.read_to_string(&mut text)?;
    let figure = text
        .lines()
        .find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    Ok(figure
        .with_context(|| format!("the metric `{name}` is missing"))?
        .trim()
        .parse()?)
}
