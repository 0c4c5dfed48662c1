//! Standing still: people are looked at while nothing about anybody can change.
//!
//! What an undone load leaves of people, and what other rules make of them, depends on every row
//! that they have, and rows of others arrive all the while. The sequencer brings everything that is
//! under way to its end, gives out the index, and takes nothing else of the chain until it is
//! answered, or a timeout is over.

use tagma_core::{ErrorKind, LogIndex, OneId};
use tagma_journal::{AffectedPeople, MissingDigests, PeopleChange, PeopleHistory};
use tokio::sync::oneshot;

use super::waiting::IndexReply;
use crate::error::{Error, Result};

/// Where the sequencer says that it stands still.
pub(super) type BarrierReply = oneshot::Sender<Result<WriteBarrier>>;

/// The sequencer stands still until this is used or dropped.
#[derive(Debug)]
pub(crate) struct WriteBarrier {
    /// Everything of the chain is applied up to here, and nothing is under way.
    pub(crate) index: LogIndex,
    pub(super) answer: oneshot::Sender<(Box<IdentityRepair>, IndexReply)>,
}

/// People who were looked at, and why.
#[derive(Debug)]
pub(crate) enum IdentityRepair {
    /// A load was undone that they had rows of. The sender gets those who were skipped, because
    /// their rows must move and were not read in full.
    Undone(AffectedPeople, oneshot::Sender<Vec<OneId>>),
    /// They are resolved anew.
    Anew(PeopleHistory),
    /// They get digests, during the re-resolution that began at this index.
    Digests(MissingDigests, LogIndex),
    /// A change that is only valid if they have received no rows since.
    Change(PeopleChange),
}

impl WriteBarrier {
    /// Puts people right who were looked at; answers with an index at which they are.
    ///
    /// # Errors
    /// Unavailable where the sequencer has gone on; those of the entry.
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
