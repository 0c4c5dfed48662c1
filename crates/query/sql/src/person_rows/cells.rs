//! Values of a column, read in place.

use std::cmp::Ordering;

use arrow::array::{ArrayRef, AsArray, RecordBatch};
use arrow::datatypes::{Decimal128Type, Float64Type};
use tagma_blocks::{Column, Values};
use tagma_cells::convert_column;
use tagma_core::number::from_f64;
use tagma_core::schema::{Name, TableSchema};
use tagma_core::segment::scalar::EvalError;
use tagma_core::{Value, ValueType};

use crate::arrow_types::column_data_type;
use crate::tables::Error;

/// One value: numbers without their scale, bools as 0 and 1, days, microseconds; or a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Cell<'a> {
    Null,
    Number(i128),
    Text(&'a str),
}

/// A value that is kept. Texts are ordered by their bytes.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kept {
    #[default]
    Null,
    Number(i128),
    Text(Box<str>),
}

/// A stored column with its declared type: rows that a later, wider schema has stored fit it.
pub(super) fn declared(
    table: &TableSchema,
    stored: &RecordBatch,
    name: &Name,
) -> Result<ArrayRef, Error> {
    let array = stored.column_by_name(name.as_str());
    let array = array.ok_or(Error::Shape("a column is not stored"))?;
    let column = table.column(name.as_str());
    let column = column.ok_or(Error::Shape("a column is not declared"))?;
    Ok(convert_column(
        array,
        &column_data_type(column.column_type),
    )?)
}

/// The value in a row of `column`. A float is read as a decimal with nine digits after the point.
///
/// # Errors
/// For a float of more than 38 digits.
pub(super) fn cell_of(column: &Column, row: usize) -> Result<Cell<'_>, EvalError> {
    if column.nulls.as_ref().is_some_and(|own| own.is_null(row)) {
        return Ok(Cell::Null);
    }
    Ok(match &column.values {
        Values::Bools(bools) => Cell::Number(bools.value(row).into()),
        Values::Numbers(numbers) => Cell::Number(numbers.value(row).into()),
        Values::Texts(codes, own) => Cell::Text(own.strings().value(codes.value(row) as usize)),
        Values::Other(array) => Cell::Number(match array.as_primitive_opt::<Float64Type>() {
            Some(floats) => decimal(floats.value(row))?,
            None => {
                let wide = array.as_primitive_opt::<Decimal128Type>();
                wide.ok_or(EvalError::Malformed("row column"))?.value(row)
            }
        }),
    })
}

fn decimal(value: f64) -> Result<i128, EvalError> {
    let exact = from_f64(value).map_err(|source| EvalError::Number {
        operation: format!("{value:e} as a decimal"),
        source,
    })?;
    Ok(exact.unscaled())
}

impl Cell<'_> {
    /// As a value of the type that the column has in an expression.
    pub(super) fn value(self, value_type: ValueType) -> Value {
        match (self, value_type) {
            (Cell::Null, _) => Value::Null,
            (Cell::Text(text), _) => Value::Text(text.to_owned()),
            (Cell::Number(number), ValueType::Bool) => Value::Bool(number != 0),
            (Cell::Number(unscaled), ValueType::Decimal(scale)) => {
                Value::Decimal { unscaled, scale }
            }
            // Both came out of columns of the type, so they fit.
            (Cell::Number(days), ValueType::Date) => Value::Date(days as i32),
            (Cell::Number(micros), ValueType::Timestamp) => Value::Timestamp(micros as i64),
            (Cell::Number(number), _) => Value::Int(number),
        }
    }

    pub(super) fn keep(self) -> Kept {
        match self {
            Cell::Null => Kept::Null,
            Cell::Number(number) => Kept::Number(number),
            Cell::Text(text) => Kept::Text(text.into()),
        }
    }

    /// Order of two values of one column that are not null.
    pub(super) fn order(self, other: Cell<'_>) -> Ordering {
        match (self, other) {
            (Cell::Number(a), Cell::Number(b)) => a.cmp(&b),
            (Cell::Text(a), Cell::Text(b)) => a.cmp(b),
            _ => Ordering::Equal,
        }
    }
}

impl Kept {
    pub(super) fn cell(&self) -> Cell<'_> {
        match self {
            Self::Null => Cell::Null,
            Self::Number(number) => Cell::Number(*number),
            Self::Text(text) => Cell::Text(text),
        }
    }

    pub(super) fn of(value: Value) -> Self {
        match value {
            // Only tags are sets, and no value of a row reads one.
            Value::Null | Value::Set(_) => Self::Null,
            Value::Bool(value) => Self::Number(value.into()),
            Value::Int(value) => Self::Number(value),
            Value::Decimal { unscaled, .. } => Self::Number(unscaled),
            Value::Text(text) => Self::Text(text.into()),
            Value::Date(days) => Self::Number(days.into()),
            Value::Timestamp(micros) => Self::Number(micros.into()),
        }
    }

    /// Bytes on the heap.
    pub(super) fn heap_bytes(&self) -> usize {
        match self {
            Self::Text(text) => text.len(),
            _ => 0,
        }
    }
}
