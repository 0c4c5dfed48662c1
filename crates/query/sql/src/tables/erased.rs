//! `Erased`: the people and rows of a shard that no longer exist at any index (ADR 99).
//!
//! Owns the rule by which readers omit their rows until a purge has deleted them. Afterwards only
//! the shard's erased OneIDs remain, and scans need no filter.

use std::sync::Arc;

use arrow::array::{BooleanArray, RecordBatch};
use arrow::compute::filter_record_batch;
use arrow::error::ArrowError;
use serde::{Deserialize, Serialize};
use tagma_core::journal::{ErasedData, MERGES, is_about_people};
use tagma_core::row_changes::{RowSet, RowSetBuilder};
use tagma_core::schema::TableSchema;
use tagma_core::{LogIndex, OneId, ShardId};

use crate::arrow_types::{ONEID, SEQ};
use crate::columns::numbers;
use crate::run::{BlockReader, Error, RunMerger, RunMeta};

/// The column of [`MERGES`] with the person who was merged away.
const LOSER: &str = "loser";

/// What erasures have removed from a shard.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erased {
    /// Every erased OneID of the shard.
    people: RowSet,
    /// The erasures whose rows may still be stored, oldest first.
    unpurged: Vec<(LogIndex, ErasedData)>,
    /// The union of `unpurged`.
    hidden: ErasedData,
    last: LogIndex,
}

impl Erased {
    /// Whether nothing was ever erased.
    pub fn is_empty(&self) -> bool {
        self.last == LogIndex::ZERO
    }

    /// The index of the last erasure, or 0.
    pub fn last(&self) -> LogIndex {
        self.last
    }

    /// Every erased OneID of the shard, purged or not.
    pub fn people(&self) -> &RowSet {
        &self.people
    }

    /// Whether a person of the shard is erased.
    pub fn contains(&self, person: OneId) -> bool {
        self.people.contains(person.get())
    }

    /// The people and rows that are erased, and may still be stored.
    pub fn unpurged(&self) -> &ErasedData {
        &self.hidden
    }

    /// Whether readers must omit rows.
    pub fn hides_rows(&self) -> bool {
        !self.hidden.people.is_empty() || !self.hidden.rows.is_empty()
    }

    /// Records the erasure at `index`, and returns its people in `shard`, ascending.
    pub fn add(&mut self, shard: ShardId, index: LogIndex, data: ErasedData) -> Vec<OneId> {
        let people = data.people.iter().filter_map(OneId::from_i64);
        let own: Vec<OneId> = people.filter(|person| person.shard() == shard).collect();
        let mut set = RowSetBuilder::default();
        own.iter().for_each(|person| set.insert(person.get()));
        self.people.add(&set.finish());
        self.hidden.people.add(&data.people);
        self.hidden.rows.add(&data.rows);
        self.unpurged.push((index, data));
        self.last = index;
        own
    }

    /// The same erasures for a shard that has had no people.
    #[must_use]
    pub fn without_own_people(&self) -> Self {
        Self {
            people: RowSet::default(),
            ..self.clone()
        }
    }

    /// The part that a purge deletes: the people erased up to one index, and the single rows erased
    /// up to another.
    #[must_use]
    pub fn through(&self, people: LogIndex, rows: LogIndex) -> Self {
        let mut hidden = ErasedData::default();
        for (index, data) in &self.unpurged {
            if *index <= people {
                hidden.people.add(&data.people);
            }
            if *index <= rows {
                hidden.rows.add(&data.rows);
            }
        }
        Self {
            hidden,
            ..Self::default()
        }
    }

    /// Records that no row of the erasures up to `through` is stored any longer.
    pub fn mark_purged(&mut self, through: LogIndex) {
        self.unpurged.retain(|(index, _)| *index > through);
        self.hidden = self.through(self.last, self.last).hidden;
    }

    /// For each row of a batch of `table`, whether it is erased. The batch needs `oneid`, and
    /// `_seq` if single rows are erased.
    ///
    /// # Errors
    /// `SchemaError` if a column is missing.
    pub fn hides_each(&self, table: &str, batch: &RecordBatch) -> Result<Vec<bool>, ArrowError> {
        let ErasedData { people, rows } = &self.hidden;
        let mut hidden = people.contains_each(numbers(batch, ONEID)?.values());
        let more = if table == MERGES && batch.column_by_name(LOSER).is_some() {
            people.contains_each(numbers(batch, LOSER)?.values())
        } else if !rows.is_empty() && !is_about_people(table) {
            rows.contains_each(numbers(batch, SEQ)?.values())
        } else {
            return Ok(hidden);
        };
        for (is_hidden, is_listed) in hidden.iter_mut().zip(more) {
            *is_hidden |= is_listed;
        }
        Ok(hidden)
    }

    /// The rows of a batch of `table` that are not erased.
    ///
    /// # Errors
    /// As [`Erased::hides_each`].
    pub fn staying(&self, table: &str, batch: RecordBatch) -> Result<RecordBatch, ArrowError> {
        if !self.hides_rows() {
            return Ok(batch);
        }
        without(self.hides_each(table, &batch)?, batch)
    }

    /// The rows of an arriving batch that do not belong to an erased person. A purge would miss
    /// the others, so they are never stored.
    ///
    /// # Errors
    /// `SchemaError` if `oneid` is missing.
    pub fn arriving(&self, batch: RecordBatch) -> Result<RecordBatch, ArrowError> {
        let oneids = numbers(&batch, ONEID)?.values();
        without(self.people.contains_each(oneids), batch)
    }
}

fn without(omitted: Vec<bool>, batch: RecordBatch) -> Result<RecordBatch, ArrowError> {
    if !omitted.contains(&true) {
        return Ok(batch);
    }
    let kept = Vec::from_iter(omitted.into_iter().map(|is_omitted| !is_omitted));
    filter_record_batch(&batch, &BooleanArray::from(kept))
}

/// Whether `stays` drops a row of `run`. It receives only the columns that identify and order rows,
/// and those of [`MERGES`].
///
/// # Errors
/// As [`RunMerger::open`], and those of `stays`.
#[tagma_macros::boxed]
pub async fn drops_any_row(
    table: &TableSchema,
    run: &Arc<RunMeta>,
    reader: &BlockReader,
    stays: &(dyn Fn(RecordBatch) -> Result<RecordBatch, ArrowError> + Send + Sync),
) -> Result<bool, Error> {
    let mut narrow = table.clone();
    narrow.event = None;
    if table.name.as_str() != MERGES {
        let structural = Vec::from_iter(narrow.structural_columns().cloned());
        narrow.columns.retain(|c| structural.contains(&c.name));
    }
    let mut rows = RunMerger::open(&narrow, std::slice::from_ref(run), reader, usize::MAX).await?;
    while let Some(batch) = rows.next_batch().await? {
        let count = batch.num_rows();
        if stays(batch)?.num_rows() < count {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use arrow::array::{ArrayRef, Int64Array};
    use tagma_core::catalog::codec;
    use tagma_core::journal::IDENTITIES;

    use super::*;

    #[test]
    fn rows_are_hidden_until_their_erasure_is_purged_and_never_arrive_again() {
        let shard = |number| ShardId::new(number).expect("a shard");
        let [a, b, c] = [1, 2, 3].map(|ordinal| OneId::new(shard(1), ordinal));
        let elsewhere = OneId::new(shard(2), 1);
        let column = |values: [i64; 4]| Arc::new(Int64Array::from(values.to_vec())) as ArrayRef;
        let batch = RecordBatch::try_from_iter([
            (ONEID, column([a.get(), b.get(), c.get(), c.get()])),
            (SEQ, column([10, 11, 12, 13])),
            (LOSER, column([0, 0, 0, elsewhere.get()])),
        ]);
        let batch = batch.expect("a batch");
        let seqs = |rows: Result<RecordBatch, ArrowError>| {
            let rows = rows.expect("has its columns");
            numbers(&rows, SEQ).expect("a column").values().to_vec()
        };
        let left = |erased: &Erased, table| seqs(erased.staying(table, batch.clone()));
        let data = |people: &[i64], rows: &[i64]| ErasedData {
            people: RowSet::of(people),
            rows: RowSet::of(rows),
        };
        let mut erased = Erased::default();
        let first = data(&[a.get(), elsewhere.get()], &[]);
        assert_eq!(erased.add(shard(1), LogIndex(5), first), [a]);
        erased.add(shard(1), LogIndex(8), data(&[b.get()], &[12]));
        let mut erased: Erased = codec::decode(&codec::encode(&erased), "erased").expect("valid");
        assert_eq!(left(&erased, "orders"), [13]);
        assert_eq!(left(&erased, IDENTITIES), [12, 13]);
        assert_eq!(left(&erased, MERGES), [12]);
        let due = erased.through(LogIndex(5), LogIndex(8));
        assert_eq!(left(&due, "orders"), [11, 13]);
        erased.mark_purged(LogIndex(5));
        assert_eq!(left(&erased, "orders"), [10, 13]);
        erased.mark_purged(LogIndex(8));
        assert!(!erased.hides_rows() && !erased.is_empty());
        assert!(erased.contains(a) && !erased.contains(c) && !erased.contains(elsewhere));
        assert_eq!(seqs(erased.arriving(batch.clone())), [12, 13]);
    }
}
