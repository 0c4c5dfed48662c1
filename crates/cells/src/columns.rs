//! Columns of stored rows by name and type.

use arrow::array::{Array, AsArray, BinaryArray, Int64Array, RecordBatch, StringArray};
use arrow::datatypes::Int64Type;
use arrow::error::ArrowError;
use tagma_core::schema::HIDDEN_COLUMNS;

/// A column of whole numbers.
///
/// # Errors
/// `SchemaError` where there is none of this name and type.
pub fn numbers<'a>(batch: &'a RecordBatch, name: &str) -> Result<&'a Int64Array, ArrowError> {
    let column = batch.column_by_name(name);
    let column = column.and_then(|column| column.as_primitive_opt::<Int64Type>());
    column.ok_or_else(|| missing(name))
}

/// A column of text.
///
/// # Errors
/// `SchemaError` where there is none of this name and type.
pub fn texts<'a>(batch: &'a RecordBatch, name: &str) -> Result<&'a StringArray, ArrowError> {
    let column = batch.column_by_name(name);
    let column = column.and_then(|column| column.as_string_opt::<i32>());
    column.ok_or_else(|| missing(name))
}

/// The column `_ids`: what rows are known by.
#[derive(Debug, Clone, Copy)]
pub struct Ids<'a>(Option<&'a BinaryArray>);

impl<'a> Ids<'a> {
    /// That of a batch; rows that were written before it was kept have none.
    pub fn of(batch: &'a RecordBatch) -> Self {
        let [.., ids] = HIDDEN_COLUMNS;
        let column = batch.column_by_name(ids);
        Self(column.and_then(|column| column.as_binary_opt::<i32>()))
    }

    /// What a row is known by; `None` where that was not kept.
    pub fn row(&self, row: usize) -> Option<&'a [u8]> {
        let column = self.0.filter(|column| column.is_valid(row));
        column.map(|column| column.value(row))
    }
}

fn missing(name: &str) -> ArrowError {
    ArrowError::SchemaError(format!("column `{name}` is missing or has the wrong type"))
}
