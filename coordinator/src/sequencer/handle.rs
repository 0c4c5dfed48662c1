//! `SequencerHandle`: how services send requests to the sequencer.

use std::{sync::Arc, time::Duration};

use tagma_core::{
    ErrorKind, ErrorReason, LogIndex, Term,
    catalog::{ApplyDocuments, Change, NewShard, PeopleChanged, Recorded, RequestId},
    schema::Name,
};
use tagma_journal::{MergedRows, PeopleChange, PreparedWrite};
use tokio::sync::{
    mpsc::{self, error::TrySendError},
    oneshot,
};

use super::{
    barrier::{BarrierReply, WriteBarrier},
    parent_maps::{MapWork, ParentMaps, ParentRequest, RoundStep},
    waiting::ChangeReply,
};
use crate::{
    error::{Error, Result},
    keys::KeyFiles,
};

/// Capacity of the request queue. Further requests wait or are rejected with a retry delay.
pub(super) const QUEUE_REQUESTS: usize = 256;

/// How long a write of a stream waits for space in the queue.
const ENQUEUE_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a request waits for its response. A stalled leader, such as one whose identity map
/// cannot advance, must not block callers for ever.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// The response timeout for requests that may first scan all keys of a table: an undo, a
/// replacement, or work on a parent table's key map.
const RANKING_TIMEOUT: Duration = Duration::from_secs(30 * 60);

/// The retry delay for a request that found the queue full, in milliseconds.
const FULL_RETRY_MS: u64 = 100;

/// A request with the channel for its response.
#[derive(Debug)]
pub(super) enum Request {
    /// Rows to write.
    Write(Box<PreparedWrite>, oneshot::Sender<Result<Recorded>>),
    /// Definitions to apply. The sequencer fills in their `chain` number.
    Define(
        Box<ApplyDocuments>,
        RequestId,
        oneshot::Sender<Result<Defined>>,
    ),
    /// Merges or an unmerge to apply, with the collected rows that must move.
    Land(Box<MergedRows>, oneshot::Sender<Result<LogIndex>>),
    /// An operator's change to people.
    Change(Box<PeopleChange>, RequestId, ChangeReply),
    /// A request for a write barrier.
    Still(BarrierReply),
    /// New shards to add. Their manifests are already stored.
    AddShards(Vec<NewShard>, oneshot::Sender<Result<LogIndex>>),
    /// Work on the key map of a parent table.
    Parent(ParentRequest),
}

/// A request, with the only term in which it may be committed; `None`: any.
pub(super) type QueuedRequest = (Request, Option<Term>);

/// The index of the entry, and the outcome for each document.
pub(crate) type Defined = (LogIndex, Vec<Change>);

/// A handle for sending requests to the sequencer. Cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct SequencerHandle {
    queue: mpsc::Sender<QueuedRequest>,
    term: Option<Term>,
    /// The files of table-wide keys.
    pub(crate) keys: Arc<KeyFiles>,
}

impl SequencerHandle {
    pub(super) fn new(queue: mpsc::Sender<QueuedRequest>) -> Self {
        Self {
            queue,
            term: None,
            keys: Arc::default(),
        }
    }

    /// A handle whose requests are rejected unless this node leads `term`.
    pub(crate) fn bound_to(&self, term: Term) -> Self {
        Self {
            term: Some(term),
            ..self.clone()
        }
    }

    /// Writes rows, and returns when they are durable and committed.
    ///
    /// # Errors
    /// NotLeader, Conflict (sequence, epoch), Unavailable (definite), Timeout (unknown), Exhausted.
    pub(crate) async fn write(&self, write: PreparedWrite) -> Result<Recorded> {
        let (reply, answer) = oneshot::channel();
        self.send(Request::Write(Box::new(write), reply))?;
        answered(answer, RESPONSE_TIMEOUT).await
    }

    /// Queues rows, waiting for space, and returns the channel for the response. Writes are
    /// validated in the order in which they are queued.
    ///
    /// # Errors
    /// Exhausted if the queue stays full; Unavailable if the sequencer has stopped.
    pub(crate) async fn enqueue(
        &self,
        write: PreparedWrite,
    ) -> Result<oneshot::Receiver<Result<Recorded>>> {
        let (reply, answer) = oneshot::channel();
        let room = tokio::time::timeout(ENQUEUE_TIMEOUT, self.queue.reserve()).await;
        let room = room.map_err(|_| full())?.map_err(|_| stopped())?;
        room.send((Request::Write(Box::new(write), reply), self.term));
        Ok(answer)
    }

    /// Waits for the response to a queued write.
    ///
    /// # Errors
    /// As [`SequencerHandle::write`].
    pub(crate) async fn answer(answer: oneshot::Receiver<Result<Recorded>>) -> Result<Recorded> {
        answered(answer, RESPONSE_TIMEOUT).await
    }

    /// Applies definitions, and returns when they are committed.
    ///
    /// # Errors
    /// As [`SequencerHandle::write`], and the catalog's refusals.
    pub(crate) async fn define(
        &self,
        documents: ApplyDocuments,
        request: RequestId,
    ) -> Result<Defined> {
        let (reply, answer) = oneshot::channel();
        self.send(Request::Define(Box::new(documents), request, reply))?;
        answered(answer, RESPONSE_TIMEOUT).await
    }

    /// Applies an operator's change to people, and returns when it is committed. A repeated request
    /// returns its first outcome.
    ///
    /// # Errors
    /// As [`SequencerHandle::write`]; NotFound or Conflict if the change is impossible; Unavailable
    /// if the rows of an earlier merge are still being moved.
    pub(crate) async fn change(
        &self,
        change: PeopleChange,
        request: RequestId,
    ) -> Result<PeopleChanged> {
        let (reply, answer) = oneshot::channel();
        let timeout = match change {
            PeopleChange::Retract(_) | PeopleChange::Replace(_) | PeopleChange::Cover(_) => {
                RANKING_TIMEOUT
            }
            _ => RESPONSE_TIMEOUT,
        };
        self.send(Request::Change(Box::new(change), request, reply))?;
        answered(answer, timeout).await
    }

    /// Applies pending merges, and returns the index of the entry that moved their rows.
    ///
    /// # Errors
    /// As [`SequencerHandle::write`]; Conflict where one of the merges is not pending.
    pub(crate) async fn land(&self, leaving: MergedRows) -> Result<LogIndex> {
        let (reply, answer) = oneshot::channel();
        self.send(Request::Land(Box::new(leaving), reply))?;
        answered(answer, RESPONSE_TIMEOUT).await
    }

    /// Acquires a write barrier: all entries in flight are applied, and no other request is served
    /// until it is used or dropped. Waits for space in the queue, which heavy writes can fill.
    ///
    /// # Errors
    /// As [`SequencerHandle::write`].
    pub(crate) async fn still(&self) -> Result<WriteBarrier> {
        let (reply, answer) = oneshot::channel();
        let room = self.queue.reserve().await.map_err(|_| stopped())?;
        room.send((Request::Still(reply), self.term));
        answer.await.map_err(|_| unknown())?
    }

    /// Adds shards between two batches, and returns the entry's index. Waits for room in the queue.
    ///
    /// # Errors
    /// As [`SequencerHandle::define`].
    pub(crate) async fn add_shards(&self, shards: Vec<NewShard>) -> Result<LogIndex> {
        let (reply, answer) = oneshot::channel();
        let room = self.queue.reserve().await.map_err(|_| stopped())?;
        room.send((Request::AddShards(shards, reply), self.term));
        answered(answer, RESPONSE_TIMEOUT).await
    }

    /// Does `work` between two batches and off the async threads, once the key map of `parent` is
    /// loaded. Waits for room in the queue.
    ///
    /// # Errors
    /// The errors of `work` and of reading the keys; NotLeader; Unavailable if the round of placing
    /// child rows must restart.
    pub(crate) async fn with_parent_map<T: Send + 'static>(
        &self,
        parent: &Name,
        step: RoundStep,
        work: impl FnOnce(ParentMaps<'_>) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let (reply, answer) = oneshot::channel();
        let work: MapWork = Box::new(move |maps: Result<ParentMaps<'_>>| {
            let _ = reply.send(maps.and_then(work));
        });
        let parent = parent.clone();
        let request = ParentRequest { parent, step, work };
        let room = self.queue.reserve().await.map_err(|_| stopped())?;
        room.send((Request::Parent(request), self.term));
        answered(answer, RANKING_TIMEOUT).await
    }

    fn send(&self, request: Request) -> Result<()> {
        let sent = self.queue.try_send((request, self.term));
        sent.map_err(|error| match error {
            TrySendError::Full(_) => full(),
            TrySendError::Closed(_) => stopped(),
        })
    }
}

impl Request {
    /// Responds with an error.
    pub(super) fn fail(self, error: Error) {
        match self {
            Self::Write(_, reply) => drop(reply.send(Err(error))),
            Self::Define(_, _, reply) => drop(reply.send(Err(error))),
            Self::Land(_, reply) | Self::AddShards(_, reply) => drop(reply.send(Err(error))),
            Self::Change(_, _, reply) => drop(reply.send(Err(error))),
            Self::Still(reply) => drop(reply.send(Err(error))),
            Self::Parent(request) => (request.work)(Err(error)),
        }
    }
}

/// Waits up to `patience` for the sequencer's response.
async fn answered<T>(answer: oneshot::Receiver<Result<T>>, patience: Duration) -> Result<T> {
    match tokio::time::timeout(patience, answer).await {
        Ok(Ok(answer)) => answer,
        _ => Err(unknown()),
    }
}

/// The error for a request that timed out or was dropped, and so may have been committed.
fn unknown() -> Error {
    Error::new(
        ErrorKind::Timeout,
        "it is unknown whether the request was committed: retry it",
    )
}

pub(super) fn full() -> Error {
    let message = format!("the write queue is full ({QUEUE_REQUESTS} requests): retry shortly");
    Error::new(ErrorKind::Exhausted, message)
        .retry_after_ms(FULL_RETRY_MS)
        .because(ErrorReason::QueueFull)
}

fn stopped() -> Error {
    Error::new(
        ErrorKind::Unavailable,
        "the sequencer has stopped: try again",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn who_is_not_answered_is_told_that_the_outcome_is_unknown() {
        let (_kept, answer) = oneshot::channel::<Result<()>>();
        let told = answered(answer, Duration::from_millis(1)).await;
        let error = told.expect_err("nobody answers");
        assert_eq!(error.kind(), ErrorKind::Timeout, "{error}");
    }
}
