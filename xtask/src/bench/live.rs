//! A hundred live tags under a stream: the delay until an event is visible, and the cost to counts.
//!
//! Each timed event is a person's first purchase, which changes the lifecycle stage by way of other
//! live tags. Its delay counts from before it is sent.

mod api;
pub(crate) mod during_load;
mod shop;
mod stream;
mod tags;

use std::net::SocketAddr;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};

use self::api::Api;
use self::shop::{PROBES, Shop, user_id};
use self::stream::EVENTS_PER_SECOND;
use super::Scale;
use super::machine::peak_bytes;
use super::report::{Figure, Report, Target, median, p99};
use super::subject::Subject;
use super::wait::{pause_until, until_live};
use crate::demo::server::free_address;

/// The full size, at which the targets apply.
pub(crate) const PEOPLE: f64 = 20_000_000.0;
/// The events that are loaded before the stream, at full size.
pub(crate) const HISTORY: f64 = 50_000_000.0;

/// The server's budget. At full size, less than half of the live tags fit into their pool.
const MEMORY: &str = "12GiB";

const VISIBLE_MS: f64 = 2_000.0;
const SLOWDOWN_MAX: f64 = 2.0;

/// At full size, all probes together take long enough to include flushes and folded chunks.
const PROBE_INTERVAL: Duration = Duration::from_millis(400);
const POLL_PAUSE: Duration = Duration::from_millis(5);
const LIVE_POLL_PAUSE: Duration = Duration::from_secs(1);
const TIMEOUT: Duration = Duration::from_secs(3_600);
const VISIBLE_TIMEOUT: Duration = Duration::from_secs(120);

/// Longer than the time between batches, so that every count under the stream has new events.
const COUNT_PAUSE: Duration = Duration::from_millis(50);
const COUNT_CALLS: u32 = 100;
const COUNTS: [&str; 3] = [
    "lifecycle = 'active'",
    "spend_90d >= 200 AND recency <= 30 AND level <> 'basic'",
    "has_any(top_items_365d, 'item_1', 'item_2') AND tier_365d = 'medium' AND NOT is_vip",
];

/// Loads the shop, waits for the first run of its tags, and measures without and with the stream.
pub(crate) fn measure(subject: &Subject, scale: &Scale, report: &mut Report) -> Result<()> {
    let (people, history, seed) = (scale.people, scale.rows, scale.seed);
    ensure!(people > PROBES, "`live` needs more than {PROBES} people");
    println!(
        "\n==> live: {people} people, {history} events, {} live tags, {EVENTS_PER_SECOND} events/s",
        tags::COUNT
    );
    let shop = Shop {
        people,
        history,
        seed,
    };
    let address = free_address()?;
    let cluster = subject.cluster_with(&["--http", &address.to_string(), "--memory", MEMORY])?;
    shop.load(subject, &cluster)?;
    let (tags, documents) = tags::definitions();
    cluster.client.apply(&documents)?;
    let started = Instant::now();
    for tag in &tags {
        until_live(&cluster.client, tag, started + TIMEOUT, LIVE_POLL_PAUSE)?;
    }
    println!("first run: {:.0} s", started.elapsed().as_secs_f64());

    let calls = scale.calls.min(COUNT_CALLS);
    let quiet = time_counts(address, &tags, calls)?;
    let probes = PROBES.min(scale.calls.into());
    let ((delays, busy), sent) = stream::during(address, shop, || {
        // The first changes make the worker read the tables.
        time_probes(address, &tags, 0..1)?;
        let delays = time_probes(address, &tags, 1..probes.max(2))?;
        Ok((delays, time_counts(address, &tags, calls)?))
    })?;
    let (mut api, expected) = (Api::connect(address)?, shop.repeat_buyers(sent.events));
    wait_for(Instant::now(), || Ok(api.count("orders >= 2")? == expected))?;

    let rate = Figure::new("stream", sent.events as f64 / sent.seconds, "events/s");
    let peak = peak_bytes(cluster.server_process()).unwrap_or(0);
    let rate = rate.target(Target::AtLeast(0.99 * EVENTS_PER_SECOND as f64));
    let mut figures = vec![rate.beside("server peak MB", peak as f64 / 1e6)];
    let [counted, looked_up] = delays;
    figures.push(delay_figure("a count by lifecycle", counted));
    figures.push(delay_figure("a lookup of all tags", looked_up));
    let counts = COUNTS.iter().zip(quiet).zip(busy);
    figures.extend(counts.map(|((expr, quiet), busy)| slowdown_figure(expr, quiet, busy)));
    for mut figure in figures {
        figure.target = figure.target.filter(|_| people as f64 >= PEOPLE);
        report.add(figure);
    }
    cluster.stop()
}

/// The milliseconds of each call of each count. Between them, lookups keep all tags in use.
fn time_counts(address: SocketAddr, tags: &[String], calls: u32) -> Result<[Vec<f64>; 3]> {
    let (mut api, mut times) = (Api::connect(address)?, COUNTS.map(|_| Vec::new()));
    for call in 0..=calls {
        if call.is_multiple_of(5) {
            api.lookup(&user_id(PROBES), tags)?;
        }
        for (expr, times) in COUNTS.iter().zip(&mut times) {
            pause_until(Instant::now() + COUNT_PAUSE);
            let started = Instant::now();
            api.count(expr)?;
            // The first call is a warm-up.
            times.extend((call > 0).then(|| started.elapsed().as_secs_f64() * 1e3));
        }
    }
    Ok(times)
}

/// The milliseconds until each probe's purchase is in a count, and until it is in a lookup.
fn time_probes(
    address: SocketAddr,
    tags: &[String],
    probes: std::ops::Range<u64>,
) -> Result<[Vec<f64>; 2]> {
    let (mut counter, mut reader) = (Api::connect(address)?, Api::connect(address)?);
    let (mut counted, mut looked_up) = (Vec::new(), Vec::new());
    for probe in probes {
        let started = Instant::now();
        counter.send(&[shop::probe_message(probe)])?;
        let is_counted =
            || Ok(counter.count("lifecycle = 'new' AND level = 'probe'")? == probe + 1);
        let is_looked_up = || {
            let values = reader.lookup(&user_id(probe), tags)?;
            Ok(values["lifecycle"] == "new" && values["spend_7d"] == "9.50")
        };
        thread::scope(|scope| {
            let lookup = scope.spawn(|| wait_for(started, is_looked_up));
            counted.push(wait_for(started, is_counted)?);
            looked_up.push(lookup.join().map_err(|_| anyhow!("a lookup panicked"))??);
            anyhow::Ok(())
        })?;
        pause_until(started + PROBE_INTERVAL);
    }
    Ok([counted, looked_up])
}

/// The milliseconds from `started` until `is_visible` holds.
fn wait_for(started: Instant, mut is_visible: impl FnMut() -> Result<bool>) -> Result<f64> {
    while !is_visible()? {
        ensure!(
            started.elapsed() < VISIBLE_TIMEOUT,
            "a live tag did not get the expected value within {VISIBLE_TIMEOUT:?}"
        );
        thread::park_timeout(POLL_PAUSE);
    }
    Ok(started.elapsed().as_secs_f64() * 1e3)
}

fn delay_figure(what: &str, delays: Vec<f64>) -> Figure {
    let unit = format!("ms, p99 of {}", delays.len());
    Figure::new(
        format!("delay from an event to {what}"),
        p99(delays.clone()),
        unit,
    )
    .target(Target::AtMost(VISIBLE_MS))
    .beside("p50 ms", median(delays))
}

fn slowdown_figure(expr: &str, quiet: Vec<f64>, busy: Vec<f64>) -> Figure {
    let (without, with) = (median(quiet), median(busy.clone()));
    let unit = "times the p50 without the stream";
    Figure::new(format!("count {expr}"), with / without, unit)
        .target(Target::AtMost(SLOWDOWN_MAX))
        .beside("p50 ms without", without)
        .beside("p50 ms with", with)
        .beside("p99 ms with", p99(busy))
}
