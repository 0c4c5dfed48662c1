//! The `@stream` directive of scripts: opens a producer and sends one request over gRPC.

use anyhow::{Context, Result, bail};
use serde_json::{Value as Json, json};
use tagma_proto::pb::ingest::v1::{
    OpenProducerRequest, Row, Value, WriteRequest, ingest_service_client::IngestServiceClient,
    value::Kind,
};
use tagma_tests::harness::Client;
use tagma_tests::harness::open_channel;
use tokio::runtime::Runtime;
use tonic::Request;

/// Sends `PRODUCER SEQUENCE POSITION TABLE ROW…` and waits until the rows can be queried. Returns
/// the state of the producer before the request, and the acknowledgement.
pub(super) fn write(client: &Client, arguments: &[&str]) -> Result<Json> {
    let [name, sequence, position, table, rows @ ..] = arguments else {
        bail!("expected PRODUCER SEQUENCE POSITION TABLE ROW…");
    };
    let mut request = WriteRequest {
        sequence: sequence.parse()?,
        position: Some((*position).to_owned()),
        table: (*table).to_owned(),
        rows: rows.iter().copied().map(parse_row).collect::<Result<_>>()?,
        ..WriteRequest::default()
    };
    let (opened, ack) = Runtime::new()?.block_on(async {
        let mut ingest =
            IngestServiceClient::new(open_channel(client.endpoint().to_owned()).await?);
        let name = (*name).to_owned();
        let open = with_token(client, OpenProducerRequest { name })?;
        let opened = ingest.open_producer(open).await?.into_inner();
        (request.producer, request.epoch) = (opened.producer, opened.epoch);
        let ack = ingest.write(with_token(client, request)?).await?;
        anyhow::Ok((opened, ack.into_inner()))
    })?;
    client.ask(&["count", "TRUE", "--at-least", &ack.log_index.to_string()])?;
    Ok(json!({
        "producer": opened.producer,
        "epoch": opened.epoch,
        "last_sequence": opened.last_sequence,
        "position": opened.position,
        "ack": {
            "log_index": ack.log_index,
            "rows": ack.rows,
            "rejected": ack.rejected,
            "created": ack.created,
        },
    }))
}

fn with_token<T>(client: &Client, message: T) -> Result<Request<T>> {
    let mut request = Request::new(message);
    if let Some(token) = client.token() {
        let value = format!("Bearer {token}").parse()?;
        request.metadata_mut().insert("authorization", value);
    }
    Ok(request)
}

/// Parses `column=value,column=value`. All values are sent as strings.
fn parse_row(text: &str) -> Result<Row> {
    let mut row = Row::default();
    for field in text.split(',') {
        let (column, value) = field.split_once('=').context("expected column=value")?;
        let kind = Some(Kind::TextValue(value.to_owned()));
        row.values.insert(column.to_owned(), Value { kind });
    }
    Ok(row)
}
