//! Erasing many people: how soon they are hidden, what the purge rewrites, and counts meanwhile.

use std::fmt::Write as _;
use std::time::Instant;

use anyhow::{Result, anyhow, ensure};

use super::Scale;
use super::customers::Customer;
use super::report::{Figure, Report, Target};
use super::segment::{bools, count_bools, is_in_bools, prepare};
use super::subject::{Cluster, Subject};
use crate::demo::client::{decimal, number, utf8};

/// The default number of people.
pub(crate) const PEOPLE: u64 = 20_000_000;

/// One person in this many is erased: 10,000 of the default number.
const ERASED_ONE_IN: usize = 2_000;

const HIDDEN_SECONDS: f64 = 1.0;
const COUNT_P99_MS: f64 = 50.0;

/// Loads the people, erases some from all over the data, and counts while they are purged.
pub(crate) fn measure(subject: &Subject, scale: &Scale, report: &mut Report) -> Result<()> {
    let erased = Vec::from_iter((1..=scale.people).step_by(ERASED_ONE_IN));
    println!("\n==> erasure: {} of {} people", erased.len(), scale.people);
    let cluster = subject.cluster()?;
    prepare(subject, &cluster, scale)?;
    let before = cluster.client.ask_quietly(&["count", bools()])?;
    let before = number(&before, &["index"])?.to_string();
    let mut list = "crm_id\n".to_owned();
    for number in &erased {
        writeln!(list, "C{number:09}")?;
    }
    let file = subject.file("erased.csv");
    std::fs::write(&file, list)?;
    let file = utf8(&file)?;
    let customers = erased.iter().map(|one| Customer::new(scale.seed, *one));
    let lost = customers.filter(is_in_bools).count() as u64;
    let left = scale.people - erased.len() as u64;
    let expected = (count_bools(scale.people, scale.seed) - lost, left);

    let started = Instant::now();
    let erase = [
        "privacy", "erase", "--file", file, "--id", "crm_id", "--yes",
    ];
    let answer = cluster.client.ask_quietly(&erase)?;
    let seconds = started.elapsed().as_secs_f64();
    check_count(&cluster, &["--at", &before], expected)?;
    let what = format!("hide {} people", erased.len());
    report.add(Figure::new(what, seconds, "s, one run").target(Target::AtMost(HIDDEN_SECONDS)));

    let (seconds, p99_ms, max_ms) = purge_while_counting(&cluster, scale, expected.0)?;
    let id = answer["erasure"]["id"].to_string();
    let show = ["privacy", "show", id.trim_matches('"'), "--wait"];
    let receipt = cluster.client.ask_quietly(&show)?;
    let bytes = number(&receipt, &["bytes_rewritten"])?;
    check_count(&cluster, &[], expected)?;
    let purge = Figure::new("purge them", seconds, "s, one run");
    report.add(purge.beside("MB rewritten", bytes as f64 / 1e6));
    let unit = format!("ms, highest p99 of {}", scale.calls);
    let counts = Figure::new("count A AND B AND NOT C meanwhile", p99_ms, unit);
    let counts = counts.beside("max ms", max_ms);
    report.add(counts.target(Target::AtMost(COUNT_P99_MS)));
    cluster.stop()
}

/// `expected` is the count and the population.
fn check_count(cluster: &Cluster, flags: &[&str], expected: (u64, u64)) -> Result<()> {
    let command = [&["count", bools()], flags].concat();
    let answer = cluster.client.ask_quietly(&command)?;
    let found = (
        number(&answer, &["count"])?,
        number(&answer, &["population"])?,
    );
    ensure!(
        found == expected,
        "after the erasure, count and population are {found:?}, expected {expected:?}"
    );
    Ok(())
}

/// Returns the seconds of the purge, and the highest p99 and maximum of the rounds of counts.
fn purge_while_counting(cluster: &Cluster, scale: &Scale, count: u64) -> Result<(f64, f64, f64)> {
    let (client, calls) = (&cluster.client, scale.calls.to_string());
    let started = Instant::now();
    std::thread::scope(|scope| {
        let purge = scope.spawn(|| {
            let purged = client.ask_quietly(&["privacy", "purge", "--wait"]);
            purged.map(|_| started.elapsed().as_secs_f64())
        });
        let (mut p99_ms, mut max_ms) = (0.0_f64, 0.0_f64);
        loop {
            let answer = client.ask_quietly(&["bench", "count", "--calls", &calls, bools()])?;
            let found = number(&answer, &["count"])?;
            ensure!(found == count, "counted {found} people, expected {count}");
            p99_ms = p99_ms.max(decimal(&answer, "p99_ms")?);
            max_ms = max_ms.max(decimal(&answer, "max_ms")?);
            if purge.is_finished() {
                let seconds = purge.join().map_err(|_| anyhow!("the purge panicked"))??;
                return Ok((seconds, p99_ms, max_ms));
            }
        }
    })
}
