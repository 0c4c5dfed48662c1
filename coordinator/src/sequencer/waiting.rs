//! Who waits for an entry of the chain, and how they are told that none comes.

use tagma_core::{
    LogIndex,
    catalog::{BatchRequest, PeopleChanged, Recorded, RequestId},
};
use tokio::sync::oneshot;

use super::pending::Reply;
use crate::error::{Error, Result};

/// Where the index of a landing goes.
pub(super) type IndexReply = oneshot::Sender<Result<LogIndex>>;

/// Where the outcome of a change goes.
pub(super) type ChangeReply = oneshot::Sender<Result<PeopleChanged>>;

/// Who waits for an entry.
pub(super) enum Waiting {
    /// The writes of a batch: (producer, sequence) of each as the batch has them, and who is
    /// answered.
    Writes(Vec<BatchRequest>, Vec<Vec<Reply>>),
    /// Who lets merges land.
    Landing(IndexReply),
    /// Who changes people, under the name of the request.
    Change(RequestId, ChangeReply),
}

impl Waiting {
    /// Tells who waits that nothing came of it.
    pub(super) fn fail(self, error: &Error) {
        match self {
            Self::Writes(_, replies) => {
                for replies in replies {
                    answer(replies, &Err(error.clone()));
                }
            }
            Self::Landing(reply) => drop(reply.send(Err(error.clone()))),
            Self::Change(_, reply) => drop(reply.send(Err(error.clone()))),
        }
    }

    /// Tells who waits that there is nothing to do: all is as it should be at `index`.
    pub(super) fn spare(self, index: LogIndex) {
        if let Self::Landing(reply) = self {
            let _ = reply.send(Ok(index));
        }
    }

    /// A known bug: writers are answered although nothing is committed.
    pub(super) fn answer_early(&mut self, index: LogIndex) {
        if let Self::Writes(requests, replies) = self {
            for (request, replies) in requests.iter().zip(replies) {
                let rows = request.rows;
                let recorded = Recorded {
                    index,
                    rows,
                    ..Recorded::default()
                };
                answer(std::mem::take(replies), &Ok(recorded));
            }
        }
    }

    /// The name under which the entry is remembered.
    pub(super) fn request(&self) -> Option<RequestId> {
        match self {
            Self::Change(request, _) => Some(request.clone()),
            _ => None,
        }
    }
}

/// Tells all who have sent one write what came of it.
pub(super) fn answer(replies: Vec<Reply>, outcome: &Result<Recorded>) {
    for reply in replies {
        let _ = reply.send(outcome.clone());
    }
}
