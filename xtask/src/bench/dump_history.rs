//! What daily dumps and overlapping exports cost in the store and the catalog as they accumulate.

use std::fs;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;

use super::Scale;
use super::changes::check_totals;
use super::report::{Figure, Report, Target, median};
use super::sql_limits::metric;
use super::subject::Subject;
use crate::random::Random;

/// Each day's rows are flushed before the next day, and replaced runs are deleted promptly.
const FLAGS: &str = "--shards 1 --flush-interval 100ms --no-archive --clean-shard-interval 1s \
    --clean-shard-window 2s";
const NIGHT: Duration = Duration::from_millis(300);
const CLEANING_TIME: Duration = Duration::from_secs(10);

/// An export has the orders of this many days.
const EXPORT_DAYS: u64 = 7;

const TABLES: &str = "identifier: crm_id
normalize: none
---
table: members
kind: attributes
identifiers: {crm_id: crm_id}
columns: {nickname: text, card: text, city: text, joined: int, points: int}
---
table: orders
kind: keyed
key: [order_no]
key_scope: table
identifiers: {crm_id: crm_id}
columns: {order_no: text, amount: int}
";

/// Loads `days` replacing dumps of a tenth of `scale.people`, and as many exports of orders.
pub(super) fn measure(
    subject: &Subject,
    scale: &Scale,
    days: u32,
    report: &mut Report,
) -> Result<()> {
    let members = scale.people.div_ceil(10);
    let daily = members.div_ceil(100);
    println!("\n==> changes: {days} days of {members} members and {daily} new orders");
    let cluster = subject.cluster_with(&Vec::from_iter(FLAGS.split_whitespace()))?;
    cluster.client.apply(TABLES)?;
    let mut random = Random::new(scale.seed);
    let mut dump = Vec::from_iter((0..members).map(|number| (member(number, &mut random), 0_u64)));
    let mut orders: Vec<(String, u64)> = Vec::new();
    let mut seconds = Vec::new();
    let mut first_bytes = 0.0;
    let path = subject.file("day.csv");
    for day in 0..days {
        for _ in 0..daily {
            let buyer = random.next() % members;
            let amount = 1 + random.next() % 1_000;
            dump[buyer as usize].1 += amount;
            orders.push((format!("C{buyer:09},O{:010}", orders.len()), amount));
        }
        let export = &orders[orders.len().saturating_sub((EXPORT_DAYS * daily) as usize)..];
        let started = Instant::now();
        write(&path, "crm_id,nickname,card,city,joined,points", &dump)?;
        cluster
            .client
            .load(&path, &["--table", "members", "--replace"])?;
        write(&path, "crm_id,order_no,amount", export)?;
        cluster.client.load(&path, &["--table", "orders"])?;
        seconds.push(started.elapsed().as_secs_f64());
        thread::park_timeout(NIGHT);
        if day == 0 {
            thread::park_timeout(CLEANING_TIME);
            first_bytes = run_bytes(subject.folder(), "members")?;
        }
    }
    let total: u64 = orders.iter().map(|order| order.1).sum();
    check_totals(&cluster, "points", "members", (members, total))?;
    check_totals(&cluster, "amount", "orders", (orders.len() as u64, total))?;
    thread::park_timeout(CLEANING_TIME);

    let per_day = (run_bytes(subject.folder(), "members")? - first_bytes) / f64::from(days - 1);
    let figure = Figure::new(
        "a repeated row of a dump",
        per_day / members as f64,
        "bytes",
    );
    report.add(figure.beside("in the first dump", first_bytes / members as f64));
    let per_order = run_bytes(subject.folder(), "orders")? / orders.len() as f64;
    report.add(Figure::new(
        format!("an order in {EXPORT_DAYS} exports"),
        per_order,
        "bytes",
    ));
    let catalog = metric(cluster.metrics(), "tagma_catalog_bytes")?;
    report.add(Figure::new(
        format!("the catalog after {days} days"),
        catalog / 1e3,
        "kB",
    ));
    let tenth = seconds.len().div_ceil(10);
    let early = median(seconds[..tenth].to_vec());
    let late = median(seconds[seconds.len() - tenth..].to_vec());
    let figure = Figure::new(
        "the loads of a late day",
        late / early,
        "times those of an early one",
    );
    report.add(figure.beside("late s", late).target(Target::AtMost(1.5)));
    cluster.stop()
}

/// The fields of a member that never change.
fn member(number: u64, random: &mut Random) -> String {
    format!(
        "C{number:09},n{:x},K{},city_{},{}",
        random.next(),
        random.next(),
        random.below(300),
        random.below(100_000_000)
    )
}

fn write(path: &Path, header: &str, rows: &[(String, u64)]) -> Result<()> {
    let lines = Vec::from_iter(rows.iter().map(|(fields, last)| format!("{fields},{last}")));
    fs::write(path, format!("{header}\n{}\n", lines.join("\n")))?;
    Ok(())
}

/// The size of the runs of `table` under `directory`.
fn run_bytes(directory: &Path, table: &str) -> Result<f64> {
    let prefix = format!("run-{table}-");
    let mut bytes = 0.0;
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            bytes += run_bytes(&entry.path(), table)?;
        } else if entry.file_name().to_string_lossy().starts_with(&prefix) {
            bytes += entry.metadata()?.len() as f64;
        }
    }
    Ok(bytes)
}
