//! A client that writes rows and counts them over one connection, with standard gRPC retries.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use tagma_proto::channel::{GrpcChannel, connect};
use tagma_proto::pb::ingest::v1::ingest_service_client::IngestServiceClient;
use tagma_proto::pb::segment::v1::{ReadAt, segment_service_client::SegmentServiceClient};
use tagma_tests::harness::count_of;
use tokio::sync::watch;
use tonic::{Code, Response, Status};

use crate::visit_writer::{VisitWriter, open_producer, visit};

/// The maximum that gRPC's retry policy allows.
const ATTEMPTS: u32 = 5;

/// Begins to write to the coordinator at `url`. A row is reported once it has been counted.
pub(super) fn start_load(url: String) -> VisitWriter {
    VisitWriter::spawn(url, 3, run)
}

async fn run(mut url: watch::Receiver<String>, rows: watch::Sender<u64>) -> Result<()> {
    let mut channel = connect(&url.borrow_and_update())?;
    let producer = open_producer(&channel).await?;
    let mut sequence = 0;
    while let Ok(has_changed) = url.has_changed() {
        if has_changed {
            channel = connect(&url.borrow_and_update())?;
        }
        sequence += 1;
        let request = visit(&producer, sequence);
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
