//! Partitions rows by calendar month, for large event tables and tables with table-wide keys (ADR
//! 133).
//!
//! Owns when a table is partitioned and the month of a row (UTC). Rows without a time share the
//! partition `None`. Under table-wide keys, so do the rows of months that are too small for a run.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use arrow::array::{Array, AsArray, RecordBatch, UInt32Array};
use arrow::compute::take_record_batch;
use arrow::datatypes::{DataType, Date32Type, TimeUnit, TimestampMicrosecondType};
use arrow::error::ArrowError;
use chrono::{DateTime, Datelike, Days, NaiveDate};
use tagma_core::schema::{TableKind, TableSchema};
use tagma_core::time::MICROS_PER_DAY;
use tagma_sql::run::Partition;

/// The default number of rows in a shard from which an event table that has a time column is
/// flushed by month.
pub(super) const PARTITION_ROWS: u64 = 1_000_000;

/// A table with table-wide keys is partitioned from `partition_rows` divided by this. By default,
/// that includes the first flush of a large load, which would otherwise be written twice.
const KEYED_DIVISOR: u64 = 4;

/// Under table-wide keys, a month gets its own run if it has at least `partition_rows` divided by
/// this many rows.
const MONTH_DIVISOR: u64 = 1_024;

/// The maximum number of months that get their own run in one write, under table-wide keys.
const MONTHS_MAX: usize = 128;

/// Whether a table can keep the runs of different months apart: it has a time column, and is an
/// event table or has table-wide keys. In other tables, reads combine the versions of a row, so a
/// query cannot skip a month.
pub(super) fn has_months(schema: &TableSchema) -> bool {
    (schema.kind == TableKind::Events || schema.has_table_keys()) && schema.time.is_some()
}

/// Whether new rows of a table with `rows` rows are flushed by month.
pub(super) fn by_month(schema: &TableSchema, rows: u64, threshold: u64) -> bool {
    let divisor = if schema.has_table_keys() {
        KEYED_DIVISOR
    } else {
        1
    };
    has_months(schema) && rows >= threshold / divisor
}

/// The rows that a month of a table with table-wide keys needs for a run of its own.
pub(super) fn month_rows_min(threshold: u64) -> u64 {
    (threshold / MONTH_DIVISOR).max(1)
}

/// The rows of `batches` by month, in order within each. `threshold` is as in [`by_month`].
pub(super) fn split(
    schema: &TableSchema,
    batches: &[RecordBatch],
    threshold: u64,
) -> Result<BTreeMap<Option<Partition>, Vec<RecordBatch>>, ArrowError> {
    let large = schema
        .has_table_keys()
        .then(|| large_months(schema, batches, month_rows_min(threshold)));
    let has_run = |month: &Partition| large.as_ref().is_none_or(|large| large.contains(month));
    let mut parts: BTreeMap<Option<Partition>, Vec<RecordBatch>> = BTreeMap::new();
    for batch in batches {
        let mut rows: BTreeMap<Option<Partition>, Vec<u32>> = BTreeMap::new();
        let mut first = 0;
        // Rows mostly come in the order of their times.
        for of_day in days(schema, batch).chunk_by(PartialEq::eq) {
            let next = first + of_day.len() as u32;
            let partition = of_day[0].and_then(month).filter(has_run);
            rows.entry(partition).or_default().extend(first..next);
            first = next;
        }
        for (partition, rows) in rows {
            let part = match rows.len() == batch.num_rows() {
                true => batch.clone(),
                false => take_record_batch(batch, &UInt32Array::from(rows))?,
            };
            parts.entry(partition).or_default().push(part);
        }
    }
    Ok(parts)
}

/// The months that have at least `min_rows` of the rows; the largest ones if there are too many.
fn large_months(
    schema: &TableSchema,
    batches: &[RecordBatch],
    min_rows: u64,
) -> BTreeSet<Partition> {
    let mut counts: BTreeMap<Partition, u64> = BTreeMap::new();
    for batch in batches {
        for of_day in days(schema, batch).chunk_by(PartialEq::eq) {
            if let Some(partition) = of_day[0].and_then(month) {
                *counts.entry(partition).or_default() += of_day.len() as u64;
            }
        }
    }
    let mut large = Vec::from_iter(counts.into_iter().filter(|(_, rows)| *rows >= min_rows));
    large.sort_unstable_by_key(|(partition, rows)| Reverse((*rows, *partition)));
    large.truncate(MONTHS_MAX);
    large.into_iter().map(|(partition, _)| partition).collect()
}

/// The UTC day of each row.
fn days(schema: &TableSchema, batch: &RecordBatch) -> Vec<Option<i64>> {
    let time = schema
        .time
        .as_ref()
        .and_then(|time| batch.column_by_name(time.as_str()));
    let Some(time) = time else {
        return vec![None; batch.num_rows()];
    };
    match time.data_type() {
        DataType::Date32 => {
            let days = time.as_primitive::<Date32Type>();
            days.iter().map(|day| day.map(i64::from)).collect()
        }
        DataType::Timestamp(TimeUnit::Microsecond, _) => {
            let micros = time.as_primitive::<TimestampMicrosecondType>();
            micros
                .iter()
                .map(|at| at.map(|at| at.div_euclid(MICROS_PER_DAY)))
                .collect()
        }
        _ => vec![None; batch.num_rows()],
    }
}

fn month(day: i64) -> Option<Partition> {
    let epoch: NaiveDate = DateTime::UNIX_EPOCH.date_naive();
    let distance = Days::new(day.unsigned_abs());
    let date = match day < 0 {
        true => epoch.checked_sub_days(distance)?,
        false => epoch.checked_add_days(distance)?,
    };
    Some(Partition {
        year: date.year(),
        month: u8::try_from(date.month()).ok()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_fall_into_their_months_before_and_after_1970() {
        let of = |day| month(day).map(|p| (p.year, p.month));
        assert_eq!(of(0), Some((1970, 1)));
        assert_eq!(of(-1), Some((1969, 12)));
        assert_eq!(of(19_782), Some((2024, 2)));
        assert_eq!(of(19_783), Some((2024, 3)));
        assert_eq!(of(-719_162), Some((1, 1)));
        assert_eq!(of(2_932_896), Some((9999, 12)));
        assert_eq!(of(i64::MIN), None);
    }
}
