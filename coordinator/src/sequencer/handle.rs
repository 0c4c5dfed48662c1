//! How use-cases reach the sequencer.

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

/// Requests that may wait; more are refused with a hint to come back.
pub(super) const QUEUE_REQUESTS: usize = 256;

/// How long a write of a stream waits for room in the queue.
const ROOM_PATIENCE: Duration = Duration::from_secs(10);

/// How long a request waits for its answer. A leader that stands still, as one whose identity map
/// cannot go on, must keep nobody for ever.
const ANSWER_PATIENCE: Duration = Duration::from_secs(60);

/// The same for an undo or a replacement, which may first rank all keys of a large table.
const RANKING_TIMEOUT: Duration = Duration::from_secs(30 * 60);

/// Wait before a request that found the queue full is sent again, ms.
const FULL_RETRY_MS: u64 = 100;

/// A request and where its answer goes.
#[derive(Debug)]
pub(super) enum Request {
    /// Rows.
    Write(Box<PreparedWrite>, oneshot::Sender<Result<Recorded>>),
    /// Definitions; `chain` is filled in by the sequencer.
    Define(
        Box<ApplyDocuments>,
        RequestId,
        oneshot::Sender<Result<Defined>>,
    ),
    /// Merges whose rows have been collected.
    Land(Box<MergedRows>, oneshot::Sender<Result<LogIndex>>),
    /// An operator's word about people.
    Change(Box<PeopleChange>, RequestId, ChangeReply),
    /// Somebody looks at people, whom nothing may change meanwhile.
    Still(BarrierReply),
    /// Shards whose manifests are stored.
    AddShards(Vec<NewShard>, oneshot::Sender<Result<LogIndex>>),
    /// Work on the key map of a parent table.
    Parent(ParentRequest),
}

/// A request, with the only term in which it may be committed; `None`: any.
pub(super) type QueuedRequest = (Request, Option<Term>);

/// Index of the entry, and what became of each document.
pub(crate) type Defined = (LogIndex, Vec<Change>);

/// A cheap handle.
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

    /// Takes rows; answers when they are durable and committed.
    ///
    /// # Errors
    /// NotLeader, Conflict (sequence, epoch), Unavailable (definite), Timeout (unknown), Exhausted.
    pub(crate) async fn write(&self, write: PreparedWrite) -> Result<Recorded> {
        let (reply, answer) = oneshot::channel();
        self.send(Request::Write(Box::new(write), reply))?;
        answered(answer, ANSWER_PATIENCE).await
    }

    /// Queues rows, waiting for room; their answer comes on the channel. Writes that are queued one
    /// after the other are judged in that order.
    ///
    /// # Errors
    /// Exhausted where there is no room for a long time, Unavailable.
    pub(crate) async fn enqueue(
        &self,
        write: PreparedWrite,
    ) -> Result<oneshot::Receiver<Result<Recorded>>> {
        let (reply, answer) = oneshot::channel();
        let room = tokio::time::timeout(ROOM_PATIENCE, self.queue.reserve()).await;
        let room = room.map_err(|_| full())?.map_err(|_| stopped())?;
        room.send((Request::Write(Box::new(write), reply), self.term));
        Ok(answer)
    }

    /// The answer to a write that was queued.
    ///
    /// # Errors
    /// As [`SequencerHandle::write`].
    pub(crate) async fn answer(answer: oneshot::Receiver<Result<Recorded>>) -> Result<Recorded> {
        answered(answer, ANSWER_PATIENCE).await
    }

    /// Takes definitions; answers when they are committed.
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
        answered(answer, ANSWER_PATIENCE).await
    }

    /// Changes people by an operator's word; answers when that is committed. The same request again
    /// is answered with its first outcome.
    ///
    /// # Errors
    /// As [`SequencerHandle::write`]; NotFound, Conflict where it cannot be; Unavailable where rows
    /// of an earlier merge are still on their way.
    pub(crate) async fn change(
        &self,
        change: PeopleChange,
        request: RequestId,
    ) -> Result<PeopleChanged> {
        let (reply, answer) = oneshot::channel();
        let timeout = match change {
            PeopleChange::Retract(_) | PeopleChange::Replace(_) => RANKING_TIMEOUT,
            _ => ANSWER_PATIENCE,
        };
        self.send(Request::Change(Box::new(change), request, reply))?;
        answered(answer, timeout).await
    }

    /// Lets merges land; answers with the index of the entry that moved the rows.
    ///
    /// # Errors
    /// As [`SequencerHandle::write`]; Conflict where one of the merges is not pending.
    pub(crate) async fn land(&self, leaving: MergedRows) -> Result<LogIndex> {
        let (reply, answer) = oneshot::channel();
        self.send(Request::Land(Box::new(leaving), reply))?;
        answered(answer, ANSWER_PATIENCE).await
    }

    /// Waits until everything that is under way is applied; nothing else is taken until the answer
    /// is used or dropped. Waits for room in the queue, too: it is full when much is written.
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
        answered(answer, ANSWER_PATIENCE).await
    }

    /// Does `work` between two batches and off the async threads, once the key map of `parent` is
    /// loaded. Waits for room in the queue.
    ///
    /// # Errors
    /// Those of `work` and of reading the keys; NotLeader; Unavailable if the round must restart.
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
    /// Answers with an error.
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

/// What the sequencer answers within `patience`.
async fn answered<T>(answer: oneshot::Receiver<Result<T>>, patience: Duration) -> Result<T> {
    match tokio::time::timeout(patience, answer).await {
        Ok(Ok(answer)) => answer,
        _ => Err(unknown()),
    }
}

/// The sequencer kept the request, or went away with it: it may have been committed.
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
