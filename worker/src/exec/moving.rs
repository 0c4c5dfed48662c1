//! Collects the rows that must move to another person after a merge or an unmerge.
//!
//! Returns every visible row of the requested people, from every table, with its arrival order
//! (`_seq`) and the OneID under which it was loaded (`_origin`). Must not decide where rows go.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, BooleanArray, BooleanBufferBuilder, Int64Array, RecordBatch, new_null_array,
};
use arrow::compute::{concat_batches, filter_record_batch};
use arrow::datatypes::{DataType, Field, Schema, SchemaRef};
use arrow::error::ArrowError;
use arrow::ipc::writer::StreamWriter;
use tagma_core::groups::ADDRESSED_BY_ONEID;
use tagma_core::id::RowSeq;
use tagma_core::journal::BUILT_IN;
use tagma_core::limits::BATCH_BYTES;
use tagma_core::schema::{HIDDEN_COLUMNS, Name};
use tagma_core::{LogIndex, OneId};
use tagma_sql::columns::{Ids, numbers};
use tagma_sql::hidden_data_type;
use tagma_sql::run::{BlockReader, SectionFile, SectionMeta};
use tokio::task::yield_now;

use super::few_people::FewPeople;
use super::section_cursor::{Cursor, Wanted};
use super::snapshot::Snapshot;
use super::stored_rows::{Error, project, there};
use crate::shard::TableState;

/// The number of people whose stored rows are read before the first check of the size limit.
const PEOPLE_AT_FIRST: usize = 256;

/// The maximum number of people whose rows are read between two checks of the size limit.
const PEOPLE_AT_A_TIME: usize = 4_096;

/// The maximum number of combinations of origin and identifiers that [`DistinctRows`] remembers per
/// person. Rows with further ones are not deduplicated.
const COMBINATIONS_MAX: usize = 64;

/// A person whose rows move.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Leaver {
    /// The person.
    pub person: OneId,
    /// Only rows that were loaded under these OneIDs; empty for all.
    pub origins: Vec<OneId>,
}

/// Which rows are collected.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Collect {
    /// The people, ascending by OneID.
    pub leavers: Vec<Leaver>,
    /// The tables to read; empty for all.
    pub tables: Vec<String>,
    /// The size limit of the result; 0 for the maximum size of a batch.
    pub bytes_max: usize,
    /// Whether to return only the hidden columns of declared tables, to inspect rows without moving
    /// them.
    pub hidden_only: bool,
    /// With `hidden_only`: whether to deduplicate rows by person, origin and identifiers.
    pub distinct_only: bool,
    /// An index at which the caller has these rows already; see [`Moving::only_added`].
    pub known_at: Option<LogIndex>,
}

/// The rows that [`collect_rows`] has collected.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Moving {
    /// How many of the requested people, counted from the first, have all their rows in the result.
    pub people: usize,
    /// Set if the first person's rows alone exceed the limit. The result then has only those that
    /// arrived before this `_seq`.
    pub below: Option<i64>,
    /// Whether these are only the rows added after [`Collect::known_at`]; none was removed since.
    pub only_added: bool,
    /// (table, Arrow IPC stream) with `oneid`, `_seq`, `_origin` (never null), `_ids` and the
    /// table's own columns. A table appears once for each schema that its rows have.
    pub tables: Vec<(Name, Vec<u8>)>,
}

/// Collects, at the snapshot's index, the rows of as many leading people as fit into the size
/// limit. If not even the first person fits, it collects that person's earliest rows.
///
/// # Errors
/// See `Error`.
pub async fn collect_rows(
    snapshot: &Snapshot,
    blocks: &BlockReader,
    collect: &Collect,
) -> Result<Moving, Error> {
    let leavers = collect.leavers.as_slice();
    let people = leavers.iter().map(|leaver| leaver.person.get());
    let people = Arc::new(FewPeople::new(people.collect()));
    let snapshot = &people.narrow(snapshot);
    let mut choice = Choice {
        snapshot,
        leavers,
        people: &people,
        hidden_only: collect.hidden_only,
        distinct: collect
            .distinct_only
            .then(|| DistinctRows::new(leavers.len())),
        by_origin: leavers.iter().any(|leaver| !leaver.origins.is_empty()),
        added_after: collect
            .known_at
            .filter(|at| keep_rows_since(snapshot, &people, *at)),
    };
    let bytes_max = match collect.bytes_max {
        0 => BATCH_BYTES,
        bytes => bytes,
    };
    let is_asked = |name: &Name| {
        collect.tables.is_empty() || collect.tables.iter().any(|asked| asked == name.as_str())
    };
    let tables = snapshot.state.tables.iter();
    let tables: Vec<_> = tables.filter(|(name, _)| is_asked(name)).collect();
    let mut rows = choice.hot(&tables)?;
    let read = choice.stored(&tables, blocks, bytes_max, &mut rows).await?;
    let people = &people.all()[..read];
    let fitting = fitting(people, &rows, bytes_max)?;
    let below = match (fitting, people.first()) {
        (0, Some(first)) => Some(portion(*first, &rows, bytes_max)?),
        _ => None,
    };
    let last = people.get(fitting.saturating_sub(1));
    let cut = Cut {
        last: last.copied().unwrap_or(i64::MIN),
        below: below.unwrap_or(i64::MAX),
    };
    Ok(Moving {
        people: fitting,
        below,
        only_added: choice.added_after.is_some(),
        tables: streams(rows, cut)?,
    })
}

/// Whether all rows that the people had at an earlier index are still theirs.
fn keep_rows_since(snapshot: &Snapshot, people: &FewPeople, earlier: LogIndex) -> bool {
    let Snapshot { state, index, .. } = snapshot;
    let departed = state.departed.left(earlier, *index);
    earlier <= *index
        && state.erased.last() <= earlier
        && !state.retracted.has_between(earlier, *index)
        && !state.deleted.has_between(earlier, *index)
        && !departed.iter().any(|person| people.has(person.get()))
}

/// Whether a section may have rows that arrived or moved in after an index.
fn has_rows_after(section: &SectionMeta, index: LogIndex) -> bool {
    let has_moved_in = section
        .from
        .is_some_and(|from| from.max > index.0.cast_signed());
    has_moved_in || section.seq.max >= RowSeq::end_of(index).0
}

/// The rows of a stored batch that arrived or moved in after an index.
fn rows_after(batch: &RecordBatch, index: LogIndex) -> Result<RecordBatch, ArrowError> {
    let [_, seq, from, ..] = HIDDEN_COLUMNS;
    let (seqs, froms) = (numbers(batch, seq)?.values(), numbers(batch, from)?);
    let (end, last_from) = (RowSeq::end_of(index).0, index.0.cast_signed());
    let is_later = |(seq, from): (&i64, Option<i64>)| {
        Some(*seq >= end || from.is_some_and(|from| from > last_from))
    };
    let later: BooleanArray = seqs.iter().zip(froms).map(is_later).collect();
    filter_record_batch(batch, &later)
}

/// A table's name and state.
type Named<'a> = (&'a Name, &'a Arc<TableState>);

/// The selected rows, each batch with the name of its table.
type Chosen = Vec<(Name, RecordBatch)>;

struct Choice<'a> {
    snapshot: &'a Snapshot,
    leavers: &'a [Leaver],
    /// The OneIDs of `leavers`, for fast lookup.
    people: &'a Arc<FewPeople>,
    hidden_only: bool,
    distinct: Option<DistinctRows>,
    /// Whether any of the leavers is limited to some origins.
    by_origin: bool,
    /// If set, only the rows that arrived or moved in after this index are selected.
    added_after: Option<LogIndex>,
}

impl Choice<'_> {
    /// Selects the people's unflushed rows.
    fn hot(&mut self, tables: &[Named<'_>]) -> Result<Chosen, ArrowError> {
        let (index, added_after) = (self.snapshot.index, self.added_after);
        let mut rows = Chosen::new();
        for (name, table) in tables {
            let hot = table.hot.iter().filter(|hot| hot.index <= index);
            let hot = hot.filter(|hot| added_after.is_none_or(|at| hot.index > at));
            for batch in hot.flat_map(|hot| &hot.batches) {
                if self.hides(name) {
                    self.choose(name, &project(batch, &HIDDEN_COLUMNS)?, &mut rows)?;
                } else {
                    self.choose(name, batch, &mut rows)?;
                }
            }
        }
        Ok(rows)
    }

    /// Adds rows from runs until they exceed `bytes_max`. Returns how many leading people were
    /// read.
    ///
    /// Runs are sorted by OneID and are read in step, a group of people at a time. Successive calls
    /// for later people therefore read the shard only once in total.
    async fn stored(
        &mut self,
        tables: &[Named<'_>],
        blocks: &BlockReader,
        bytes_max: usize,
        rows: &mut Chosen,
    ) -> Result<usize, Error> {
        let mut cursors = self.cursors(tables, blocks).await?;
        let (mut read, mut bytes) = (0, 0);
        let people = self.people.all();
        while read < people.len() {
            // Start small and double, so that people with many rows are noticed early.
            let some = read.clamp(PEOPLE_AT_FIRST, PEOPLE_AT_A_TIME);
            let some = &people[read..people.len().min(read + some)];
            let (known, last) = (rows.len(), some.last().copied().unwrap_or(i64::MIN));
            for (name, cursor) in &mut cursors {
                for batch in cursor.through(last).await? {
                    self.choose(name, &batch, rows)?;
                }
                // Reading cached blocks never waits, and other requests need these threads too.
                yield_now().await;
            }
            read += some.len();
            let fresh = rows[known..].iter();
            bytes += fresh.map(|(_, batch)| bytes_of(batch)).sum::<usize>();
            if bytes > bytes_max {
                break;
            }
        }
        Ok(read)
    }

    /// Opens a cursor on every section that may have rows of the people.
    async fn cursors(
        &self,
        tables: &[Named<'_>],
        blocks: &BlockReader,
    ) -> Result<Vec<(Name, Cursor)>, Error> {
        let wanted = Wanted::These(self.people);
        let end = RowSeq::end_of(self.snapshot.index).0;
        let hidden = HIDDEN_COLUMNS;
        let mut cursors = Vec::new();
        for (name, table) in tables {
            for run in &table.runs {
                let sections = run.sections.iter().enumerate();
                let concerned = sections.filter(|(_, section)| {
                    section.seq.min < end
                        && wanted.any_within(section.oneid.min, section.oneid.max)
                        && self
                            .added_after
                            .is_none_or(|at| has_rows_after(section, at))
                });
                for (number, _) in concerned {
                    let section = SectionFile::new(blocks.clone(), Arc::clone(run), number);
                    let columns = self.hides(name).then_some(hidden.as_slice());
                    let cursor = Cursor::open_columns(section, wanted, columns).await?;
                    cursors.push(((*name).clone(), cursor));
                    yield_now().await;
                }
            }
        }
        Ok(cursors)
    }

    /// Whether only the hidden columns of a table are wanted.
    fn hides(&self, table: &Name) -> bool {
        self.hidden_only && !BUILT_IN.contains(&table.as_str())
    }

    /// Adds the rows of `batch` that move to `to`. The batch has only the wanted columns.
    fn choose(
        &mut self,
        name: &Name,
        batch: &RecordBatch,
        to: &mut Chosen,
    ) -> Result<(), ArrowError> {
        // Few rows belong to these people, so drop the others before the visibility checks.
        let Some(mut theirs) = self.people.rows_in(batch)? else {
            return Ok(());
        };
        if let Some(index) = self.added_after {
            theirs = rows_after(&theirs, index)?;
        }
        let Snapshot { state, index, .. } = self.snapshot;
        let mut chosen = self.rows(&there(state, name.as_str(), theirs, *index)?)?;
        if self.hides(name)
            && let Some(distinct) = &mut self.distinct
        {
            chosen = distinct.new_rows(self.people, &chosen)?;
        }
        if chosen.num_rows() > 0 {
            to.push((name.clone(), chosen));
        }
        Ok(())
    }

    /// Filters the people's rows by origin, and gives them the columns that [`Moving`] describes.
    fn rows(&self, batch: &RecordBatch) -> Result<RecordBatch, ArrowError> {
        let [oneid, _, _, origin, _] = HIDDEN_COLUMNS;
        let (oneids, origins) = (numbers(batch, oneid)?, numbers(batch, origin)?);
        let origin_of = |row: usize| match origins.is_valid(row) {
            true => origins.value(row),
            false => oneids.value(row),
        };
        let moves = |row: usize| self.is_meant(oneids.value(row), origin_of(row));
        let came_under = Int64Array::from_iter_values((0..batch.num_rows()).map(origin_of));
        let rows = laid_out(batch, came_under)?;
        if !self.by_origin {
            return Ok(rows);
        }
        let mask: BooleanArray = (0..batch.num_rows()).map(|row| Some(moves(row))).collect();
        filter_record_batch(&rows, &mask)
    }

    fn is_meant(&self, oneid: i64, origin: i64) -> bool {
        let Ok(place) = self.people.all().binary_search(&oneid) else {
            return false;
        };
        let origins = &self.leavers[place].origins;
        origins.is_empty() || origins.iter().any(|meant| meant.get() == origin)
    }
}

/// By person, the combinations of origin and `_ids` that collected rows have.
struct DistinctRows(Vec<Vec<(i64, Vec<u8>)>>);

impl DistinctRows {
    fn new(people: usize) -> Self {
        Self(vec![Vec::new(); people])
    }

    /// The rows of `batch` whose combination of person, origin and `_ids` is new, or cannot be
    /// compared. The batch has the columns that [`Moving`] describes.
    fn new_rows(
        &mut self,
        people: &FewPeople,
        batch: &RecordBatch,
    ) -> Result<RecordBatch, ArrowError> {
        let [oneid, _, _, origin, _] = HIDDEN_COLUMNS;
        let (origins, ids) = (numbers(batch, origin)?, Ids::of(batch));
        let positions = people.positions(numbers(batch, oneid)?.values());
        let mut is_new = BooleanBufferBuilder::new(batch.num_rows());
        for (row, position) in positions.enumerate() {
            is_new.append(match (position, ids.row(row)) {
                (Some(position), Some(ids)) if ids != ADDRESSED_BY_ONEID => {
                    self.insert(position, origins.value(row), ids)
                }
                _ => true,
            });
        }
        filter_record_batch(batch, &BooleanArray::new(is_new.finish(), None))
    }

    /// Returns whether the combination was not known.
    fn insert(&mut self, position: usize, origin: i64, ids: &[u8]) -> bool {
        let known = &mut self.0[position];
        let is_new = !known.iter().any(|one| one.0 == origin && one.1 == ids);
        if is_new && known.len() < COMBINATIONS_MAX {
            known.push((origin, ids.to_vec()));
        }
        is_new
    }
}

fn laid_out(batch: &RecordBatch, origins: Int64Array) -> Result<RecordBatch, ArrowError> {
    let [oneid, seq, _, origin, ids] = HIDDEN_COLUMNS;
    let whole = |name: &str| Field::new(name, DataType::Int64, false);
    let mut fields = vec![
        Arc::new(whole(oneid)),
        Arc::new(whole(seq)),
        Arc::new(whole(origin)),
        Arc::new(Field::new(ids, hidden_data_type(ids), true)),
    ];
    let mut columns: Vec<ArrayRef> = vec![
        Arc::new(numbers(batch, oneid)?.clone()),
        Arc::new(numbers(batch, seq)?.clone()),
        Arc::new(origins),
        match batch.column_by_name(ids) {
            Some(ids) => Arc::clone(ids),
            None => new_null_array(&hidden_data_type(ids), batch.num_rows()),
        },
    ];
    for (field, column) in batch.schema().fields().iter().zip(batch.columns()) {
        if !HIDDEN_COLUMNS.contains(&field.name().as_str()) {
            // Make all columns nullable, so that nullability never splits a table into several
            // streams.
            fields.push(Arc::new(field.as_ref().clone().with_nullable(true)));
            columns.push(Arc::clone(column));
        }
    }
    RecordBatch::try_new(Arc::new(Schema::new(fields)), columns)
}

/// How many leading people have rows that fit into `bytes_max` together.
fn fitting(
    people: &[i64],
    rows: &[(Name, RecordBatch)],
    bytes_max: usize,
) -> Result<usize, ArrowError> {
    let mut bytes = vec![0; people.len()];
    for (_, batch) in rows {
        let oneids = numbers(batch, HIDDEN_COLUMNS[0])?.values();
        for (oneid, each) in oneids.iter().zip(row_bytes(batch)) {
            if let Ok(place) = people.binary_search(oneid) {
                bytes[place] += each;
            }
        }
    }
    let sums = bytes.iter().scan(0, |sum, bytes| {
        *sum += bytes;
        Some(*sum)
    });
    Ok(sums.take_while(|sum| *sum <= bytes_max).count())
}

/// The `_seq` below which a person's rows fit into `bytes_max`. The earliest row is always
/// included.
fn portion(person: i64, rows: &[(Name, RecordBatch)], bytes_max: usize) -> Result<i64, ArrowError> {
    let mut arrivals: Vec<(i64, usize)> = Vec::new();
    for (_, batch) in rows {
        let [oneid, seq, ..] = HIDDEN_COLUMNS;
        let (oneids, seqs) = (numbers(batch, oneid)?, numbers(batch, seq)?);
        let arrived = oneids.values().iter().zip(seqs.values());
        let arrived = arrived.zip(row_bytes(batch));
        let own = arrived.filter(|((oneid, _), _)| **oneid == person);
        arrivals.extend(own.map(|((_, seq), each)| (*seq, each)));
    }
    arrivals.sort_unstable();
    let earliest = arrivals.first().map_or(i64::MIN, |(seq, _)| *seq);
    let mut bytes = 0;
    let beyond = arrivals.iter().find(|(_, each)| {
        bytes += each;
        bytes > bytes_max
    });
    Ok(beyond.map_or(i64::MAX, |(seq, _)| (*seq).max(earliest + 1)))
}

/// Estimates the size of each row. String and binary values count for their own row, because a few
/// people may have all the long ones; everything else is divided equally. A batch that is a slice
/// of a larger buffer counts only its own part.
fn row_bytes(batch: &RecordBatch) -> Vec<usize> {
    let mut rows = vec![0_usize; batch.num_rows()];
    let mut all = 0_usize;
    for column in batch.columns() {
        let data = column.to_data();
        let own = data.get_slice_memory_size();
        all += own.unwrap_or_else(|_| data.get_array_memory_size());
        if let DataType::Utf8 | DataType::Binary = data.data_type() {
            let texts = data.buffer::<i32>(0).windows(2);
            for (bytes, ends) in rows.iter_mut().zip(texts) {
                *bytes += (ends[1] - ends[0]) as usize;
            }
        }
    }
    let texts: usize = rows.iter().sum();
    let rest = all.saturating_sub(texts) / rows.len().max(1) + 1;
    for bytes in &mut rows {
        *bytes += rest;
    }
    rows
}

/// Bytes of all rows of a batch, as [`fitting`] counts them.
fn bytes_of(batch: &RecordBatch) -> usize {
    row_bytes(batch).iter().sum()
}

/// The bounds of the collected rows that are returned.
#[derive(Debug, Clone, Copy)]
struct Cut {
    /// The OneID of the last included person.
    last: i64,
    /// Only rows with a lower `_seq` are included.
    below: i64,
}

/// Encodes one stream per table and schema, each as a single batch. Every run contributes only a
/// few rows, and the receiver has a cost per batch.
fn streams(rows: Chosen, cut: Cut) -> Result<Vec<(Name, Vec<u8>)>, Error> {
    let mut tables: BTreeMap<Name, Vec<(SchemaRef, Vec<RecordBatch>)>> = BTreeMap::new();
    for (name, batch) in rows {
        let [oneid, seq, ..] = HIDDEN_COLUMNS;
        let oneids = numbers(&batch, oneid)?.values().iter();
        let rows = oneids.zip(numbers(&batch, seq)?.values());
        let goes = rows.map(|(oneid, seq)| Some(*oneid <= cut.last && *seq < cut.below));
        let mask: BooleanArray = goes.collect();
        let batch = filter_record_batch(&batch, &mask)?;
        if batch.num_rows() == 0 {
            continue;
        }
        let looks = tables.entry(name).or_default();
        let schema = batch.schema();
        match looks.iter_mut().find(|(known, _)| *known == schema) {
            Some((_, batches)) => batches.push(batch),
            None => looks.push((schema, vec![batch])),
        }
    }
    let mut streams = Vec::new();
    for (name, looks) in tables {
        for (schema, batches) in looks {
            let batch = concat_batches(&schema, &batches)?;
            let room = Vec::with_capacity(bytes_of(&batch));
            let mut writer = StreamWriter::try_new(room, &schema)?;
            writer.write(&batch)?;
            streams.push((name.clone(), writer.into_inner()?));
        }
    }
    Ok(streams)
}

#[cfg(test)]
mod tests {
    use arrow::array::StringArray;

    use super::*;

    #[test]
    fn a_part_of_a_batch_has_the_bytes_of_its_own_rows() {
        let numbers: ArrayRef = Arc::new(Int64Array::from_iter_values(0..1_024));
        let batch = RecordBatch::try_from_iter([("n", numbers)]).expect("a batch");
        assert_eq!(bytes_of(&batch.slice(8, 16)), 16 * (8 + 1));
        assert_eq!(bytes_of(&batch), 1_024 * (8 + 1));
    }

    #[test]
    fn long_texts_count_for_those_who_have_them() {
        let fit = |texts: [&str; 4]| {
            let people: ArrayRef = Arc::new(Int64Array::from_iter_values(1..=4));
            let texts: ArrayRef = Arc::new(StringArray::from(texts.to_vec()));
            let columns = [(HIDDEN_COLUMNS[0], people), ("note", texts)];
            let batch = RecordBatch::try_from_iter(columns).expect("a batch");
            let rows = [(Name::new("notes").expect("a name"), batch)];
            fitting(&[1, 2, 3, 4], &rows, 600).expect("whose they are")
        };
        let long = "x".repeat(1_000);
        assert_eq!(fit([long.as_str(), "", "", ""]), 0);
        assert_eq!(fit(["", "", "", long.as_str()]), 3);
    }
}
