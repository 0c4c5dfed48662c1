//! Rows one by one, positions, and errors that a program can act on.

use anyhow::{Context, Result};
use tagma_core::{ErrorKind, ErrorReason};
use tagma_proto::pb::ingest::v1::{OpenProducerRequest, WriteRequest, value::Kind};
use tagma_tests::harness::Server;
use tagma_tests::harness::open_channel;
use tokio::runtime::Runtime;

use super::visits::{Ingest, declare, each_once, producer, row, told, visits};

#[test]
fn a_backend_service_sends_rows_and_finds_again_where_it_stood() -> Result<()> {
    let server = Server::start()?;
    declare(&server)?;
    let endpoint = server.client().endpoint().to_owned();
    let last = Runtime::new()?.block_on(serve(endpoint))?;
    each_once(server.client(), 6, last)?;
    let listed = producer(server.client(), "backend")?;
    assert_eq!(listed["position"], "5", "{listed}");
    assert_eq!(
        (&listed["sequence"], &listed["epoch"]),
        (&4.into(), &2.into())
    );
    assert_eq!(
        (&listed["rows"], &listed["rejected"]),
        (&6.into(), &3.into())
    );
    Ok(())
}

/// Answers the last index.
async fn serve(endpoint: String) -> Result<u64> {
    let mut client = Ingest::new(open_channel(endpoint).await?);
    let name = "backend".to_owned();
    let open = || OpenProducerRequest { name: name.clone() };
    let opened = client.open_producer(open()).await?.into_inner();
    assert_eq!((opened.last_sequence, opened.position.as_str()), (0, ""));
    let own = |write: WriteRequest, epoch| WriteRequest {
        producer: opened.producer,
        epoch,
        ..write
    };
    let first = client.write(own(visits(1, 0..3), 1)).await?.into_inner();
    assert_eq!((first.rows, first.created, first.rejected), (3, 3, 0));
    assert_eq!(first.durability, "local_fsync");

    // Rows with wrong values go to the dead letters, the others to the table.
    let bad = [
        row([
            ("who", Kind::TextValue("C9".into())),
            ("n", Kind::TextValue("x".into())),
        ]),
        row([("page", Kind::TextValue("home".into()))]),
        row([]),
    ];
    let mut mixed = visits(2, 3..5);
    mixed.rows.extend(bad);
    let mixed = client.write(own(mixed, 1)).await?.into_inner();
    assert_eq!((mixed.rows, mixed.created, mixed.rejected), (2, 2, 3));

    // A position may go alone, and an old sequence has its recorded answer, whatever it says now.
    client.write(own(visits(3, 5..5), 1)).await?;
    let again = client.write(own(visits(1, 70..80), 1)).await?.into_inner();
    assert_eq!(again, first);

    let refused = |status: Option<tonic::Status>| status.as_ref().map(told);
    let gap = client.write(own(visits(9, 5..6), 1)).await.err();
    let out_of_sequence = ErrorReason::OutOfSequence { expected: 4 };
    assert_eq!(
        refused(gap),
        Some((ErrorKind::Conflict, Some(out_of_sequence)))
    );
    let long = WriteRequest {
        position: Some("x".repeat(1_025)),
        ..visits(4, 5..6)
    };
    let long = client.write(own(long, 1)).await.err();
    assert_eq!(
        refused(long),
        Some((ErrorKind::Invalid, Some(ErrorReason::TooLarge)))
    );
    let mut unknown = visits(4, 5..6);
    unknown
        .rows
        .push(row([("whom", Kind::TextValue("C9".into()))]));
    let unknown = client
        .write(own(unknown, 1))
        .await
        .err()
        .context("unknown")?;
    assert_eq!(told(&unknown), (ErrorKind::Invalid, None));
    assert!(unknown.message().contains("no column `whom`"), "{unknown}");

    let opened = client.open_producer(open()).await?.into_inner();
    assert_eq!((opened.epoch, opened.last_sequence), (2, 3));
    assert_eq!(opened.position, "5");
    let fenced = client.write(own(visits(4, 5..6), 1)).await.err();
    assert_eq!(
        refused(fenced),
        Some((ErrorKind::Conflict, Some(ErrorReason::Fenced)))
    );
    // One that tells no position leaves it.
    let silent = WriteRequest {
        position: None,
        ..visits(4, 5..6)
    };
    Ok(client.write(own(silent, 2)).await?.into_inner().log_index)
}
