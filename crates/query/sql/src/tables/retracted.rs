//! `Retracted`: rows of loads that were undone, nobody's from some index on.
//!
//! Stored rows never change, and keep their `_seq` when they move: a few ranges of it say which
//! rows of all tables and people are meant. Owns the rule by which readers leave them out, before
//! rows of a person or key are combined.

use arrow::array::{BooleanArray, RecordBatch};
use arrow::compute::filter_record_batch;
use arrow::error::ArrowError;
use serde::{Deserialize, Serialize};
use tagma_core::LogIndex;
use tagma_core::catalog::ProducerId;
use tagma_core::journal::Retraction;

use crate::arrow_types::SEQ;
use crate::columns::numbers;

/// A load that was undone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetractedLoad {
    /// From this index on its rows are nobody's.
    pub at: LogIndex,
    /// Where they lie.
    pub retraction: Retraction,
}

/// Every load that was undone, oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Retracted(Vec<RetractedLoad>);

impl RetractedLoad {
    /// Whether a row is the load's.
    pub fn has(&self, seq: i64) -> bool {
        self.overlaps(seq, seq)
    }

    /// Whether rows from one `_seq` to another, both included, may be the load's.
    pub fn overlaps(&self, first: i64, last: i64) -> bool {
        let rows = &self.retraction.rows;
        let next = rows.partition_point(|(_, end)| *end <= first);
        rows.get(next).is_some_and(|(start, _)| *start <= last)
    }
}

impl Retracted {
    /// Whether no load was ever undone.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// A load is undone at `at`.
    pub fn retract(&mut self, at: LogIndex, retraction: Retraction) {
        self.0.push(RetractedLoad { at, retraction });
    }

    /// The loads that were undone after one index, up to another.
    #[must_use]
    pub fn between(&self, after: LogIndex, through: LogIndex) -> Self {
        let loads = self.0.iter();
        let loads = loads.filter(|undone| after < undone.at && undone.at <= through);
        Self(loads.cloned().collect())
    }

    /// Whether rows from one `_seq` to another, both included, may be of one of the loads.
    pub fn overlaps(&self, first: i64, last: i64) -> bool {
        self.0.iter().any(|undone| undone.overlaps(first, last))
    }

    /// Whether a load was undone after one index, up to another.
    pub fn has_between(&self, after: LogIndex, through: LogIndex) -> bool {
        self.0
            .iter()
            .any(|undone| after < undone.at && undone.at <= through)
    }

    /// The loads that are undone at `index`.
    pub(super) fn undone_at(&self, index: LogIndex) -> impl Iterator<Item = &RetractedLoad> {
        self.0.iter().filter(move |undone| undone.at <= index)
    }

    /// A load that was undone.
    pub fn load(&self, load: ProducerId) -> Option<&RetractedLoad> {
        self.0.iter().find(|undone| undone.retraction.load == load)
    }

    /// The rows of `batch` that are somebody's at `index`; it needs `_seq`, in any order.
    ///
    /// # Errors
    /// `SchemaError` where that column is missing.
    pub fn staying(&self, batch: RecordBatch, index: LogIndex) -> Result<RecordBatch, ArrowError> {
        let mut undone = self.undone_at(index).peekable();
        if undone.peek().is_none() {
            return Ok(batch);
        }
        let seqs = numbers(&batch, SEQ)?.values();
        let (Some(first), Some(last)) = (seqs.iter().min(), seqs.iter().max()) else {
            return Ok(batch);
        };
        let met: Vec<&RetractedLoad> = undone.filter(|one| one.overlaps(*first, *last)).collect();
        if met.is_empty() {
            return Ok(batch);
        }
        let is_gone = |seq: &i64| met.iter().any(|undone| undone.has(*seq));
        let stays: BooleanArray = seqs.iter().map(|seq| Some(!is_gone(seq))).collect();
        filter_record_batch(&batch, &stays)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{ArrayRef, Int64Array};

    use super::*;

    #[test]
    fn rows_of_an_undone_load_are_there_before_its_index_only() {
        let mut retracted = Retracted::default();
        for (at, load, rows) in [(9, 1, vec![(2, 4), (6, 7)]), (12, 2, vec![(4, 5)])] {
            let load = ProducerId(load);
            retracted.retract(LogIndex(at), Retraction { load, rows });
        }
        let seqs: ArrayRef = Arc::new(Int64Array::from_iter_values([7, 1, 4, 2, 3, 6]));
        let batch = RecordBatch::try_from_iter([(SEQ, seqs)]).expect("a batch");
        let left = |index| {
            let left = retracted.staying(batch.clone(), LogIndex(index));
            let left = left.expect("has its column");
            numbers(&left, SEQ).expect("a column").values().to_vec()
        };
        assert_eq!(left(8), [7, 1, 4, 2, 3, 6]);
        assert_eq!(left(9), [7, 1, 4]);
        assert_eq!(left(12), [7, 1]);
        let first = retracted.load(ProducerId(1)).expect("undone");
        assert!(first.overlaps(0, 2) && first.overlaps(5, 6) && first.overlaps(0, 9));
        assert!(!first.overlaps(0, 1) && !first.overlaps(4, 5) && !first.overlaps(7, 9));
        assert!(retracted.load(ProducerId(3)).is_none());
        let second = retracted.between(LogIndex(9), LogIndex(12));
        assert!(second.load(ProducerId(1)).is_none() && second.overlaps(4, 4));
        assert!(!second.overlaps(6, 6) && retracted.overlaps(6, 6));
    }
}
