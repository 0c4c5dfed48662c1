//! `ClusterConsent`: reads the rows of bound consent columns, and writes the consent table.
//!
//! Rows are collected as for a merge, because SQL shows neither their identifiers nor the rows
//! that are replaced or expired.

use std::{
    collections::{HashMap, hash_map::Entry},
    sync::Arc,
};

use arrow::{
    array::{
        Array, ArrayRef, AsArray, BooleanArray, RecordBatch, StringArray, TimestampMicrosecondArray,
    },
    error::ArrowError,
};
use bytes::Bytes;
use tagma_core::{
    ErrorKind, LogIndex, OneId, RowSeq, ShardId, Term, Value,
    catalog::{CONSENT_TABLE_KEY, Catalog, Expected, LoadInfo, RecordChange, SAFE_DEFAULTS_LEVEL},
    groups::marks_of,
    limits::PERSON_BYTES_MAX,
    schema::{ColumnType, HIDDEN_COLUMNS, Name, TableSchema},
};
use tagma_delivery::consent::{
    ConsentColumn, ConsentHost, ConsentRow, LoadRows, StatementView, TableVersion, has_occurrences,
    is_identifier,
};
use tagma_host::Node;
use tagma_identity::{Attached, IdentityMap};
use tagma_manual_tags::WritePosition;
use tagma_mapping::events::update_time;
use tagma_sql::{columns::numbers, from_ipc};
use tokio::sync::Mutex;

use super::{
    addresses::newest_values,
    outcomes::BACKPRESSURE_TIMEOUT,
    people::PeopleReader,
    table_rows::stored_column,
    values::{cell, malformed, oneids},
};
use crate::{
    backlog::until_stored,
    error::{Error, Result},
    keys::blocking,
    query::Leavers,
    service::{
        Context,
        host::NodeHost,
        manual::{open_own_producer, write_own_rows},
    },
};

/// The name of the producer that writes the consent table.
const PRODUCER: &str = "consent/history";

/// The delivery engine's access to consent rows during one term.
pub(super) struct ClusterConsent {
    context: Context,
    node: NodeHost,
    /// The position of the next write to the consent table. `None` before the table is opened, and
    /// while the outcome of a write is unknown.
    producer: Mutex<Option<WritePosition>>,
}

impl ClusterConsent {
    pub(super) fn new(context: &Context, term: Term) -> Self {
        let mut node = NodeHost::new(context.clone());
        node.term = term;
        Self {
            context: context.unrestricted(),
            node,
            producer: Mutex::default(),
        }
    }

    async fn collect(
        &self,
        column: &ConsentColumn,
        holders: &[OneId],
        known: Option<LogIndex>,
    ) -> Result<Vec<ConsentRow>> {
        let reader = PeopleReader::latest(self.context.clone()).await?;
        let index = reader.point.index;
        let catalog = self.context.catalog();
        let mut streams = Vec::new();
        for people in holders.chunk_by(|one, other| one.shard() == other.shard()) {
            let mut leavers = Leavers {
                tables: vec![column.table.to_string()],
                bytes_max: PERSON_BYTES_MAX,
                known_at: known,
                ..Leavers::new(people[0].shard(), people.to_vec())
            };
            while !leavers.people.is_empty() && catalog.shards.contains_key(&leavers.shard) {
                let router = &self.context.router;
                let found = router.collect_rows(&catalog, index, &leavers).await?;
                // Skips a person with more rows than fit. Their newest value is still enforced.
                leavers
                    .people
                    .drain(..found.people.clamp(1, leavers.people.len()));
                streams.extend(found.tables.into_iter().map(|(_, stream)| stream));
            }
        }
        self.context.directory.reached_soon(index).await?;
        let mut decoder = RowDecoder {
            table: reader.people_table(column.table.as_str())?,
            column: column.column.clone(),
            map: self.context.directory.snapshot(),
            catalog,
            identifiers: HashMap::new(),
        };
        blocking(move || decoder.rows(streams)).await
    }

    async fn write(&self, rows: &[(OneId, StatementView)], position: &str) -> Result<()> {
        let mut slot = self.producer.lock().await;
        let catalog = self.context.catalog();
        let unavailable = |message: &str| Error::new(ErrorKind::Unavailable, message.to_owned());
        let opened = slot.take().zip(catalog.consent_table());
        let (mut producer, table) = opened.ok_or_else(|| unavailable("the table is not open"))?;
        if !catalog.pending_undos.is_empty() {
            return Err(unavailable("consent rows wait until an undo has finished"));
        }
        until_stored(&self.context.served, BACKPRESSURE_TIMEOUT).await?;
        let people = Vec::from_iter(rows.iter().map(|row| row.0));
        let reader = PeopleReader::latest(self.context.clone()).await?;
        let alive = rows.iter().zip(reader.survivors(&people).await?);
        let alive = alive.filter_map(|((person, view), now)| now.map(|_| (*person, view)));
        let (people, views): (Vec<OneId>, Vec<&StatementView>) = alive.unzip();
        let rows = record_batch(&views).map_err(malformed)?;
        let table = table.name.to_string();
        write_own_rows(
            &self.context,
            producer,
            table,
            &rows,
            people,
            Some(position),
        )
        .await?;
        producer.sequence += 1;
        *slot = Some(producer);
        Ok(())
    }
}

#[tagma_macros::async_impl]
impl ConsentHost for ClusterConsent {
    fn version(&self, column: &ConsentColumn) -> Option<(TableVersion, LogIndex)> {
        let catalog = self.context.catalog();
        let table = catalog.table_at(column.table.as_str(), catalog.applied)?;
        table.column(column.column.as_str())?;
        let undos = undone_loads_of(&catalog, &table.name).filter_map(|load| load.undone);
        let generation = catalog.table_generation(&table.name, catalog.applied);
        let reset = generation.max(catalog.origins_changed);
        let version = TableVersion {
            rows: catalog.rows_of(&table.name).rows,
            reset: undos.map(|undone| undone.index).fold(reset, LogIndex::max),
        };
        Some((version, catalog.applied))
    }

    fn last_move(&self) -> LogIndex {
        self.context.catalog().rows_moved
    }

    fn shard_sizes(&self) -> Vec<(ShardId, u32)> {
        let catalog = self.context.catalog();
        let sizes = catalog.people.next_ordinal.iter().copied();
        Vec::from_iter((1..=u16::MAX).map_while(ShardId::new).zip(sizes))
    }

    fn undone_loads(&self, table: &Name) -> Vec<LoadRows> {
        let catalog = self.context.catalog();
        let undone = undone_loads_of(&catalog, table);
        Vec::from_iter(undone.map(|load| load_rows(&catalog, load)))
    }

    async fn current_values(
        &self,
        column: &ConsentColumn,
        people: &[OneId],
    ) -> tagma_delivery::Result<Vec<Value>> {
        let reader = PeopleReader::latest(self.context.clone()).await?;
        let table = reader.people_table(column.table.as_str())?;
        let name = stored_column(&table, column.column.as_str())?;
        let (resolved, distinct) = reader.resolve(people).await?;
        let values = newest_values(&reader, &table, &name, &distinct).await?;
        let value = |person: &OneId| values[distinct.partition_point(|one| one < person)].clone();
        Ok(resolved.iter().map(value).collect())
    }

    async fn stored_rows(
        &self,
        column: &ConsentColumn,
        holders: &[OneId],
        known: Option<LogIndex>,
    ) -> tagma_delivery::Result<Vec<ConsentRow>> {
        if holders.is_empty() {
            return Ok(Vec::new());
        }
        Ok(self.collect(column, holders, known).await?)
    }

    async fn accounts(&self, people: &[OneId]) -> tagma_delivery::Result<Vec<Vec<u64>>> {
        let map = self.context.directory.snapshot();
        let people = people.to_vec();
        let found = blocking(move || {
            let accounts = |person: OneId| -> Result<Vec<u64>> {
                Ok(identifiers_of(&map, person)?.iter().map(account).collect())
            };
            people.into_iter().map(accounts).collect::<Result<Vec<_>>>()
        });
        Ok(found.await?)
    }

    async fn open_table(&self) -> tagma_delivery::Result<String> {
        let mut slot = self.producer.lock().await;
        *slot = None;
        if self.context.catalog().consent_table().is_none() {
            let change = RecordChange::put(CONSENT_TABLE_KEY, Expected::Any, "{}".to_owned());
            self.node.change_records(vec![change]).await?;
        }
        let (next, position) = open_own_producer(&self.context, PRODUCER).await?;
        *slot = Some(next);
        Ok(position)
    }

    async fn write_table(
        &self,
        rows: &[(OneId, StatementView)],
        position: &str,
    ) -> tagma_delivery::Result<()> {
        Ok(self.write(rows, position).await?)
    }
}

pub(super) fn undone_loads_of<'a>(
    catalog: &'a Catalog,
    table: &'a Name,
) -> impl Iterator<Item = &'a LoadInfo> {
    let loads = catalog.producers.values();
    let loads = loads.filter_map(|producer| producer.load.as_ref());
    loads.filter(move |load| load.table == *table && load.undone.is_some())
}

/// When the row with this `_seq` arrived, in Unix microseconds; 0 if that is unknown.
fn arrival(catalog: &Catalog, seq: i64) -> i64 {
    let time = catalog.arrival_time(RowSeq(seq).index());
    time.map_or(0, |time| time.0)
}

pub(super) fn load_rows(catalog: &Catalog, load: &LoadInfo) -> LoadRows {
    let ranges = Vec::from_iter(load.rows_at.iter().flatten().copied());
    let since = ranges.first().map_or(0, |range| arrival(catalog, range.0));
    LoadRows { ranges, since }
}

fn identifiers_of(map: &IdentityMap, person: OneId) -> Result<Vec<Attached>> {
    let found = map.identifiers_of(map.forest().root(person));
    found.map_err(|error| Error::wrap(error.kind(), &error))
}

fn account(identifier: &Attached) -> u64 {
    first_bits(&identifier.hash.0)
}

pub(super) fn first_bits(hash: &[u8]) -> u64 {
    u64::from_be_bytes(hash.first_chunk().copied().unwrap_or_default())
}

/// Decodes the rows collected from shards into the [`ConsentRow`]s of one consent column.
struct RowDecoder {
    table: TableSchema,
    column: Name,
    catalog: Arc<Catalog>,
    map: IdentityMap,
    /// Each person's identifiers, strongest first.
    identifiers: HashMap<OneId, Vec<Attached>>,
}

impl RowDecoder {
    /// Decodes the rows of `streams` that have a value in the consent column.
    fn rows(&mut self, streams: Vec<Bytes>) -> Result<Vec<ConsentRow>> {
        let [_, seq_name, _, origin_name, ids_name] = HIDDEN_COLUMNS;
        let mut rows = Vec::new();
        for stream in streams {
            let batch = from_ipc(stream).map_err(malformed)?;
            // Rows that were written before a column existed do not have it.
            let named = |name: &Name| batch.column_by_name(name.as_str());
            let Some(values) = named(&self.column) else {
                continue;
            };
            let ranks = version_of(&self.table).or(self.table.time.as_ref());
            let ranks = ranks.and_then(named);
            let is_versioned = version_of(&self.table).is_some();
            let times = occurrence_time(&self.table).and_then(named);
            let mut keys = Vec::from_iter(self.table.key.iter().filter_map(named));
            // Version 0.5.0 compares the keys of all rows, so they are kept at its feature level.
            if self.catalog.level >= SAFE_DEFAULTS_LEVEL && !needs_key(&self.table) {
                keys.clear();
            }
            let ids = batch.column_by_name(ids_name);
            let ids = ids.and_then(|ids| ids.as_binary_opt::<i32>());
            let seqs = numbers(&batch, seq_name).map_err(malformed)?;
            let origins = numbers(&batch, origin_name).map_err(malformed)?;
            let holders = oneids(&batch)?.into_iter().enumerate();
            for (row, holder) in holders.filter(|(row, _)| values.is_valid(*row)) {
                let origin = OneId::from_i64(origins.value(row)).unwrap_or(holder);
                let marks = ids
                    .filter(|ids| ids.is_valid(row))
                    .map(|ids| ids.value(row));
                rows.push(ConsentRow {
                    holder: Some(holder),
                    origin: Some(origin),
                    is_versioned,
                    occurred: times.map_or(Ok(Value::Null), |times| cell(times, row))?,
                    accounts: self.accounts(holder, origin, marks.unwrap_or_default())?,
                    key: key_hash(&keys, row)?,
                    value: cell(values, row)?,
                    rank: ranks.map_or(Ok(Value::Null), |ranks| cell(ranks, row))?,
                    seq: seqs.value(row),
                    arrived: arrival(&self.catalog, seqs.value(row)),
                });
            }
        }
        Ok(rows)
    }

    /// The consent accounts of a row: the hashes of its identifiers, or else of its `origin`. The
    /// row's `marks` are only prefixes of identifier hashes, which suffice to find the identifiers
    /// among those of its person.
    fn accounts(&mut self, holder: OneId, origin: OneId, marks: &[u8]) -> Result<Vec<u64>> {
        if let Entry::Vacant(slot) = self.identifiers.entry(holder) {
            let mut all = identifiers_of(&self.map, holder)?;
            all.sort_by_key(|one| {
                let mut types = self.catalog.identifiers.values();
                let own = types.find(|own| own.number == one.type_number);
                own.map(|own| (own.hash_of.is_some(), own.priority, own.number))
            });
            slot.insert(all);
        }
        let own = self.identifiers.get(&holder).into_iter().flatten();
        let named = own.filter(|one| marks_of(marks).any(|mark| mark == one.hash.mark()));
        let mut accounts = Vec::from_iter(named.map(account));
        if accounts.is_empty() {
            accounts.push(first_bits(
                blake3::hash(&origin.get().to_be_bytes()).as_bytes(),
            ));
        }
        Ok(accounts)
    }
}

/// The column that says when a row last changed. A member list often has one without declaring it.
pub(super) fn version_of(table: &TableSchema) -> Option<&Name> {
    let undeclared = update_time(table).filter(|_| table.time.is_none());
    table.version.as_ref().or(undeclared)
}

/// The column with the time of a row, if each row is an occurrence such as an order.
pub(super) fn occurrence_time(table: &TableSchema) -> Option<&Name> {
    table.time.as_ref().filter(|_| has_occurrences(table))
}

/// Whether the key is needed to distinguish a row's versions from other rows of its account.
pub(super) fn needs_key(table: &TableSchema) -> bool {
    if occurrence_time(table).is_some() {
        return table.version.is_some();
    }
    !table.key.iter().all(|one| is_identifier(table, one))
}

pub(super) fn key_hash(columns: &[&ArrayRef], row: usize) -> Result<u64> {
    if columns.is_empty() {
        return Ok(0);
    }
    let mut hasher = blake3::Hasher::new();
    for column in columns {
        hasher.update(cell(*column, row)?.to_text().as_bytes());
        hasher.update(b"\n");
    }
    Ok(first_bits(hasher.finalize().as_bytes()))
}

fn record_batch(rows: &[&StatementView]) -> Result<RecordBatch, ArrowError> {
    let text = |value: fn(&StatementView) -> String| -> ArrayRef {
        let values = rows.iter().map(|row| value(row));
        let values = values.map(|text| (!text.is_empty()).then_some(text));
        Arc::new(values.collect::<StringArray>())
    };
    let times = TimestampMicrosecondArray::from_iter(rows.iter().map(|row| row.recorded));
    let times = times.with_data_type(tagma_cells::column_data_type(ColumnType::Timestamp));
    let refuses = Vec::from_iter(rows.iter().map(|row| row.refuses));
    let columns: [(&str, ArrayRef); 9] = [
        (
            "id",
            text(|row| format!("{:016x}-{}", row.account, row.position)),
        ),
        ("ts", Arc::new(times)),
        ("choice", text(|row| row.choice.name().to_owned())),
        ("refuses", Arc::new(BooleanArray::from(refuses))),
        ("source", text(|row| row.source.name().to_owned())),
        ("medium", text(|row| row.medium.name().to_owned())),
        ("purpose", text(|row| row.purpose().to_owned())),
        ("channel", text(|row| row.channel.clone())),
        ("account", text(|row| format!("{:016x}", row.account))),
    ];
    RecordBatch::try_from_iter(columns)
}
