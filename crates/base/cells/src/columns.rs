//! Columns of stored rows by name and type.

use std::sync::{Arc, LazyLock};

use arrow::array::{
    Array, ArrayRef, AsArray, BinaryArray, GenericByteArray, Int64Array, RecordBatch, StringArray,
};
use arrow::datatypes::{ByteArrayType, Int64Type};
use arrow::error::ArrowError;
use tagma_core::schema::HIDDEN_COLUMNS;

/// A column of whole numbers that are all null. Those of a load's batches share one buffer, because
/// Arrow would zero eight bytes for each row.
pub fn null_numbers(rows: usize) -> ArrayRef {
    const SHARED_ROWS: usize = 8_192;
    static SHARED: LazyLock<Int64Array> = LazyLock::new(|| Int64Array::new_null(SHARED_ROWS));
    // Memory limits count a slice as its whole buffer, so a small column gets its own.
    if (SHARED_ROWS / 8..=SHARED_ROWS).contains(&rows) {
        return Arc::new(SHARED.slice(0, rows));
    }
    Arc::new(Int64Array::new_null(rows))
}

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

/// The bytes of all values, if none is null and each has `length` bytes.
pub fn equally_long<T: ByteArrayType<Offset = i32>>(
    array: &GenericByteArray<T>,
    length: usize,
) -> Option<&[u8]> {
    let offsets = array.value_offsets();
    let bytes = &array.value_data()[offsets[0] as usize..offsets[array.len()] as usize];
    let has_length = |pair: &[i32]| (pair[1] - pair[0]) as usize == length;
    let is_even = bytes.len() == length * array.len() && offsets.windows(2).all(has_length);
    (is_even && array.null_count() == 0).then_some(bytes)
}

/// The string that all rows of `arrays` have, if there is one.
pub fn constant_text<'a>(arrays: &[&'a dyn Array]) -> Option<&'a str> {
    let mut constant = None;
    for &array in arrays.iter().filter(|array| !array.is_empty()) {
        let texts = array.as_string_opt::<i32>()?;
        let text = *constant.get_or_insert(texts.value(0));
        let bytes = equally_long(texts, text.len())?;
        let (first, rest) = bytes.split_at(text.len());
        if first != text.as_bytes() || rest != &bytes[..rest.len()] {
            return None;
        }
    }
    constant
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
