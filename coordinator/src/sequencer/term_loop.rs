//! The leader's loop for one term: collects, resolves, stores, proposes and acknowledges batches.

mod definitions;
mod identity_entries;
mod key_checkpoints;
mod key_scans;
mod parent_requests;

use std::{collections::VecDeque, sync::Arc};

use futures::{FutureExt, future::BoxFuture};
use tagma_core::{
    ErrorKind, LogIndex, Term,
    catalog::{Batch, Catalog, Command, ObjectRef, Outcome, PeopleChanged, Recorded},
    known_bug,
    limits::BATCHES_IN_FLIGHT,
};
use tagma_identity::{IdentityMap, Rules, utc_day};
use tagma_journal::{
    BatchContext, BuiltBatch, JournalObject, MergedRows, ObjectDraft, ObjectLayout, PreparedWrite,
    Preparer, build_batch, build_landing,
};
use tagma_store::crash_point;
use tokio::{
    task::JoinHandle,
    time::{Instant, sleep_until},
};

use self::key_checkpoints::KeyCheckpoints;
use self::key_scans::{TableKeys, TableRequest, next_scanned};
use super::{
    handle::Request,
    out_of_order::OutOfOrderWrites,
    pending::{Pending, Reply, Sequences, Verdict},
    put::put_object,
    state::Sequencer,
    waiting::{IndexReply, Waiting, answer},
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    identity::Directory,
    proposal::propose,
    raft::Applied,
};

/// The state of the loop, which lasts until the term ends or an entry fails.
pub(super) struct TermLoop<'a> {
    pub(super) sequencer: &'a mut Sequencer,
    pub(super) term: Term,
    /// Last number of the chain, staged batches included.
    pub(super) chain: u64,
    pending: Pending,
    /// When the pending batch closes at the latest.
    closes_at: Instant,
    in_flight: VecDeque<InFlight>,
    /// Collected rows of merges, waiting until fewer entries are in flight.
    landing: Option<(Box<MergedRows>, IndexReply)>,
    sequences: Sequences,
    early: OutOfOrderWrites,
    keys: TableKeys,
    checkpoints: KeyCheckpoints,
}

/// A staged entry that is not applied yet. There are at most [`BATCHES_IN_FLIGHT`].
struct InFlight {
    chain: u64,
    waiting: Waiting,
    entry: Option<Command>,
    progress: Progress,
}

enum Progress {
    Putting(JoinHandle<Result<ObjectLayout>>),
    Proposing(BoxFuture<'static, Result<Applied>>),
}

/// The result of the oldest in-flight entry's put or proposal.
enum Step {
    Put(Result<ObjectLayout>),
    Proposed(Result<Applied>),
}

impl<'a> TermLoop<'a> {
    pub(super) fn new(sequencer: &'a mut Sequencer, term: Term) -> Self {
        let chain = sequencer.raft.catalog().chain;
        Self {
            checkpoints: KeyCheckpoints::new(&sequencer.keys),
            sequencer,
            term,
            chain,
            pending: Pending::default(),
            closes_at: Instant::now(),
            in_flight: VecDeque::new(),
            landing: None,
            sequences: Sequences::default(),
            early: OutOfOrderWrites::default(),
            keys: TableKeys::default(),
        }
    }

    /// Runs until this node no longer leads the term, or an entry fails. All staged and waiting
    /// requests then get an error, and the caller restarts the loop.
    pub(super) async fn run(mut self) -> Result<()> {
        let outcome = self.serve().await;
        let error = match &outcome {
            Ok(()) => Error::not_leader(None),
            Err(error) => not_committed(error),
        };
        for replies in self.pending.replies.drain(..) {
            answer(replies, &Err(error.clone()));
        }
        if let Some((_, reply)) = self.landing.take() {
            let _ = reply.send(Err(error.clone()));
        }
        while let Some(held) = self.early.take_any() {
            answer(held.replies, &Err(error.clone()));
        }
        self.keys.fail_all(&error);
        for entry in self.in_flight.drain(..) {
            let error = match entry.entry {
                Some(_) => error.clone(),
                None => Error::new(
                    ErrorKind::Timeout,
                    "it is unknown whether the request was committed: retry it",
                ),
            };
            entry.waiting.fail(&error);
        }
        outcome
    }

    async fn serve(&mut self) -> Result<()> {
        let mut leadership = self.sequencer.raft.leadership();
        loop {
            while !self.pending.is_full()
                && let Some(request) = self.keys.resumed.pop_front()
            {
                self.dispatch(request).await?;
            }
            self.checkpoint_keys().await?;
            self.take_held().await;
            if self.must_close() {
                self.close_batch().await?;
                continue;
            }
            if self.in_flight.len() < BATCHES_IN_FLIGHT
                && let Some((leaving, reply)) = self.landing.take()
            {
                let build =
                    move |map: &IdentityMap, place| build_landing(&leaving, map, place).map(Some);
                self.stage_people(build, Waiting::Landing(reply)).await?;
            }
            let has_room = !self.pending.is_full() && self.landing.is_none();
            let waits = !self.pending.is_empty() && self.in_flight.len() < BATCHES_IN_FLIGHT;
            tokio::select! {
                biased;
                changed = leadership.changed() => {
                    let now = leadership.borrow_and_update();
                    if changed.is_err() || !now.is_leader || now.term != self.term {
                        return Ok(());
                    }
                }
                step = front_step(&mut self.in_flight), if !self.in_flight.is_empty() => {
                    self.advance(step)?;
                }
                event = self.checkpoints.next_event() => self.handle_key_event(event).await?,
                (position, rebuilt) = next_scanned(&mut self.keys.scans) => {
                    self.finish_scan(position, rebuilt).await?;
                }
                request = self.sequencer.queue.recv(), if has_room => match request {
                    Some((request, Some(term))) if term != self.term => {
                        request.fail(Error::not_leader(None));
                    }
                    Some((Request::Write(write, reply), _)) => {
                        self.take(*write, vec![reply]).await;
                    }
                    Some((Request::Define(documents, id, reply), _)) => {
                        self.dispatch(TableRequest::Define(documents, id, reply)).await?;
                    }
                    Some((Request::Land(rows, reply), _)) => self.landing = Some((rows, reply)),
                    Some((Request::Change(change, id, reply), _)) => {
                        self.dispatch(TableRequest::Change(change, id, reply)).await?;
                    }
                    Some((Request::Parent(request), _)) => self.serve_parent(request).await?,
                    Some((Request::Still(reply), _)) => self.stand_still(reply).await?,
                    Some((Request::AddShards(shards, reply), _)) => {
                        let added = self.add_shards(shards).await;
                        let _ = reply.send(added.clone());
                        added?;
                    }
                    None => return Ok(()),
                },
                () = sleep_until(self.closes_at), if waits => {}
                () = expiry(self.early.expires_at()) => self.refuse_expired(),
            }
        }
    }

    fn must_close(&self) -> bool {
        let is_due =
            self.pending.is_full() || self.in_flight.is_empty() || Instant::now() >= self.closes_at;
        !self.pending.is_empty() && is_due && self.in_flight.len() < BATCHES_IN_FLIGHT
    }

    async fn take(&mut self, write: PreparedWrite, replies: Vec<Reply>) {
        let catalog = self.sequencer.raft.catalog();
        let write = match by_current_definitions(write, &catalog, &self.sequencer.directory).await {
            Ok(write) => write,
            Err(error) => return answer(replies, &Err(error)),
        };
        let Some((write, replies)) = self.with_keys(write, replies, &catalog) else {
            return;
        };
        match self.sequences.judge(&write, &catalog) {
            Err(error) => answer(replies, &Err(error)),
            Ok(Verdict::Answered(recorded)) => answer(replies, &Ok(recorded)),
            Ok(Verdict::Staged) => self.join_staged(&write, replies),
            Ok(Verdict::Early(refusal)) => {
                if let Some(refused) = self.early.hold(write, replies, refusal) {
                    answer(refused.replies, &Err(refused.refusal));
                }
            }
            Ok(Verdict::Take) => {
                if self.pending.is_empty() {
                    self.closes_at = Instant::now() + self.sequencer.store.gather();
                }
                self.pending.push(write, replies);
            }
        }
    }

    /// Moves buffered writes whose predecessors have arrived into the batch, until it is full.
    async fn take_held(&mut self) {
        while !self.pending.is_full() {
            let catalog = self.sequencer.raft.catalog();
            let last = |id| {
                let producer = catalog.producers.get(&id);
                // Release the writes of a deleted producer, so that validation rejects them.
                producer.map_or(u64::MAX - 1, |producer| self.sequences.last(id, producer))
            };
            let Some(held) = self.early.take_ready(last) else {
                return;
            };
            self.take(held.write, held.replies).await;
        }
    }

    fn refuse_expired(&mut self) {
        let catalog = self.sequencer.raft.catalog();
        while let Some(held) = self.early.take_expired(Instant::now()) {
            // Some predecessors may have arrived since: report the first one that is missing.
            let now = self.sequences.still_early(&held.write, &catalog);
            answer(held.replies, &Err(now.unwrap_or(held.refusal)));
        }
    }

    /// Attaches a retry to its pending or in-flight write, so that both get the same response.
    fn join_staged(&mut self, write: &PreparedWrite, replies: Vec<Reply>) {
        let pending = self.pending.writes.iter().zip(&mut self.pending.replies);
        let waiting = pending.map(|(w, replies)| ((w.producer, w.sequence), replies));
        let flying = self
            .in_flight
            .iter_mut()
            .filter_map(|entry| match &mut entry.waiting {
                Waiting::Writes(requests, replies) => Some((requests, replies)),
                _ => None,
            });
        let flying = flying.flat_map(|(requests, replies)| {
            let requests = requests.iter().map(|r| (r.producer, r.sequence));
            requests.zip(replies)
        });
        let wanted = (write.producer, write.sequence);
        match waiting.chain(flying).find(|(key, _)| *key == wanted) {
            Some((_, waiting)) => waiting.extend(replies),
            None => {
                let message = "the outcome of the first attempt is not known yet: try again";
                answer(replies, &Err(Error::new(ErrorKind::Unavailable, message)));
            }
        }
    }

    async fn close_batch(&mut self) -> Result<()> {
        let Pending {
            writes, replies, ..
        } = std::mem::take(&mut self.pending);
        let (error, told) = match self.stage(writes).await {
            Ok(Ok((built, draft))) => {
                self.chain += 1;
                self.launch(built, draft, replies);
                return Ok(());
            }
            Ok(Err(own)) => (own.clone(), own),
            Err(error) => (error.clone(), not_committed(&error)),
        };
        for replies in replies {
            answer(replies, &Err(told.clone()));
        }
        Err(error)
    }

    /// Resolves and stages the writes. The inner error is caused by the writes themselves.
    ///
    /// # Errors
    /// As [`TermLoop::beside`].
    async fn stage(
        &mut self,
        mut writes: Vec<PreparedWrite>,
    ) -> Result<Result<(BuiltBatch, ObjectDraft)>> {
        let mut ground = match self.ground() {
            Ok(ground) => ground,
            Err(error) => return Ok(Err(error)),
        };
        let day = utc_day(ground.now_us);
        let mut maps = std::mem::take(&mut self.keys.maps);
        let committed = std::mem::take(&mut self.keys.committed);
        let build = move || {
            maps.commit(&committed);
            (build_batch(&mut writes, &mut ground, &mut maps), maps)
        };
        let (built, maps) = self.beside(build).await?;
        self.keys.maps = maps;
        let (built, draft) = match built {
            Ok(built) => built,
            Err(error) => return Ok(Err(error)),
        };
        // An outranked row's `_seq` has its batch's log index, so that batch must commit first.
        let needed = draft.waits_for().unwrap_or(0);
        while self
            .in_flight
            .front()
            .is_some_and(|one| one.chain <= needed)
        {
            let step = front_step(&mut self.in_flight).await;
            self.advance(step)?;
        }
        let directory = &self.sequencer.directory;
        let staged = directory.stage(draft.nonce(), built.layer.clone(), day);
        Ok(staged.map(|()| (built, draft)))
    }

    /// Runs `work` on a blocking thread. Entries in flight keep advancing meanwhile, so their
    /// clients get responses and send more while the next entry is built.
    ///
    /// # Errors
    /// If an earlier entry fails or `work` panics. This ends the loop.
    pub(super) async fn beside<T: Send + 'static>(
        &mut self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T> {
        let mut work = tokio::task::spawn_blocking(work);
        loop {
            tokio::select! {
                biased;
                step = front_step(&mut self.in_flight), if !self.in_flight.is_empty() => {
                    self.advance(step)?;
                }
                done = &mut work => {
                    return done.map_err(|error| Error::wrap(ErrorKind::Internal, &error));
                }
            }
        }
    }

    /// The state from which the next batch is built.
    fn ground(&self) -> Result<BatchContext> {
        let catalog = self.sequencer.raft.catalog();
        let map = self.sequencer.directory.snapshot();
        let placement = map
            .placement(catalog.shard_count())
            .map_err(|e| Error::wrap(e.kind(), &e))?;
        let types = catalog
            .identifiers
            .values()
            .map(|t| (t.number, t.name.clone()));
        Ok(BatchContext {
            map,
            placement,
            rules: Rules::new(catalog.identifiers.values()),
            now_us: now_micros().max(catalog.stamp),
            type_names: types.collect(),
            term: self.term,
            chain: self.chain + 1,
        })
    }

    /// Starts to encode and put a staged batch. Its entry refers to the object once that is stored.
    fn launch(&mut self, built: BuiltBatch, draft: ObjectDraft, replies: Vec<Vec<Reply>>) {
        let entry = Batch {
            chain: self.chain,
            object: ObjectRef {
                key: String::new(),
                bytes: 0,
            },
            nonce: draft.nonce().0,
            sections: Vec::new(),
            identity: None,
            created: built.created,
            decided: built.decided,
            rules: built.rules,
            requests: built.requests.clone(),
            tables: built.tables,
            positions: built.positions,
            counts: built.counts,
            replays: built.replays,
            changes_rows: built.changes_rows,
            suppressed: built.suppressed,
            copies: built.copies,
            guests: built.guests,
        };
        let waiting = Waiting::Writes(built.requests, replies);
        let committed = self.keys.committed.clone();
        let object = tokio::task::spawn_blocking(move || draft.encode(&committed));
        let object = object.map(|done| done.map_err(|e| Error::wrap(ErrorKind::Internal, &e))?);
        self.put_when_encoded(object.boxed(), Command::Batch(Box::new(entry)), waiting);
    }

    /// The current UTC day since 1970, or the day of the last applied entry if that is later.
    pub(super) fn today(&self) -> i32 {
        utc_day(now_micros().max(self.sequencer.raft.catalog().stamp))
    }

    /// Starts the put of a staged entry's object.
    pub(super) fn put(&mut self, object: JournalObject, entry: Command, waiting: Waiting) {
        self.put_when_encoded(std::future::ready(Ok(object)).boxed(), entry, waiting);
    }

    fn put_when_encoded(
        &mut self,
        object: BoxFuture<'static, Result<JournalObject>>,
        entry: Command,
        waiting: Waiting,
    ) {
        let (store, journal) = (self.sequencer.store.clone(), self.sequencer.journal.clone());
        let put = tokio::spawn(async move { put_object(&store, &journal, object.await?).await });
        self.in_flight.push_back(InFlight {
            chain: self.chain,
            waiting,
            entry: Some(entry),
            progress: Progress::Putting(put),
        });
    }

    fn advance(&mut self, step: Step) -> Result<()> {
        match step {
            Step::Put(Ok(stored)) => self.propose_front(stored),
            Step::Put(Err(error)) | Step::Proposed(Err(error)) => return Err(self.fail(error)),
            Step::Proposed(Ok(applied)) => match applied.outcome {
                Outcome::Batch(recorded) => self.ack(applied.index, &recorded),
                Outcome::Done => self.ack_landing(applied.index),
                Outcome::People(changed) => self.ack_change(changed),
                // One request of the batch is no longer valid, as with a fenced producer. Clients
                // retry all of them, and each is then validated individually.
                Outcome::Refused(refusal) => {
                    return Err(self.fail(not_committed(&refusal.into())));
                }
                _ => {
                    return Err(self.fail(Error::new(
                        ErrorKind::Internal,
                        "unexpected outcome of a log entry",
                    )));
                }
            },
        }
        Ok(())
    }

    fn propose_front(&mut self, stored: ObjectLayout) {
        let Some(front) = self.in_flight.front_mut() else {
            return;
        };
        let Some(mut command) = front.entry.take() else {
            return;
        };
        stored.assign_to(&mut command);
        let (raft, term) = (self.sequencer.raft.clone(), self.term);
        if known_bug("bug.acknowledges_before_commit") {
            front.waiting.answer_early(raft.catalog().applied.next());
        }
        let request = front.waiting.request();
        let proposal = async move {
            crash_point("commit.before_propose");
            let applied = propose(&raft, command, request, Some(term)).await;
            crash_point("commit.after_propose");
            applied
        };
        front.progress = Progress::Proposing(proposal.boxed());
    }

    fn ack(&mut self, index: LogIndex, recorded: &[Recorded]) {
        crash_point("commit.before_ack");
        let Some(front) = self.in_flight.pop_front() else {
            return;
        };
        self.keys.committed.insert(front.chain, index);
        if let Waiting::Writes(_, replies) = front.waiting {
            for (replies, recorded) in replies.into_iter().zip(recorded) {
                answer(replies, &Ok(*recorded));
            }
        }
    }

    fn ack_landing(&mut self, index: LogIndex) {
        if let Some(InFlight {
            waiting: Waiting::Landing(reply),
            ..
        }) = self.in_flight.pop_front()
        {
            let _ = reply.send(Ok(index));
        }
    }

    fn ack_change(&mut self, changed: PeopleChanged) {
        match self.in_flight.pop_front().map(|front| front.waiting) {
            Some(Waiting::Change(_, reply)) => drop(reply.send(Ok(changed))),
            Some(Waiting::Landing(reply)) => drop(reply.send(Ok(changed.index))),
            Some(Waiting::Writes(..)) | None => {}
        }
    }

    /// Fails the oldest in-flight entry with `error`. `run` fails the later ones.
    fn fail(&mut self, error: Error) -> Error {
        if let Some(front) = self.in_flight.pop_front() {
            front.waiting.fail(&error);
        }
        error
    }

    /// Commits the pending batch and all entries in flight.
    pub(super) async fn drain(&mut self) -> Result<()> {
        while !self.pending.is_empty() || !self.in_flight.is_empty() {
            if !self.pending.is_empty() && self.in_flight.len() < BATCHES_IN_FLIGHT {
                self.close_batch().await?;
                continue;
            }
            let step = front_step(&mut self.in_flight).await;
            self.advance(step)?;
        }
        Ok(())
    }
}

/// Prepares a write again if definitions have changed since it was prepared. Rows must follow the
/// definitions that precede them in the log.
async fn by_current_definitions(
    write: PreparedWrite,
    catalog: &Arc<Catalog>,
    directory: &Arc<Directory>,
) -> Result<PreparedWrite> {
    if write.is_current(catalog) {
        return Ok(write);
    }
    let (catalog, directory) = (catalog.clone(), directory.clone());
    let prepare = move || Preparer::new(&catalog, directory.key()).prepare_again(write);
    let prepared = tokio::task::spawn_blocking(prepare).await;
    prepared.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?
}

/// The error of a write that was never proposed, or was rejected as part of a batch.
pub(super) fn not_committed(cause: &Error) -> Error {
    let message = format!("the request was not committed ({cause}): retry it");
    Error::new(ErrorKind::Unavailable, message)
}

/// Waits for the next step of the oldest in-flight entry. Cancel-safe.
async fn front_step(in_flight: &mut VecDeque<InFlight>) -> Step {
    let Some(front) = in_flight.front_mut() else {
        return std::future::pending().await;
    };
    match &mut front.progress {
        Progress::Putting(put) => Step::Put(match put.await {
            Ok(outcome) => outcome,
            Err(error) => Err(Error::wrap(ErrorKind::Internal, &error)),
        }),
        Progress::Proposing(proposal) => Step::Proposed(proposal.await),
    }
}

/// Sleeps until `at`, or for ever if it is `None`.
async fn expiry(at: Option<Instant>) {
    match at {
        Some(at) => sleep_until(at).await,
        None => std::future::pending().await,
    }
}
