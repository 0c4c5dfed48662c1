//! Samples a file for the server's check of its rows.

use std::collections::{HashMap, HashSet};

use arrow::{
    array::{ArrayRef, AsArray, BooleanArray, RecordBatch},
    compute::{concat_batches, filter_record_batch},
};
use tagma_core::schema::{DELETED_COLUMN, TableSchema};

use crate::{read::chunk::stream, table::row_key::hash_rows};

/// The maximum number of rows in each sample of a `CheckRowsRequest`.
pub const CHECKED_ROWS_MAX: usize = 4_000;

/// The same for the rows whose keys are compared. Each request costs the server a scan.
pub const COMPARED_KEYS_MAX: usize = 16_000;

/// With two such samples, a request stays within the size limit of messages.
pub(super) const SAMPLE_BYTES_MAX: usize = 1_536 * 1_024;

/// The rows at each end of a file that are all sampled, because exports overlap there.
const END_ROWS: u64 = 500;

/// The rows at the start of a file from which the sample is taken.
const READ_ROWS_MAX: u64 = 2_000_000;

/// The combinations of other values that are kept for one status.
const ROWS_PER_STATUS: usize = 100;

/// Rows without their deletions, which have neither values nor a status.
pub(super) fn without_deletions(rows: RecordBatch, table: &TableSchema) -> RecordBatch {
    let flags = rows.column_by_name(DELETED_COLUMN);
    let flags = flags.filter(|_| table.accepts_deletions());
    match flags.and_then(|flags| flags.as_boolean_opt()) {
        Some(flags) => select(&rows, flags.iter().map(|flag| flag != Some(true))),
        None => rows,
    }
}

pub(super) fn select(rows: &RecordBatch, flags: impl Iterator<Item = bool>) -> RecordBatch {
    let flags = BooleanArray::from(Vec::from_iter(flags));
    filter_record_batch(rows, &flags).expect("one flag for each row")
}

/// One batch as an Arrow IPC stream, and its number of rows. It is thinned until it fits a request.
pub(super) fn encode(batches: &[RecordBatch], rows_max: usize) -> (Vec<u8>, u64) {
    let Some(first) = batches.first() else {
        return (Vec::new(), 0);
    };
    let mut rows = concat_batches(first.schema_ref(), batches).expect("one schema");
    while rows.num_rows() > 0 {
        let encoded = stream(&rows);
        if encoded.len() <= SAMPLE_BYTES_MAX && rows.num_rows() <= rows_max {
            return (encoded, rows.num_rows() as u64);
        }
        rows = select(&rows, (0..rows.num_rows()).map(|row| row % 2 == 1));
    }
    (Vec::new(), 0)
}

/// The first and last rows of a file, and evenly spaced ones between them.
pub(super) struct SpacedRows {
    /// The number of rows to choose from.
    length: u64,
    seen: u64,
    batches: Vec<RecordBatch>,
}

impl SpacedRows {
    pub(super) fn new(file_rows: u64) -> Self {
        Self {
            length: file_rows.min(READ_ROWS_MAX),
            seen: 0,
            batches: Vec::new(),
        }
    }

    pub(super) fn wants_rows(&self) -> bool {
        self.seen < self.length
    }

    pub(super) fn add(&mut self, rows: &RecordBatch) {
        let spaced = CHECKED_ROWS_MAX as u64 - 2 * END_ROWS;
        let step = self
            .length
            .saturating_sub(2 * END_ROWS)
            .div_ceil(spaced)
            .max(1);
        let numbers = self.seen..self.seen + rows.num_rows() as u64;
        self.seen = numbers.end;
        let is_kept = |row: u64| {
            let is_at_end = row < END_ROWS || row + END_ROWS >= self.length;
            row < self.length && (is_at_end || row.is_multiple_of(step))
        };
        let kept = select(rows, numbers.map(is_kept));
        self.batches.push(kept);
    }

    /// The sample as an Arrow IPC stream, and its number of rows.
    pub(super) fn finish(&self) -> (Vec<u8>, u64) {
        encode(&self.batches, CHECKED_ROWS_MAX)
    }
}

/// Each status of a file, with some of the distinct values that it has in the other columns.
pub(super) struct StatusRows {
    status_columns: Vec<String>,
    condition_columns: Vec<String>,
    /// The hashes of the kept rows, by the hash of their status.
    kept: HashMap<u64, HashSet<u64>>,
    batches: Vec<RecordBatch>,
}

impl StatusRows {
    pub(super) fn new(status_columns: Vec<String>, condition_columns: Vec<String>) -> Self {
        Self {
            status_columns,
            condition_columns,
            kept: HashMap::new(),
            batches: Vec::new(),
        }
    }

    pub(super) fn wants_rows(&self) -> bool {
        !self.status_columns.is_empty() && self.kept.len() < CHECKED_ROWS_MAX
    }

    pub(super) fn add(&mut self, rows: &RecordBatch) {
        let schema = rows.schema();
        let positions = |names: &[String]| {
            Vec::from_iter(names.iter().filter_map(|name| schema.index_of(name).ok()))
        };
        let of_status = positions(&self.status_columns);
        let all = [of_status.clone(), positions(&self.condition_columns)].concat();
        let hashes = |positions: &[usize]| {
            let columns: Vec<ArrayRef> = positions
                .iter()
                .map(|at| rows.column(*at).clone())
                .collect();
            if columns.is_empty() {
                vec![0; rows.num_rows()]
            } else {
                hash_rows(&columns)
            }
        };
        let pairs = hashes(&of_status).into_iter().zip(hashes(&all));
        let is_new = pairs.map(|(status, row)| {
            let kept = self.kept.entry(status).or_default();
            kept.len() < ROWS_PER_STATUS && kept.insert(row)
        });
        // A batch needs a column, even if the file has none of these.
        let projected = rows.project(if all.is_empty() { &[0][..] } else { &all[..] });
        let kept = select(&projected.expect("its own columns"), is_new);
        self.batches.push(kept);
    }

    /// The rows as an Arrow IPC stream.
    pub(super) fn finish(&self) -> Vec<u8> {
        encode(&self.batches, CHECKED_ROWS_MAX).0
    }
}

#[cfg(test)]
mod tests {
    use std::{ops::Range, sync::Arc};

    use arrow::{array::Int64Array, datatypes::Int64Type};

    use super::*;

    fn batch(numbers: Range<i64>) -> RecordBatch {
        let status = numbers.clone().map(|number| i64::from(number == 77_777));
        let status: ArrayRef = Arc::new(Int64Array::from_iter_values(status));
        let numbers: ArrayRef = Arc::new(Int64Array::from_iter_values(numbers));
        RecordBatch::try_from_iter([("n", numbers), ("status", status)]).expect("a batch")
    }

    fn numbers(ipc: Vec<u8>) -> Vec<i64> {
        let rows = tagma_cells::from_ipc(ipc).expect("a stream");
        let column = rows.column_by_name("n").expect("a column");
        column.as_primitive::<Int64Type>().values().to_vec()
    }

    #[test]
    fn a_long_file_keeps_its_ends_and_its_rare_status() {
        let mut spaced = SpacedRows::new(100_000);
        let mut statuses = StatusRows::new(vec!["status".to_owned()], vec!["n".to_owned()]);
        for rows in [batch(0..60_000), batch(60_000..100_000)] {
            spaced.add(&rows);
            statuses.add(&rows);
        }
        let sampled = numbers(spaced.finish().0);
        assert!(sampled.len() <= CHECKED_ROWS_MAX);
        assert!(sampled.starts_with(&Vec::from_iter(0..500)));
        assert!(sampled.ends_with(&Vec::from_iter(99_500..100_000)));
        let of_statuses = numbers(statuses.finish());
        assert_eq!(of_statuses, Vec::from_iter((0..100).chain([77_777])));
    }
}
