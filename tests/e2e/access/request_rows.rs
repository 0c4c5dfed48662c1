//! Calls that accept Arrow data reject a small request that stands for much memory.

use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use arrow::{
    array::{ArrayRef, NullArray, RecordBatch, StringArray},
    ipc::{
        CompressionType,
        writer::{IpcWriteOptions, StreamWriter},
    },
};
use tagma_proto::{
    channel::connect,
    pb::ingest::v1::{
        GetLoadEffectRequest, OpenProducerRequest, WriteRequest,
        ingest_service_client::IngestServiceClient, quality_service_client::QualityServiceClient,
    },
};
use tagma_tests::harness::Server;

fn stream(cards: ArrayRef, compression: Option<CompressionType>) -> Result<Vec<u8>> {
    let rows = RecordBatch::try_from_iter([("card", cards)])?;
    let options = IpcWriteOptions::default().try_with_compression(compression)?;
    let mut writer = StreamWriter::try_new_with_options(Vec::new(), &rows.schema(), options)?;
    writer.write(&rows)?;
    Ok(writer.into_inner()?)
}

#[test]
fn an_estimate_and_a_write_reject_rows_before_decoding_them() -> Result<()> {
    let server = Server::start_with(&["--shards=1"])?;
    let table = "identifier: card\n---\n\
                 {table: members, kind: attributes, identifiers: {card: card}, columns: {n: int}}";
    let client = server.client();
    server.apply(table)?;
    let nulls = stream(Arc::new(NullArray::new(20_000_000)), None)?;
    let cards = Arc::new(StringArray::from(vec!["a"]));
    let compressed = stream(cards, Some(CompressionType::ZSTD))?;
    tokio::runtime::Runtime::new()?.block_on(async {
        let mut quality = QualityServiceClient::new(connect(client.endpoint())?);
        let mut ingest = IngestServiceClient::new(connect(client.endpoint())?);
        let open = OpenProducerRequest {
            name: "app".to_owned(),
        };
        let opened = ingest.open_producer(open).await?.into_inner();
        for (rows, problem) in [(nulls, "has 20000000 rows"), (compressed, "compression")] {
            let estimate = GetLoadEffectRequest {
                table: "members".to_owned(),
                rows_ipc: rows.clone().into(),
                ..GetLoadEffectRequest::default()
            };
            let write = WriteRequest {
                producer: opened.producer,
                epoch: opened.epoch,
                sequence: 1,
                table: "members".to_owned(),
                rows_ipc: rows.into(),
                ..WriteRequest::default()
            };
            let estimated = quality.get_load_effect(estimate).await.err();
            for status in [estimated, ingest.write(write).await.err()] {
                let status = status.context(problem)?;
                ensure!(status.message().contains(problem), "{status}");
            }
        }
        Ok(())
    })
}
