//! The write barrier, which pauses the sequencer while a caller reads the rows of some people.
//!
//! Repairing people after an undo and re-resolving them both depend on all of their rows, while new
//! rows keep arriving. The sequencer therefore finishes all entries in flight, returns the applied
//! index, and accepts no other request until the caller responds or a timeout expires.

use tagma_core::{ErrorKind, LogIndex, OneId};
use tagma_journal::{AffectedPeople, MissingDigests, PeopleChange, PeopleHistory};
use tokio::sync::oneshot;

use super::waiting::IndexReply;
use crate::error::{Error, Result};

/// The channel on which the sequencer returns a barrier.
pub(super) type BarrierReply = oneshot::Sender<Result<WriteBarrier>>;

/// A pause of the sequencer, which lasts until this value is settled or dropped, or times out.
#[derive(Debug)]
pub(crate) struct WriteBarrier {
    /// The whole chain is applied up to this index, and no entry is in flight.
    pub(crate) index: LogIndex,
    pub(super) answer: oneshot::Sender<(Box<IdentityRepair>, IndexReply)>,
}

/// The change to commit behind a barrier, based on the rows that were read.
#[derive(Debug)]
pub(crate) enum IdentityRepair {
    /// A load with rows of these people was undone. The sender receives the people who were
    /// skipped, because their rows must move and were not read in full.
    Undone(AffectedPeople, oneshot::Sender<Vec<OneId>>),
    /// The people are re-resolved.
    Anew(PeopleHistory),
    /// The people get the missing digests of their identifiers, as part of the re-resolution that
    /// began at this log index.
    Digests(MissingDigests, LogIndex),
    /// A change that is only valid if the people have received no rows since theirs were read.
    Change(PeopleChange),
}

impl WriteBarrier {
    /// Commits the repair and releases the barrier. Returns an index at which it is in effect.
    ///
    /// # Errors
    /// Unavailable if the barrier has timed out; otherwise the errors of committing the entry.
    pub(crate) async fn settle(self, looked: IdentityRepair) -> Result<LogIndex> {
        let (reply, settled) = oneshot::channel();
        let gone_on = || {
            let message = "the write barrier timed out while rows of people were being read: they \
                           will be read again";
            Error::new(ErrorKind::Unavailable, message)
        };
        let sent = self.answer.send((Box::new(looked), reply));
        sent.map_err(|_| gone_on())?;
        settled.await.map_err(|_| gone_on())?
    }
}
