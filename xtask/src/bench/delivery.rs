//! Deliveries: the rate and memory of a send to a local webhook, and the delay from an event to
//! the message of a triggered campaign; the memory of refusals.
//!
//! The server is restarted before the send, and each person must get exactly one message. Memory is
//! that of the whole process, so it includes the caches and the new rows of `delivery_outcomes`.
//! The delay includes starting `tagma load`.

use std::fs;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};

use super::report::{Figure, Report, Target};
use super::subject::{Cluster, Subject};
use super::webhook::Webhook;
use super::{Scale, customers};
use crate::demo::client::{Client, number, utf8};
use crate::random::Random;

/// The default size of the audience.
pub(crate) const PEOPLE: u64 = 5_000_000;
const PEOPLE_PER_SECOND: f64 = 20_000.0;
pub(super) const EXTRA_MIB: f64 = 512.0;
const TRIGGER_SECONDS: f64 = 3.0;
const REFUSALS: u64 = 2_000_000;
const REFUSALS_MIB: f64 = 100.0;
const SMS_CHANNEL: &str = "{channel: sms, kind: sandbox, medium: sms, address: customers.mobile}";
const EVENTS_MAX: u64 = 100;

pub(super) const TIMEOUT: Duration = Duration::from_secs(600);
const SAMPLE_INTERVAL: Duration = Duration::from_millis(20);
pub(super) const MIB: f64 = 1_048_576.0;

const SECRET: &str = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
const CONTENT: &str = "text=Hello from {{ city | default('us') }}";
const DOCUMENTS: &str = "tag: city
kind: category
source: customers.city
---
table: alerts
kind: events
identifiers: {crm_id: crm_id}
columns: {at: timestamp}
time: at
---
segment: alerted
expr: EXISTS (SELECT 1 FROM alerts)
standing: true
---
campaign: triggered
start: {enters: alerted}
steps: [{send: {channel: hook, content: {text: Hello}}}]
";
const CHANNEL: &str = "---
channel: hook
kind: webhook
batch_size: 1000
";

/// Sends everyone a message, then triggers a campaign for some of them, one at a time.
pub(crate) fn measure(
    subject: &Subject,
    scale: &Scale,
    binds_consent: bool,
    report: &mut Report,
) -> Result<()> {
    println!("\n==> delivery: {} people", scale.people);
    let webhook = Webhook::start()?;
    let cluster = prepare(subject, &webhook, scale, DOCUMENTS)?;
    cluster.client.ask_quietly(&["tag", "run"])?;
    if binds_consent {
        println!("with a consent column");
        let bind = "consent bind customers.app --agrees true --agrees false --blank refuses";
        cluster
            .client
            .ask_quietly(&Vec::from_iter(bind.split(' ')))?;
    }
    // Memory that the allocator has kept from the load would hide what the send needs.
    let cluster = subject.restart(cluster)?;
    let before = cluster.resident_bytes()?;
    let (peak, figure) = thread::scope(|scope| {
        let sending = scope.spawn(|| send(&cluster.client, scale.people));
        let mut peak = before;
        while !sending.is_finished() {
            peak = peak.max(cluster.resident_bytes()?);
            thread::park_timeout(SAMPLE_INTERVAL);
        }
        let figure = sending.join().map_err(|_| anyhow!("the send panicked"))??;
        anyhow::Ok((peak, figure))
    })?;
    check_received(&webhook, scale.people)?;
    report.add(figure);
    let extra = (peak - before) as f64 / MIB;
    let memory = Figure::new("extra memory of the send", extra, "MiB, peak resident")
        .target(Target::AtMost(EXTRA_MIB))
        .beside("MiB before", before as f64 / MIB);
    report.add(memory);
    report.add(trigger(subject, &cluster.client, &webhook, scale)?);
    cluster.stop()
}

/// The memory that a server needs for a list of opt-outs, after their load and after a restart.
pub(crate) fn measure_refusals(subject: &Subject, report: &mut Report) -> Result<()> {
    println!("\n==> {REFUSALS} refusals");
    let cluster = subject.cluster_with(&[])?;
    let few = subject.file("few.csv");
    fs::write(&few, "crm_id,mobile\nC1,19900000000\n")?;
    cluster.client.load(&few, customers::LOAD)?;
    cluster.client.apply(SMS_CHANNEL)?;
    let resident = |cluster: &Cluster, expected: &str| {
        let shown = ["consent", "show", "sms", "19900000000"];
        let shown = cluster.client.ask_quietly(&shown)?;
        ensure!(shown["status"] == expected, "wrong consent: {shown}");
        // The allocator returns the memory of decoded objects after a delay.
        thread::park_timeout(Duration::from_secs(15));
        cluster.resident_bytes()
    };
    // The first opt-out starts background work, whose code counts as resident memory.
    let first = ["consent", "set", "sms", "opted_out", "19800000000"];
    cluster.client.ask_quietly(&first)?;
    let cluster = subject.restart(cluster)?;
    let before = resident(&cluster, "none")?;
    let numbers = (0..REFUSALS).map(|number| format!("199{number:08}\n"));
    let list = String::from_iter(std::iter::once("mobile\n".to_owned()).chain(numbers));
    fs::write(subject.file("opt-outs.csv"), list)?;
    let load = "consent load sms opted_out opt-outs.csv --column mobile";
    cluster
        .client
        .ask_quietly(&Vec::from_iter(load.split(' ')))?;
    let loaded = resident(&cluster, "opted_out")?;
    let cluster = subject.restart(cluster)?;
    let extra = |bytes: u64| bytes.saturating_sub(before) as f64 / MIB;
    let restarted = extra(resident(&cluster, "opted_out")?);
    let most = restarted.max(extra(loaded));
    let figure = Figure::new("memory of 2 million refusals", most, "MiB, resident");
    let figure = figure.target(Target::AtMost(REFUSALS_MIB));
    let figure = figure.beside("MiB before a restart", extra(loaded));
    report.add(figure.beside("MiB after it", restarted));
    cluster.stop()
}

/// Starts a server with customers, the channel `hook`, and further `documents`.
pub(super) fn prepare(
    subject: &Subject,
    webhook: &Webhook,
    scale: &Scale,
    documents: &str,
) -> Result<Cluster> {
    let secrets = subject.file("secrets");
    fs::create_dir_all(&secrets)?;
    fs::write(secrets.join("hook"), SECRET)?;
    let secrets = utf8(&secrets)?;
    let host = webhook.address.to_string();
    let flags = ["--channel-hosts", &host, "--channel-secret-dirs", secrets];
    let cluster = subject.cluster_with(&flags)?;
    let file = subject.file("customers.csv");
    customers::write(&file, scale.people, scale.seed)?;
    cluster.client.load(&file, customers::LOAD)?;
    fs::remove_file(file)?;
    let settings = format!("settings: {{url: 'http://{host}/', secret: 'file:{secrets}/hook'}}");
    let documents = format!("{documents}{CHANNEL}{settings}");
    cluster.client.apply(&documents)?;
    Ok(cluster)
}

/// Times the send, and waits until its outcomes can be queried.
fn send(client: &Client, people: u64) -> Result<Figure> {
    let started = Instant::now();
    let deliver = ["deliver", "TRUE", "--channel", "hook", "--content", CONTENT];
    let done = client.ask_quietly(&[&deliver[..], &["--wait"]].concat())?;
    let seconds = started.elapsed().as_secs_f64();
    let accepted = number(&done, &["counts", "accepted"])?;
    ensure!(accepted == people, "not everyone was accepted: {done}");
    let recorded = "EXISTS (SELECT 1 FROM delivery_outcomes WHERE event = 'accepted')";
    while client.count(recorded)? < people {
        ensure!(started.elapsed() < TIMEOUT, "outcome rows are missing");
        thread::park_timeout(Duration::from_secs(1));
    }
    let what = "send to a local webhook, in batches of 1,000";
    let queryable = started.elapsed().as_secs_f64();
    Ok(
        Figure::new(what, people as f64 / seconds, "people/s, one run")
            .target(Target::AtLeast(PEOPLE_PER_SECOND))
            .beside("seconds", seconds)
            .beside("seconds until all outcome rows are counted", queryable),
    )
}

fn check_received(webhook: &Webhook, people: u64) -> Result<()> {
    let calls = webhook.calls.try_iter();
    let mut oneids: Vec<i64> = calls.flat_map(|call| call.oneids).collect();
    let messages = oneids.len() as u64;
    oneids.sort_unstable();
    oneids.dedup();
    let reached = oneids.len() as u64;
    ensure!(
        messages == people && reached == people,
        "the webhook received {messages} messages for {reached} of {people} people"
    );
    Ok(())
}

fn trigger(subject: &Subject, client: &Client, webhook: &Webhook, scale: &Scale) -> Result<Figure> {
    client.ask_quietly(&["campaign", "start", "triggered"])?;
    let what = "delay from an event to its triggered webhook";
    message_delay(subject, client, webhook, scale, what, &|id, _| {
        ("alerts", format!("crm_id,at\n{id},2026-01-01T00:00:00Z\n"))
    })
}

/// The time from starting `tagma load` with one event to the arrival of that person's message.
/// `file` returns the table and the CSV for a customer's ID and number.
pub(super) fn message_delay(
    subject: &Subject,
    client: &Client,
    webhook: &Webhook,
    scale: &Scale,
    what: &str,
    file: &dyn Fn(&str, u64) -> (&'static str, String),
) -> Result<Figure> {
    let events = EVENTS_MAX.min(scale.calls.into()).min(scale.people);
    let (mut random, mut delays) = (Random::new(scale.seed), Vec::new());
    for event in 1..=events {
        let customer = event * (scale.people / events);
        let id = format!("C{customer:09}");
        let person = client.ask_quietly(&["identity", "resolve", &format!("crm_id:{id}")])?;
        let oneid = i64::try_from(number(&person, &["oneid"])?)?;
        let (table, rows) = file(&id, customer);
        fs::write(subject.file("event.csv"), rows)?;
        // Keeps the events out of step with the campaign's polls.
        thread::park_timeout(Duration::from_millis(random.below(1_000).into()));
        let started = Instant::now();
        client.ask_quietly(&["load", "event.csv", "--table", table])?;
        let call = webhook.calls.recv_timeout(Duration::from_secs(60));
        let call = call.context("no message arrived within a minute of the event")?;
        ensure!(call.oneids == [oneid], "the wrong people got a message");
        delays.push((call.arrived - started).as_secs_f64());
    }
    delays.sort_by(f64::total_cmp);
    let percentile = |percent: usize| delays[(delays.len() * percent).div_ceil(100) - 1];
    Ok(
        Figure::new(what, percentile(95), format!("s, p95 of {events}"))
            .target(Target::AtMost(TRIGGER_SECONDS))
            .beside("p50 s", percentile(50))
            .beside("max s", percentile(100)),
    )
}
