//! A client that dies again and again, at instants that a seed draws, sends every row once.
//!
//! It keeps nothing: whenever it starts, it asks where it stood, and goes on there with requests
//! of other sizes than before.

use anyhow::{Context, Result, bail};
use futures::StreamExt;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tagma_core::ErrorKind;
use tagma_proto::pb::ingest::v1::{ListProducersRequest, stream_response::Message};
use tagma_tests::findings::{command, test_seed};
use tagma_tests::harness::Server;
use tagma_tests::harness::open_channel;
use tokio::{runtime::Runtime, sync::mpsc};

use super::visits::{Ingest, declare, each_once, next, open, told, visits};

/// How often it is killed.
const KILLS: usize = 60;

/// People who visit.
const PEOPLE: u64 = 3_000;

/// Requests of one life, at most.
const REQUESTS_MAX: usize = 64;

#[test]
fn a_client_that_is_killed_at_random_sends_each_row_once() -> Result<()> {
    let seed = test_seed();
    let test = "a_client_that_is_killed_at_random_sends_each_row_once";
    println!("repeat with: {}", command("e2e", test, seed));
    let server = Server::start()?;
    declare(&server)?;
    let endpoint = server.client().endpoint().to_owned();
    let last = Runtime::new()?.block_on(live(endpoint, StdRng::seed_from_u64(seed)));
    each_once(
        server.client(),
        PEOPLE,
        last.with_context(|| format!("seed {seed}"))?,
    )
}

/// Lives and dies; in the end it lives until everything is sent. Answers the last index.
async fn live(endpoint: String, mut random: StdRng) -> Result<u64> {
    let channel = open_channel(endpoint).await?;
    for _ in 0..KILLS {
        let acks = random.random_range(0..8);
        let life = Life {
            client: Ingest::new(channel.clone()),
            random: StdRng::seed_from_u64(random.random()),
            acks_max: acks,
        };
        // Dropped with the stream still open, and requests on their way.
        tokio::spawn(life.run()).await??;
    }
    loop {
        let life = Life {
            client: Ingest::new(channel.clone()),
            random: StdRng::seed_from_u64(random.random()),
            acks_max: usize::MAX,
        };
        if tokio::spawn(life.run()).await?? {
            let listed = Ingest::new(channel)
                .list_producers(ListProducersRequest {})
                .await?;
            let listed = listed.into_inner().producers.pop().context("a producer")?;
            return Ok(listed.last_log_index);
        }
    }
}

struct Life {
    client: Ingest,
    random: StdRng,
    acks_max: usize,
}

impl Life {
    /// Whether nothing was left to send.
    async fn run(mut self) -> Result<bool> {
        let (sender, receiver) = mpsc::channel(REQUESTS_MAX + 1);
        sender.send(open("killed")).await?;
        let sent = futures::stream::unfold(receiver, |mut receiver| async {
            Some((receiver.recv().await?, receiver))
        });
        let mut answers = self.client.stream(sent).await?.into_inner();
        let first = answers.next().await.context("opened")??;
        let Some(Message::Opened(opened)) = first.message else {
            bail!("{first:?} is no beginning");
        };
        let mut position: u64 = match opened.position.as_str() {
            "" => 0,
            told => told.parse()?,
        };
        if position == PEOPLE {
            return Ok(true);
        }
        let mut sequence = opened.last_sequence;
        for _ in 0..REQUESTS_MAX {
            let end = PEOPLE.min(position + self.random.random_range(1..12));
            sequence += 1;
            sender.send(next(visits(sequence, position..end))).await?;
            position = end;
            if position == PEOPLE {
                break;
            }
        }
        if self.acks_max == usize::MAX || position == PEOPLE {
            drop(sender);
        }
        for _ in 0..self.acks_max {
            match answers.next().await {
                Some(Ok(answer)) if matches!(answer.message, Some(Message::Ack(_))) => {}
                // Fencing an earlier life may take a batch with it: opened again, it goes on.
                Some(Err(status)) if told(&status).0 == ErrorKind::Unavailable => break,
                Some(answer) => bail!("{answer:?} is no ack"),
                None => break,
            }
        }
        Ok(false)
    }
}
