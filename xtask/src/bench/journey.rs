//! Journeys: the memory of many people who wait for an event, and the delay from an event to its
//! message meanwhile.

use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use super::Scale;
use super::delivery::{EXTRA_MIB, MIB, TIMEOUT, message_delay, prepare};
use super::report::{Figure, Report, Target};
use super::subject::{Cluster, Subject};
use super::webhook::Webhook;
use crate::demo::client::number;

/// Later than any run of the benchmark, so that no row is too old to count.
const AT: &str = "2099-01-01T00:00:00Z";

const SETTLING_TIME: Duration = Duration::from_secs(30);

/// The goal and the hold-out group add their indexes. The group is too small to get an event.
const DOCUMENTS: &str = "table: bookings
kind: events
identifiers: {crm_id: crm_id}
columns: {at: timestamp, booking: int, store: text}
time: at
---
table: visits
kind: events
identifiers: {crm_id: crm_id}
columns: {at: timestamp, booking: int}
time: at
---
campaign: journey
start: {event: {table: bookings, key: booking}}
confirm_above: 1000000000
holdout: 0.0001
goal: {table: visits, where: booking < 0}
steps:
  - branch: [{name: now, event: store = 'online', then: hello}]
  - wait_for: {table: visits, key: booking, timeout: 1d, then: hello}
    next: end
  - id: hello
    send: {channel: hook, content: {text: 'Hello from {{ event.store }}'}}
";

/// Lets everyone enter a journey and wait in it, and then sends it events, one at a time.
pub(crate) fn measure(subject: &Subject, scale: &Scale, report: &mut Report) -> Result<()> {
    println!("\n==> journey: {} people", scale.people);
    let webhook = Webhook::start()?;
    let cluster = prepare(subject, &webhook, scale, DOCUMENTS)?;
    book(subject, &cluster, scale.people)?;
    // The rows are not part of the journey, nor is what the allocator has kept from their load.
    let cluster = subject.restart(cluster)?;
    let (before, started) = (settled_mib(&cluster)?, Instant::now());
    let resume = ["campaign", "resume", "journey"];
    cluster.client.ask_quietly(&resume)?;
    let peak = until_all_wait(&cluster, scale.people)?;
    let (seconds, waiting) = (started.elapsed().as_secs_f64(), resident_mib(&cluster)?);
    let what = "delay from an event to the first webhook of its journey";
    let started = message_delay(subject, &cluster.client, &webhook, scale, what, &|id, n| {
        let rows = format!("crm_id,at,booking,store\n{id},{AT},-{n},online\n");
        ("bookings", rows)
    })?;
    let what = "delay from an awaited event to the next webhook";
    let awaited = message_delay(subject, &cluster.client, &webhook, scale, what, &|id, n| {
        ("visits", format!("crm_id,at,booking\n{id},{AT},{n}\n"))
    })?;
    let extra = waiting.max(resident_mib(&cluster)?) - before;
    let memory = Figure::new("extra memory of the waiting people", extra, "MiB, resident")
        .target(Target::AtMost(EXTRA_MIB))
        .beside("MiB before", before)
        .beside("extra MiB at the peak of their entry", peak - before)
        .beside("seconds until all wait", seconds);
    for figure in [memory, started, awaited] {
        report.add(figure);
    }
    cluster.stop()
}

fn resident_mib(cluster: &Cluster) -> Result<f64> {
    Ok(cluster.resident_bytes()? as f64 / MIB)
}

/// The lowest memory of an idle server. Just after a start, it still includes what recovery has
/// freed, which the journey would use without seeming to need any.
fn settled_mib(cluster: &Cluster) -> Result<f64> {
    let (started, mut lowest) = (Instant::now(), f64::MAX);
    while started.elapsed() < SETTLING_TIME {
        cluster.client.ask_quietly(&["count", "TRUE"])?;
        thread::park_timeout(Duration::from_secs(1));
        lowest = resident_mib(cluster)?.min(lowest);
    }
    Ok(lowest)
}

/// Loads a booking for each person while the journey is paused. Its number is the person's.
fn book(subject: &Subject, cluster: &Cluster, people: u64) -> Result<()> {
    for action in ["start", "pause"] {
        let command = ["campaign", action, "journey"];
        cluster.client.ask_quietly(&command)?;
    }
    let path = subject.file("bookings.csv");
    let mut file = BufWriter::new(File::create(&path)?);
    writeln!(file, "crm_id,at,booking,store")?;
    for n in 1..=people {
        writeln!(file, "C{n:09},{AT},{n},Store {}", n % 300)?;
    }
    file.flush()?;
    cluster.client.load(&path, &["--table", "bookings"])?;
    Ok(fs::remove_file(path)?)
}

/// Waits until everyone is at the second step, and their outcome rows are written. Returns the peak
/// of the memory meanwhile.
fn until_all_wait(cluster: &Cluster, people: u64) -> Result<f64> {
    let (client, started, mut peak) = (&cluster.client, Instant::now(), 0.0);
    let recorded = "EXISTS (SELECT 1 FROM delivery_outcomes WHERE event = 'advanced')";
    loop {
        peak = resident_mib(cluster)?.max(peak);
        let campaign = client.ask_quietly(&["campaign", "show", "journey"])?;
        if number(&campaign, &["active"])? == people && client.count(recorded)? == people {
            return Ok(peak);
        }
        let is_running = campaign["state"] == "running" && started.elapsed() < TIMEOUT;
        ensure!(is_running, "not everyone has entered: {campaign}");
        thread::park_timeout(Duration::from_millis(500));
    }
}
