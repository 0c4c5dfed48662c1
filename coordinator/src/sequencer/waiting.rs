//! The response channels of the requests that wait for an entry of the chain.

use tagma_core::{
    LogIndex,
    catalog::{BatchRequest, PeopleChanged, Recorded, RequestId},
};
use tokio::sync::oneshot;

use super::pending::Reply;
use crate::error::{Error, Result};

/// The channel for the index of an entry that applies merges or a repair.
pub(super) type IndexReply = oneshot::Sender<Result<LogIndex>>;

/// The channel for the outcome of an operator's change.
pub(super) type ChangeReply = oneshot::Sender<Result<PeopleChanged>>;

/// The requests that wait for an entry.
pub(super) enum Waiting {
    /// The writes of a batch, in the batch's order, and the response channels of each.
    Writes(Vec<BatchRequest>, Vec<Vec<Reply>>),
    /// A request that applies merges or a repair.
    Landing(IndexReply),
    /// An operator's change, with its request ID.
    Change(RequestId, ChangeReply),
}

impl Waiting {
    /// Responds to all requests with `error`.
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

    /// Responds that no entry is needed: the state at `index` is already correct.
    pub(super) fn spare(self, index: LogIndex) {
        if let Self::Landing(reply) = self {
            let _ = reply.send(Ok(index));
        }
    }

    /// An injected bug for testing the checkers: acknowledges writes before they are committed.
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

    /// The request ID under which the catalog records the entry's outcome.
    pub(super) fn request(&self) -> Option<RequestId> {
        match self {
            Self::Change(request, _) => Some(request.clone()),
            _ => None,
        }
    }
}

/// Sends the outcome of a write to its first attempt and to all retries.
pub(super) fn answer(replies: Vec<Reply>, outcome: &Result<Recorded>) {
    for reply in replies {
        let _ = reply.send(outcome.clone());
    }
}
