//! Dead letters as the rows of a write: read again by the table as it is now.
//!
//! Owns how the original of a letter becomes a row; values are read as `cells` says, so by the same
//! rules as those of a file. A letter that is a row now moves to its table under the `_seq` that it
//! has: it arrived when it arrived, and is its load's.

use std::{borrow::Cow, collections::BTreeMap, sync::Arc};

use arrow::{
    array::{BooleanArray, RecordBatch, RecordBatchOptions},
    compute::filter_record_batch,
    datatypes::{Field, Schema},
    error::ArrowError,
};
use tagma_cells::{Cell, CellRules, ColumnBuilder, cells_for, column_data_type, key_column};
use tagma_core::{
    ErrorKind, Message, ShardId,
    catalog::ProducerId,
    id::RowSeq,
    message,
    schema::{ColumnType, TableSchema},
    time::Zone,
};

use super::{
    dead_row::DeadRow,
    single_rows::{SingleRows, wanted},
};
use crate::{Error, Result};

/// Replayed of one table and source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplayedLetters {
    /// The load or stream that they came of, where it is known.
    pub of: Option<ProducerId>,
    /// Its name.
    pub source: String,
    /// By number.
    pub letters: BTreeMap<RowSeq, StoredDeadLetter>,
}

/// A row that went to no table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredDeadLetter {
    /// The shard that keeps it.
    pub shard: ShardId,
    /// Its number in the source.
    pub source_row: u64,
    /// Why it went to no table.
    pub reason: String,
    /// The row: a JSON object.
    pub original: String,
}

impl ReplayedLetters {
    /// The letter of a row that is numbered so.
    pub(crate) fn get(&self, number: u64) -> Option<&StoredDeadLetter> {
        self.letters.get(&RowSeq(number.cast_signed()))
    }

    /// Bytes of the rows.
    pub(crate) fn bytes(&self) -> usize {
        let originals = self.letters.values();
        originals.map(|letter| letter.original.len()).sum()
    }

    /// The letters as columns of `table`; timestamps without offset are local to `zone`.
    ///
    /// # Errors
    /// Internal where the columns do not fit together.
    pub(super) fn read(&self, table: &TableSchema, zone: Zone) -> Result<SingleRows> {
        let wanted = wanted(table);
        let mut rows = Rows::new(table, &wanted, zone);
        let (mut is_good, mut numbers, mut dead) = (Vec::new(), Vec::new(), Vec::new());
        for (number, letter) in &self.letters {
            let number = number.0.cast_unsigned();
            let read = rows.push(&letter.original);
            is_good.push(read.is_ok());
            match read {
                Ok(()) => numbers.push(number),
                Err(reason) => dead.push(DeadRow {
                    source_row: number,
                    reason,
                    original: letter.original.clone(),
                }),
            }
        }
        let rows = rows.finish(is_good);
        Ok(SingleRows {
            rows: rows.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?,
            numbers,
            places: Vec::new(),
            dead,
        })
    }
}

/// Columns being filled.
struct Rows<'t> {
    columns: &'t [(&'t str, ColumnType)],
    builders: Vec<ColumnBuilder>,
    /// Per column: whether it can hold arrays and objects as JSON text.
    accepts_json: Vec<bool>,
}

impl<'t> Rows<'t> {
    fn new(table: &TableSchema, columns: &'t [(&'t str, ColumnType)], zone: Zone) -> Self {
        let builder = |(name, column_type): &(&str, ColumnType)| {
            ColumnBuilder::new(CellRules::of_table(table, name, *column_type, zone))
        };
        let accepts_json = |(name, column_type): &(&str, ColumnType)| {
            let mut identifiers = table.identifiers.iter();
            *column_type == ColumnType::Text
                && !identifiers.any(|(_, column)| column.as_str() == *name)
        };
        Self {
            columns,
            builders: columns.iter().map(builder).collect(),
            accepts_json: columns.iter().map(accepts_json).collect(),
        }
    }

    /// Appends a row; one of anything where it is none.
    fn push(&mut self, original: &str) -> Result<(), Message> {
        let values = self.values(original);
        let Ok(values) = values else {
            self.builders
                .iter_mut()
                .for_each(ColumnBuilder::append_null);
            return values.map(drop);
        };
        let mut outcome = Ok(());
        let columns = self.builders.iter_mut().zip(self.columns);
        for ((builder, (name, column_type)), value) in columns.zip(values) {
            // Nothing at all is a value of a text alone.
            let value = value.filter(|value| *column_type == ColumnType::Text || !value.is_empty());
            let appended = match value {
                Some(value) => builder.append(&value),
                None => {
                    builder.append_null();
                    Ok(())
                }
            };
            outcome = outcome.and(
                appended.map_err(|reason| tagma_cells::row_reasons::invalid_value(name, reason)),
            );
        }
        outcome
    }

    /// One value per column.
    fn values<'o>(&self, original: &'o str) -> Result<Vec<Option<Cow<'o, str>>>, Message> {
        let mut found = Vec::new();
        let place_of = |path: &str| {
            let name = key_column(path).map_or_else(|| path.to_owned(), String::from);
            let place = self.columns.iter().position(|(known, _)| *known == name);
            place.ok_or_else(|| {
                message!(
                    "row_unknown_column",
                    "the table has no column `{column}`",
                    column = name
                )
            })
        };
        cells_for(original, &mut |path| place_of(path).is_ok(), &mut found)
            .map_err(|why| tagma_cells::row_reasons::not_an_object(&why))?;
        found.retain(|(_, cell)| *cell != Cell::Null);
        let mut values = vec![None; self.columns.len()];
        for (path, cell) in found {
            let place = place_of(&path)?;
            if values[place].is_some() {
                let (name, _) = self.columns[place];
                return Err(message!(
                    "row_repeated_key",
                    "key `{path}` is a second value for column `{column}`",
                    path,
                    column = name
                ));
            }
            let value = cell.into_text(self.accepts_json[place]);
            values[place] = value.map_err(|reason| {
                message!(
                    "row_nested_value",
                    "key `{path}` {problem}",
                    path,
                    problem = reason
                )
            })?;
        }
        Ok(values)
    }

    fn finish(mut self, is_good: Vec<bool>) -> Result<RecordBatch, ArrowError> {
        let field = |(name, column_type): &(&str, ColumnType)| {
            Field::new(*name, column_data_type(*column_type), true)
        };
        let schema = Schema::new(self.columns.iter().map(field).collect::<Vec<_>>());
        let options = RecordBatchOptions::new().with_row_count(Some(is_good.len()));
        let arrays = self.builders.iter_mut().map(ColumnBuilder::finish);
        let arrays = arrays.collect();
        let rows = RecordBatch::try_new_with_options(Arc::new(schema), arrays, &options)?;
        filter_record_batch(&rows, &BooleanArray::from(is_good))
    }
}
