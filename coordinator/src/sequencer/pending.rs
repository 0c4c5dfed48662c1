//! Writes that wait for a batch to close, and the exactly-once rule of producers.

use std::collections::HashMap;

use tagma_core::{
    ErrorKind, ErrorReason,
    catalog::{Catalog, Producer, ProducerId, Recorded},
    known_bug,
    limits::{BATCH_BYTES, BATCH_REQUESTS, POSITIONS_PER_BATCH_BYTES},
    quality::LoadCounts,
};
use tagma_journal::PreparedWrite;
use tokio::sync::oneshot;

use crate::error::{Error, Result};

/// Rows after which a batch closes. The requests that one loader has in flight must fill several
/// batches, or only one stage of the write path works at a time.
const BATCH_ROWS: usize = 65_536;

/// The channel for the response to a write.
pub(super) type Reply = oneshot::Sender<Result<Recorded>>;

/// Writes of the batch that is being collected.
#[derive(Debug, Default)]
pub(super) struct Pending {
    /// The writes, in the order in which they were accepted.
    pub(super) writes: Vec<PreparedWrite>,
    /// The response channels of each write. A retry of a staged write adds to its list.
    pub(super) replies: Vec<Vec<Reply>>,
    bytes: usize,
    rows: usize,
    /// Bytes that source positions and load statistics add to the log entry.
    position_bytes: usize,
}

impl Pending {
    pub(super) fn is_empty(&self) -> bool {
        self.writes.is_empty()
    }

    /// Whether the batch must close now.
    pub(super) fn is_full(&self) -> bool {
        self.bytes >= BATCH_BYTES
            || self.writes.len() >= BATCH_REQUESTS
            || self.rows >= BATCH_ROWS
            || self.position_bytes >= POSITIONS_PER_BATCH_BYTES
    }

    pub(super) fn push(&mut self, write: PreparedWrite, replies: Vec<Reply>) {
        self.bytes += write.bytes.saturating_mul(write.copies);
        self.rows += write.source_rows.len() + write.dead.len();
        self.position_bytes += write.position().map_or(0, str::len);
        self.position_bytes += write.counts.as_ref().map_or(0, LoadCounts::entry_bytes);
        self.writes.push(write);
        self.replies.push(replies);
    }
}

/// The epoch and last sequence number of each producer's staged writes.
#[derive(Debug, Default)]
pub(super) struct Sequences {
    staged: HashMap<ProducerId, (u64, u64)>,
}

/// What to do with a write.
#[derive(Debug)]
pub(super) enum Verdict {
    /// It is the producer's next write: add it to the batch.
    Take,
    /// It was committed before, with this outcome.
    Answered(Recorded),
    /// It is a retry of a staged write, and gets the same outcome.
    Staged,
    /// Its predecessors have not arrived. The error is returned if they never do.
    Early(Error),
}

impl Sequences {
    /// Checks a write's sequence against the catalog and the staged writes. `Take` also records it.
    ///
    /// # Errors
    /// Conflict for a fenced epoch, NotFound for an unknown producer.
    pub(super) fn judge(&mut self, write: &PreparedWrite, catalog: &Catalog) -> Result<Verdict> {
        let Some(producer) = catalog.producers.get(&write.producer) else {
            let message = format!(
                "producer {} does not exist: open it first",
                write.producer.0
            );
            return Err(Error::new(ErrorKind::NotFound, message));
        };
        if write.epoch != producer.epoch {
            let message = format!(
                "producer `{}` was reopened by another client",
                producer.name
            );
            let fenced = Error::new(ErrorKind::Conflict, message);
            return Err(fenced.because(ErrorReason::Fenced));
        }
        if write.sequence <= producer.last_sequence {
            return Ok(Verdict::Answered(recorded(producer, write.sequence)));
        }
        let last = self.last(write.producer, producer);
        if write.sequence <= last {
            return Ok(match known_bug("bug.answers_staged_writes") {
                true => Verdict::Answered(recorded(producer, write.sequence)),
                false => Verdict::Staged,
            });
        }
        if write.sequence != last + 1 {
            return Ok(Verdict::Early(out_of_sequence(write, producer, last)));
        }
        self.staged
            .insert(write.producer, (write.epoch, write.sequence));
        Ok(Verdict::Take)
    }

    /// The error for a write whose wait for its predecessors has timed out; `None` if its producer
    /// no longer exists.
    pub(super) fn still_early(&self, write: &PreparedWrite, catalog: &Catalog) -> Option<Error> {
        let producer = catalog.producers.get(&write.producer)?;
        let last = self.last(write.producer, producer);
        Some(out_of_sequence(write, producer, last))
    }

    /// The producer's last sequence, staged ones included.
    pub(super) fn last(&self, id: ProducerId, producer: &Producer) -> u64 {
        let staged = self.staged.get(&id);
        let staged = staged.filter(|(epoch, _)| *epoch == producer.epoch);
        let staged = staged.map_or(0, |(_, last)| *last);
        staged.max(producer.last_sequence)
    }
}

fn out_of_sequence(write: &PreparedWrite, producer: &Producer, last: u64) -> Error {
    let message = format!(
        "out of sequence: producer `{}` sent sequence number {}, expected {}",
        producer.name,
        write.sequence,
        last + 1
    );
    let expected = last + 1;
    Error::new(ErrorKind::Conflict, message).because(ErrorReason::OutOfSequence { expected })
}

/// The outcome of a committed write. If the catalog no longer has it, the result holds only the
/// producer's last log index.
fn recorded(producer: &Producer, sequence: u64) -> Recorded {
    let known = producer
        .recorded
        .iter()
        .find(|(taken, _)| *taken == sequence);
    known.map_or(
        Recorded {
            index: producer.last_index,
            ..Recorded::default()
        },
        |(_, r)| *r,
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sequencer::fixture::write;

    /// A catalog in which producer 1 has epoch 1 and has committed sequence numbers 1 and 2.
    fn catalog() -> Catalog {
        let outcome = |index| Recorded {
            index: tagma_core::LogIndex(index),
            rows: index,
            ..Recorded::default()
        };
        let producer = Producer {
            name: "stream".to_owned(),
            epoch: 1,
            last_sequence: 2,
            recorded: [(1, outcome(11)), (2, outcome(12))].into_iter().collect(),
            load: None,
            first_index: tagma_core::LogIndex(11),
            last_index: tagma_core::LogIndex(12),
            rows: 23,
            rejected: 0,
            created: 0,
            position: String::new(),
            suppressed: 0,
            guests: 0,
        };
        let mut catalog = Catalog::default();
        catalog.producers.insert(ProducerId(1), producer);
        catalog
    }

    #[test]
    fn the_next_is_taken_once_and_what_is_ahead_of_it_is_early() {
        let (catalog, mut sequences) = (catalog(), Sequences::default());
        let mut judge = |sequence| {
            let verdict = sequences.judge(&write(1, sequence, 0), &catalog);
            match verdict.expect("a known producer") {
                Verdict::Take => "take".to_owned(),
                Verdict::Staged => "staged".to_owned(),
                Verdict::Answered(recorded) => format!("answered at {}", recorded.index.0),
                Verdict::Early(refusal) => {
                    assert_eq!(refusal.kind(), ErrorKind::Conflict);
                    let expected = 3;
                    let reason = ErrorReason::OutOfSequence { expected };
                    assert_eq!(refusal.reason(), Some(reason));
                    refusal.to_string()
                }
            }
        };
        assert_eq!(judge(2), "answered at 12");
        let told = judge(5);
        assert!(
            told.contains("sent sequence number 5, expected 3"),
            "{told}"
        );
        assert_eq!(
            [3, 3, 4, 5, 4].map(judge),
            ["take", "staged", "take", "take", "staged"]
        );
    }

    #[cfg(feature = "failpoints")]
    #[test]
    fn known_bug_a_staged_write_answered_is_found() {
        let test = the_next_is_taken_once_and_what_is_ahead_of_it_is_early;
        known_bug::is_found("bug.answers_staged_writes", test);
    }

    #[test]
    fn a_fenced_epoch_is_refused_whatever_its_sequence() {
        let mut catalog = catalog();
        let producer = catalog.producers.get_mut(&ProducerId(1));
        producer.expect("inserted").epoch = 2;
        for sequence in 1..6 {
            let refused = Sequences::default().judge(&write(1, sequence, 0), &catalog);
            let refused = refused.expect_err("old");
            assert_eq!(refused.kind(), ErrorKind::Conflict);
            assert_eq!(refused.reason(), Some(ErrorReason::Fenced));
        }
        let unknown = Sequences::default().judge(&write(7, 1, 0), &catalog);
        assert_eq!(unknown.expect_err("unknown").kind(), ErrorKind::NotFound);
    }
}
