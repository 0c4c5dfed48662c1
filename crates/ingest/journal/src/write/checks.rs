//! Rows that cannot be stored: values out of range, keys with a gap.
//!
//! Must not look at identifiers: what they are worth is the business of their types.

use arrow::{
    array::{Array, ArrayRef, AsArray, RecordBatch},
    datatypes::{DataType, Float64Type, TimestampMicrosecondType},
};
use tagma_cells::row_reasons::invalid_value;
use tagma_core::{
    Message, message,
    quality::Reason,
    schema::{Name, NextFile, TableSchema},
};

use super::cleared::Cleared;

/// Microseconds of 0001-01-01 and of the end of 9999.
const TIMESTAMP_RANGE: std::ops::RangeInclusive<i64> =
    -62_135_596_800_000_000..=253_402_300_799_999_999;

/// What makes rows unfit, whoever they are of.
pub(super) struct Checks<'a> {
    columns: &'a RecordBatch,
    /// The columns of the key of rows with one.
    key: Vec<(&'a Name, &'a ArrayRef)>,
    cleared: Option<Cleared<'a>>,
    /// The required columns that have nulls.
    required: Vec<(&'a Name, &'a ArrayRef)>,
    /// Whether every row is fit, found column by column: hardly ever are rows to be asked.
    all_fit: bool,
}

impl<'a> Checks<'a> {
    /// Those of stored columns of `table`.
    pub(crate) fn of(table: &'a TableSchema, columns: &'a RecordBatch) -> Self {
        let column = |name: &'a Name| Some((name, columns.column_by_name(name.as_str())?));
        let key = Vec::from_iter(table.key.iter().filter_map(column));
        let is_whole = key.iter().all(|(_, column)| column.null_count() == 0);
        let cleared = Cleared::of(table, columns);
        let is_fit = is_whole && cleared.as_ref().is_none_or(Cleared::is_fit);
        let is_range = matches!(table.next_file, Some(NextFile::Range { .. }));
        // No corrected file would ever replace a row without a time.
        let time = table
            .time
            .iter()
            .filter(|_| is_range && table.parent.is_none());
        let required = time.chain(&table.required).filter_map(column);
        Self {
            required: Vec::from_iter(required.filter(|(_, values)| values.null_count() > 0)),
            all_fit: is_fit && columns.columns().iter().all(has_only_good_values),
            columns,
            key,
            cleared,
        }
    }

    /// Why the row cannot be stored, if so.
    pub(super) fn unfit(&self, row: usize) -> Option<(Reason, Message)> {
        if self.all_fit {
            return None;
        }
        let bad = bad_value(self.columns, row).map(|reason| (Reason::Value, reason));
        let bad = bad.or_else(|| Some((Reason::NoKey, self.missing(row)?)));
        bad.or_else(|| Some((Reason::Fields, self.cleared.as_ref()?.unfit(row)?)))
    }

    /// Why a row is rejected that lacks a required value.
    pub(super) fn incomplete(&self, row: usize) -> Option<(Reason, Message)> {
        let (column, _) = self
            .required
            .iter()
            .find(|(_, values)| values.is_null(row))?;
        let message = message!(
            "row_no_value",
            "required column `{column}` is empty",
            column
        );
        Some((Reason::Value, message))
    }

    /// Why the row replaces nothing and is replaced by nothing, if so.
    fn missing(&self, row: usize) -> Option<Message> {
        let missing = self.key.iter().find(|(_, column)| column.is_null(row));
        missing.map(|(name, _)| {
            message!(
                "row_no_key",
                "key column `{column}` is empty",
                column = name
            )
        })
    }
}

/// Whether every value of a column can be stored. What lies under a null may say no: then the rows
/// are asked one by one.
fn has_only_good_values(column: &ArrayRef) -> bool {
    match column.data_type() {
        DataType::Float64 => {
            let values = column.as_primitive::<Float64Type>().values();
            values.iter().all(|value| value.is_finite())
        }
        DataType::Timestamp(..) => {
            let values = column.as_primitive::<TimestampMicrosecondType>().values();
            values.iter().all(|value| TIMESTAMP_RANGE.contains(value))
        }
        _ => true,
    }
}

/// Why a value of the row cannot be stored, if one cannot.
fn bad_value(columns: &RecordBatch, row: usize) -> Option<Message> {
    columns
        .columns()
        .iter()
        .zip(columns.schema_ref().fields())
        .find_map(|(column, field)| {
            if column.is_null(row) {
                return None;
            }
            match column.data_type() {
                DataType::Float64 => {
                    let value = column.as_primitive::<Float64Type>().value(row);
                    (!value.is_finite()).then(|| {
                        invalid_value(
                            field.name(),
                            message!("value_not_finite", "{value} is not finite", value),
                        )
                    })
                }
                DataType::Timestamp(..) => {
                    let value = column.as_primitive::<TimestampMicrosecondType>().value(row);
                    let inside = TIMESTAMP_RANGE.contains(&value);
                    (!inside).then(|| {
                        invalid_value(
                            field.name(),
                            message!(
                                "value_out_of_range",
                                "the timestamp is outside years 1 to 9999"
                            ),
                        )
                    })
                }
                _ => None,
            }
        })
}
