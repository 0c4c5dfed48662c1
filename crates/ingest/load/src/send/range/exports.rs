//! The keys of a command's files, and which of the files are parts of one export.

use std::collections::{HashMap, HashSet};

use arrow::{
    array::{ArrayRef, AsArray, Int64Array, RecordBatch},
    datatypes::TimestampMicrosecondType,
};
use bytes::Bytes;
use tagma_core::{
    schema::{DELETED_COLUMN, Name, TableSchema},
    time::{Zone, local_date},
};

use crate::{read::chunk::stream, table::row_key::hash_rows};

/// The maximum number of rows of an export that is compared with its table.
pub const COMPARED_ROWS_MAX: u64 = 50_000_000;

/// The valid rows of a file, with the columns that the server compares.
pub(super) struct FileKeys {
    table: TableSchema,
    zone: Zone,
    columns: Vec<String>,
    /// Arrow IPC streams.
    pub(super) batches: Vec<Bytes>,
    /// Set only if the command has several files.
    pub(super) rows: Option<RowHashes>,
}

/// The keys of some rows, and their *parts*: their parent, or else their scope and day.
#[derive(Default)]
pub(super) struct RowHashes {
    keys: HashSet<u64>,
    /// The number of rows in each part.
    parts: HashMap<u64, usize>,
}

impl FileKeys {
    pub(super) fn new(table: &TableSchema, zone: Zone, columns: &[String], is_alone: bool) -> Self {
        Self {
            table: table.clone(),
            zone,
            columns: columns.to_vec(),
            batches: Vec::new(),
            rows: (!is_alone).then(RowHashes::default),
        }
    }

    pub(super) fn add(&mut self, rows: &RecordBatch) {
        let names = self
            .columns
            .iter()
            .map(String::as_str)
            .chain([DELETED_COLUMN]);
        let positions =
            Vec::from_iter(names.filter_map(|name| rows.schema_ref().index_of(name).ok()));
        if rows.num_rows() == 0 || positions.is_empty() {
            return;
        }
        let compared = rows.project(&positions).expect("its own columns");
        self.batches.push(stream(&compared).into());
        let Some(hashes) = &mut self.rows else {
            return;
        };
        let column = |name: &Name| rows.column_by_name(name.as_str()).cloned();
        let table = &self.table;
        let key = Vec::from_iter(table.key.iter().filter_map(column));
        let mut part = Vec::from_iter(
            table
                .parent_key()
                .unwrap_or(table.range_scope())
                .iter()
                .filter_map(column),
        );
        part.extend(
            table
                .time
                .as_ref()
                .and_then(column)
                .map(|times| days(times, self.zone)),
        );
        if !key.is_empty() && !part.is_empty() {
            hashes.keys.extend(hash_rows(&key));
            for hash in hash_rows(&part) {
                *hashes.parts.entry(hash).or_default() += 1;
            }
        }
    }
}

/// A column whose values are equal if the `times` are on one day.
fn days(times: ArrayRef, zone: Zone) -> ArrayRef {
    let Some(instants) = times.as_primitive_opt::<TimestampMicrosecondType>() else {
        return times;
    };
    let days = instants
        .iter()
        .map(|time| local_date(time?, zone).ok().map(i64::from));
    std::sync::Arc::new(Int64Array::from_iter(days))
}

impl RowHashes {
    /// Whether the rows of a `later` file are another export of these. In the parts that both have,
    /// one of them then repeats most of the other's rows. The files of one export repeat none.
    pub(super) fn is_exported_again(&self, later: &Self) -> bool {
        let mut own = 0;
        let mut others = 0;
        for (part, rows) in &later.parts {
            if let Some(known) = self.parts.get(part) {
                own += known;
                others += rows;
            }
        }
        let repeated = later.keys.intersection(&self.keys).count();
        repeated > 0 && 2 * repeated >= own.min(others)
    }

    pub(super) fn shares_a_part(&self, other: &Self) -> bool {
        other.parts.keys().any(|part| self.parts.contains_key(part))
    }

    pub(super) fn extend(&mut self, other: &Self) {
        self.keys.extend(&other.keys);
        for (part, rows) in &other.parts {
            *self.parts.entry(*part).or_default() += rows;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Rows with these keys, of which each ten are on one day.
    fn rows(keys: impl IntoIterator<Item = u64>) -> RowHashes {
        let mut rows = RowHashes::default();
        for key in keys {
            rows.keys.insert(key);
            *rows.parts.entry(key / 10).or_default() += 1;
        }
        rows
    }

    #[test]
    fn parts_of_an_export_do_not_repeat_each_other() {
        let first = rows(0..25);
        assert!(!first.is_exported_again(&rows(25..50)));
        assert!(
            !first.is_exported_again(&rows(24..50)),
            "one line is repeated at the boundary"
        );
        assert!(
            first.is_exported_again(&rows(20..50)),
            "the last day is exported again"
        );
        assert!(first.is_exported_again(&rows((10..50).filter(|key| key % 5 > 0))));
    }
}
