//! A client that writes one row after the other, and never sends one again.

use std::collections::HashMap;
use std::thread::{self, JoinHandle};

use anyhow::{Context, Result, anyhow};
use tagma_proto::pb::ingest::v1::{
    OpenProducerRequest, Row, Value, WriteRequest, ingest_service_client::IngestServiceClient,
    value::Kind,
};
use tagma_tests::harness::open_channel;
use tagma_tests::harness::{Client, Cluster, wait_until, write_file};
use tokio::runtime::Runtime;
use tokio::sync::watch;

/// A table of visits, one person each.
const TABLE: &str = "table: visits
kind: events
identifiers: {crm_id: who}
columns: {page: text}
---
identifier: crm_id
normalize: none
priority: 1
";

/// Writes until it is told to stop, or until a write fails.
pub(super) struct Writer {
    /// Whom it writes to; dropped, it stops.
    at: watch::Sender<String>,
    written: watch::Receiver<u64>,
    thread: JoinHandle<Result<u64>>,
}

impl Writer {
    /// Declares the table and begins to write to the coordinator at `url`.
    pub(super) fn start(cluster: &Cluster, url: String) -> Result<Self> {
        let path = write_file(cluster.folder(), "visits.yaml", TABLE)?;
        cluster.client().ask(&["apply", "-f", &path])?;
        let (at, whom) = watch::channel(url);
        let (count, written) = watch::channel(0);
        let thread = thread::spawn(move || Runtime::new()?.block_on(write(whom, count)));
        Ok(Self {
            at,
            written,
            thread,
        })
    }

    /// From here on it writes to another coordinator.
    pub(super) fn turn_to(&self, url: String) -> Result<()> {
        self.at.send_replace(url);
        // The one that is under way may still go to the old one.
        self.goes_on()
    }

    /// Waits until some more rows are written.
    pub(super) fn goes_on(&self) -> Result<()> {
        let before = *self.written.borrow();
        wait_until("rows are written", || {
            let now = *self.written.borrow();
            let is_over = self.thread.is_finished();
            Ok(match now >= before + 20 || is_over {
                true => Ok(()),
                false => Err(format!("{now} rows, {before} before")),
            })
        })
    }

    /// Stops it, and checks that each row is there once.
    pub(super) fn finish(self, client: &Client) -> Result<()> {
        drop(self.at);
        let ended = self.thread.join();
        let written = ended.map_err(|_| anyhow!("the writer has panicked"))??;
        let counted = client.ask(&["count", "TRUE", "--linearizable"])?;
        anyhow::ensure!(counted["count"] == written, "{written} rows, {counted}");
        Ok(())
    }
}

/// Rows of people of their own; how many were written.
async fn write(mut whom: watch::Receiver<String>, written: watch::Sender<u64>) -> Result<u64> {
    let url = whom.borrow_and_update().clone();
    let mut client = IngestServiceClient::new(open_channel(url).await?);
    let open = OpenProducerRequest {
        name: "visits".to_owned(),
    };
    let producer = client.open_producer(open).await?.into_inner();
    let mut sequence = 0;
    loop {
        match whom.has_changed() {
            Ok(false) => {}
            Ok(true) => {
                let url = whom.borrow_and_update().clone();
                client = IngestServiceClient::new(open_channel(url).await?);
            }
            Err(_) => return Ok(sequence),
        }
        sequence += 1;
        let value = |text: String| Value {
            kind: Some(Kind::TextValue(text)),
        };
        let values = [("who", format!("C{sequence}")), ("page", "home".to_owned())];
        let values = values.map(|(name, text)| (name.to_owned(), value(text)));
        let request = WriteRequest {
            producer: producer.producer,
            epoch: producer.epoch,
            sequence,
            table: "visits".to_owned(),
            first_row: sequence,
            rows: vec![Row {
                values: HashMap::from(values),
            }],
            ..WriteRequest::default()
        };
        let answer = client.write(request).await;
        answer.with_context(|| format!("write {sequence} failed"))?;
        written.send_replace(sequence);
    }
}
