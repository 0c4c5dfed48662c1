//! Rows that name no person, in a table that keeps them (ADR 135).
//!
//! The rows of one order get the same slot, whichever request or load they come with. Stored rows
//! keep their slots, so the hash must never change.

use arrow::{
    array::{Array, RecordBatch},
    datatypes::DataType,
    error::ArrowError,
    util::display::{ArrayFormatter, FormatOptions},
};
use tagma_core::{id::guest_slot, schema::Name};
use xxhash_rust::xxh3::xxh3_64;

use super::identifier_column::{IdentifierCell, IdentifierColumn};

const SEPARATOR: char = '\u{1f}';

/// Whether all identifiers of a row are empty or blocked. A malformed one is a mistake to fix.
pub(super) fn is_guest(row: usize, columns: &[IdentifierColumn]) -> bool {
    let mut cells = columns.iter().map(|column| column.cell(row));
    cells.all(|cell| matches!(cell, IdentifierCell::Empty | IdentifierCell::Blocked(_)))
}

/// The slot of a row, by the text of its values in the columns `by`. If one of them is null, the
/// row is an order of its own, and its number in the source decides.
///
/// # Errors
/// Those of Arrow.
pub(super) fn slot(
    by: &[Name],
    rows: &RecordBatch,
    row: usize,
    source_row: u64,
) -> Result<i64, ArrowError> {
    let options = FormatOptions::default();
    let mut text = String::new();
    for (position, name) in by.iter().enumerate() {
        let column = rows.column_by_name(name.as_str());
        let Some(column) = column.filter(|column| column.is_valid(row)) else {
            return Ok(guest_slot(xxh3_64(source_row.to_string().as_bytes())));
        };
        if position > 0 {
            text.push(SEPARATOR);
        }
        let formatter = ArrayFormatter::try_new(column, &options)?;
        formatter.value(row).write(&mut text)?;
        // A number keeps its text when its column is widened.
        if matches!(column.data_type(), DataType::Decimal128(_, 1..)) {
            let length = text.trim_end_matches('0').trim_end_matches('.').len();
            text.truncate(length);
        }
    }
    Ok(guest_slot(xxh3_64(text.as_bytes())))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{ArrayRef, Date32Array, Decimal128Array, Int64Array, StringArray};

    use super::*;

    #[test]
    fn guest_slots_are_stable() {
        let widened = Decimal128Array::from(vec![7_000]).with_precision_and_scale(12, 2);
        let columns: [(&str, ArrayRef); 5] = [
            ("number", Arc::new(Int64Array::from(vec![70]))),
            ("widened", Arc::new(widened.expect("a valid type"))),
            ("till", Arc::new(StringArray::from(vec!["A1"]))),
            ("day", Arc::new(Date32Array::from(vec![20_000]))),
            ("empty", Arc::new(Int64Array::from(vec![None]))),
        ];
        let rows = RecordBatch::try_from_iter(columns).expect("one row");
        let cases: [(&[&str], &str); 4] = [
            (&["number"], "70"),
            (&["widened"], "70"),
            (&["till", "day", "number"], "A1\u{1f}2024-10-04\u{1f}70"),
            (&["till", "empty"], "12"),
        ];
        for (by, text) in cases {
            let by = Vec::from_iter(by.iter().map(|name| Name::new(name).expect("a name")));
            let expected = (1 << 22) + (xxh3_64(text.as_bytes()) % (1 << 22)).cast_signed();
            assert_eq!(slot(&by, &rows, 0, 12).expect("a slot"), expected, "{text}");
        }
    }
}
