//! Rows that come one by one, as columns of their table's types.
//!
//! Owns which values a column takes. A row with a value of another type is set aside with the
//! reason; a column that the table does not have is the sender's mistake, and refuses the request.

use std::{collections::BTreeMap, fmt, sync::Arc};

use arrow::{
    array::{
        ArrayRef, BooleanArray, Date32Array, Decimal128Array, Float64Array, Int64Array,
        RecordBatch, RecordBatchOptions, StringArray, TimestampMicrosecondArray,
    },
    compute::filter_record_batch,
    datatypes::{Field, Schema},
};
use serde_json::{Map, Value};
use tagma_cells::column_data_type;
use tagma_core::{
    ErrorKind, Message, message,
    number::{Decimal, power_of_ten},
    schema::{ColumnType, DELETED_COLUMN, TableSchema},
    time::{self, TimestampText, Zone},
};

use super::{dead_row::DeadRow, deletions::not_deletable};
use crate::{Error, Result};

/// A row by column; absent columns are null.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct SingleRow(pub BTreeMap<String, RowValue>);

/// A value as it was given.
#[derive(Debug, Clone, PartialEq)]
pub enum RowValue {
    /// A truth value.
    Bool(bool),
    /// A whole number.
    Int(i64),
    /// A floating point number.
    Float(f64),
    /// A text, or the digits of a decimal, or a date or time as it is written.
    Text(String),
    /// UTC microseconds.
    Timestamp(i64),
}

/// Rows as columns.
pub(super) struct SingleRows {
    /// The rows that can be read.
    pub(crate) rows: RecordBatch,
    /// Their numbers.
    pub(crate) numbers: Vec<u64>,
    /// Where they are among the rows that came one by one; empty for those of a stream.
    pub(crate) places: Vec<usize>,
    /// The others.
    pub(crate) dead: Vec<DeadRow>,
}

impl SingleRow {
    /// Bytes that it takes, about.
    pub(crate) fn bytes(&self) -> usize {
        let value = |given: &RowValue| match given {
            RowValue::Text(text) => text.len(),
            _ => 8,
        };
        self.0
            .iter()
            .map(|(name, given)| name.len() + value(given))
            .sum()
    }
}

impl fmt::Display for RowValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bool(value) => value.fmt(f),
            Self::Int(value) => value.fmt(f),
            Self::Float(value) => value.fmt(f),
            Self::Text(value) => value.fmt(f),
            Self::Timestamp(micros) => time::print_timestamp(*micros).fmt(f),
        }
    }
}

/// The columns of `rows`, numbered by `numbers`; timestamps without offset are local to `zone`.
///
/// # Errors
/// Invalid for a column that the table does not have.
pub(super) fn columns(
    table: &TableSchema,
    zone: Zone,
    rows: &[SingleRow],
    numbers: &[u64],
) -> Result<SingleRows> {
    let wanted = wanted(table);
    refuse_unknown(table, &wanted, rows)?;
    let mut reasons = vec![None; rows.len()];
    let mut fields = Vec::with_capacity(wanted.len());
    let mut arrays = Vec::with_capacity(wanted.len());
    for (name, column_type) in &wanted {
        let mut cells = Cells {
            rows,
            name,
            reasons: &mut reasons,
        };
        arrays.push(cells.array(*column_type, zone)?);
        fields.push(Field::new(*name, column_data_type(*column_type), true));
    }
    let options = RecordBatchOptions::new().with_row_count(Some(rows.len()));
    let schema = Arc::new(Schema::new(fields));
    let batch = RecordBatch::try_new_with_options(schema, arrays, &options).map_err(internal)?;
    let is_good: BooleanArray = reasons
        .iter()
        .map(|reason| Some(reason.is_none()))
        .collect();
    let places: Vec<usize> = (0..rows.len())
        .filter(|place| is_good.value(*place))
        .collect();
    let numbers_of_good = places.iter().map(|place| numbers[*place]).collect();
    let dead = rows.iter().zip(numbers).zip(reasons);
    let dead = dead.filter_map(|((row, number), reason)| {
        Some(DeadRow {
            source_row: *number,
            reason: reason?,
            original: original(table, row),
        })
    });
    Ok(SingleRows {
        rows: filter_record_batch(&batch, &is_good).map_err(internal)?,
        numbers: numbers_of_good,
        places,
        dead: dead.collect(),
    })
}

/// Every column that a row may bring: the stored ones, identifiers as text, and `_deleted`.
pub(crate) fn wanted(table: &TableSchema) -> Vec<(&str, ColumnType)> {
    let stored = table
        .source_columns()
        .map(|c| (c.name.as_str(), c.column_type));
    let mut wanted: Vec<_> = stored.collect();
    for (_, column) in &table.identifiers {
        if !wanted.iter().any(|(name, _)| *name == column.as_str()) {
            wanted.push((column.as_str(), ColumnType::Text));
        }
    }
    if table.accepts_deletions() {
        wanted.push((DELETED_COLUMN, ColumnType::Bool));
    }
    wanted
}

fn refuse_unknown(
    table: &TableSchema,
    wanted: &[(&str, ColumnType)],
    rows: &[SingleRow],
) -> Result<()> {
    let is_known = |name: &str| wanted.iter().any(|(known, _)| *known == name);
    let mut given = rows.iter().flat_map(|row| row.0.keys());
    let Some(unknown) = given.find(|name| !is_known(name)) else {
        return Ok(());
    };
    if unknown == DELETED_COLUMN {
        return Err(not_deletable(table));
    }
    let mut known: Vec<&str> = wanted.iter().map(|(name, _)| *name).collect();
    known.pop_if(|_| table.accepts_deletions());
    let message = format!(
        "table `{}` has no column `{unknown}`; its columns are {}",
        table.name,
        known.join(", ")
    );
    Err(Error::new(ErrorKind::Invalid, message))
}

/// The values of one column.
struct Cells<'a> {
    rows: &'a [SingleRow],
    name: &'a str,
    /// Why each row cannot be read: the first reason.
    reasons: &'a mut [Option<Message>],
}

impl Cells<'_> {
    fn array(&mut self, column_type: ColumnType, zone: Zone) -> Result<ArrayRef> {
        Ok(match column_type {
            ColumnType::Bool => Arc::new(BooleanArray::from(self.read(to_bool))),
            ColumnType::Int => Arc::new(Int64Array::from(self.read(to_int))),
            ColumnType::Float => Arc::new(Float64Array::from(self.read(to_float))),
            ColumnType::Text => Arc::new(StringArray::from(self.read(to_text))),
            ColumnType::Date => Arc::new(Date32Array::from(self.read(to_date))),
            ColumnType::Decimal { precision, scale } => {
                let values = self.read(|given| to_decimal(given, precision, scale));
                let array = Decimal128Array::from(values);
                let array = array.with_precision_and_scale(precision, scale.cast_signed());
                Arc::new(array.map_err(internal)?)
            }
            ColumnType::Timestamp => {
                let values = self.read(|given| to_timestamp(given, zone));
                Arc::new(TimestampMicrosecondArray::from(values).with_timezone("UTC"))
            }
        })
    }

    fn read<T>(&mut self, read: impl Fn(&RowValue) -> Option<T>) -> Vec<Option<T>> {
        let mut values = Vec::with_capacity(self.rows.len());
        for (row, reason) in self.rows.iter().zip(self.reasons.iter_mut()) {
            let given = row.0.get(self.name);
            let value = given.and_then(&read);
            if let (Some(given), None) = (given, &value) {
                let text: String = given.to_string().chars().take(64).collect();
                let why = tagma_cells::row_reasons::invalid_value(
                    &self.name,
                    message!(
                        "value_of_other_type",
                        "`{value}` is not valid for the column's type",
                        value = text
                    ),
                );
                reason.get_or_insert(why);
            }
            values.push(value);
        }
        values
    }
}

fn to_bool(given: &RowValue) -> Option<bool> {
    match given {
        RowValue::Bool(value) => Some(*value),
        _ => None,
    }
}

fn to_int(given: &RowValue) -> Option<i64> {
    match given {
        RowValue::Int(value) => Some(*value),
        _ => None,
    }
}

fn to_float(given: &RowValue) -> Option<f64> {
    match given {
        RowValue::Float(value) => Some(*value),
        RowValue::Int(value) => Some(*value as f64),
        _ => None,
    }
}

/// Numbers as their digits: identifiers often are numbers where they come from.
fn to_text(given: &RowValue) -> Option<String> {
    match given {
        RowValue::Text(text) => Some(text.clone()),
        RowValue::Int(value) => Some(value.to_string()),
        _ => None,
    }
}

fn to_date(given: &RowValue) -> Option<i32> {
    match given {
        RowValue::Text(text) => time::parse_date(text.trim()).ok(),
        _ => None,
    }
}

fn to_decimal(given: &RowValue, precision: u8, scale: u8) -> Option<i128> {
    let number: Decimal = match given {
        RowValue::Text(text) => text.trim().parse().ok()?,
        RowValue::Int(value) => Decimal::new(i128::from(*value), 0).ok()?,
        _ => return None,
    };
    let unscaled = number.rescale_exact(scale)?.unscaled();
    let bound = power_of_ten(u32::from(precision))?;
    (unscaled.abs() < bound).then_some(unscaled)
}

fn to_timestamp(given: &RowValue, zone: Zone) -> Option<i64> {
    match given {
        RowValue::Timestamp(micros) => Some(*micros),
        RowValue::Text(text) => match time::parse_timestamp(text.trim()).ok()? {
            TimestampText::Instant(micros) => Some(micros),
            TimestampText::Local(micros) => time::local_to_utc(micros, zone).ok(),
        },
        _ => None,
    }
}

/// A row that came by itself, as a JSON object.
pub(crate) fn original(table: &TableSchema, row: &SingleRow) -> String {
    let mut object = Map::new();
    for (name, _) in wanted(table) {
        let given = row.0.get(name).map(ToString::to_string);
        if given.is_none() && name == DELETED_COLUMN && table.accepts_deletions() {
            continue;
        }
        object.insert(name.to_owned(), given.map_or(Value::Null, Value::from));
    }
    Value::Object(object).to_string()
}

fn internal(error: arrow::error::ArrowError) -> Error {
    Error::wrap(ErrorKind::Internal, &error)
}

#[cfg(test)]
#[path = "single_rows_tests.rs"]
mod tests;
