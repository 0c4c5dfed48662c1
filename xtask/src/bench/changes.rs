//! Sources that change: queries after many full dumps, and the cost of table-wide keys in a load.

use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use super::Scale;
use super::report::{Figure, Report, Target, median};
use super::subject::{Cluster, Subject};
use crate::demo::client::{decimal, list, number};
use crate::random::Random;

/// The default number of members in a dump.
pub(crate) const MEMBERS: u64 = 200_000;
/// The default number of keys in the load.
pub(crate) const KEYS: u64 = 20_000_000;

/// The target of every ratio.
const RATIO_MAX: f64 = 1.5;
/// Timed tag runs, and the maximum of timed counts, per measurement.
const TAG_RUNS: u32 = 15;
const COUNTS_MAX: u32 = 100;
/// The time that maintenance gets after the last flush.
const MAINTENANCE_TIME: Duration = Duration::from_secs(5);
/// A shard flushes its rows after 30 s at the latest.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(40);
const POLL_INTERVAL: Duration = Duration::from_millis(500);
const KEYS_PER_PERSON: u64 = 10;

const IDENTIFIER: &str = "identifier: crm_id\nnormalize: none\n---\n";

/// The name of each kind in the report, and its lines in the table's document.
const KINDS: [(&str, &str); 2] = [
    ("attributes", "kind: attributes"),
    (
        "keyed, key_scope: table",
        "kind: keyed\nkey: [card]\nkey_scope: table",
    ),
];

const MEMBERS_TABLE: &str = "identifiers: {crm_id: crm_id}
columns: {card: text, city: text, points: int}
---
tag: points
refresh: manual
kind: int
sql: SELECT oneid, sum(points) AS value FROM members GROUP BY oneid
---
tag: city
refresh: manual
kind: category
sql: SELECT oneid, max(city) AS value FROM members GROUP BY oneid
";

const COUNT: &str = "(SELECT sum(points) FROM members) >= 500";

/// Measures `dumps` dumps of `scale.people` members, and loads of `scale.rows` keys.
pub(crate) fn measure(
    subject: &Subject,
    scale: &Scale,
    dumps: u32,
    report: &mut Report,
) -> Result<()> {
    let members = scale.people;
    println!("\n==> changes: {dumps} dumps of {members} members, 1 % changed in each");
    for (kind, lines) in KINDS {
        let [first, last] = time_dumps(subject, scale, dumps, lines)?;
        for (what, first, last) in [("tag run", first.0, last.0), ("count", first.1, last.1)] {
            let what = format!("{what} after {dumps} dumps, {kind}");
            let figure = Figure::new(what, last / first, "times that after the first");
            let figure = figure.beside("first ms", first).beside("last ms", last);
            report.add(figure.target(Target::AtMost(RATIO_MAX)));
        }
    }
    super::dump_history::measure(subject, scale, dumps, report)?;
    compare_scopes(subject, scale, report)
}

/// The milliseconds of a tag run and of a count, after the first dump and after the last.
fn time_dumps(subject: &Subject, scale: &Scale, dumps: u32, kind: &str) -> Result<[(f64, f64); 2]> {
    let cluster = subject.cluster()?;
    let documents = format!("{IDENTIFIER}table: members\n{kind}\n{MEMBERS_TABLE}");
    cluster.client.apply(&documents)?;
    let mut random = Random::new(scale.seed);
    let mut points = Vec::from_iter((0..scale.people).map(|_| random.below(1_000)));
    let (path, mut times) = (subject.file("members.csv"), [(0.0, 0.0); 2]);
    for dump in 1..=dumps {
        for _ in 0..scale.people.div_ceil(100) {
            let member = (random.next() % scale.people) as usize;
            // Never the same value, or a small dump could repeat the one before.
            points[member] = (points[member] + 1 + random.below(999)) % 1_000;
        }
        let mut out = BufWriter::new(File::create(&path)?);
        writeln!(out, "crm_id,card,city,points")?;
        for (member, points) in points.iter().enumerate() {
            let city = member % 300;
            writeln!(out, "C{member:09},K{member:09},city_{city:03},{points}")?;
        }
        out.flush()?;
        let index = load(&cluster, &path, "members", scale.people)?;
        if dump == 1 || dump == dumps {
            wait_for_maintenance(&cluster, index)?;
            times[usize::from(dump > 1)] = time_queries(&cluster, scale, &points)?;
        }
    }
    fs::remove_file(&path)?;
    cluster.stop()?;
    Ok(times)
}

/// Waits until the shards have flushed `index` by themselves, and then for a fixed time.
fn wait_for_maintenance(cluster: &Cluster, index: u64) -> Result<()> {
    let started = Instant::now();
    loop {
        let status = cluster.client.ask_quietly(&["cluster", "status"])?;
        let shards = list(&status, "shards")?;
        let flushed = shards.iter().map(|shard| shard["flushed_index"].as_u64());
        // A shard without rows in the last batch does not flush that index.
        let is_overdue = started.elapsed() >= FLUSH_TIMEOUT;
        if flushed.min().flatten() >= Some(index) || is_overdue {
            thread::park_timeout(MAINTENANCE_TIME);
            return Ok(());
        }
        thread::park_timeout(POLL_INTERVAL);
    }
}

/// The median milliseconds of a tag run and of a count, whose results must match `points`.
fn time_queries(cluster: &Cluster, scale: &Scale, points: &[u32]) -> Result<(f64, f64)> {
    let client = &cluster.client;
    let mut runs = Vec::new();
    for _ in 0..TAG_RUNS {
        let started = Instant::now();
        client.ask_quietly(&["tag", "run", "--force"])?;
        runs.push(started.elapsed().as_secs_f64() * 1e3);
    }
    let calls = scale.calls.min(COUNTS_MAX).to_string();
    let command = ["bench", "count", COUNT, "--calls", &calls, "--warm-up", "5"];
    let counted = client.ask_quietly(&command)?;
    let expected = points.iter().filter(|points| **points >= 500).count() as u64;
    let found = number(&counted, &["count"])?;
    ensure!(found == expected, "counted {found}, expected {expected}");
    let total = points.iter().copied().map(u64::from).sum();
    check_totals(cluster, "points", "people", (scale.people, total))?;
    Ok((median(runs), decimal(&counted, "p50_ms")?))
}

/// Loads the same orders into empty clusters, alternating between the two scopes.
fn compare_scopes(subject: &Subject, scale: &Scale, report: &mut Report) -> Result<()> {
    let (keys, runs) = (scale.rows, scale.runs);
    println!("\n==> changes: loads of {keys} keys under --memory 8GiB");
    let path = subject.file("orders.csv");
    let total = write_orders(&path, scale)?;
    let mut seconds = [Vec::new(), Vec::new()];
    for _ in 0..runs {
        for (scope, seconds) in ["person", "table"].into_iter().zip(&mut seconds) {
            let cluster = subject.cluster_with(&["--memory", "8GiB"])?;
            let documents = format!(
                "{IDENTIFIER}table: orders\nkind: keyed\nkey: [order_no]\nkey_scope: {scope}\n\
                 identifiers: {{crm_id: crm_id}}\ncolumns: {{order_no: text, amount: int}}\n"
            );
            cluster.client.apply(&documents)?;
            let started = Instant::now();
            load(&cluster, &path, "orders", keys)?;
            seconds.push(started.elapsed().as_secs_f64());
            check_totals(&cluster, "amount", "orders", (keys, total))?;
            cluster.stop()?;
        }
    }
    fs::remove_file(&path)?;
    let [person, table] = seconds.map(median);
    let unit = format!("times that with person, medians of {runs}");
    let figure = Figure::new("load with key_scope: table", table / person, unit);
    let figure = figure.beside("person s", person).beside("table s", table);
    report.add(figure.target(Target::AtMost(RATIO_MAX)));
    Ok(())
}

/// Writes orders with distinct numbers, and returns the sum of their amounts.
fn write_orders(path: &Path, scale: &Scale) -> Result<u64> {
    let (mut random, mut total) = (Random::new(scale.seed), 0);
    let people = scale.rows.div_ceil(KEYS_PER_PERSON);
    let mut out = BufWriter::with_capacity(1 << 20, File::create(path)?);
    writeln!(out, "crm_id,order_no,amount")?;
    for order in 0..scale.rows {
        let (person, amount) = (random.next() % people, random.below(1_000));
        writeln!(out, "C{person:09},O{order:010},{amount}")?;
        total += u64::from(amount);
    }
    out.flush()?;
    Ok(total)
}

/// Checks the number of values in a column and their sum.
pub(super) fn check_totals(
    cluster: &Cluster,
    column: &str,
    table: &str,
    expected: (u64, u64),
) -> Result<()> {
    let sql = format!("SELECT count({column}) AS n, sum({column}) AS total FROM {table}");
    let result = cluster.client.ask_quietly(&["sql", &sql])?;
    let cell = |column| number(&result, &["rows", "0", column]);
    let found = (cell("n")?, cell("total")?);
    ensure!(found == expected, "{sql}: {found:?}, expected {expected:?}");
    Ok(())
}

/// Loads a file of `rows` rows, and returns the log index that has them.
fn load(cluster: &Cluster, path: &Path, table: &str, rows: u64) -> Result<u64> {
    let report = cluster.client.load(path, &["--table", table])?;
    let loaded = number(&report, &["loads", "0", "rows"])?;
    let is_new = report["loads"][0]["already_loaded"] == false;
    ensure!(loaded == rows && is_new, "expected {rows} rows: {report}");
    number(&report, &["loads", "0", "index"])
}
