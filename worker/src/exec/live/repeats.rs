//! Finds the people for whom a load of a keyed table has only repeated rows.
//!
//! A repeated row is stored and outranks its original, like any other. A person is unchanged if
//! their stored rows are equal at both indexes, in every column that is read and in the order of
//! arrival, which breaks ties. Only the rows from some `_seq` on are compared.

use std::collections::BTreeSet;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch, new_null_array};
use arrow::compute::kernels::cmp::distinct;
use arrow::compute::{cast, interleave};
use arrow::datatypes::{DataType, Int64Type};
use arrow::error::ArrowError;
use tagma_core::LogIndex;
use tagma_core::id::RowSeq;
use tagma_core::row_changes::HiddenRows;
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

/// The number of rows whose values are copied and compared at a time.
const BATCH_ROWS: usize = 8_192;

/// The oldest rows that changed rank, one in this many, are not compared, and their people count as
/// changed. Otherwise one correction of an old order would make the comparison read all later runs.
const OLDEST_SHARE: usize = 128;

/// Compares people's rows in one table at two indexes.
pub(super) struct RowComparison<'a> {
    snapshot: &'a Snapshot,
    table: &'a Arc<TableSchema>,
    after: LogIndex,
    through: LogIndex,
    /// The `_seq` from which rows are compared. No earlier row has arrived between the two indexes,
    /// and few have changed their rank.
    pub(super) first_seq: i64,
    columns: Vec<Column>,
}

/// The compared rows of some people at one index.
struct ComparedRows {
    /// For each compared column, its array in each batch.
    columns: Vec<Vec<ArrayRef>>,
    /// The rows, ascending by OneID and then by `_seq`.
    entries: Vec<RowEntry>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct RowEntry {
    oneid: i64,
    seq: i64,
    batch: u32,
    row: u32,
    /// Whether the row can count as equal to another; see `RowComparison::rows_at`.
    is_comparable: bool,
}

/// Rows at both indexes that must have equal values if their person is unchanged.
#[derive(Default)]
struct RowPairs {
    oneids: Vec<i64>,
    /// The (batch, row) position of each pair's row at the earlier index.
    old: Vec<(usize, usize)>,
    new: Vec<(usize, usize)>,
}

impl<'a> RowComparison<'a> {
    /// A comparison for all `steps`, between indexes that have the same replaced rows. `None` if no
    /// row can be a repeat, a load was undone (which may change rows of any age), or a step ranks
    /// rows differently.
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
        let mut changed = Vec::new();
        for batch in people.chunks(BATCH_PEOPLE) {
            match self.read(cache, &FewPeople::new(batch.to_vec())).await? {
                Some(stored) => {
                    let old = self.rows_at(&stored, self.after)?;
                    let new = self.rows_at(&stored, self.through)?;
                    changed.extend(old.differing_people(&new, batch)?);
                }
                None => changed.extend_from_slice(batch),
            }
            tokio::task::yield_now().await;
        }
        Ok(changed)
    }

    /// The table with the people's stored rows for both indexes; `None`: they are too many.
    async fn read(&self, cache: &RowCache, people: &FewPeople) -> Result<Option<TableAt>> {
        let snapshot = self.snapshot;
        let mut at = snapshot.table_of_runs(Arc::clone(self.table), Zone::UTC)?;
        let is_recent = |section: &SectionMeta| {
            self.is_compared(section.seq.max, section.from.map(|from| from.max))
        };
        at.runs.retain(|run| run.sections.iter().any(is_recent));
        at.index = self.after;
        let earlier = BTreeSet::from_iter(at.runs_to_read().map(|run| run.key.clone()));
        at.index = self.through;
        // A run that was superseded in between has rows that were in effect at the first index.
        for run in &mut at.runs {
            if run.superseded_at.is_some() && earlier.contains(&run.key) {
                Arc::make_mut(run).superseded_at = None;
            }
        }
        let names = BTreeSet::from_iter(self.columns.iter().map(|one| one.name.to_string()));
        let Some(mut stored) = cache.rows_of(&at, people.all(), &names).await? else {
            return Ok(None);
        };
        for batch in snapshot.hot_batches(&self.table.name, LogIndex::ZERO, self.through) {
            stored.hot.extend(people.rows_in(batch)?);
        }
        Ok(Some(stored))
    }

    fn is_compared(&self, seq: i64, from: Option<i64>) -> bool {
        seq >= self.first_seq || self.has_moved_in(from)
    }

    fn has_moved_in(&self, from: Option<i64>) -> bool {
        from.is_some_and(|from| from > self.after.0.cast_signed())
    }

    /// The compared rows of `stored` that are visible at `index`, before the versions of a key are
    /// ranked per person.
    ///
    /// A row equals no other if its effect depends on more than its values: it has moved in, is a
    /// deletion or has expired. Neither does a row with a column of another type.
    fn rows_at(&self, stored: &TableAt, index: LogIndex) -> Result<ComparedRows, ArrowError> {
        let hidden = stored.hidden.at(index);
        let end = RowSeq::end_of(index).0;
        let mut rows = ComparedRows {
            columns: vec![Vec::new(); self.columns.len()],
            entries: Vec::new(),
        };
        for (number, batch) in (0_u32..).zip(&stored.hot) {
            let table = stored.schema.name.as_str();
            let batch = stored.erased.staying(table, batch.clone())?;
            let batch = stored.retracted.staying(batch, index)?;
            let batch = stored.departed.staying(with_origin(batch)?, index)?;
            let has_types = self.add_arrays(&batch, &mut rows.columns);
            let oneids: &[i64] = numbers(&batch, ONEID)?.values();
            let seqs: &[i64] = numbers(&batch, SEQ)?.values();
            let shown = hidden.shows_each(seqs);
            let deletions = stored.hidden.deletions().contains_each(seqs);
            let expired = expired_rows(&stored.hidden, &batch)?;
            for (row, from) in numbers(&batch, FROM)?.iter().enumerate() {
                let seq = seqs[row];
                let exists = seq < end && from.is_none_or(|from| from <= index.0.cast_signed());
                if !(shown[row] && exists && self.is_compared(seq, from)) {
                    continue;
                }
                let is_special = self.has_moved_in(from) || deletions[row] || expired[row];
                rows.entries.push(RowEntry {
                    oneid: oneids[row],
                    seq,
                    batch: number,
                    row: row as u32,
                    is_comparable: has_types && !is_special,
                });
            }
        }
        rows.entries = sorted_entries(&rows.entries);
        Ok(rows)
    }

    /// Appends each compared column of `batch` to `columns`, and returns whether all that exist
    /// have the declared type. A column that is missing or has another type is added as nulls.
    fn add_arrays(&self, batch: &RecordBatch, columns: &mut [Vec<ArrayRef>]) -> bool {
        let mut has_types = true;
        for (column, arrays) in self.columns.iter().zip(columns) {
            let wanted = column_data_type(column.column_type);
            let found = batch.column_by_name(column.name.as_str());
            has_types &= found.is_none_or(|found| *found.data_type() == wanted);
            let found = found.filter(|found| *found.data_type() == wanted).cloned();
            arrays.push(found.unwrap_or_else(|| new_null_array(&wanted, batch.num_rows())));
        }
        has_types
    }
}

impl ComparedRows {
    /// Those of `people` (ascending) whose rows differ between `self` and `new`, in values or in
    /// order.
    fn differing_people(&self, new: &Self, people: &[i64]) -> Result<Vec<i64>, ArrowError> {
        let mut differing = Vec::new();
        let mut pairs = RowPairs::default();
        let mut old_rest = &self.entries[..];
        let mut new_rest = &new.entries[..];
        let place = |entry: &RowEntry| (entry.batch as usize, entry.row as usize);
        for &oneid in people {
            let before = split_off_person(&mut old_rest, oneid);
            let after = split_off_person(&mut new_rest, oneid);
            let are_comparable = before.iter().chain(after).all(|row| row.is_comparable);
            if before.len() != after.len() || !are_comparable {
                differing.push(oneid);
                continue;
            }
            pairs.oneids.extend(before.iter().map(|row| row.oneid));
            pairs.old.extend(before.iter().map(place));
            pairs.new.extend(after.iter().map(place));
        }
        for (old_arrays, new_arrays) in self.columns.iter().zip(&new.columns) {
            pairs.add_differing(old_arrays, new_arrays, &mut differing)?;
        }
        differing.sort_unstable();
        differing.dedup();
        Ok(differing)
    }
}

impl RowPairs {
    /// Adds the OneID of each pair whose values in one column differ.
    fn add_differing(
        &self,
        old: &[ArrayRef],
        new: &[ArrayRef],
        oneids: &mut Vec<i64>,
    ) -> Result<(), ArrowError> {
        let old: Vec<&dyn Array> = old.iter().map(|array| &**array).collect();
        let new: Vec<&dyn Array> = new.iter().map(|array| &**array).collect();
        for start in (0..self.oneids.len()).step_by(BATCH_ROWS) {
            let end = self.oneids.len().min(start + BATCH_ROWS);
            let before = interleave(&old, &self.old[start..end])?;
            let after = interleave(&new, &self.new[start..end])?;
            let differs = distinct(&before, &after)?;
            let rows = differs.values().set_indices();
            oneids.extend(rows.map(|row| self.oneids[start + row]));
        }
        Ok(())
    }
}

/// `entries` by person and then by `_seq`. They are first distributed among equal ranges of OneIDs,
/// which leaves only a few to sort in each.
fn sorted_entries(entries: &[RowEntry]) -> Vec<RowEntry> {
    let oneids = || entries.iter().map(|row| row.oneid);
    let first = oneids().min().unwrap_or(0);
    let span = oneids().max().unwrap_or(0).abs_diff(first);
    let width = span / entries.len().max(1) as u64 + 1;
    let shift = width.next_power_of_two().trailing_zeros();
    let range_of = |row: &RowEntry| (row.oneid.abs_diff(first) >> shift) as usize;
    let mut positions = vec![0_usize; (span >> shift) as usize + 1];
    for row in entries {
        positions[range_of(row)] += 1;
    }
    let mut total = 0;
    for position in &mut positions {
        let count = std::mem::replace(position, total);
        total += count;
    }
    let mut sorted = entries.to_vec();
    for row in entries {
        let position = &mut positions[range_of(row)];
        sorted[*position] = *row;
        *position += 1;
    }
    let mut start = 0;
    for end in positions {
        sorted[start..end].sort_unstable_by_key(|row| (row.oneid, row.seq));
        start = end;
    }
    sorted
}

/// Removes the leading entries of one person from `entries`, and returns them.
fn split_off_person<'a>(entries: &mut &'a [RowEntry], oneid: i64) -> &'a [RowEntry] {
    let all = *entries;
    let (own, rest) = all.split_at(all.iter().take_while(|row| row.oneid == oneid).count());
    *entries = rest;
    own
}

/// The columns of `table` that the steps read or rank by; all for a tag that has no plan yet, or
/// that reads it through a derived table.
/// `None`: a step was run under a definition that ranks rows differently.
fn compared_columns(steps: &[Step], table: &TableSchema) -> Option<Vec<Column>> {
    let mut columns = Vec::new();
    for step in steps {
        let known = Arc::clone(&step.tag.columns.lock());
        let mut definitions = Vec::new();
        for named in &step.tag.tables {
            let read = known.get(named.name.as_str());
            let read = read.filter(|_| named.derivation.is_none());
            definitions.extend(
                named
                    .stored_definitions()
                    .into_iter()
                    .map(|own| (own, read)),
            );
        }
        definitions.retain(|(own, _)| own.name == table.name);
        for (own, read) in definitions {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_are_sorted_however_people_are_spread() {
        let spreads: [fn(i64) -> i64; 4] = [|_| 7, |n| n / 3, |n| n % 40 * 977, |n| n.pow(5)];
        for spread in spreads {
            for count in [0, 1, 2, 1_000] {
                let entry = |row: u32| RowEntry {
                    oneid: spread(i64::from(row * 389 % 1_000)),
                    seq: i64::from(row * 7 % 1_000),
                    batch: 0,
                    row,
                    is_comparable: true,
                };
                let mut entries = Vec::from_iter((0..count).map(entry));
                let sorted = sorted_entries(&entries);
                entries.sort_by_key(|row| (row.oneid, row.seq));
                assert_eq!(sorted, entries);
            }
        }
    }
}
