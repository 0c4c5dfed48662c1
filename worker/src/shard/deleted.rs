//! `DeletedTables`: which tables a shard has deleted, and when.
//!
//! Owns the rules that keep a deleted table's rows apart from those of a later table with its name.

use std::collections::BTreeMap;

use arrow::array::{BooleanArray, RecordBatch};
use arrow::compute::filter_record_batch;
use arrow::error::ArrowError;
use serde::{Deserialize, Serialize};
use tagma_core::LogIndex;
use tagma_core::id::RowSeq;
use tagma_core::journal::DeletionStep;
use tagma_core::schema::{HIDDEN_COLUMNS, Name};
use tagma_sql::columns::{numbers, texts};

/// The indexes of the last deletion steps for one name; 0 if there was none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Steps {
    hidden: LogIndex,
    dropped: LogIndex,
}

/// The deleted tables of a shard, by name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct DeletedTables(BTreeMap<Name, Steps>);

impl DeletedTables {
    /// Whether no table was ever deleted.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Records a step of the entry at `index`.
    pub fn record(&mut self, index: LogIndex, step: DeletionStep) {
        match step {
            DeletionStep::Hide(table) => self.0.entry(table).or_default().hidden = index,
            DeletionStep::Drop(table) => self.0.entry(table).or_default().dropped = index,
        }
    }

    /// The index at which a table with this name was last deleted, or 0. Rows that arrived earlier
    /// no longer count.
    pub fn hidden_at(&self, table: &str) -> LogIndex {
        self.0.get(table).map(|at| at.hidden).unwrap_or_default()
    }

    /// The index at which the rows under this name were last removed, or 0. This is the generation
    /// of the table that has the name now. Runs that were flushed earlier are not that table's.
    pub fn dropped_at(&self, table: &str) -> LogIndex {
        self.0.get(table).map(|at| at.dropped).unwrap_or_default()
    }

    /// Whether a table was deleted after one index, up to another.
    pub fn has_between(&self, after: LogIndex, through: LogIndex) -> bool {
        let mut steps = self.0.values();
        steps.any(|at| after < at.hidden && at.hidden <= through)
    }

    /// The dead letters of `batch` that do not belong to a deleted table.
    ///
    /// # Errors
    /// `SchemaError` if `_seq` or `table_name` is missing.
    pub fn staying_letters(&self, batch: RecordBatch) -> Result<RecordBatch, ArrowError> {
        if self.is_empty() {
            return Ok(batch);
        }
        let [_, seq, ..] = HIDDEN_COLUMNS;
        let (seqs, tables) = (numbers(&batch, seq)?, texts(&batch, "table_name")?);
        let stays = |row| RowSeq(seqs.value(row)).index() > self.hidden_at(tables.value(row));
        let stays: BooleanArray = (0..batch.num_rows()).map(|row| Some(stays(row))).collect();
        filter_record_batch(&batch, &stays)
    }
}
