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

/// The deletion history of one table name. An index is 0 if that step never happened.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Steps {
    hidden: LogIndex,
    dropped: LogIndex,
    /// The moves of tables away from this name, to the trash or back, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    moves: Vec<TableMove>,
    /// The generation of the table with this name after the last move; `None` if there was no move,
    /// or a table was dropped since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    generation: Option<LogIndex>,
    /// Whether the table that has this name was moved to it after the index `hidden`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    has_moved_in: bool,
}

/// A move of a table to the trash, or back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct TableMove {
    at: LogIndex,
    to: Name,
    /// The index of the last drop of a table with the old name before the move.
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

    /// Records the step in a table's deletion that the entry at `index` performs.
    pub fn record(&mut self, index: LogIndex, step: DeletionStep) {
        match step {
            DeletionStep::Hide(table) => {
                let steps = self.0.entry(table).or_default();
                steps.hidden = index;
                steps.has_moved_in = false;
            }
            DeletionStep::Drop(table) => {
                let steps = self.0.entry(table).or_default();
                steps.dropped = index;
                steps.generation = None;
            }
            DeletionStep::Move {
                from,
                to,
                generation,
            } => {
                let target = self.0.entry(to.clone()).or_default();
                target.generation = Some(generation);
                target.has_moved_in = true;
                let steps = self.0.entry(from).or_default();
                steps.hidden = index;
                steps.has_moved_in = false;
                steps.generation = Some(index);
                steps.moves.push(TableMove {
                    at: index,
                    to,
                    dropped: steps.dropped,
                });
            }
        }
    }

    /// The index at which a table with this name was last deleted, or 0. Rows that arrived earlier
    /// no longer count.
    pub fn hidden_at(&self, table: &str) -> LogIndex {
        self.0.get(table).map(|at| at.hidden).unwrap_or_default()
    }

    /// As [`DeletedTables::hidden_at`], but 0 for a restored table, whose earlier rows count again.
    pub fn rows_hidden_at(&self, table: &str) -> LogIndex {
        let steps = self.0.get(table).filter(|steps| !steps.has_moved_in);
        steps.map(|steps| steps.hidden).unwrap_or_default()
    }

    /// The generation of the table that has this name now, which distinguishes it from earlier
    /// tables with that name.
    pub fn generation(&self, table: &str) -> LogIndex {
        let steps = self.0.get(table);
        steps.map_or(LogIndex::ZERO, |at| at.generation.unwrap_or(at.dropped))
    }

    /// The current name of the table that was named `table` at `index`; `None` if it was dropped.
    pub fn current_name<'a>(&'a self, table: &'a str, index: LogIndex) -> Option<&'a str> {
        let Some(steps) = self.0.get(table) else {
            return Some(table);
        };
        match steps.moves.iter().find(|one| one.at > index) {
            Some(next) if next.dropped <= index => self.current_name(next.to.as_str(), next.at),
            Some(_) => None,
            None => (steps.dropped <= index).then_some(table),
        }
    }

    /// As [`DeletedTables::current_name`], as a [`Name`].
    pub fn renamed(&self, table: &Name, index: LogIndex) -> Option<Name> {
        Name::new(self.current_name(table.as_str(), index)?).ok()
    }

    /// The table in which to store rows that arrive for `table`. A merge may have read them before
    /// the table was moved to the trash or back, which renames it.
    pub fn destination(&self, table: Name, rows: &[RecordBatch]) -> Name {
        let [_, seq, ..] = HIDDEN_COLUMNS;
        let first = rows.iter().find_map(|batch| {
            let seqs = numbers(batch, seq).ok()?;
            seqs.values().first().copied()
        });
        let has_moves = self.0.get(&table).is_some_and(|at| !at.moves.is_empty());
        let first = first.filter(|_| has_moves);
        let moved = first.and_then(|seq| self.renamed(&table, RowSeq(seq).index()));
        moved.unwrap_or(table)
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::name;

    #[test]
    fn runs_follow_their_table_to_the_trash_and_back_past_a_successor() {
        let moved = |from: &str, to: &str| DeletionStep::Move {
            from: name(from),
            to: name(to),
            generation: LogIndex::ZERO,
        };
        let mut deleted = DeletedTables::default();
        deleted.record(LogIndex(10), moved("orders", "first"));
        assert_eq!(deleted.current_name("orders", LogIndex(5)), Some("first"));
        assert_eq!(deleted.generation("orders"), LogIndex(10));
        deleted.record(LogIndex(20), DeletionStep::Hide(name("orders")));
        deleted.record(LogIndex(30), DeletionStep::Drop(name("orders")));
        deleted.record(LogIndex(40), moved("first", "orders"));
        assert_eq!(deleted.generation("orders"), LogIndex::ZERO);
        assert_eq!(deleted.rows_hidden_at("orders"), LogIndex::ZERO);
        deleted.record(LogIndex(50), moved("orders", "second"));
        for (table, index, current) in [
            ("orders", 5, Some("second")),
            ("first", 15, Some("second")),
            ("orders", 15, None),
            ("orders", 45, Some("second")),
            ("orders", 50, Some("orders")),
        ] {
            assert_eq!(deleted.current_name(table, LogIndex(index)), current);
        }
    }
}
