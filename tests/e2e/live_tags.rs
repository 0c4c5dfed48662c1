//! Live tags under a stream: what a producer has an answer for is in every count, through flushes,
//! merges of runs, a merge of people and a restart.

mod forms;

use std::{collections::BTreeMap, sync::Arc};

use anyhow::{Context, Result, ensure};
use arrow::{
    array::{ArrayRef, RecordBatch, StringArray, TimestampMicrosecondArray},
    ipc::writer::StreamWriter,
};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use tagma_proto::pb::ingest::v1::{
    OpenProducerRequest, OpenProducerResponse, WriteRequest, ingest_service_client,
};
use tagma_tests::harness::open_channel;
use tagma_tests::harness::{Client, Server, wait_until};
use tokio::runtime::Runtime;

type Ingest = ingest_service_client::IngestServiceClient;

const DOCUMENTS: &str = "identifier: crm_id
normalize: none
priority: 1
---
table: visits
kind: events
identifiers: {crm_id: who}
columns: {page: text, at: timestamp}
time: at
event: page
---
tag: payments
kind: int
live: true
sql: SELECT oneid, count(*) AS value FROM visits WHERE page = 'pay' GROUP BY oneid
---
tag: last_page
kind: category
live: true
sql: SELECT oneid, last_value(page ORDER BY ts) AS value FROM visits GROUP BY oneid
---
tag: visits_so_far
kind: int
live: true
sql: SELECT oneid, count(*) AS value FROM visits GROUP BY oneid
";

/// Rows leave memory, and runs are merged, all the time.
const SMALL: [&str; 8] = [
    "--shards",
    "3",
    "--flush-rows",
    "20",
    "--flush-interval",
    "300ms",
    "--compact-runs",
    "1",
];

const PAGES: [&str; 3] = ["home", "cart", "pay"];
const PEOPLE: usize = 9;
const WRITES: u64 = 30;

/// A visit: time, arrival, page.
type Visit = (i64, usize, usize);

/// Who has visited what.
#[derive(Default)]
struct Model {
    visits: BTreeMap<usize, Vec<Visit>>,
    rows: usize,
}

impl Model {
    fn payments(&self, least: usize) -> u64 {
        let pays = |all: &Vec<Visit>| all.iter().filter(|visit| visit.2 == 2).count();
        let payers = self.visits.values().filter(|all| pays(all) >= least);
        payers.count() as u64
    }

    fn last_on(&self, page: usize) -> u64 {
        let last = self.visits.values().filter_map(|all| all.iter().max());
        last.filter(|visit| visit.2 == page).count() as u64
    }

    /// Every count, as soon as `index` is served.
    fn check(&self, client: &Client, index: u64) -> Result<()> {
        let index = index.to_string();
        let expressions =
            (1..4).map(|least| (format!("payments >= {least}"), self.payments(least)));
        let pages = PAGES.iter().enumerate();
        let pages = pages.map(|(page, name)| (format!("last_page = '{name}'"), self.last_on(page)));
        for (expr, expected) in expressions.chain(pages) {
            let counted = client.ask(&["count", &expr, "--at-least", &index])?;
            ensure!(
                counted["count"] == expected,
                "{expr} at {index}: {counted}, not {expected}"
            );
        }
        Ok(())
    }
}

struct Stream {
    ingest: Ingest,
    producer: OpenProducerResponse,
    sequence: u64,
}

impl Stream {
    async fn open(endpoint: String) -> Result<Self> {
        let mut ingest = Ingest::new(open_channel(endpoint).await?);
        let request = OpenProducerRequest {
            name: "visits".to_owned(),
        };
        let producer = ingest.open_producer(request).await?.into_inner();
        Ok(Self {
            ingest,
            sequence: producer.last_sequence,
            producer,
        })
    }

    /// Sends a few visits, of which some are late; the index of the answer.
    async fn write(&mut self, random: &mut StdRng, model: &mut Model) -> Result<u64> {
        let (mut who, mut pages, mut times) = (Vec::new(), Vec::new(), Vec::new());
        for _ in 0..random.random_range(1..6) {
            let person = random.random_range(0..PEOPLE);
            let visit = (
                random.random_range(0..40),
                model.rows,
                random.random_range(0..PAGES.len()),
            );
            model.rows += 1;
            model.visits.entry(person).or_default().push(visit);
            who.push(format!("C{person}"));
            pages.push(PAGES[visit.2]);
            times.push(visit.0);
        }
        let columns: [(&str, ArrayRef); 3] = [
            ("who", Arc::new(StringArray::from(who))),
            ("page", Arc::new(StringArray::from(pages))),
            (
                "at",
                Arc::new(TimestampMicrosecondArray::from(times).with_timezone("UTC")),
            ),
        ];
        let rows = RecordBatch::try_from_iter(columns)?;
        let mut stream = StreamWriter::try_new(Vec::new(), rows.schema_ref())?;
        stream.write(&rows)?;
        self.sequence += 1;
        let request = WriteRequest {
            producer: self.producer.producer,
            epoch: self.producer.epoch,
            sequence: self.sequence,
            table: "visits".to_owned(),
            rows_ipc: stream.into_inner()?.into(),
            first_row: model.rows as u64,
            ..WriteRequest::default()
        };
        let answer = self.ingest.write(request).await?.into_inner();
        ensure!(answer.rows == rows.num_rows() as u64, "{answer:?}");
        Ok(answer.log_index)
    }
}

#[test]
fn what_is_acknowledged_is_in_live_tags() -> Result<()> {
    let mut server = Server::start_with(&SMALL)?;
    server.apply(DOCUMENTS)?;
    is_live(server.client(), "payments")?;
    is_live(server.client(), "last_page")?;
    is_live(server.client(), "visits_so_far")?;
    let runtime = Runtime::new()?;
    let (mut random, mut model) = (StdRng::seed_from_u64(7), Model::default());
    stream(&runtime, &server, &mut random, &mut model)?;

    let client = server.client();
    let merged = client.ask(&["identity", "merge", "crm_id:C0", "crm_id:C1"])?;
    let index = merged["landed_index"].as_u64().context("no index")?;
    let of_other = model.visits.remove(&1).unwrap_or_default();
    model.visits.entry(0).or_default().extend(of_other);
    model.check(client, index)?;

    server.restart()?;
    model.check(server.client(), index)?;
    measure(server.client())
}

/// The measurement sends rows of its own, and sees each of them come in.
fn measure(client: &Client) -> Result<()> {
    let before = client.count("visits_so_far >= 1")?;
    let rows = ["--table", "visits", "--id", "who"];
    let calls = ["--calls", "5", "--warm-up", "2"];
    let live = ["bench", "live", "visits_so_far >= 1"];
    let measured = client.ask(&[&live[..], &rows, &calls].concat())?;
    ensure!(
        measured["calls"] == 5 && measured["count"] == before + 7,
        "{measured}"
    );
    Ok(())
}

/// Writes, and looks at every few answers.
fn stream(
    runtime: &Runtime,
    server: &Server,
    random: &mut StdRng,
    model: &mut Model,
) -> Result<()> {
    let client = server.client();
    let mut stream = runtime.block_on(Stream::open(client.endpoint().to_owned()))?;
    let mut seen = Vec::new();
    for number in 0..WRITES {
        let index = runtime.block_on(stream.write(random, model))?;
        if number % 3 == 0 {
            model.check(client, index)?;
            seen.push((index, model.payments(2)));
        }
    }
    // What was counted then is counted so for ever.
    for (index, expected) in seen {
        let counted = client.count_at("payments >= 2", index)?;
        ensure!(counted == expected, "at {index}: {counted}, not {expected}");
    }
    Ok(())
}

/// Its first run begins by itself.
fn is_live(client: &Client, tag: &str) -> Result<()> {
    wait_until("the tag is live", || {
        let shown = client.ask(&["tag", "show", tag])?;
        Ok(match shown["tag"]["live_index"].is_u64() {
            true => Ok(()),
            false => Err(shown.to_string()),
        })
    })
}
