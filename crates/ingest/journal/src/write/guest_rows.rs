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
use bytes::Bytes;
use tagma_cells::{columns::numbers, from_ipc};
use tagma_core::{
    ErrorKind,
    catalog::Catalog,
    id::{GUEST_SLOTS, guest_slot},
    row_changes::{KeyScan, RowSet, RowSetBuilder, ScannedRows},
    schema::{Guests, HIDDEN_COLUMNS, Name, TableSchema},
};
use xxhash_rust::xxh3::xxh3_64;

use super::{
    identifier_column::{IdentifierCell, IdentifierColumn},
    request::PreparedWrite,
};
use crate::{Error, KeyMaps, KeyReader};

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

/// Removes the copies of guests' rows whose original is no longer in effect, such as after an undo.
/// A row of the same batch needs no check, because it outranks a copy by its arrival.
///
/// # Errors
/// Internal if a table has no key map.
pub(super) fn drop_outdated_copies(
    writes: &mut [PreparedWrite],
    keys: &KeyMaps,
) -> crate::Result<()> {
    for write in writes {
        let table = &write.table;
        if write.copied().is_some() && table.has_regrouped_guests() && table.has_table_keys() {
            write.retain_rows(keys.winning_originals(write)?)?;
            write.ends.truncate(write.source_rows.len());
        }
    }
    Ok(())
}

/// Finds the guests' rows in effect that were stored before their table was regrouped.
pub struct MisplacedGuests {
    scan: Option<KeyScan>,
    by: Vec<Name>,
    /// The columns of `by`, and the time.
    required: Vec<Name>,
    rows: RowSetBuilder,
}

impl MisplacedGuests {
    /// For a table with guests.
    pub fn new(catalog: &Catalog, table: &TableSchema) -> Self {
        let by = table
            .guests
            .as_ref()
            .map(Guests::columns)
            .unwrap_or_default()
            .to_vec();
        let from = catalog.replaced_before(&table.name, None);
        let required = Vec::from_iter(by.iter().chain(&table.time).cloned());
        let scan = KeyScan {
            columns: required.clone(),
            ..KeyScan::new(table.clone(), from, ScannedRows::NotOutranked)
        };
        Self {
            scan: Some(scan),
            by,
            required,
            rows: RowSetBuilder::default(),
        }
    }

    /// The `_seq` of the rows.
    pub fn finish(self) -> RowSet {
        self.rows.finish()
    }

    fn add_rows(&mut self, rows: &RecordBatch) -> Result<(), ArrowError> {
        let [oneid, seq, ..] = HIDDEN_COLUMNS;
        let seqs = numbers(rows, seq)?.values();
        let required = Vec::from_iter(
            self.required
                .iter()
                .filter_map(|name| rows.column_by_name(name.as_str())),
        );
        for (row, stored) in numbers(rows, oneid)?.values().iter().enumerate() {
            // A row with a null in its key is an order of its own, in any slot. One without a
            // time expires by its `_seq`, which a copy would change.
            if GUEST_SLOTS.contains(stored)
                && required.iter().all(|column| column.is_valid(row))
                && slot(&self.by, rows, row, 0)? != *stored
            {
                self.rows.insert(seqs[row]);
            }
        }
        Ok(())
    }
}

impl KeyReader for MisplacedGuests {
    fn next_scan(&mut self) -> Option<KeyScan> {
        self.scan.take()
    }

    fn add(&mut self, rows: Bytes) -> crate::Result<()> {
        let added = from_ipc(rows).and_then(|rows| self.add_rows(&rows));
        added.map_err(|error| Error::wrap(ErrorKind::Corrupt, &error))
    }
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
