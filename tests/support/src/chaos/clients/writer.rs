//! A client that tests exactly-once writes. It retries each request until its outcome is known,
//! sends some twice concurrently, and sometimes simulates a restart by reopening its producer.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, bail};
use rand::RngExt;
use rand::rngs::StdRng;
use tagma_core::{ErrorKind, ErrorReason};
use tagma_proto::channel::GrpcChannel;
use tagma_proto::pb::ingest::v1::{
    OpenProducerRequest, WriteRequest, WriteResponse, ingest_service_client::IngestServiceClient,
};
use tokio::time::sleep;

use super::waits::Wait;
use super::{Outcome, Shared, call};
use crate::chaos::check::Violation;
use crate::chaos::history::{Fate, Request};
use crate::chaos::visits;

/// Time between two requests, and before an attempt is repeated.
const PAUSE: Duration = Duration::from_millis(50);

/// One in this many attempts is sent twice concurrently.
const DUPLICATE_ONE_IN: u32 = 10;

/// After an attempt without a response, the writer simulates a restart with a chance of one in this
/// many.
const RESTART_ONE_IN: u32 = 4;

/// A producer that writes until the run ends.
pub(in crate::chaos) struct Writer {
    shared: Arc<Shared>,
    number: u32,
    /// Rows per request.
    rows: u32,
    random: StdRng,
    seat: ProducerSession,
    requests: Vec<Request>,
    contradictions: Vec<Violation>,
}

/// The session of the writer's producer.
#[derive(Debug, Clone, Copy, Default)]
struct ProducerSession {
    producer: u64,
    epoch: u64,
    /// The last sequence number that the cluster accepted.
    last: u64,
}

impl Writer {
    /// Creates writer `number`, counting from 1, which sends `rows` rows per request.
    pub(in crate::chaos) fn new(
        shared: Arc<Shared>,
        number: u32,
        rows: u32,
        random: StdRng,
    ) -> Self {
        Self {
            shared,
            number,
            rows,
            random,
            seat: ProducerSession::default(),
            requests: Vec::new(),
            contradictions: Vec::new(),
        }
    }

    /// Writes until the run ends. Returns every request with its outcome, and the contradictory
    /// responses that the writer saw.
    ///
    /// # Errors
    /// A request was rejected for a reason that no fault explains.
    pub(in crate::chaos) async fn run(mut self) -> Result<(Vec<Request>, Vec<Violation>)> {
        let mut is_open = self.open().await?;
        while is_open && !self.shared.is_over() {
            let request = Request {
                writer: self.number,
                number: self.requests.len() as u32 + 1,
                rows: self.rows,
                fate: Fate::Unknown,
            };
            let fate = self.send(&request).await?;
            is_open = fate != Fate::Unknown;
            self.requests.push(Request { fate, ..request });
            sleep(PAUSE).await;
        }
        Ok((self.requests, self.contradictions))
    }

    /// Opens the producer, as a newly started process would. Returns `false` if it gives up.
    async fn open(&mut self) -> Result<bool> {
        let name = format!("writer-{}", self.number);
        let wait = self.shared.wait(format!("{name} opens its producer"));
        while !self.shared.should_abandon(&wait) {
            let coordinator = self.shared.lines.draw(&mut self.random);
            wait.asks(&coordinator.to_string());
            let mut client = IngestServiceClient::new(self.shared.lines.to(coordinator));
            let name = name.clone();
            let told = call(client.open_producer(OpenProducerRequest { name })).await;
            wait.hears(told.said());
            match told {
                Outcome::Answer(opened) => {
                    self.seat = ProducerSession {
                        producer: opened.producer,
                        epoch: opened.epoch,
                        last: opened.last_sequence,
                    };
                    return Ok(true);
                }
                Outcome::Refused(error) => bail!("a producer was not opened: {error:?}"),
                Outcome::Nothing(_) => sleep(PAUSE).await,
            }
        }
        Ok(false)
    }

    /// Retries a request until its outcome is known or it is abandoned.
    async fn send(&mut self, request: &Request) -> Result<Fate> {
        let sequence = self.seat.last + 1;
        let rows = visits::rows(request);
        let what = format!("{request:?} as number {sequence} of its producer");
        let wait = self.shared.wait(what);
        let mut gaps = 0_u32;
        while !self.shared.should_abandon(&wait) {
            let write = WriteRequest {
                producer: self.seat.producer,
                epoch: self.seat.epoch,
                sequence,
                ..rows.clone()
            };
            let told = self.deliver(request, write, &wait).await;
            wait.hears(told.said());
            let dies = match told {
                Outcome::Answer(answer) => {
                    if (answer.rows, answer.rejected) != (u64::from(request.rows), 0) {
                        self.contradict(request, format!("{answer:?}"));
                    }
                    self.seat.last = sequence;
                    self.shared.acknowledged(request.rows, answer.log_index);
                    return Ok(Fate::Acknowledged(answer.log_index));
                }
                Outcome::Refused(error) => match error.reason {
                    // A delayed earlier attempt to open the producer has raised the epoch.
                    Some(ErrorReason::Fenced) => true,
                    // A deposed leader does not know the latest sequence numbers. If the gap
                    // persists, an acknowledged request may be lost, which only reopening shows.
                    Some(ErrorReason::OutOfSequence { .. }) => {
                        gaps += 1;
                        gaps > 1 || self.random.random_ratio(1, RESTART_ONE_IN)
                    }
                    _ if error.kind == ErrorKind::NotFound => true,
                    _ => bail!("{request:?} was refused: {error:?}"),
                },
                Outcome::Nothing(_) => self.random.random_ratio(1, RESTART_ONE_IN),
            };
            if dies {
                if !self.open().await? {
                    break;
                }
                let last = self.seat.last;
                if last != sequence && last + 1 != sequence {
                    let told = format!("{sequence} is under way, and {last} the last one taken");
                    self.contradict(request, told);
                }
                if last < sequence {
                    // Any attempt still in flight has an old epoch, and will be rejected.
                    return Ok(Fate::Refused);
                }
            }
            sleep(PAUSE).await;
        }
        Ok(Fate::Unknown)
    }

    /// Makes one attempt. Some are sent twice concurrently, each to a random coordinator.
    async fn deliver(
        &mut self,
        request: &Request,
        write: WriteRequest,
        wait: &Wait,
    ) -> Outcome<WriteResponse> {
        let first = self.shared.lines.draw(&mut self.random);
        let line = self.shared.lines.to(first);
        if !self.random.random_ratio(1, DUPLICATE_ONE_IN) {
            wait.asks(&first.to_string());
            return attempt(line, write).await;
        }
        let second = self.shared.lines.draw(&mut self.random);
        wait.asks(&format!("{first} and {second}"));
        let other = self.shared.lines.to(second);
        let both = tokio::join!(attempt(line, write.clone()), attempt(other, write));
        match both {
            (Outcome::Answer(one), Outcome::Answer(other)) => {
                if one != other {
                    self.contradict(request, format!("sent twice: {one:?}, {other:?}"));
                }
                Outcome::Answer(one)
            }
            (Outcome::Answer(one), _) | (_, Outcome::Answer(one)) => Outcome::Answer(one),
            (told, _) => told,
        }
    }

    fn contradict(&mut self, request: &Request, told: String) {
        let contradiction = Violation::Contradicted(*request, told);
        self.contradictions.push(contradiction);
    }
}

async fn attempt(channel: GrpcChannel, write: WriteRequest) -> Outcome<WriteResponse> {
    let mut client = IngestServiceClient::new(channel);
    call(client.write(write)).await
}
