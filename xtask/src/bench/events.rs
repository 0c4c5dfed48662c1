//! Events over HTTP: the rate compared with an NDJSON load, overload, and the delay until a count.
//!
//! The same Segment messages are loaded from a file and sent in batches. The clients that then
//! overload the server obey `Retry-After`. Single events are timed until a count by a live tag
//! includes them. Last, the same single messages go to the SDK's endpoint and to a webhook.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, BufWriter, Read, Write};
use std::net::TcpStream;
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use serde_json::Value;

use super::Scale;
use super::machine::peak_bytes;
use super::report::{Figure, Report, Target, median};
use super::subject::{Cluster, Subject};
use crate::demo::client::number;
use crate::demo::server::free_address;

/// All requests are held in memory.
const EVENTS_MAX: u64 = 4_000_000;
/// About the largest batch that Segment's SDKs send.
const BATCH: usize = 1_000;
const CLIENTS: usize = 16;
const OVERLOAD_CLIENTS: usize = 400;
const TIMED_EVENTS: u64 = 50;
const TIMEOUT: Duration = Duration::from_secs(120);

const FILE_TABLE: &str = "identifier: user_id
unique: true
---
table: bench_events
kind: events
identifiers: {user_id: userid}
time: timestamp
event: event
columns: {type: text, messageid: text, properties_sku: text, properties_price: float,
  properties_quantity: float, context_library_name: text, context_locale: text}
";

const LIVE_TAG: &str = "tag: pings
kind: int
live: true
sql: SELECT oneid, count(*) AS value FROM bench_events WHERE event = 'ping' GROUP BY oneid
";

/// Each has a connection of its own, so more could exhaust the ports.
const SINGLE_REQUESTS: u64 = 10_000;
const SINGLE_CLIENTS: usize = 64;
const SDK_TARGET: &str = "/v1/batch?token=bench";
const WEBHOOK_SECRET: &str = "bench";

/// The columns of `FILE_TABLE`, with a key and a version.
const WEBHOOK: &str = "identifier: buyer
---
table: orders
kind: keyed
key: [id]
key_scope: table
version: sent_at
time: sent_at
identifiers: {buyer: buyer}
columns: {id: text, sent_at: timestamp, type: text, event: text, sku: text, price: float,
  quantity: float, library: text, locale: text}
---
connector: shop
table: orders
webhook:
  secret: stored
  columns: {id: messageId, buyer: userId, sent_at: timestamp, sku: properties.sku,
    price: properties.price, quantity: properties.quantity, library: context.library.name,
    locale: context.locale}
";

/// Prints the signature of each line of a file.
const SIGN: &str = "import hmac, sys
for line in open(sys.argv[2], 'rb'):
    print(hmac.new(sys.argv[1].encode(), line.strip(), 'sha256').hexdigest())";

/// One pass of all batches into an empty cluster.
struct Pass {
    cluster: Cluster,
    address: String,
    seconds: f64,
    rejections: u64,
    peak_mb: f64,
}

/// Sends the same events as a file and as batches.
pub(crate) fn measure(subject: &Subject, scale: &Scale, report: &mut Report) -> Result<()> {
    let events = scale.rows.min(EVENTS_MAX);
    println!("\n==> events: {events} Segment messages, from a file and over HTTP");
    let batches = generate(subject, events, scale.seed)?;
    let (mut file, mut http, mut peak_mb) = (Vec::new(), Vec::new(), 0.0_f64);
    for _ in 0..scale.runs {
        file.push(events as f64 / load_file(subject, events)?);
        let pass = send_all(subject, &batches, events, CLIENTS)?;
        http.push(events as f64 / pass.seconds);
        peak_mb = peak_mb.max(pass.peak_mb);
        pass.cluster.stop()?;
    }
    let (file, http) = (median(file), median(http));
    report.add(
        Figure::new(
            "events over HTTP",
            100.0 * http / file,
            "% of the NDJSON rate",
        )
        .target(Target::AtLeast(50.0))
        .beside("HTTP events/s", http)
        .beside("NDJSON events/s", file)
        .beside("server peak MB", peak_mb),
    );
    let pass = send_all(subject, &batches, events, OVERLOAD_CLIENTS)?;
    let what = format!("events over HTTP from {OVERLOAD_CLIENTS} clients");
    report.add(
        Figure::new(what, events as f64 / pass.seconds, "events/s")
            .beside("429 responses", pass.rejections as f64)
            .beside("server peak MB", pass.peak_mb),
    );
    report.add(live_delay(&pass)?);
    pass.cluster.stop()?;
    report.add(webhook_rate(subject, scale)?);
    Ok(())
}

/// The rate of requests with one message each, to a webhook and as SDK events.
fn webhook_rate(subject: &Subject, scale: &Scale) -> Result<Figure> {
    let requests = scale.rows.min(SINGLE_REQUESTS);
    generate(subject, requests, scale.seed)?;
    let path = subject.file("events.ndjson");
    let text = fs::read_to_string(&path)?;
    let bodies = Vec::from_iter(text.lines().map(str::to_owned));
    let signed = Command::new("python3")
        .args(["-c", SIGN, WEBHOOK_SECRET])
        .arg(&path)
        .output();
    let signed = String::from_utf8(signed.context("signing needs python3")?.stdout)?;
    let header = |signature: &str| format!("x-hub-signature-256: {signature}\r\n");
    let headers = Vec::from_iter(signed.lines().map(header));
    ensure!(
        headers.len() == bodies.len(),
        "python3 did not sign the requests"
    );
    let mut sdk = Vec::new();
    let mut webhook = Vec::new();
    for _ in 0..scale.runs {
        let pass = send_all(subject, &bodies, requests, SINGLE_CLIENTS)?;
        sdk.push(requests as f64 / pass.seconds);
        pass.cluster.stop()?;
        webhook.push(requests as f64 / send_to_webhook(subject, &bodies, &headers)?);
    }
    let sdk = median(sdk);
    let webhook = median(webhook);
    Ok(Figure::new(
        "webhook requests",
        100.0 * webhook / sdk,
        "% of the SDK rate",
    )
    .target(Target::AtLeast(50.0))
    .beside("webhook requests/s", webhook)
    .beside("SDK requests/s", sdk))
}

/// The seconds until queries see all `bodies`.
fn send_to_webhook(subject: &Subject, bodies: &[String], headers: &[String]) -> Result<f64> {
    let address = free_address()?.to_string();
    let cluster = subject.cluster_with(&["--http", &address])?;
    cluster.client.apply(WEBHOOK)?;
    let secret = subject.file("webhook-secret");
    fs::write(&secret, WEBHOOK_SECRET)?;
    let setting = format!("secret=@{}", secret.display());
    cluster
        .client
        .ask_quietly(&["connector", "set-secret", "shop", &setting])?;
    let started = Instant::now();
    send_concurrently(bodies.len(), SINGLE_CLIENTS, &|n| {
        post(
            &address,
            "/callbacks/connectors/shop",
            &headers[n],
            &bodies[n],
        )
    })?;
    wait_for_rows(&cluster, bodies.len() as u64)?;
    let seconds = started.elapsed().as_secs_f64();
    cluster.stop()?;
    Ok(seconds)
}

/// Writes `events.ndjson`, and returns the same events as request bodies.
fn generate(subject: &Subject, events: u64, seed: u64) -> Result<Vec<String>> {
    let mut file = BufWriter::new(File::create(subject.file("events.ndjson"))?);
    let mut batches = Vec::new();
    for first in (0..events).step_by(BATCH) {
        let line = |number: u64| {
            let random = number
                .wrapping_add(seed)
                .wrapping_mul(0x9e37_79b9_7f4a_7c15);
            let event = ["view", "cart", "pay"][(random % 3) as usize];
            message(random, (random >> 20) % events.div_ceil(10), event)
        };
        let lines: Vec<String> = (first..events).take(BATCH).map(line).collect();
        writeln!(file, "{}", lines.join("\n"))?;
        batches.push(format!("{{\"batch\":[{}]}}", lines.join(",")));
    }
    file.flush()?;
    Ok(batches)
}

fn message(id: u64, person: u64, event: &str) -> String {
    let message = serde_json::json!({
        "type": "track",
        "messageId": format!("{event}-{id:016x}{:016x}", id.reverse_bits()),
        "userId": format!("u{person}"),
        "event": event,
        "timestamp": format!("2026-01-{:02}T{:02}:{:02}:00Z", id % 28 + 1, id % 23, id % 59),
        "properties": {
            "sku": format!("sku-{}", id % 5_000),
            "price": (id % 9_999) as f64 / 100.0,
            "quantity": id % 5 + 1,
        },
        "context": {"library": {"name": "analytics-python"}, "locale": "zh-CN"},
    });
    message.to_string()
}

/// The seconds that loading the file takes.
fn load_file(subject: &Subject, events: u64) -> Result<f64> {
    let cluster = subject.cluster()?;
    cluster.client.apply(FILE_TABLE)?;
    let path = subject.file("events.ndjson");
    let started = Instant::now();
    let loaded = cluster.client.load(&path, &["--table", "bench_events"])?;
    let seconds = started.elapsed().as_secs_f64();
    ensure!(
        number(&loaded, &["loads", "0", "rows"])? == events,
        "{loaded}"
    );
    cluster.stop()?;
    Ok(seconds)
}

/// Sends every batch, and waits until queries see them all.
fn send_all(subject: &Subject, batches: &[String], events: u64, clients: usize) -> Result<Pass> {
    let address = free_address()?.to_string();
    let cluster = subject.cluster_with(&["--http", &address])?;
    let started = Instant::now();
    let send = |n: usize| post(&address, SDK_TARGET, "", &batches[n]);
    let rejections = send_concurrently(batches.len(), clients, &send)?;
    wait_for_rows(&cluster, events)?;
    Ok(Pass {
        seconds: started.elapsed().as_secs_f64(),
        peak_mb: peak_bytes(cluster.server_process()).unwrap_or(0) as f64 / 1e6,
        cluster,
        address,
        rejections,
    })
}

/// Calls `send` for each number below `requests`, and returns the number of 429 responses.
fn send_concurrently(
    requests: usize,
    clients: usize,
    send: &(dyn Fn(usize) -> Result<u64> + Sync),
) -> Result<u64> {
    let next = AtomicUsize::new(0);
    let client = || -> Result<u64> {
        let numbers = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        numbers.take_while(|n| *n < requests).map(send).sum()
    };
    thread::scope(|scope| {
        let threads: Vec<_> = (0..clients).map(|_| scope.spawn(client)).collect();
        let joined = threads.into_iter().map(|thread| thread.join());
        joined
            .map(|result| result.map_err(|_| anyhow!("a client panicked"))?)
            .sum::<Result<u64>>()
    })
}

/// Checks that the only producer has `events` rows, and waits until they are served.
fn wait_for_rows(cluster: &Cluster, events: u64) -> Result<()> {
    let listed = cluster.client.ask_quietly(&["stream", "list"])?;
    ensure!(
        number(&listed, &["producers", "0", "rows"])? == events,
        "{listed}"
    );
    let index = number(&listed, &["producers", "0", "index"])?.to_string();
    cluster
        .client
        .ask_quietly(&["count", "TRUE", "--at-least", &index])?;
    Ok(())
}

/// Sends a batch until it is accepted, and returns the number of 429 responses.
fn post(address: &str, target: &str, headers: &str, body: &str) -> Result<u64> {
    let head = format!(
        "POST {target} HTTP/1.1\r\nhost: {address}\r\n{headers}content-length: {}\r\n\r\n",
        body.len()
    );
    for rejections in 0..TIMEOUT.as_secs() {
        let mut socket = TcpStream::connect(address)?;
        socket.set_read_timeout(Some(TIMEOUT))?;
        socket.write_all([head.as_str(), body].concat().as_bytes())?;
        let (mut reader, mut response) = (BufReader::new(socket), String::new());
        while reader.read_line(&mut response)? > "\r\n".len() {}
        let header = |name: &str| -> Option<u64> {
            response
                .lines()
                .find_map(|line| line.strip_prefix(name))?
                .parse()
                .ok()
        };
        let length = header("content-length: ").unwrap_or(0);
        let reply: Value = serde_json::from_reader(reader.take(length))?;
        if response.starts_with("HTTP/1.1 200") {
            return Ok(rejections);
        }
        ensure!(response.starts_with("HTTP/1.1 429"), "{response}{reply}");
        let delay = header("retry-after: ").context("a 429 response has no retry delay")?;
        thread::park_timeout(Duration::from_secs(delay));
    }
    Err(anyhow!("the server kept rejecting a batch"))
}

/// The time from sending an event to the first count of a live tag that includes it.
fn live_delay(pass: &Pass) -> Result<Figure> {
    pass.cluster.client.apply(LIVE_TAG)?;
    let count = || pass.cluster.client.count("pings = 1");
    let mut delays = Vec::new();
    for person in 0..=TIMED_EVENTS {
        let started = Instant::now();
        post(
            &pass.address,
            SDK_TARGET,
            "",
            &message(person, person, "ping"),
        )?;
        while count().ok() != Some(person + 1) {
            ensure!(started.elapsed() < TIMEOUT, "the count is {:?}", count());
        }
        delays.push(started.elapsed().as_secs_f64() * 1e3);
    }
    // The first event also waited for the tag's first run.
    delays.remove(0);
    let slowest = delays.iter().copied().fold(0.0, f64::max);
    let unit = format!("ms, maximum of {TIMED_EVENTS}");
    Ok(Figure::new(
        "delay from an HTTP event to a live tag's count",
        slowest,
        unit,
    )
    .target(Target::AtMost(2_000.0))
    .beside("p50 ms", median(delays)))
}
