//! Finds the people for whom a load of a keyed table has only repeated rows.
//!
//! A repeated row is stored and outranks its original, like any other. A person is unchanged if
//! their stored rows are equal at both indexes, in every column that is read and in the order of
//! arrival, which breaks ties. Only the rows from some `_seq` on are compared.

use std::collections::BTreeSet;
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, BooleanArray, RecordBatch, new_null_array};
use arrow::compute::{cast, filter_record_batch};
use arrow::datatypes::{DataType, Int64Type};
use arrow::error::ArrowError;
use arrow::row::{RowConverter, Rows, SortField};
use tagma_core::LogIndex;
use tagma_core::id::RowSeq;
use tagma_core::row_changes::{HiddenAt, HiddenRows};
use tagma_core::schema::{Column, HIDDEN_COLUMNS, TableKind, TableSchema};
use tagma_core::time::Zone;
use tagma_sql::columns::numbers;
use tagma_sql::run::SectionMeta;
use tagma_sql::tables::RowCache;
use tagma_sql::{TableAt, column_data_type};

use super::inputs::Step;
use crate::exec::Result;
use crate::exec::few_people::FewPeople;
use crate::exec::snapshot::Snapshot;

const ONEID: &str = HIDDEN_COLUMNS[0];
const SEQ: &str = HIDDEN_COLUMNS[1];
const FROM: &str = HIDDEN_COLUMNS[2];
const ORIGIN: &str = HIDDEN_COLUMNS[3];

/// The number of people whose rows are in memory at a time.
const BATCH_PEOPLE: usize = 32_768;

/// The oldest rows that changed rank, one in this many, are not compared, and their people count as
/// changed. Otherwise one correction of an old order would make the comparison read all later runs.
const OLDEST_SHARE: usize = 128;

/// Compares people's rows in one table at two indexes.
pub(super) struct RowComparison<'a> {
    snapshot: &'a Snapshot,
    table: &'a Arc<TableSchema>,
    after: LogIndex,
    through: LogIndex,
    /// No row with a lower `_seq` has arrived in between, and few have changed their rank.
    pub(super) first_seq: i64,
    columns: Vec<Column>,
}

/// The compared rows of some people at one index.
struct ComparedRows {
    values: Rows,
    /// Ascending.
    entries: Vec<RowEntry>,
}

struct RowEntry {
    oneid: i64,
    seq: i64,
    /// Its position in `values`; `None`: it equals no row.
    position: Option<usize>,
}

impl<'a> RowComparison<'a> {
    /// A comparison for all `steps`, between indexes that have the same replaced rows. `None`: no
    /// row can be a repeat, or a load was undone, which may change rows of any age.
    pub(super) fn new(
        snapshot: &'a Snapshot,
        steps: &[Step],
        table: &'a Arc<TableSchema>,
        after: LogIndex,
        through: LogIndex,
    ) -> Option<Self> {
        let state = &snapshot.state;
        if table.kind != TableKind::Keyed || state.retracted.has_between(after, through) {
            return None;
        }
        let reranked = state.hidden.get(&table.name)?.reranked(after, through);
        let skipped = reranked.iter().count() / OLDEST_SHARE;
        let first_reranked = reranked.iter().nth(skipped)?;
        Some(Self {
            snapshot,
            table,
            after,
            through,
            first_seq: first_reranked.min(RowSeq::end_of(after).0),
            columns: compared_columns(steps, table)?,
        })
    }

    /// Those of `people` (ascending OneIDs) whose rows may differ, apart from rows that moved away
    /// and those below `first_seq` that changed their rank.
    pub(super) async fn changed(&self, cache: &RowCache, people: &[i64]) -> Result<Vec<i64>> {
        let mut fields = Vec::with_capacity(self.columns.len());
        for column in &self.columns {
            fields.push(SortField::new(column_data_type(column.column_type)));
        }
        let converter = RowConverter::new(fields)?;
        let mut changed = Vec::new();
        for batch in people.chunks(BATCH_PEOPLE) {
            let few = FewPeople::new(batch.to_vec());
            let old = self.read(cache, &converter, &few, self.after).await?;
            let new = self.read(cache, &converter, &few, self.through).await?;
            match old.zip(new) {
                Some((old, new)) => {
                    changed.extend(batch.iter().filter(|oneid| !old.equals(&new, **oneid)));
                }
                None => changed.extend_from_slice(batch),
            }
            tokio::task::yield_now().await;
        }
        Ok(changed)
    }

    /// `None`: the people have too many rows.
    async fn read(
        &self,
        cache: &RowCache,
        converter: &RowConverter,
        people: &FewPeople,
        index: LogIndex,
    ) -> Result<Option<ComparedRows>> {
        let at = self.table_at(people, index)?;
        let names = BTreeSet::from_iter(self.columns.iter().map(|one| one.name.to_string()));
        let Some(stored) = cache.rows_of(&at, people.all(), &names).await? else {
            return Ok(None);
        };
        let hidden = at.hidden.at(index);
        let mut rows = ComparedRows {
            values: converter.empty_rows(0, 0),
            entries: Vec::new(),
        };
        for batch in &stored.hot {
            let batch = self.visible_rows(&at, &hidden, batch)?;
            self.append(&mut rows, converter, &at.hidden, &batch)?;
        }
        rows.entries
            .sort_unstable_by_key(|row| (row.oneid, row.seq));
        Ok(Some(rows))
    }

    /// The runs that may have compared rows, and the people's rows in memory.
    fn table_at(&self, people: &FewPeople, index: LogIndex) -> Result<TableAt> {
        let snapshot = self.snapshot;
        let mut at = snapshot.table_of_runs(Arc::clone(self.table), Zone::UTC)?;
        at.index = index;
        let is_recent = |section: &SectionMeta| {
            self.is_compared(section.seq.max, section.from.map(|from| from.max))
        };
        at.runs.retain(|run| run.sections.iter().any(is_recent));
        for batch in snapshot.hot_batches(&self.table.name, LogIndex::ZERO, index) {
            at.hot.extend(people.rows_in(batch)?);
        }
        Ok(at)
    }

    fn is_compared(&self, seq: i64, from: Option<i64>) -> bool {
        seq >= self.first_seq || self.has_moved_in(from)
    }

    fn has_moved_in(&self, from: Option<i64>) -> bool {
        from.is_some_and(|from| from > self.after.0.cast_signed())
    }

    /// The compared rows that a scan at the index of `at` would go on to rank per person.
    fn visible_rows(
        &self,
        at: &TableAt,
        hidden: &HiddenAt,
        batch: &RecordBatch,
    ) -> Result<RecordBatch, ArrowError> {
        let end = RowSeq::end_of(at.index).0;
        let seqs: &[i64] = numbers(batch, SEQ)?.values();
        let mut kept = hidden.shows_each(seqs);
        for (row, from) in numbers(batch, FROM)?.iter().enumerate() {
            let exists =
                seqs[row] < end && from.is_none_or(|from| from <= at.index.0.cast_signed());
            kept[row] &= exists && self.is_compared(seqs[row], from);
        }
        let batch = filter_record_batch(batch, &BooleanArray::from(kept))?;
        let batch = at.erased.staying(at.schema.name.as_str(), batch)?;
        let batch = at.retracted.staying(batch, at.index)?;
        at.departed.staying(with_origin(batch)?, at.index)
    }

    /// A row equals no other if its effect depends on more than its values: it has moved in, is a
    /// deletion or has expired. Neither does a row with a column of another type.
    fn append(
        &self,
        rows: &mut ComparedRows,
        converter: &RowConverter,
        hidden: &HiddenRows,
        batch: &RecordBatch,
    ) -> Result<(), ArrowError> {
        let first = rows.values.num_rows();
        let arrays = self.arrays(batch);
        if let Some(arrays) = &arrays {
            converter.append(&mut rows.values, arrays)?;
        }
        let oneids = numbers(batch, ONEID)?;
        let seqs: &[i64] = numbers(batch, SEQ)?.values();
        let deletions = hidden.deletions().contains_each(seqs);
        let expired = expired_rows(hidden, batch)?;
        for (row, from) in numbers(batch, FROM)?.iter().enumerate() {
            let is_special = self.has_moved_in(from) || deletions[row] || expired[row];
            rows.entries.push(RowEntry {
                oneid: oneids.value(row),
                seq: seqs[row],
                position: (arrays.is_some() && !is_special).then_some(first + row),
            });
        }
        Ok(())
    }

    /// The compared columns, of which a missing one is null; `None`: one has another type.
    fn arrays(&self, batch: &RecordBatch) -> Option<Vec<ArrayRef>> {
        let array = |column: &Column| {
            let wanted = column_data_type(column.column_type);
            match batch.column_by_name(column.name.as_str()) {
                Some(found) => (*found.data_type() == wanted).then(|| Arc::clone(found)),
                None => Some(new_null_array(&wanted, batch.num_rows())),
            }
        };
        self.columns.iter().map(array).collect()
    }
}

impl ComparedRows {
    fn of(&self, oneid: i64) -> &[RowEntry] {
        let later = &self.entries[self.entries.partition_point(|row| row.oneid < oneid)..];
        &later[..later.iter().take_while(|row| row.oneid == oneid).count()]
    }

    /// Whether a person has equal rows in both, in the same order.
    fn equals(&self, other: &Self, oneid: i64) -> bool {
        let ours = self.of(oneid);
        let theirs = other.of(oneid);
        ours.len() == theirs.len()
            && ours.iter().zip(theirs).all(|(a, b)| {
                let positions = a.position.zip(b.position);
                positions.is_some_and(|(a, b)| self.values.row(a) == other.values.row(b))
            })
    }
}

/// The columns of `table` that the steps read or rank by; all for a tag that has no plan yet.
/// `None`: a step was run under a definition that ranks rows differently.
fn compared_columns(steps: &[Step], table: &TableSchema) -> Option<Vec<Column>> {
    let mut columns = Vec::new();
    for step in steps {
        let known = Arc::clone(&step.tag.columns.lock());
        let read = known.get(table.name.as_str());
        for own in step.tag.tables.iter().filter(|own| own.name == table.name) {
            if own.kind != table.kind || own.ranking_rule() != table.ranking_rule() {
                return None;
            }
            let ranking = own.key.iter().chain(&own.version);
            let implied = Vec::from_iter(ranking.chain(&own.time).chain(&own.event));
            for column in &own.columns {
                let is_read = implied.contains(&&column.name)
                    || read.is_none_or(|read| read.contains(column.name.as_str()));
                if is_read && !columns.contains(column) {
                    columns.push(column.clone());
                }
            }
        }
    }
    Some(columns)
}

/// For each row, whether it has expired.
fn expired_rows(hidden: &HiddenRows, batch: &RecordBatch) -> Result<Vec<bool>, ArrowError> {
    let Some(cutoff) = hidden.cutoff() else {
        return Ok(vec![false; batch.num_rows()]);
    };
    let name = cutoff.column.as_ref();
    let times = match name.and_then(|name| batch.column_by_name(name.as_str())) {
        Some(times) => cast(times, &DataType::Int64)?,
        None => new_null_array(&DataType::Int64, batch.num_rows()),
    };
    let seqs = numbers(batch, SEQ)?.values().iter();
    let rows = seqs.zip(times.as_primitive::<Int64Type>());
    Ok(rows.map(|(seq, time)| cutoff.covers(*seq, time)).collect())
}

/// Adds `_origin` to the rows of a section that was written without it.
fn with_origin(batch: RecordBatch) -> Result<RecordBatch, ArrowError> {
    if batch.column_by_name(ORIGIN).is_some() {
        return Ok(batch);
    }
    let fields = batch.schema_ref().fields().iter();
    let names = fields.map(|field| field.name().as_str());
    let columns = names.zip(batch.columns().iter().cloned());
    let origins = new_null_array(&DataType::Int64, batch.num_rows());
    RecordBatch::try_from_iter(columns.chain([(ORIGIN, origins)]))
}
