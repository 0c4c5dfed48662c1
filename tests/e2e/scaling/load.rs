//! A client that writes rows and counts them over one connection, with standard gRPC retries.

use std::collections::HashMap;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use tagma_proto::channel::{GrpcChannel, connect};
use tagma_proto::pb::ingest::v1::{
    OpenProducerRequest, Row, Value, WriteRequest, ingest_service_client::IngestServiceClient,
    value::Kind,
};
use tagma_proto::pb::segment::v1::{ReadAt, segment_service_client::SegmentServiceClient};
use tagma_tests::harness::{count_of, wait_until};
use tokio::runtime::Runtime;
use tokio::sync::watch;
use tonic::{Code, Response, Status};

/// The table that the client writes to. Each row creates a person.
pub(super) const DEFINITIONS: &str = "table: visits
kind: events
identifiers: {crm_id: who}
columns: {page: text}
---
identifier: crm_id
normalize: none
priority: 1
";

/// The maximum that gRPC's retry policy allows.
const ATTEMPTS: u32 = 5;

pub(super) struct Load {
    /// The coordinator that it is connected to. Dropping this stops the client.
    url: watch::Sender<String>,
    rows: watch::Receiver<u64>,
    thread: JoinHandle<Result<()>>,
}

impl Load {
    pub(super) fn start(url: String) -> Self {
        let (url, target) = watch::channel(url);
        let (counted, rows) = watch::channel(0);
        let thread = thread::spawn(move || Runtime::new()?.block_on(run(target, counted)));
        Self { url, rows, thread }
    }

    pub(super) fn connect_to(&self, url: String) -> Result<()> {
        self.url.send_replace(url);
        self.continues()
    }

    /// Waits until more rows have been written and counted. A failure is returned by `finish`.
    pub(super) fn continues(&self) -> Result<()> {
        let before = *self.rows.borrow();
        wait_until("rows are written and counted", || {
            let rows = *self.rows.borrow();
            let is_done = rows >= before + 3 || self.thread.is_finished();
            Ok(is_done.then_some(()).ok_or(format!("{rows} rows")))
        })
    }

    /// Stops the client and returns the number of acknowledged rows, or its first failure.
    pub(super) fn finish(self) -> Result<u64> {
        drop(self.url);
        let outcome = self.thread.join();
        outcome.map_err(|_| anyhow!("the client panicked"))??;
        Ok(*self.rows.borrow())
    }
}

async fn run(mut url: watch::Receiver<String>, rows: watch::Sender<u64>) -> Result<()> {
    let mut channel = connect(&url.borrow_and_update())?;
    let name = "visits".to_owned();
    let mut ingest = IngestServiceClient::new(channel.clone());
    let producer = ingest.open_producer(OpenProducerRequest { name }).await?;
    let producer = producer.into_inner();
    let mut sequence = 0;
    while let Ok(has_changed) = url.has_changed() {
        if has_changed {
            channel = connect(&url.borrow_and_update())?;
        }
        sequence += 1;
        let request = WriteRequest {
            producer: producer.producer,
            epoch: producer.epoch,
            sequence,
            table: "visits".to_owned(),
            first_row: sequence,
            rows: vec![row(sequence)],
            ..WriteRequest::default()
        };
        let write = async || {
            let mut ingest = IngestServiceClient::new(channel.clone());
            ingest.write(request.clone()).await
        };
        let written = with_retries(write).await;
        written.with_context(|| format!("write {sequence}"))?;
        let people = count(&channel).await.context("count")?;
        ensure!(people == sequence, "{people} people after {sequence} rows");
        rows.send_replace(sequence);
    }
    Ok(())
}

fn row(sequence: u64) -> Row {
    let values = [("who", format!("C{sequence}")), ("page", "home".to_owned())];
    let values = values.map(|(column, text)| {
        let kind = Some(Kind::TextValue(text));
        (column.to_owned(), Value { kind })
    });
    Row {
        values: HashMap::from(values),
    }
}

async fn count(channel: &GrpcChannel) -> Result<u64> {
    let at = ReadAt {
        linearizable: true,
        ..ReadAt::default()
    };
    let request = count_of("TRUE", Some(at));
    let count = async || {
        let mut segments = SegmentServiceClient::new(channel.clone());
        segments.count(request.clone()).await
    };
    Ok(with_retries(count).await?.count)
}

/// Retries `UNAVAILABLE`, and no other code, with exponential backoff.
async fn with_retries<T>(call: impl AsyncFn() -> Result<Response<T>, Status>) -> Result<T> {
    let mut attempt = 1;
    loop {
        match call().await {
            Ok(response) => return Ok(response.into_inner()),
            Err(status) if status.code() == Code::Unavailable && attempt < ATTEMPTS => {}
            Err(status) => bail!("attempt {attempt}: {status}"),
        }
        tokio::time::sleep(Duration::from_millis(50) * (1 << attempt)).await;
        attempt += 1;
    }
}
