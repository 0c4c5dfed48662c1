//! Producers of streams in the fake cluster: sequences and positions as the catalog keeps them,
//! and everything that a network does to requests.

use std::collections::BTreeMap;

use rand::{RngExt, rngs::StdRng};
use tagma_core::{ErrorKind, ErrorReason};
use tagma_proto::{RemoteError, pb::ingest::v1 as ingest, to_status};
use tonic::Status;

/// Numbers of producers begin here, those of loads below.
const FIRST: u64 = 1_000;

/// All producers, and the faults that the way to them has.
#[derive(Default)]
pub struct Producers {
    by_name: BTreeMap<String, FakeProducer>,
    /// Where it is set, a third of all requests is lost on the way there, or its answer on the way
    /// back.
    pub faults: Option<StdRng>,
    /// A known bug: a sequence is taken whatever came before it.
    pub accepts_gaps: bool,
}

/// A producer, and the requests that were taken.
#[derive(Default, Clone)]
pub struct FakeProducer {
    pub number: u64,
    pub epoch: u64,
    pub last_sequence: u64,
    pub position: String,
    pub taken: Vec<ingest::WriteRequest>,
}

/// What happens to a request on its way.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fate {
    Arrives,
    Lost,
    AnswerLost,
}

impl Producers {
    pub fn open(&mut self, name: &str) -> ingest::OpenProducerResponse {
        let number = FIRST + self.by_name.len() as u64;
        let producer = self.by_name.entry(name.to_owned()).or_insert(FakeProducer {
            number,
            ..FakeProducer::default()
        });
        producer.epoch += 1;
        ingest::OpenProducerResponse {
            feature_level: tagma_core::catalog::FEATURE_LEVEL,
            producer: producer.number,
            epoch: producer.epoch,
            last_sequence: producer.last_sequence,
            position: producer.position.clone(),
            name: name.to_owned(),
        }
    }

    pub fn list(&self) -> Vec<ingest::Producer> {
        let listed = self
            .by_name
            .iter()
            .map(|(name, producer)| ingest::Producer {
                name: name.clone(),
                producer: producer.number,
                epoch: producer.epoch,
                last_sequence: producer.last_sequence,
                position: producer.position.clone(),
                ..ingest::Producer::default()
            });
        listed.collect()
    }

    pub fn named(&self, name: &str) -> FakeProducer {
        self.by_name.get(name).cloned().unwrap_or_default()
    }

    /// `None` where the request is not a producer's.
    pub fn write(
        &mut self,
        request: &ingest::WriteRequest,
    ) -> Option<Result<ingest::WriteResponse, Status>> {
        let fate = self.fate();
        let mut known = self.by_name.values_mut();
        let producer = known.find(|known| known.number == request.producer)?;
        if fate == Fate::Lost {
            return Some(Err(lost()));
        }
        let taken = producer.take(request, self.accepts_gaps);
        Some(match fate {
            Fate::AnswerLost => Err(lost()),
            _ => taken,
        })
    }

    fn fate(&mut self) -> Fate {
        let Some(random) = &mut self.faults else {
            return Fate::Arrives;
        };
        match random.random_range(0..6) {
            0 => Fate::Lost,
            1 => Fate::AnswerLost,
            _ => Fate::Arrives,
        }
    }
}

impl FakeProducer {
    fn take(
        &mut self,
        request: &ingest::WriteRequest,
        accepts_gaps: bool,
    ) -> Result<ingest::WriteResponse, Status> {
        if request.epoch != self.epoch {
            return Err(conflict(ErrorReason::Fenced));
        }
        let expected = self.last_sequence + 1;
        if request.sequence > expected && !accepts_gaps {
            return Err(conflict(ErrorReason::OutOfSequence { expected }));
        }
        if request.sequence >= expected {
            self.last_sequence = request.sequence;
            if let Some(position) = &request.position {
                self.position.clone_from(position);
            }
            self.taken.push(request.clone());
        }
        // Rows that come one by one are of new people.
        let newcomers = request.rows.len() as u64;
        Ok(ingest::WriteResponse {
            log_index: 10 + request.sequence,
            rows: request.source_rows.len() as u64 + newcomers,
            created: newcomers,
            rejected: request.rejected.len() as u64,
            ..ingest::WriteResponse::default()
        })
    }
}

fn lost() -> Status {
    refused(ErrorKind::Unavailable, None)
}

fn conflict(reason: ErrorReason) -> Status {
    refused(ErrorKind::Conflict, Some(reason))
}

fn refused(kind: ErrorKind, reason: Option<ErrorReason>) -> Status {
    to_status(&RemoteError {
        retry_after_ms: Some(1),
        reason,
        ..RemoteError::new(kind, "not taken".to_owned())
    })
}
