//! A client that writes one row after the other, and never sends one again.

use anyhow::{Context, Result, ensure};
use tagma_proto::pb::ingest::v1::ingest_service_client::IngestServiceClient;
use tagma_tests::harness::{Client, Cluster, open_channel, write_file};
use tokio::sync::watch;

use crate::visit_writer::{VISITS, VisitWriter, open_producer, visit};

/// Declares the table and begins to write to the coordinator at `url`.
pub(super) fn start_writer(cluster: &Cluster, url: String) -> Result<VisitWriter> {
    let path = write_file(cluster.folder(), "visits.yaml", VISITS)?;
    cluster.client().ask(&["apply", "-f", &path])?;
    Ok(VisitWriter::spawn(url, 20, write))
}

/// Stops the writer, and checks that each row is there once.
pub(super) fn finish_writer(writer: VisitWriter, client: &Client) -> Result<()> {
    let written = writer.finish()?;
    let counted = client.ask(&["count", "TRUE", "--linearizable"])?;
    ensure!(counted["count"] == written, "{written} rows, {counted}");
    Ok(())
}

async fn write(mut url: watch::Receiver<String>, rows: watch::Sender<u64>) -> Result<()> {
    let first = url.borrow_and_update().clone();
    let mut channel = open_channel(first).await?;
    let producer = open_producer(&channel).await?;
    let mut sequence = 0;
    while let Ok(has_changed) = url.has_changed() {
        if has_changed {
            let next = url.borrow_and_update().clone();
            channel = open_channel(next).await?;
        }
        sequence += 1;
        let mut ingest = IngestServiceClient::new(channel.clone());
        let answer = ingest.write(visit(&producer, sequence)).await;
        answer.with_context(|| format!("write {sequence} failed"))?;
        rows.send_replace(sequence);
    }
    Ok(())
}
