//! The people whose rows differ between two indexes, apart from rows that moved away.

use std::ops::Range;

use arrow::array::{Array, RecordBatch};
use arrow::datatypes::Schema;
use tagma_blocks::Column;
use tagma_core::LogIndex;
use tagma_core::id::{Owners, RowSeq};
use tagma_core::row_changes::{IndexedRows, RowSet};

use super::cache::{RowCache, SectionReader, integers};
use crate::arrow_types::{FROM, ONEID, SEQ, column_data_type};
use crate::columns::numbers;
use crate::tables::{Error, Retracted, TableAt};

/// The maximum number of outranked rows whose people are searched. It counts those of all shards.
const RERANKED_MAX: usize = 1 << 24;

/// The bits of the filter before the search among outranked rows.
const FILTER_BITS: usize = 1 << 16;

/// The rows of a table that arrived, moved in, were undone or changed rank between two indexes.
#[derive(Debug)]
pub struct ChangedRows {
    /// Values of `_seq`.
    arrived: Range<i64>,
    /// Values of `_from`.
    moved: Range<i64>,
    undone: Retracted,
    reranked: IndexedRows,
    /// By [`filter_bit`], whether a row may be in `reranked`; empty if that is.
    filter: Vec<u64>,
}

/// The owners of some changed rows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChangedPeople {
    /// Ascending; 0 for a row without an owner.
    pub oneids: Vec<i64>,
    /// No changed row has an earlier declared time. It is `i64::MIN` if one has none.
    pub first_time: i64,
}

impl Default for ChangedPeople {
    fn default() -> Self {
        Self {
            oneids: Vec::new(),
            first_time: i64::MAX,
        }
    }
}

impl ChangedPeople {
    /// Adds the changes of `others`.
    pub(crate) fn extend(&mut self, others: &[i64], first_time: i64) {
        self.oneids.extend_from_slice(others);
        self.oneids.sort();
        self.oneids.dedup();
        self.first_time = self.first_time.min(first_time);
    }

    /// Adds one row, unless it belongs to other `owners`. The people may no longer ascend.
    fn add_row(&mut self, owners: Owners, oneid: i64, time: Option<i64>) {
        if !owners.includes(oneid) {
            return;
        }
        self.first_time = self.first_time.min(time.unwrap_or(i64::MIN));
        if self.oneids.last() != Some(&oneid) {
            self.oneids.push(oneid);
        }
    }
}

impl ChangedRows {
    /// The changes after one index, which is not below the floor, and up to another. `None`: a dump
    /// has replaced the table, or too many rows changed rank.
    pub fn between(at: &TableAt, after: LogIndex, through: LogIndex) -> Option<Self> {
        let reranked = at.hidden.reranked(after, through);
        let is_replaced = at.hidden.replaced_before(after) != at.hidden.replaced_before(through);
        if is_replaced || reranked.iter().nth(RERANKED_MAX).is_some() {
            return None;
        }
        Some(Self {
            arrived: RowSeq::end_of(after).0..RowSeq::end_of(through).0,
            moved: after.0.cast_signed() + 1..through.0.cast_signed() + 1,
            undone: at.retracted.between(after, through),
            filter: filter_of(&reranked),
            reranked: IndexedRows::new(reranked),
        })
    }

    /// Only those that changed rank and have a `_seq` below `end`.
    #[must_use]
    pub fn reranked_before(&self, end: i64) -> Self {
        let older = Vec::from_iter(self.reranked.rows().iter().take_while(|seq| *seq < end));
        let reranked = RowSet::of(&older);
        Self {
            arrived: 0..0,
            moved: 0..0,
            undone: Retracted::default(),
            filter: filter_of(&reranked),
            reranked: IndexedRows::new(reranked),
        }
    }

    /// Whether some of them may have been there at the first index.
    pub fn has_earlier_rows(&self) -> bool {
        !self.undone.is_empty() || !self.reranked.rows().is_empty()
    }

    /// Whether one of them may be among rows with these inclusive bounds of `_seq` and `_from`.
    fn may_be_among(&self, (first, last): (i64, i64), from: Option<(i64, i64)>) -> bool {
        let meets = |range: &Range<i64>, (min, max)| min < range.end && range.start <= max;
        meets(&self.arrived, (first, last))
            || from.is_some_and(|from| meets(&self.moved, from))
            || self.undone.overlaps(first, last)
            || self.reranked.rows().overlaps(first, last)
    }

    /// Calls `add` with the position of each of them among `rows` rows with these columns.
    fn find_rows(
        &self,
        rows: usize,
        seq_at: impl Fn(usize) -> i64,
        from_at: impl Fn(usize) -> Option<i64>,
        mut add: impl FnMut(usize),
    ) {
        // Those that pass the filter are searched together.
        let mut candidates = Vec::new();
        let mut seqs = Vec::new();
        for row in 0..rows {
            let seq = seq_at(row);
            let bit = filter_bit(seq);
            let word = self.filter.get(bit / 64).copied().unwrap_or(0);
            if self.arrived.contains(&seq)
                || from_at(row).is_some_and(|from| self.moved.contains(&from))
                || self.undone.overlaps(seq, seq)
            {
                add(row);
            } else if word >> (bit % 64) & 1 == 1 {
                candidates.push(row);
                seqs.push(seq);
            }
        }
        if seqs.is_empty() {
            return;
        }
        let found = self.reranked.contains_each(&seqs);
        for (row, is_reranked) in candidates.into_iter().zip(found) {
            if is_reranked {
                add(row);
            }
        }
    }

    fn add_hot(
        &self,
        at: &TableAt,
        batch: &RecordBatch,
        found: &mut ChangedPeople,
    ) -> Result<(), Error> {
        let (people, seqs) = (numbers(batch, ONEID)?, numbers(batch, SEQ)?);
        let froms = numbers(batch, FROM)?;
        let times = time_position(at, batch.schema_ref());
        let times = times.map(|own| Column::from_arrow(batch.column(own)));
        let times = times.transpose()?;
        let time_at = |row: usize| integer_at(times.as_ref()?, row);
        self.find_rows(
            batch.num_rows(),
            |row| seqs.value(row),
            |row| froms.is_valid(row).then(|| froms.value(row)),
            |row| found.add_row(at.owners, people.value(row), time_at(row)),
        );
        Ok(())
    }

    async fn add_section(
        &self,
        at: &TableAt,
        section: &SectionReader<'_>,
        has_moved_rows: bool,
        found: &mut ChangedPeople,
    ) -> Result<(), Error> {
        let names = &[ONEID, SEQ, FROM][..2 + usize::from(has_moved_rows)];
        let fields = names.iter().map(|name| section.schema().index_of(name));
        let mut fields = fields.collect::<Result<Vec<usize>, _>>()?;
        fields.extend(time_position(at, section.schema()));
        let blocks = section.blocks();
        let all = Vec::from_iter(0..blocks.len());
        let groups = Vec::from_iter(all.chunk_by(|a, b| blocks[*a].group == blocks[*b].group));
        for group in groups {
            for columns in section.read(group, &fields).await? {
                let people = integers(&columns[0])?;
                let seqs = integers(&columns[1])?;
                let froms = columns.get(2).filter(|_| has_moved_rows);
                let times = columns.get(names.len());
                let moved = froms.and_then(|froms| Some(froms.numbers()?.bounds()));
                if !self.may_be_among(seqs.bounds(), moved) {
                    continue;
                }
                let time_at = |row: usize| integer_at(times?, row);
                self.find_rows(
                    people.rows(),
                    |row| seqs.value(row),
                    |row| integer_at(froms?, row),
                    |row| found.add_row(at.owners, people.value(row), time_at(row)),
                );
            }
            tokio::task::yield_now().await;
        }
        Ok(())
    }
}

/// The value of a column of integers, dates or instants.
#[inline]
fn integer_at(column: &Column, row: usize) -> Option<i64> {
    let is_valid = column.nulls.as_ref().is_none_or(|all| all.is_valid(row));
    Some(column.numbers().filter(|_| is_valid)?.value(row))
}

/// The position of the table's time among `stored` columns, if it had its present type there.
fn time_position(at: &TableAt, stored: &Schema) -> Option<usize> {
    let (position, field) = stored.column_with_name(at.schema.time.as_ref()?.as_str())?;
    (*field.data_type() == column_data_type(at.schema.time_type()?)).then_some(position)
}

fn filter_of(rows: &RowSet) -> Vec<u64> {
    let bits = if rows.is_empty() { 0 } else { FILTER_BITS };
    let mut filter = vec![0_u64; bits / 64];
    for bit in rows.iter().map(filter_bit) {
        filter[bit / 64] |= 1 << (bit % 64);
    }
    filter
}

#[inline]
fn filter_bit(seq: i64) -> usize {
    (seq.cast_unsigned().wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 40) as usize % FILTER_BITS
}

impl RowCache {
    /// The owners of the `changed` rows among the runs and hot rows of `at`. Other owners than
    /// those of `at` are omitted. `None`: there are more than `limit`.
    ///
    /// # Errors
    /// A run cannot be read.
    #[tagma_macros::boxed]
    pub async fn people_of(
        &self,
        at: &TableAt,
        changed: &ChangedRows,
        limit: usize,
    ) -> Result<Option<ChangedPeople>, Error> {
        let mut found = ChangedPeople::default();
        let exceeds_limit = |found: &mut ChangedPeople| {
            found.oneids.sort_unstable();
            found.oneids.dedup();
            found.oneids.len() > limit
        };
        for batch in &at.hot {
            changed.add_hot(at, batch, &mut found)?;
            if found.oneids.len() / 2 > limit && exceeds_limit(&mut found) {
                return Ok(None);
            }
        }
        for run in &at.runs {
            for (number, meta) in run.sections.iter().enumerate() {
                let moved = meta.from.map(|from| (from.min, from.max));
                if !changed.may_be_among((meta.seq.min, meta.seq.max), moved) {
                    continue;
                }
                let section = self.open(run, number).await?;
                changed
                    .add_section(at, &section, moved.is_some(), &mut found)
                    .await?;
                if found.oneids.len() > limit && exceeds_limit(&mut found) {
                    return Ok(None);
                }
            }
        }
        Ok((!exceeds_limit(&mut found)).then_some(found))
    }
}
