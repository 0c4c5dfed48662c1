//! A batch of a key scan, with the arrival of each row.

use arrow::{
    array::{AsArray, BooleanArray, RecordBatch},
    compute::filter_record_batch,
};
use bytes::Bytes;
use tagma_cells::columns::numbers;
use tagma_core::{
    ErrorKind,
    row_changes::IS_DELETION,
    schema::{DELETED_COLUMN, HIDDEN_COLUMNS, TableSchema},
};

use super::super::{places::scanned_rows, row_keys::NumberColumn};
use crate::{Error, Result};

/// Rows of a key scan, without its deletion markers.
pub(super) struct StoredRows {
    pub(super) rows: RecordBatch,
    pub(super) seqs: Vec<i64>,
    /// The `_seq` of each row, or for a copy that of its original.
    pub(super) arrivals: Vec<i64>,
}

impl StoredRows {
    /// # Errors
    /// Corrupt for an unreadable stream.
    pub(super) fn decode(stream: Bytes, table: &TableSchema) -> Result<Self> {
        let rows = without_deletions(&scanned_rows(stream)?, IS_DELETION)?;
        let seqs = numbers(&rows, HIDDEN_COLUMNS[1])
            .map_err(corrupt)?
            .values()
            .to_vec();
        let originals = NumberColumn::arrivals(&rows, table)?;
        let arrivals = seqs.iter().enumerate();
        let arrivals = arrivals
            .map(|(row, seq)| originals.get(row).unwrap_or(*seq))
            .collect();
        Ok(Self {
            rows,
            seqs,
            arrivals,
        })
    }

    /// Rows that delete the keys of the `selected` rows; `None` if there are none.
    pub(super) fn deletions(
        &self,
        table: &TableSchema,
        selected: Vec<bool>,
    ) -> Result<Option<RecordBatch>> {
        if !selected.contains(&true) {
            return Ok(None);
        }
        let mut columns = Vec::new();
        for name in &table.key {
            let position = self
                .rows
                .schema_ref()
                .index_of(name.as_str())
                .map_err(corrupt)?;
            columns.push((name.as_str(), self.rows.column(position).clone()));
        }
        let selected = BooleanArray::from(selected);
        columns.push((DELETED_COLUMN, std::sync::Arc::new(selected.clone())));
        let rows = RecordBatch::try_from_iter(columns).map_err(corrupt)?;
        filter_record_batch(&rows, &selected)
            .map(Some)
            .map_err(corrupt)
    }
}

/// The rows for which the boolean column `flag` is not true, or all rows without such a column.
pub(super) fn without_deletions(rows: &RecordBatch, flag: &str) -> Result<RecordBatch> {
    let flags = rows
        .column_by_name(flag)
        .and_then(|flags| flags.as_boolean_opt());
    let Some(flags) = flags.filter(|flags| flags.true_count() > 0) else {
        return Ok(rows.clone());
    };
    let stays = Vec::from_iter(flags.iter().map(|flag| flag != Some(true)));
    filter_record_batch(rows, &BooleanArray::from(stays)).map_err(corrupt)
}

/// The position of the half-open range that has `seq`, among ascending `ranges`.
pub(crate) fn range_with(ranges: &[(i64, i64)], seq: i64) -> Option<usize> {
    let next = ranges.partition_point(|(_, end)| *end <= seq);
    ranges
        .get(next)
        .filter(|(start, _)| *start <= seq)
        .map(|_| next)
}

fn corrupt(error: arrow::error::ArrowError) -> Error {
    Error::wrap(ErrorKind::Corrupt, &error)
}
