//! A request in the middle is lost: nothing behind it is taken before it is.

use anyhow::{Context, Result, ensure};
use futures::{StreamExt, stream};
use tagma_core::{ErrorKind, ErrorReason};
use tagma_proto::pb::ingest::v1::{OpenProducerRequest, WriteRequest, stream_response::Message};
use tagma_tests::harness::Server;
use tagma_tests::harness::open_channel;
use tokio::runtime::Runtime;

use super::visits::{Ingest, declare, each_once, next, open, told, visits};

/// The one that is lost.
const LOST: u64 = 4;

#[test]
fn what_is_sent_behind_a_lost_request_is_refused_until_it_comes() -> Result<()> {
    let server = Server::start()?;
    declare(&server)?;
    let endpoint = server.client().endpoint().to_owned();
    let index = Runtime::new()?.block_on(lose_one(endpoint))?;
    each_once(server.client(), 8, index)
}

async fn lose_one(endpoint: String) -> Result<u64> {
    let mut client = Ingest::new(open_channel(endpoint).await?);
    let name = "pipelined".to_owned();
    let opened = client.open_producer(OpenProducerRequest { name });
    let opened = opened.await?.into_inner();
    let send = |sequence: u64| {
        let mut client = client.clone();
        let write = WriteRequest {
            producer: opened.producer,
            epoch: opened.epoch,
            ..visits(sequence, sequence..sequence + 1)
        };
        tokio::spawn(async move { client.write(write).await })
    };
    let sent: Vec<_> = (1..=8)
        .filter(|sequence| *sequence != LOST)
        .map(send)
        .collect();
    let mut taken = 0;
    for answer in sent {
        match answer.await? {
            Ok(_) => taken += 1,
            Err(status) => {
                let expected = ErrorReason::OutOfSequence { expected: LOST };
                assert_eq!(told(&status), (ErrorKind::Conflict, Some(expected)));
            }
        }
    }
    assert_eq!(taken, LOST - 1);
    let mut last = 0;
    for answer in (1..=8).map(send).collect::<Vec<_>>() {
        last = answer.await??.into_inner().log_index.max(last);
    }
    Ok(last)
}

#[test]
fn a_stream_ends_at_its_first_gap_and_goes_on_there_when_it_is_opened_again() -> Result<()> {
    let server = Server::start()?;
    declare(&server)?;
    let endpoint = server.client().endpoint().to_owned();
    let index = Runtime::new()?.block_on(stream_with_a_gap(endpoint))?;
    each_once(server.client(), 8, index)
}

async fn stream_with_a_gap(endpoint: String) -> Result<u64> {
    let mut client = Ingest::new(open_channel(endpoint).await?);
    let writes = |sequences: Vec<u64>| {
        let writes = sequences.into_iter().map(|s| next(visits(s, s..s + 1)));
        stream::iter(
            [open("stream")]
                .into_iter()
                .chain(writes)
                .collect::<Vec<_>>(),
        )
    };
    let gapped = (1..=8).filter(|sequence| *sequence != LOST).collect();
    let answers = client.stream(writes(gapped)).await?.into_inner();
    let answers: Vec<_> = answers.collect().await;
    let (last, taken) = answers.split_last().context("no answers")?;
    let status = last.as_ref().err().context("it has to be refused")?;
    let expected = ErrorReason::OutOfSequence { expected: LOST };
    assert_eq!(told(status), (ErrorKind::Conflict, Some(expected)));
    let acked: Vec<u64> = taken
        .iter()
        .filter_map(|a| acked(a.as_ref().ok()?))
        .collect();
    assert_eq!(acked, [1, 2, 3]);

    let mut answers = client
        .stream(writes((LOST..=8).collect()))
        .await?
        .into_inner();
    let first = answers.next().await.context("opened")??;
    let Some(Message::Opened(opened)) = first.message else {
        return Err(anyhow::anyhow!("{first:?}"));
    };
    assert_eq!((opened.epoch, opened.last_sequence), (2, LOST - 1));
    assert_eq!(opened.position, LOST.to_string());
    let mut index = 0;
    for sequence in LOST..=8 {
        let answer = answers.next().await.context("an ack")??;
        let Some(Message::Ack(ack)) = answer.message else {
            return Err(anyhow::anyhow!("{answer:?}"));
        };
        assert_eq!(ack.sequence, sequence);
        let outcome = ack.outcome.context("an outcome")?;
        ensure!(
            outcome.log_index >= index && outcome.rows == 1,
            "{outcome:?}"
        );
        index = outcome.log_index;
    }
    assert!(answers.next().await.is_none());
    Ok(index)
}

fn acked(answer: &tagma_proto::pb::ingest::v1::StreamResponse) -> Option<u64> {
    match answer.message.as_ref()? {
        Message::Ack(ack) => Some(ack.sequence),
        Message::Opened(_) => None,
    }
}

#[test]
fn a_stream_begins_with_its_producer() -> Result<()> {
    let server = Server::start()?;
    declare(&server)?;
    let endpoint = server.client().endpoint().to_owned();
    Runtime::new()?.block_on(async {
        let mut client = Ingest::new(open_channel(endpoint).await?);
        for messages in [vec![], vec![next(visits(1, 0..1))]] {
            let answers = client.stream(stream::iter(messages)).await?.into_inner();
            let answers: Vec<_> = answers.collect().await;
            assert_eq!(answers.len(), 1);
            let status = answers[0].as_ref().err().context("refused")?;
            assert_eq!(told(status), (ErrorKind::Invalid, None));
        }
        // One without a name is given one.
        let unnamed = stream::iter([open("")]);
        let mut answers = client.stream(unnamed).await?.into_inner();
        let first = answers.next().await.context("opened")??;
        let Some(Message::Opened(opened)) = first.message else {
            return Err(anyhow::anyhow!("{first:?}"));
        };
        ensure!(!opened.name.is_empty(), "{opened:?}");
        Ok(())
    })
}
