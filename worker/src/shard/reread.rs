//! `Reread`: which dead letters were replayed, and at which index.
//!
//! Stored dead letters never change. A replay turns one into a row of its table, or stores a new
//! version with another reason under the same `_seq`. Readers must then omit the earlier version,
//! which this module filters out.

use arrow::array::{Array, BooleanArray, RecordBatch};
use arrow::compute::filter_record_batch;
use arrow::error::ArrowError;
use serde::{Deserialize, Serialize};
use tagma_core::LogIndex;
use tagma_core::id::RowSeq;
use tagma_core::schema::HIDDEN_COLUMNS;
use tagma_sql::columns::numbers;

/// The dead letters that one entry replayed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Letters {
    /// The entry's index, from which their earlier versions are hidden.
    at: LogIndex,
    /// Half-open ranges of `_seq`, ascending and disjoint; never empty.
    rows: Vec<(i64, i64)>,
}

/// The replayed dead letters of a shard, by entry, oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Reread(Vec<Letters>);

impl Letters {
    fn has(&self, seq: i64) -> bool {
        let next = self.rows.partition_point(|(_, end)| *end <= seq);
        self.rows.get(next).is_some_and(|(start, _)| *start <= seq)
    }

    /// Whether any `_seq` in `first..=last` may be among these dead letters.
    fn overlaps(&self, first: i64, last: i64) -> bool {
        let start = self.rows.first().map_or(i64::MAX, |(start, _)| *start);
        let end = self.rows.last().map_or(i64::MIN, |(_, end)| *end);
        start <= last && first < end
    }
}

impl Reread {
    /// Whether no replay is recorded.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Records that the entry at `at` replayed these ranges of `_seq`.
    pub fn add(&mut self, at: LogIndex, rows: Vec<(i64, i64)>) {
        if !rows.is_empty() {
            self.0.push(Letters { at, rows });
        }
    }

    /// Drops the ranges that are entirely below `end`, because those dead letters were removed.
    pub fn forget(&mut self, end: i64) {
        self.0.retain_mut(|letters| {
            letters.rows.retain(|(_, last)| *last > end);
            !letters.rows.is_empty()
        });
    }

    /// The dead letters of `batch` that are visible at `index`.
    ///
    /// # Errors
    /// `SchemaError` if `_seq` or `_from` is missing.
    pub fn staying(&self, batch: RecordBatch, index: LogIndex) -> Result<RecordBatch, ArrowError> {
        self.select(batch, index, index)
    }

    /// The dead letters of `batch` that are visible at `index` or at a later one.
    ///
    /// # Errors
    /// As [`Reread::staying`].
    pub fn needed_from(
        &self,
        batch: RecordBatch,
        index: LogIndex,
    ) -> Result<RecordBatch, ArrowError> {
        self.select(batch, index, LogIndex(u64::MAX))
    }

    /// The versions of dead letters in `batch` that were written up to `last_arrival`, and not
    /// replayed up to `index`.
    fn select(
        &self,
        batch: RecordBatch,
        index: LogIndex,
        last_arrival: LogIndex,
    ) -> Result<RecordBatch, ArrowError> {
        let [_, seq, from, ..] = HIDDEN_COLUMNS;
        let (seqs, froms) = (numbers(&batch, seq)?, numbers(&batch, from)?);
        let bounds = seqs.values().iter().min().zip(seqs.values().iter().max());
        let Some((first, last)) = bounds else {
            return Ok(batch);
        };
        let met = |letters: &&Letters| letters.at <= index && letters.overlaps(*first, *last);
        let met: Vec<&Letters> = self.0.iter().filter(met).collect();
        let is_there = (0..batch.num_rows()).map(|row| {
            let seq = seqs.value(row);
            let since = match froms.is_valid(row) {
                true => LogIndex(froms.value(row).cast_unsigned()),
                false => RowSeq(seq).index(),
            };
            let is_other = |letters: &&Letters| since < letters.at && letters.has(seq);
            Some(since <= last_arrival && !met.iter().any(is_other))
        });
        let is_there: BooleanArray = is_there.collect();
        filter_record_batch(&batch, &is_there)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{ArrayRef, Int64Array};

    use super::*;

    #[test]
    fn a_letter_is_what_its_last_reading_says() {
        let seq = |index: u64, row: u32| RowSeq::new(LogIndex(index), row).expect("in range").0;
        let [_, seq_name, from_name, ..] = HIDDEN_COLUMNS;
        let seqs = [seq(5, 0), seq(5, 1), seq(5, 2), seq(5, 1)];
        let froms = [None, None, None, Some(9)];
        let columns: [(&str, ArrayRef); 2] = [
            (seq_name, Arc::new(Int64Array::from(seqs.to_vec()))),
            (from_name, Arc::new(Int64Array::from(froms.to_vec()))),
        ];
        let batch = RecordBatch::try_from_iter_with_nullable(
            columns.map(|(name, column)| (name, column, true)),
        );
        let batch = batch.expect("a batch");
        let mut reread = Reread::default();
        // Two are replayed at 9. The second is rejected for another reason, and becomes a row at
        // 12.
        reread.add(LogIndex(9), vec![(seq(5, 0), seq(5, 2))]);
        reread.add(LogIndex(12), vec![(seq(5, 1), seq(5, 2))]);
        let left_at = |reread: &Reread, index| {
            let left = reread
                .staying(batch.clone(), LogIndex(index))
                .expect("has its columns");
            let rows = numbers(&left, seq_name).expect("a column").values().iter();
            rows.map(|seq| RowSeq(*seq).row()).collect::<Vec<_>>()
        };
        let expected: [(u64, &[u32]); 5] = [
            (4, &[]),
            (8, &[0, 1, 2]),
            (9, &[2, 1]),
            (11, &[2, 1]),
            (12, &[2]),
        ];
        for (index, rows) in expected {
            assert_eq!(left_at(&reread, index), rows, "at {index}");
        }
        reread.forget(seq(5, 1));
        assert_eq!(left_at(&reread, 12), [2], "some of them are still stored");
        reread.forget(seq(5, 2));
        assert!(reread.is_empty());
    }
}
