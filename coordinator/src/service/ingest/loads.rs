//! Ingestion: opens and closes loads and producers, and commits their writes.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures::{Stream, StreamExt, future::BoxFuture};
use tagma_core::{
    ErrorKind, ErrorReason, LogIndex, Term,
    catalog::{
        Catalog, Command, LoadInfo, LoadState, OpenLoad, Outcome, Producer, ProducerId, Recorded,
    },
    limits::PRODUCER_NAME_BYTES_MAX,
    message,
    quality::FileProfile,
    schema::Name,
};

pub(crate) use super::load_notes::LoadNote;
use super::{load_notes::load_notes, quality::admitted};
use crate::{
    backlog::until_stored,
    error::{Error, Result},
    proposal::propose_accepted,
    raft::RaftNode,
    sequencer::{PreparedWrite, Preparer, RawWrite, SequencerHandle},
    service::{
        Context,
        authn::Caller,
        identity::{
            merge_waiters::MergeWaiters,
            shared_values::{pending_splits, splits_applied},
        },
        read::child_placement::{
            COPY_PRODUCER, WaitingRows, children_placed, children_placed_within, is_related,
        },
    },
};

/// How long to wait for merges to be applied once all rows of a load are committed.
const MERGE_TIMEOUT: Duration = Duration::from_secs(60);

/// Longest time for which one call waits for merges.
const SETTLING_STEP: Duration = Duration::from_secs(2);

/// How long a request waits for workers to flush their backlog of earlier writes.
const BACKLOG_TIMEOUT: Duration = Duration::from_secs(5);

/// The maximum number of one stream's writes that are prepared concurrently.
const STREAM_PREPARING: usize = 4;

/// The maximum number of one stream's writes that await their outcome. At it, reading pauses.
const STREAM_IN_FLIGHT: usize = 16;

/// A hook that runs before a validated write is committed. Its error fails the write.
pub(crate) type BeforeCommit =
    for<'a> fn(&'a Context, &'a PreparedWrite) -> BoxFuture<'a, Result<()>>;

/// Exactly-once ingestion.
#[derive(Clone)]
pub(crate) struct IngestService {
    context: Context,
}

/// A load as the catalog has it: its state, table, file and size.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Load {
    pub(crate) state: LoadState,
    pub(crate) table: Name,
    pub(crate) file: String,
    pub(crate) bytes: u64,
    /// The digest of the file's content. With `mapping`, it identifies the load within its table.
    pub(crate) content: String,
    pub(crate) mapping: String,
    /// The index from which all merges of a finished load are applied; 0: they were not awaited.
    pub(crate) settled: LogIndex,
    /// The index at which the load was undone; 0: it was not.
    pub(crate) undone: LogIndex,
    /// The number of its rows that were stored as guests.
    pub(crate) guests: u64,
    /// The counts of rows without a parent, in its table and that table's children. Set with
    /// `settled`.
    pub(crate) waiting: Vec<WaitingRows>,
}

/// Which loads to list.
#[derive(Debug)]
pub(crate) struct LoadFilter {
    /// Content digests; empty: any.
    pub(crate) contents: BTreeSet<String>,
    pub(crate) table: Option<Name>,
    /// Only loads with a lower number.
    pub(crate) before: Option<ProducerId>,
    pub(crate) limit: Option<usize>,
}

/// Some loads, newest first.
#[derive(Debug)]
pub(crate) struct LoadPage {
    pub(crate) loads: Vec<Load>,
    /// The `before` filter for the next page; `None` on the last page.
    pub(crate) next_before: Option<ProducerId>,
    /// When the filter's table last received rows, UTC microseconds.
    pub(crate) last_write_us: Option<i64>,
    /// The notes of that table's loads, by producer number.
    pub(crate) notes: BTreeMap<u64, LoadNote>,
}

/// Whether closing a load waits for the merges that its rows caused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MergeWait {
    /// Closing returns once the merges are applied.
    AreAwaited,
    /// Closing does not wait for the merges.
    AreLeft,
}

fn term_of(raft: &RaftNode) -> Term {
    raft.leadership().borrow().term
}

/// Passes on `answer`, but a Conflict or NotFound only if this node is still the leader of `term`.
/// A deposed leader validates against a stale catalog, and may reject a valid request.
///
/// # Errors
/// NotLeader in place of such a rejection.
async fn confirmed<T>(raft: &RaftNode, term: Term, answer: Result<T>) -> Result<T> {
    let refusal = answer.as_ref().err().map(Error::kind);
    if !matches!(refusal, Some(ErrorKind::Conflict | ErrorKind::NotFound)) {
        return answer;
    }
    let is_heard = raft.read_index().await.is_ok();
    let still_leads = {
        let now = raft.leadership();
        let now = now.borrow();
        now.is_leader && now.term == term
    };
    match is_heard && still_leads {
        true => answer,
        false => Err(Error::not_leader(None)),
    }
}

/// Whether merges have been applied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum MergeProgress {
    /// All merges are applied from this index. Child rows are with their parents, except those
    /// listed.
    Done(LogIndex, Vec<WaitingRows>),
    /// This many merges and splits are still pending.
    Pending(u64),
}

/// The state of a producer that was just opened, from which its client resumes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OpenedProducer {
    pub(crate) producer: ProducerId,
    /// Its name, which is also the source of its dead letters.
    pub(crate) name: String,
    pub(crate) epoch: u64,
    pub(crate) last_sequence: u64,
    /// The last source position that it committed; empty: none.
    pub(crate) position: String,
    /// The cluster's feature level.
    pub(crate) level: u32,
}

impl IngestService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// The same service, acting for a caller.
    pub(crate) fn acting_for(&self, caller: Arc<Caller>) -> Self {
        Self::new(self.context.acting_for(caller))
    }

    pub(crate) fn context(&self) -> &Context {
        &self.context
    }

    /// Opens or resumes the load of a file.
    ///
    /// # Errors
    /// NotFound for an unknown table; an error if it cannot be loaded, or if the Raft proposal
    /// fails.
    pub(crate) async fn open_load(&self, open: OpenLoad) -> Result<Load> {
        self.context.leads().await;
        let catalog = self.context.catalog();
        if catalog
            .table_at(open.table.as_str(), catalog.applied)
            .is_none()
        {
            let message = message!(
                "unknown_name",
                "table `{name}` does not exist: load with --create",
                name = open.table,
                kind = "table"
            );
            return Err(Error::new(ErrorKind::NotFound, message));
        }
        catalog.check_user_table(&open.table)?;
        check_stores_rows(&catalog, open.table.as_str())?;
        let applied = propose_accepted(&self.context.raft, Command::OpenLoad(open), None).await?;
        let load = self.load(applied.outcome)?;
        match load.state.finished {
            true => self.settled(load).await,
            false => Ok(load),
        }
    }

    /// Opens a producer, and returns its state. An empty name creates a new producer each time.
    ///
    /// # Errors
    /// Invalid for a name that is too long or reserved; any error of the Raft proposal.
    pub(crate) async fn open_producer(&self, name: String) -> Result<OpenedProducer> {
        judge_name(&name)?;
        let command = Command::OpenProducer { name };
        let applied = propose_accepted(&self.context.raft, command, None).await?;
        match applied.outcome {
            Outcome::Producer {
                id,
                epoch,
                last_sequence,
                position,
            } => Ok(OpenedProducer {
                producer: id,
                name: self.stream_name(id),
                level: self.context.catalog().level,
                epoch,
                last_sequence,
                position,
            }),
            _ => Err(Error::new(
                ErrorKind::Internal,
                "unexpected outcome of opening a producer",
            )),
        }
    }

    fn stream_name(&self, producer: ProducerId) -> String {
        let catalog = self.context.catalog();
        let known = catalog.producers.get(&producer);
        let name = known.and_then(Producer::stream_name);
        name.unwrap_or_default().to_owned()
    }

    /// Validates and commits a producer's next write.
    ///
    /// # Errors
    /// Invalid for malformed rows; any error of the sequencer.
    pub(crate) async fn write(&self, raw: RawWrite, before: BeforeCommit) -> Result<Recorded> {
        self.context.leads().await;
        let term = term_of(&self.context.raft);
        let write = async {
            until_stored(&self.context.served, BACKLOG_TIMEOUT).await?;
            let _place = self.context.gates.loads.enter().await?;
            let prepared = self.prepare(raw).await?;
            before(&self.context, &prepared).await?;
            self.context.sequencer.write(prepared).await
        };
        confirmed(&self.context.raft, term, write.await).await
    }

    /// Commits a stream of writes in a pipeline, and yields the sequence number and outcome of each
    /// in order. The caller should stop at the first error. A full queue, lagging workers or unread
    /// results apply backpressure to `writes`.
    pub(crate) fn write_all(
        &self,
        writes: impl Stream<Item = Result<RawWrite>> + Send + 'static,
        before: BeforeCommit,
    ) -> impl Stream<Item = Result<(u64, Recorded)>> + Send + 'static {
        let service = self.clone();
        let prepared = writes.map(move |raw| {
            let service = service.clone();
            async move {
                let raw = raw?;
                until_stored(&service.context.served, Duration::MAX).await?;
                service.context.leads().await;
                let prepared = service.prepare(raw).await?;
                before(&service.context, &prepared).await?;
                Ok::<_, Error>(prepared)
            }
        });
        let (sequencer, raft) = (self.context.sequencer.clone(), self.context.raft.clone());
        let term = term_of(&raft);
        // Enqueue one at a time, so that the writes reach the sequencer in order.
        let queued = prepared.buffered(STREAM_PREPARING).then(move |prepared| {
            let sequencer = sequencer.clone();
            async move {
                let write = prepared?;
                let sequence = write.sequence;
                Ok((sequence, sequencer.enqueue(write).await?))
            }
        });
        let answered = queued.map(move |queued: Result<_>| {
            let raft = raft.clone();
            async move {
                let answer = async {
                    let (sequence, answer) = queued?;
                    Ok((sequence, SequencerHandle::answer(answer).await?))
                };
                confirmed(&raft, term, answer.await).await
            }
        });
        answered.buffered(STREAM_IN_FLIGHT)
    }

    /// Validates a write outside the sequencer.
    pub(crate) async fn prepare(&self, raw: RawWrite) -> Result<PreparedWrite> {
        self.context.room.check()?;
        let context = self.context.clone();
        let prepare = move || {
            let catalog = context.catalog();
            check_stores_rows(&catalog, &raw.table.to_lowercase())?;
            Preparer::new(&catalog, context.directory.key()).prepare(raw)
        };
        let prepared = tokio::task::spawn_blocking(prepare).await;
        let write = prepared.map_err(|error| Error::wrap(ErrorKind::Internal, &error))??;
        if write.has_deletions() {
            self.context.authorize_row_removal(&write.table().name)?;
        }
        Ok(write)
    }

    /// The producers that are streams, sorted by name, except the one that copies child rows.
    ///
    /// # Errors
    /// Unavailable without recent contact with a leader.
    pub(crate) fn list_producers(&self) -> Result<Vec<(ProducerId, Producer)>> {
        self.context.in_touch()?;
        let catalog = self.context.catalog();
        let known = catalog.producer_names.values();
        let known = known.filter_map(|id| Some((*id, catalog.producers.get(id)?)));
        let is_listed = |name: &str| name != COPY_PRODUCER;
        let streams = known.filter(|(_, producer)| producer.stream_name().is_some_and(is_listed));
        Ok(streams
            .map(|(id, producer)| (id, producer.clone()))
            .collect())
    }

    /// Marks a load as complete, and records its quality if the client sends a `profile`.
    ///
    /// # Errors
    /// Conflict if some of its writes are missing; any error of the Raft proposal.
    pub(crate) async fn close_load(
        &self,
        producer: ProducerId,
        (epoch, sequences): (u64, u64),
        profile: Option<FileProfile>,
        merges: MergeWait,
    ) -> Result<Load> {
        let profile = profile.and_then(|told| admitted(&self.context.catalog(), producer, told));
        let command = Command::CloseLoad {
            producer,
            epoch,
            sequences,
            profile: profile.map(Box::new),
        };
        let applied = propose_accepted(&self.context.raft, command, None).await?;
        let load = self.load(applied.outcome)?;
        match merges {
            MergeWait::AreAwaited => self.settled(load).await,
            MergeWait::AreLeft => Ok(load),
        }
    }

    /// Waits briefly until the merges decided up to `through` are applied, and child rows have
    /// followed their parents. Returns the index from which that holds, or the number of pending
    /// merges. `table` is the table that was written to; empty: any.
    ///
    /// # Errors
    /// Unavailable if this node is shutting down.
    pub(crate) async fn await_merges(
        &self,
        table: &str,
        through: LogIndex,
    ) -> Result<MergeProgress> {
        self.context.leads().await;
        match tokio::time::timeout(SETTLING_STEP, self.landed(through)).await {
            Ok(Some(index)) if !table.is_empty() && !is_related(&self.context, table) => {
                Ok(MergeProgress::Done(index, Vec::new()))
            }
            Ok(Some(_)) => {
                let placed = children_placed_within(&self.context, through, SETTLING_STEP).await?;
                let index = self.context.catalog().applied;
                let done = |waiting| MergeProgress::Done(index, waiting);
                Ok(placed.map_or(MergeProgress::Pending(1), done))
            }
            Ok(None) => Err(Error::new(
                ErrorKind::Unavailable,
                "the node is shutting down",
            )),
            Err(_) => {
                let catalog = self.context.catalog();
                let pending = catalog.pending_merges.values();
                let due = pending.filter(|decided| **decided <= through);
                let due = due.count() as u64 + pending_splits(&self.context, through);
                // The identity map may be behind, and 0 would mean that nothing is pending.
                Ok(MergeProgress::Pending(due.max(1)))
            }
        }
    }

    /// Waits until no merge or split decided up to `through` is pending, and returns an index at
    /// which that holds; `None` if the node shuts down.
    async fn landed(&self, through: LogIndex) -> Option<LogIndex> {
        let _waiting = MergeWaiters::shared(&self.context).wait();
        splits_applied(&self.context, through).await?;
        let mut applied = self.context.raft.applied();
        loop {
            applied.borrow_and_update();
            let catalog = self.context.catalog();
            let mut pending = catalog.pending_merges.values();
            if !pending.any(|decided| *decided <= through) {
                return Some(catalog.applied);
            }
            applied.changed().await.ok()?;
        }
    }

    /// Waits until the merges that were decided up to `through` are applied.
    ///
    /// # Errors
    /// Unavailable if that takes too long.
    pub(super) async fn merges_applied(&self, through: LogIndex) -> Result<LogIndex> {
        let landed = tokio::time::timeout(MERGE_TIMEOUT, self.landed(through)).await;
        let message = "earlier merges have not been applied yet: try again";
        let pending = || Error::new(ErrorKind::Unavailable, message);
        landed.ok().flatten().ok_or_else(pending)
    }

    /// Waits until the merges of a finished load are applied and child rows have followed their
    /// parents, and records the result in `load`.
    ///
    /// # Errors
    /// Unavailable if that takes too long. The rows are committed nevertheless.
    async fn settled(&self, mut load: Load) -> Result<Load> {
        let landed = self.landed(load.state.last_index);
        let landed = tokio::time::timeout(MERGE_TIMEOUT, landed).await;
        landed.ok().flatten().ok_or_else(|| {
            let message = message!(
                "merges_pending",
                "all rows were loaded, but the resulting merges have not been applied yet: see \
                 `tagma cluster status`, and run the load again to wait for them"
            );
            Error::new(ErrorKind::Unavailable, message)
        })?;
        if is_related(&self.context, load.table.as_str()) {
            let mut waiting = children_placed(&self.context, load.state.last_index).await?;
            waiting.retain(|rows| rows.table == load.table || rows.parent == load.table);
            load.waiting = waiting;
        }
        load.settled = self.context.catalog().applied;
        Ok(load)
    }

    /// The entries of `waiting` whose table the caller may see.
    pub(crate) async fn visible(&self, mut waiting: Vec<WaitingRows>) -> Vec<WaitingRows> {
        if !waiting.is_empty() {
            let catalog = self.context.listed_catalog().await;
            waiting.retain(|rows| {
                catalog
                    .table_at(rows.table.as_str(), catalog.applied)
                    .is_some()
            });
        }
        waiting
    }

    /// One page of the loads, newest first.
    ///
    /// # Errors
    /// Unavailable without recent contact with a leader.
    pub(crate) fn list_loads(&self, filter: &LoadFilter) -> Result<LoadPage> {
        self.context.in_touch()?;
        let catalog = self.context.catalog();
        let table = filter.table.as_ref();
        let mut matching = catalog.producers.iter().rev().filter_map(|(id, producer)| {
            let info = producer.load.as_ref()?;
            let is_wanted = filter.before.is_none_or(|before| *id < before)
                && !catalog.trash.contains_key(&info.table)
                && table.is_none_or(|table| *table == info.table)
                && (filter.contents.is_empty() || filter.contents.contains(&info.content));
            is_wanted.then(|| Load::of(producer, producer.load_state(*id)))?
        });
        let mut loads = Vec::from_iter(matching.by_ref().take(filter.limit.unwrap_or(usize::MAX)));
        let has_more = filter.limit == Some(loads.len()) && matching.next().is_some();
        // The loader looks up its files by content, without a table or pages.
        let is_lookup = table.is_none() && filter.limit.is_none();
        let tables = catalog.tables.keys().filter(|_| is_lookup);
        for (id, info) in tables.filter_map(|table| catalog.load_summary(table)) {
            let summary = &catalog.producers[&id];
            for content in filter.contents.iter().filter(|key| info.has_folded(key)) {
                let content = content.clone();
                let load = Load::of(summary, summary.load_state(id));
                loads.extend(load.map(|load| Load { content, ..load }));
            }
        }
        Ok(LoadPage {
            next_before: loads
                .last()
                .filter(|_| has_more)
                .map(|load| load.state.producer),
            last_write_us: table.and_then(|table| catalog.last_writes.get(table).copied()),
            notes: table
                .map(|table| load_notes(&catalog, table))
                .unwrap_or_default(),
            loads,
        })
    }

    fn load(&self, outcome: Outcome) -> Result<Load> {
        let Outcome::Load(state) = outcome else {
            return Err(Error::new(
                ErrorKind::Internal,
                "unexpected outcome of a load",
            ));
        };
        let catalog = self.context.catalog();
        let producer = catalog.producers.get(&state.producer);
        let load = producer.and_then(|producer| Load::of(producer, state));
        load.ok_or_else(|| Error::new(ErrorKind::Internal, "the load is missing from the catalog"))
    }
}

impl Load {
    /// The load that `producer` writes; `None` if the producer is a stream.
    pub(super) fn of(producer: &Producer, state: LoadState) -> Option<Self> {
        let info = producer.load.as_ref()?;
        // The name is `load:TABLE:MAPPING:CONTENT`.
        let mapping = producer.name.split(':').nth(2).unwrap_or_default();
        Some(Self {
            state,
            table: info.table.clone(),
            file: info.file.clone(),
            bytes: info.bytes,
            content: info.content.clone(),
            mapping: mapping.to_owned(),
            settled: LogIndex::ZERO,
            undone: undone_at(info),
            guests: producer.guests,
            waiting: Vec::new(),
        })
    }
}

/// Rejects a table whose rows are the elements of an array in its parent.
fn check_stores_rows(catalog: &Catalog, table: &str) -> Result<()> {
    let schema = catalog.table_at(table, catalog.applied);
    let schema = schema.filter(|schema| schema.parent_array().is_some());
    let Some(parent) = schema.and_then(|schema| schema.parent.as_ref()) else {
        return Ok(());
    };
    let message = message!(
        "array_table_is_read_only",
        "table `{table}` is read from an array in `{parent}`, and cannot be loaded: load \
         `{parent}` instead",
        table,
        parent = parent.table
    );
    Err(Error::new(ErrorKind::Invalid, message))
}

fn undone_at(info: &LoadInfo) -> LogIndex {
    info.undone.map_or(LogIndex::ZERO, |undone| undone.index)
}

fn judge_name(name: &str) -> Result<()> {
    if name.len() > PRODUCER_NAME_BYTES_MAX {
        let message = format!("a producer name must be at most {PRODUCER_NAME_BYTES_MAX} bytes");
        return Err(Error::new(ErrorKind::Invalid, message).because(ErrorReason::TooLarge));
    }
    if name == COPY_PRODUCER {
        let message = format!("the producer name `{name}` is reserved: choose another");
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    Ok(())
}
