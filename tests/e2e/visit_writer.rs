//! A client in a thread of its own that writes one visit after the other, while nodes come and go.

use std::collections::HashMap;
use std::thread::{self, JoinHandle};

use anyhow::{Result, anyhow};
use tagma_proto::channel::GrpcChannel;
use tagma_proto::pb::ingest::v1::{
    OpenProducerRequest, OpenProducerResponse, Row, Value, WriteRequest,
    ingest_service_client::IngestServiceClient, value::Kind,
};
use tagma_tests::harness::wait_until;
use tokio::runtime::Runtime;
use tokio::sync::watch;

/// The table that the client writes to. Each row creates a person.
pub(crate) const VISITS: &str = "table: visits
kind: events
identifiers: {crm_id: who}
columns: {page: text}
---
identifier: crm_id
normalize: none
priority: 1
";

/// Writes until it is told to stop, or until a write fails.
pub(crate) struct VisitWriter {
    /// The coordinator that it is connected to. Dropping this stops the client.
    url: watch::Sender<String>,
    rows: watch::Receiver<u64>,
    /// How many more rows [`Self::continues`] waits for.
    rows_awaited: u64,
    thread: JoinHandle<Result<()>>,
}

impl VisitWriter {
    /// Runs `write`, which follows the URL and reports the number of acknowledged rows.
    pub(crate) fn spawn<F: Future<Output = Result<()>> + 'static>(
        url: String,
        rows_awaited: u64,
        write: fn(watch::Receiver<String>, watch::Sender<u64>) -> F,
    ) -> Self {
        let (url, target) = watch::channel(url);
        let (written, rows) = watch::channel(0);
        let thread = thread::spawn(move || Runtime::new()?.block_on(write(target, written)));
        Self {
            url,
            rows,
            rows_awaited,
            thread,
        }
    }

    /// From here on it writes to another coordinator.
    pub(crate) fn connect_to(&self, url: String) -> Result<()> {
        self.url.send_replace(url);
        // The write that is under way may still go to the old one.
        self.continues()
    }

    /// Waits until more rows have been written. A failure is returned by `finish`.
    pub(crate) fn continues(&self) -> Result<()> {
        let before = *self.rows.borrow();
        wait_until("rows are written", || {
            let rows = *self.rows.borrow();
            let is_done = rows >= before + self.rows_awaited || self.thread.is_finished();
            let progress = format!("{rows} rows, {before} before");
            Ok(is_done.then_some(()).ok_or(progress))
        })
    }

    /// Stops the client and returns the number of acknowledged rows, or its first failure.
    pub(crate) fn finish(self) -> Result<u64> {
        drop(self.url);
        let outcome = self.thread.join();
        outcome.map_err(|_| anyhow!("the client panicked"))??;
        Ok(*self.rows.borrow())
    }
}

pub(crate) async fn open_producer(channel: &GrpcChannel) -> Result<OpenProducerResponse> {
    let name = "visits".to_owned();
    let mut ingest = IngestServiceClient::new(channel.clone());
    let producer = ingest.open_producer(OpenProducerRequest { name }).await?;
    Ok(producer.into_inner())
}

/// The write of one visit, by a person of its own.
pub(crate) fn visit(producer: &OpenProducerResponse, sequence: u64) -> WriteRequest {
    let values = [("who", format!("C{sequence}")), ("page", "home".to_owned())];
    let values = values.map(|(column, text)| {
        let kind = Some(Kind::TextValue(text));
        (column.to_owned(), Value { kind })
    });
    WriteRequest {
        producer: producer.producer,
        epoch: producer.epoch,
        sequence,
        table: "visits".to_owned(),
        first_row: sequence,
        rows: vec![Row {
            values: HashMap::from(values),
        }],
        ..WriteRequest::default()
    }
}
