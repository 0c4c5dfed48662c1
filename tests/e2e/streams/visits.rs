//! A table of visits, one person each, and clients that write into it.

use anyhow::{Result, ensure};
use serde_json::Value as Json;
use tagma_core::{ErrorKind, ErrorReason};
use tagma_proto::from_status;
use tagma_proto::pb::ingest::v1::{
    OpenProducerRequest, Row, StreamRequest, Value, WriteRequest,
    ingest_service_client::IngestServiceClient, stream_request::Message, value::Kind,
};
use tagma_tests::harness::{Client, Server};
use tonic::Status;

/// The client of the API.
pub(super) type Ingest = IngestServiceClient;

/// The table, and how often each person was there.
const DEFINITIONS: &str = "table: visits
kind: events
identifiers: {crm_id: who}
columns: {page: text, n: int}
---
identifier: crm_id
normalize: none
priority: 1
---
tag: visited
kind: int
sql: SELECT oneid, count(*) AS value FROM visits GROUP BY oneid
";

/// Declares table, identifier and tag.
pub(super) fn declare(server: &Server) -> Result<()> {
    server.apply(DEFINITIONS).map(drop)
}

/// A visit of a person of its own.
pub(super) fn visit(number: u64) -> Row {
    row([
        ("who", Kind::TextValue(format!("C{number}"))),
        ("n", Kind::IntValue(number.cast_signed())),
    ])
}

/// A row of some values.
pub(super) fn row<const N: usize>(values: [(&str, Kind); N]) -> Row {
    let value = |(name, kind): (&str, Kind)| (name.to_owned(), Value { kind: Some(kind) });
    Row {
        values: values.into_iter().map(value).collect(),
    }
}

/// A request of a stream: visits of the people `numbers`, behind which the sender stands.
pub(super) fn visits(sequence: u64, numbers: std::ops::Range<u64>) -> WriteRequest {
    WriteRequest {
        sequence,
        table: "visits".to_owned(),
        position: Some(numbers.end.to_string()),
        first_row: numbers.start,
        rows: numbers.map(visit).collect(),
        ..WriteRequest::default()
    }
}

/// The first message of a stream.
pub(super) fn open(name: &str) -> StreamRequest {
    let name = name.to_owned();
    StreamRequest {
        message: Some(Message::Open(OpenProducerRequest { name })),
    }
}

/// A further message of a stream.
pub(super) fn next(write: WriteRequest) -> StreamRequest {
    StreamRequest {
        message: Some(Message::Write(write)),
    }
}

/// Kind and reason of an error.
pub(super) fn told(status: &Status) -> (ErrorKind, Option<ErrorReason>) {
    let error = from_status(status);
    (error.kind, error.reason)
}

/// `people` people were there, each once.
pub(super) fn each_once(client: &Client, people: u64, index: u64) -> Result<()> {
    let index = index.to_string();
    let counted = client.ask(&["count", "TRUE", "--at-least", &index])?;
    ensure!(
        counted["count"] == people,
        "{people} people, found {counted}"
    );
    client.ask(&["tag", "run", "visited"])?;
    let once = client.count("visited = 1")?;
    ensure!(once == people, "{once} of {people} people were there once");
    Ok(())
}

/// What `stream list` says of a producer.
pub(super) fn producer(client: &Client, name: &str) -> Result<Json> {
    let listed = client.ask(&["stream", "list"])?;
    let producers = listed["producers"].as_array().cloned().unwrap_or_default();
    let found = producers
        .into_iter()
        .find(|producer| producer["name"] == name);
    Ok(found.unwrap_or_default())
}
