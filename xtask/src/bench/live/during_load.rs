//! Live tags: from the ack of a row to the first count that has it, beside a load that keeps the
//! cluster busy.

use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use serde_json::Value;

use crate::bench::report::{Figure, Report, Target};
use crate::bench::subject::Subject;
use crate::bench::wait::until_live;
use crate::bench::{Scale, purchases};
use crate::demo::client::{Client, decimal, number};

/// An acknowledged row is in every count by then, ninety-nine times of a hundred.
const VISIBLE_MS: f64 = 1_000.0;
/// Rows that are timed, and rows before them.
const ROWS: &str = "300";
const WARM_UP: &str = "20";

/// How long the tag's first run may take, which begins by itself.
const LIVE_WITHIN: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(100);

const DOCUMENTS: &str = "identifier: member_no
normalize: none
priority: 1
---
table: visits
kind: events
identifiers: {member_no: member_no}
columns: {page: text, at: timestamp}
time: at
---
tag: visits_so_far
kind: int
live: true
sql: SELECT oneid, count(*) AS value FROM visits GROUP BY oneid
";

/// Sends rows one by one while files are loaded into another table.
pub(crate) fn measure(subject: &Subject, scale: &Scale, report: &mut Report) -> Result<()> {
    println!(
        "\n==> live: {ROWS} rows streamed one by one, during loads of {} rows",
        scale.rows
    );
    let cluster = subject.cluster()?;
    cluster.client.apply(DOCUMENTS)?;
    let deadline = Instant::now() + LIVE_WITHIN;
    until_live(&cluster.client, "visits_so_far", deadline, PAUSE)?;
    let file = subject.file("beside.txt");
    purchases::write(&file, scale.rows, scale.seed)?;
    let is_measured = AtomicBool::new(false);
    let (measured, loaded) = thread::scope(|scope| {
        let loads = scope.spawn(|| load_until(&is_measured, &cluster.client, &file, scale));
        let live = ["bench", "live", "visits_so_far >= 1", "--table", "visits"];
        let rows = ["--id", "member_no", "--calls", ROWS, "--warm-up", WARM_UP];
        let measured = cluster.client.ask_quietly(&[&live[..], &rows].concat());
        is_measured.store(true, Ordering::Relaxed);
        let loaded = loads
            .join()
            .map_err(|_| anyhow!("the load thread panicked"));
        Ok::<_, anyhow::Error>((measured?, loaded??))
    })?;
    fs::remove_file(&file)?;
    report.add(figure(&measured, loaded)?);
    cluster.stop()
}

/// Loads the file, then others of the same size, until all is measured; how many rows.
fn load_until(is_over: &AtomicBool, client: &Client, file: &Path, scale: &Scale) -> Result<u64> {
    let (mut rows, mut seed) = (0, scale.seed);
    loop {
        let answer = client.load(file, purchases::LOAD)?;
        rows += number(&answer, &["loads", "0", "rows"])?;
        if is_over.load(Ordering::Relaxed) {
            return Ok(rows);
        }
        // The same file again would be the same load.
        seed += 1;
        purchases::write(file, scale.rows, seed)?;
    }
}

fn figure(measured: &Value, loaded: u64) -> Result<Figure> {
    let of = |field: &str| decimal(measured, field);
    let what = "delay until a count includes an acknowledged row, during a load";
    let figure = Figure::new(what, of("p99_ms")?, format!("ms, p99 of {ROWS}"))
        .target(Target::AtMost(VISIBLE_MS))
        .beside("p50 ms", of("p50_ms")?)
        .beside("max ms", of("max_ms")?)
        .beside("rows loaded meanwhile", loaded as f64);
    Ok(figure.with_load_average())
}
