//! Helpers for the worker's tests: builders of journal sections, and an in-memory coordinator.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use arrow::array::{
    ArrayRef, Int64Array, RecordBatch, StringArray, TimestampMicrosecondArray, UInt64Array,
};
use arrow::ipc::writer::StreamWriter;
use async_trait::async_trait;
use bytes::Bytes;
use futures::StreamExt;
use parking_lot::Mutex;
use tagma_core::catalog::{CreatedPeople, ManifestRef, codec};
use tagma_core::job::{TagInputs, TagManifest, TagManifestEntry, TagSectionResult};
use tagma_core::journal::{ErasedData, IDENTITIES, SectionParts, encode_section};
use tagma_core::row_changes::RowSet;
use tagma_core::schema::{Column, ColumnType, Name, TableKind, TableSchema, TagKind};
use tagma_core::{ErrorKind, LogIndex, NodeId, OneId, ShardEpoch, ShardId};
use tagma_store::{Nonce, ObjectKind, Store, encode_single};
use tokio::sync::watch;

use crate::agent::{
    Announcement, Beat, BeatAnswer, CoordinatorClient, CoordinatorError, ManifestCommit,
    OwnedShard, Registration, ShardProgress, StoredTable, TailEntry, TailFrom, TailMessage,
    TailStream,
};
use crate::exec::Pack;

pub(crate) const CLUSTER: &str = "test-cluster";

pub(crate) fn shard_id(number: u16) -> ShardId {
    ShardId::new(number).expect("a shard number")
}

pub(crate) fn name(text: &str) -> Name {
    Name::new(text).expect("a name")
}

/// `orders`: events with a time, an event name and an amount.
pub(crate) fn orders() -> TableSchema {
    let column = |text, column_type| Column::new(name(text), column_type);
    TableSchema {
        columns: vec![
            column("paid_at", ColumnType::Timestamp),
            column("what", ColumnType::Text),
            column("amount", ColumnType::Int),
        ],
        time: Some(name("paid_at")),
        event: Some(name("what")),
        ..TableSchema::new(name("orders"), TableKind::Events)
    }
}

/// [`orders`] with wider amounts and one more column.
pub(crate) fn wide_orders() -> TableSchema {
    let mut wide = orders();
    wide.columns[2].column_type = ColumnType::Decimal {
        precision: 21,
        scale: 2,
    };
    wide.columns
        .push(Column::new(name("city"), ColumnType::Text));
    wide
}

/// An order: ordinal of the person, time, event, amount.
pub(crate) type Order = (u32, i64, &'static str, i64);

/// A column of OneIDs.
pub(crate) fn ids(shard: ShardId, ordinals: impl Iterator<Item = u32>) -> ArrayRef {
    Arc::new(Int64Array::from_iter_values(
        ordinals.map(|ordinal| OneId::new(shard, ordinal).get()),
    ))
}

/// An Arrow IPC stream of rows with these columns, numbered in their entry from `first_row`.
pub(crate) fn stream(first_row: i64, mut columns: Vec<(&str, ArrayRef)>) -> Vec<u8> {
    let rows = columns[0].1.len();
    let numbers = first_row..first_row + rows as i64;
    columns.push(("_row", Arc::new(Int64Array::from_iter_values(numbers))));
    columns.push(("_origin", Arc::new(Int64Array::from(vec![None; rows]))));
    let batch = RecordBatch::try_from_iter(columns).expect("a batch");
    let mut writer = StreamWriter::try_new(Vec::new(), &batch.schema()).expect("a writer");
    writer.write(&batch).expect("written");
    writer.into_inner().expect("finished")
}

/// An Arrow IPC stream of orders, numbered in their entry from `first_row`.
pub(crate) fn order_stream(shard: ShardId, first_row: i64, orders: &[Order]) -> Vec<u8> {
    let times = orders.iter().map(|order| order.1);
    let times = TimestampMicrosecondArray::from_iter_values(times).with_timezone("UTC");
    let events = StringArray::from_iter_values(orders.iter().map(|order| order.2));
    let amounts = Int64Array::from_iter_values(orders.iter().map(|order| order.3));
    let columns: Vec<(&str, ArrayRef)> = vec![
        ("oneid", ids(shard, orders.iter().map(|order| order.0))),
        ("paid_at", Arc::new(times)),
        ("what", Arc::new(events)),
        ("amount", Arc::new(amounts)),
    ];
    stream(first_row, columns)
}

/// An Arrow IPC stream of identifiers, which are given as (ordinal, type, value).
pub(crate) fn identity_stream(shard: ShardId, first_row: i64, of: &[(u32, &str, &str)]) -> Vec<u8> {
    let types = StringArray::from_iter_values(of.iter().map(|id| id.1));
    let values = StringArray::from_iter_values(of.iter().map(|id| id.2));
    let columns: Vec<(&str, ArrayRef)> = vec![
        ("oneid", ids(shard, of.iter().map(|id| id.0))),
        ("type", Arc::new(types)),
        ("value", Arc::new(values)),
    ];
    stream(first_row, columns)
}

/// An Arrow IPC stream of dead letters with these source row numbers.
pub(crate) fn dead_letter_stream(first_row: i64, source_rows: &[u64]) -> Vec<u8> {
    let texts = || -> ArrayRef {
        Arc::new(StringArray::from_iter_values(
            source_rows.iter().map(ToString::to_string),
        ))
    };
    let nobody = Int64Array::from(vec![0; source_rows.len()]);
    let numbers = UInt64Array::from(source_rows.to_vec());
    let columns: Vec<(&str, ArrayRef)> = vec![
        ("oneid", Arc::new(nobody)),
        ("table_name", texts()),
        ("source", texts()),
        ("reason", texts()),
        ("original", texts()),
        ("source_row", Arc::new(numbers)),
    ];
    stream(first_row, columns)
}

/// A journal entry that creates `count` people from ordinal `first`, and adds orders and
/// identifiers.
pub(crate) fn entry(
    shard: ShardId,
    index: u64,
    (first, count): (u32, u32),
    orders: &[Order],
    identities: &[(u32, &str, &str)],
) -> TailEntry {
    let created = (count > 0).then_some(CreatedPeople {
        shard,
        first,
        count,
    });
    let mut tables = Vec::new();
    if !identities.is_empty() {
        tables.push((name(IDENTITIES), identity_stream(shard, 0, identities)));
    }
    if !orders.is_empty() {
        let first_row = identities.len() as i64;
        tables.push((name("orders"), order_stream(shard, first_row, orders)));
    }
    let parts = SectionParts {
        created,
        tables,
        ..SectionParts::default()
    };
    tail_entry(index, &parts)
}

/// The journal entry with these parts.
pub(crate) fn tail_entry(index: u64, parts: &SectionParts) -> TailEntry {
    let section = Bytes::from(encode_section(parts));
    TailEntry {
        index: LogIndex(index),
        crc32c: crc32c::crc32c(&section),
        section,
    }
}

/// A journal entry that only adds an Arrow IPC stream of rows to a table.
pub(crate) fn rows_entry(index: u64, table: &str, rows: Vec<u8>) -> TailEntry {
    let parts = SectionParts {
        tables: vec![(name(table), rows)],
        ..SectionParts::default()
    };
    tail_entry(index, &parts)
}

/// A journal entry that erases people, and rows by their `_seq`.
pub(crate) fn erasure(index: u64, ordinals: &[u32], rows: &[i64]) -> TailEntry {
    let people = ordinals
        .iter()
        .map(|one| OneId::new(shard_id(1), *one).get());
    let erased = ErasedData {
        people: RowSet::of(&Vec::from_iter(people)),
        rows: RowSet::of(rows),
    };
    let parts = SectionParts {
        erased: Some(erased),
        ..SectionParts::default()
    };
    tail_entry(index, &parts)
}

/// The state of the in-memory coordinator.
#[derive(Debug, Default)]
struct Known {
    owned: BTreeMap<ShardId, OwnedShard>,
    /// Shards of which another worker is the owner.
    lent: BTreeSet<ShardId>,
    /// The number of other workers that can take over shards.
    takers: u32,
    /// The first declared table; `None` for [`orders`].
    declared: Option<TableSchema>,
    /// The other declared tables.
    others: Vec<TableSchema>,
    /// The [`StoredTable::generation`] of all tables.
    generation: LogIndex,
    journal: BTreeMap<ShardId, Vec<TailEntry>>,
    through: LogIndex,
    oldest_kept: LogIndex,
    letters_expired: LogIndex,
    keep_objects: bool,
    purge: LogIndex,
    /// Errors to inject into the next commits, each with whether the commit is applied first.
    lies: Vec<(bool, ErrorKind)>,
    /// The heartbeat response to publish after the next injected error, instead of the newest.
    stale: Option<Arc<BeatAnswer>>,
    /// The first entry that no coordinator can read.
    unreadable: Option<LogIndex>,
}

/// An in-memory coordinator, which commits manifests by compare-and-set and keeps a journal.
pub(crate) struct FakeCoordinator {
    known: Arc<Mutex<Known>>,
    /// The newest heartbeat response, which is republished after every change.
    pub(crate) answers: watch::Sender<Arc<BeatAnswer>>,
    beats: watch::Sender<Vec<ShardProgress>>,
}

fn failed(kind: ErrorKind) -> CoordinatorError {
    CoordinatorError {
        kind,
        message: kind.name().to_owned(),
    }
}

impl FakeCoordinator {
    pub(crate) fn new() -> Arc<Self> {
        Arc::new(Self {
            known: Arc::default(),
            answers: watch::channel(Arc::default()).0,
            beats: watch::channel(Vec::new()).0,
        })
    }

    pub(crate) fn give(&self, shard: ShardId, epoch: u64) {
        self.change(|known| {
            let owned = known.owned.entry(shard).or_insert(OwnedShard {
                shard,
                epoch: ShardEpoch(0),
                manifest: None,
                flushed: LogIndex::ZERO,
            });
            owned.epoch = ShardEpoch(epoch);
        });
    }

    /// Starts the next epoch, in which this worker is a replica if `is_lent`, and otherwise the
    /// owner.
    pub(crate) fn lend(&self, shard: ShardId, is_lent: bool) {
        self.change(|known| {
            if let Some(owned) = known.owned.get_mut(&shard) {
                owned.epoch = ShardEpoch(owned.epoch.0 + 1);
            }
            match is_lent {
                true => known.lent.insert(shard),
                false => known.lent.remove(&shard),
            };
        });
    }

    /// Sets the number of other workers that can take over shards.
    pub(crate) fn takers(&self, takers: u32) {
        self.change(|known| known.takers = takers);
    }

    /// Replaces the definition of the first declared table.
    pub(crate) fn declare(&self, table: TableSchema) {
        self.known.lock().declared = Some(table);
    }

    /// Declares one more table.
    pub(crate) fn add_table(&self, table: TableSchema) {
        self.known.lock().others.push(table);
    }

    /// Declares a table under a name that was freed at `generation`.
    pub(crate) fn recreate(&self, table: TableSchema, generation: LogIndex) {
        self.declare(table);
        self.known.lock().generation = generation;
    }

    pub(crate) fn take_away(&self, shard: ShardId) {
        self.change(|known| {
            known.owned.remove(&shard);
        });
    }

    pub(crate) fn append(&self, shard: ShardId, entry: TailEntry) {
        self.change(|known| {
            known.through = known.through.max(entry.index);
            known.journal.entry(shard).or_default().push(entry);
        });
    }

    pub(crate) fn keep_from(&self, oldest: u64) {
        self.change(|known| known.oldest_kept = LogIndex(oldest));
    }

    pub(crate) fn finish_purge(&self) {
        self.change(|known| known.purge = known.through);
    }

    /// Simulates the start or the end of a backup.
    pub(crate) fn keep_objects(&self, keep: bool) {
        self.change(|known| known.keep_objects = keep);
    }

    /// Makes the next commit fail with `kind`. If `taken`, the commit is applied nevertheless.
    pub(crate) fn lie(&self, taken: bool, kind: ErrorKind) {
        self.known.lock().lies.push((taken, kind));
    }

    /// Publishes `answer` instead of the newest heartbeat response after the next injected error.
    pub(crate) fn tell_after_next_lie(&self, answer: Arc<BeatAnswer>) {
        self.known.lock().stale = Some(answer);
    }

    /// Makes the journal unreadable from this entry on.
    pub(crate) fn damage(&self, index: u64) {
        self.change(|known| known.unreadable = Some(LogIndex(index)));
    }

    pub(crate) fn manifest(&self, shard: ShardId) -> Option<String> {
        self.known.lock().owned.get(&shard)?.manifest.clone()
    }

    /// Waits until a heartbeat reports that the shard is served under `epoch` and has applied
    /// `index`.
    pub(crate) async fn served(&self, shard: ShardId, epoch: u64, index: u64) {
        let far = |beat: &Vec<ShardProgress>| {
            beat.iter().any(|progress| {
                progress.shard == shard
                    && progress.epoch == ShardEpoch(epoch)
                    && progress.applied >= LogIndex(index)
            })
        };
        self.beats.subscribe().wait_for(far).await.expect("beats");
    }

    /// Clears the progress that earlier workers reported.
    pub(crate) fn forget_beats(&self) {
        self.beats.send_replace(Vec::new());
    }

    /// Watches the shard progress that heartbeats report.
    pub(crate) fn beats(&self) -> watch::Receiver<Vec<ShardProgress>> {
        self.beats.subscribe()
    }

    /// Waits until everything up to an index is flushed.
    pub(crate) async fn flushed(&self, shard: ShardId, index: u64) {
        let done = |answer: &Arc<BeatAnswer>| {
            let owned = answer.owned.iter().find(|owned| owned.shard == shard);
            owned.is_some_and(|owned| owned.flushed >= LogIndex(index))
        };
        self.answers
            .subscribe()
            .wait_for(done)
            .await
            .expect("answers");
    }

    fn change(&self, change: impl FnOnce(&mut Known)) {
        let mut known = self.known.lock();
        change(&mut known);
        known.through = known.through.next();
        let held = known.owned.values().cloned();
        let (replicas, owned) = held.partition(|held| known.lent.contains(&held.shard));
        let answer = BeatAnswer {
            owned,
            replicas,
            takers: known.takers,
            applied: known.through,
            oldest_kept: known.oldest_kept,
            letters_expired: known.letters_expired,
            keep_objects: known.keep_objects,
            is_removed: false,
            flush_through: LogIndex::ZERO,
            sole_holder_since: LogIndex::ZERO,
            purge: known.purge,
            leader_silence: Some(Duration::ZERO),
        };
        drop(known);
        self.answers.send_replace(Arc::new(answer));
    }

    fn take(&self, commit: &ManifestCommit) -> Result<LogIndex, CoordinatorError> {
        let mut taken = Err(failed(ErrorKind::NotFound));
        self.change(|known| {
            let Some(owned) = known.owned.get_mut(&commit.shard) else {
                return;
            };
            if owned.epoch != commit.epoch || owned.manifest != commit.base {
                taken = Err(failed(ErrorKind::Conflict));
                return;
            }
            let ManifestRef { object, flushed } = &commit.manifest;
            owned.manifest = Some(object.key.clone());
            owned.flushed = *flushed;
            taken = Ok(known.through.next());
        });
        taken
    }
}

fn message(
    known: &Known,
    shard: ShardId,
    after: LogIndex,
) -> Result<TailMessage, CoordinatorError> {
    let readable = known
        .unreadable
        .map_or(known.through, |at| LogIndex(at.0 - 1));
    if readable <= after && readable < known.through {
        return Err(failed(ErrorKind::Corrupt));
    }
    let through = known.through.min(readable);
    let journal = known.journal.get(&shard).into_iter().flatten();
    let entries = journal.filter(|entry| entry.index > after && entry.index <= through);
    Ok(TailMessage {
        entries: entries.cloned().collect(),
        through,
    })
}

#[async_trait]
impl CoordinatorClient for FakeCoordinator {
    fn coordinators(&self) -> Vec<usize> {
        vec![0]
    }

    async fn register(&self, _worker: &Announcement) -> Result<Registration, CoordinatorError> {
        Ok(Registration {
            node: NodeId(1),
            cluster_id: CLUSTER.to_owned(),
            preloaded_tags: Vec::new(),
        })
    }

    async fn heartbeat(
        &self,
        _coordinator: usize,
        beat: Beat,
    ) -> Result<BeatAnswer, CoordinatorError> {
        self.beats.send_replace(beat.shards);
        Ok(BeatAnswer {
            leader_silence: Some(Duration::ZERO),
            ..self.answers.borrow().as_ref().clone()
        })
    }

    async fn sync_archive(&self, _: &str) -> Result<(), CoordinatorError> {
        Ok(())
    }

    async fn commit_manifest(&self, commit: ManifestCommit) -> Result<LogIndex, CoordinatorError> {
        let lie = self.known.lock().lies.pop();
        match lie {
            None => self.take(&commit),
            Some((taken, kind)) => {
                if taken {
                    self.take(&commit)?;
                }
                // Simulate the next heartbeat response.
                let stale = self.known.lock().stale.take();
                match stale {
                    Some(stale) => drop(self.answers.send_replace(stale)),
                    None => self.change(|_| ()),
                }
                Err(failed(kind))
            }
        }
    }

    async fn tail(
        &self,
        _coordinator: usize,
        from: TailFrom,
    ) -> Result<TailStream, CoordinatorError> {
        let (known, news) = (Arc::clone(&self.known), self.answers.subscribe());
        let start = Some((known, news, from.after, true));
        let stream = futures::stream::unfold(start, move |at| async move {
            let (known, mut news, after, first) = at?;
            let is_held_up = known.lock().unreadable.is_some();
            if !first && !is_held_up {
                news.changed().await.ok()?;
            }
            news.borrow_and_update();
            let message = message(&known.lock(), from.shard, after);
            let next = message.as_ref().ok().map(|message| message.through);
            let next = next.map(|through| (known, news, through, false));
            Some((message, next))
        });
        Ok(stream.boxed())
    }

    async fn tables(&self, _cluster_id: &str) -> Result<Vec<StoredTable>, CoordinatorError> {
        let known = self.known.lock();
        let first = known.declared.clone().unwrap_or_else(orders);
        let schemas = [first].into_iter().chain(known.others.iter().cloned());
        let tables = schemas.map(|schema| StoredTable {
            schema,
            generation: known.generation,
        });
        Ok(tables.collect())
    }
}

/// Publishes the pack of shard 1 as a coordinator does, and returns the manifest's key.
pub(crate) async fn publish(store: &Store, pack: &Pack, kinds: &[TagKind]) -> String {
    let tags = pack.result.tags.iter().zip(kinds);
    let tags = tags.map(|(tag, kind)| manifest_entry(pack, tag, *kind));
    store_tag_manifest(store, tags.collect()).await
}

/// The entry of a tag in the pack of shard 1, without a recipe.
pub(crate) fn manifest_entry(
    pack: &Pack,
    tag: &TagSectionResult,
    kind: TagKind,
) -> TagManifestEntry {
    TagManifestEntry {
        name: tag.name.clone(),
        kind,
        stats: tag.stats.clone(),
        population: pack.result.population,
        duration_ms: 1,
        shards: vec![tag.placed(shard_id(1), &pack.key)],
        live: tag.live.clone(),
        recipe: None,
        model: Vec::new(),
        inputs: TagInputs::default(),
    }
}

/// Stores a manifest of these tags, and returns its key.
pub(crate) async fn store_tag_manifest(store: &Store, tags: Vec<TagManifestEntry>) -> String {
    let manifest = TagManifest { tags };
    let nonce = Nonce::random();
    let object = encode_single(ObjectKind::TagManifest, nonce, &codec::encode(&manifest));
    let key = format!("tag/manifest-{nonce}");
    store.create(&key, object, nonce).await.expect("stored");
    key
}
