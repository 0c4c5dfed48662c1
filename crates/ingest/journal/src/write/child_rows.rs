//! The rows of a child table, which take their parent's place and are not resolved (ADR 135).
//!
//! | The parent | A client's row | A copy |
//! | --- | --- | --- |
//! | is in effect | has its origin and time | has its origin and time |
//! | is unknown | is `WAITING` | is `WAITING` |
//! | is deleted | is `DETACHED` | is `DETACHED` |
//! | is erased | is dropped | is `DETACHED` until it is erased too |

use std::sync::Arc;

use arrow::{
    array::{Array, ArrayRef, Date32Array, Int64Array, RecordBatch, TimestampMicrosecondArray},
    error::ArrowError,
};
use tagma_cells::columns::numbers;
use tagma_core::{
    ErrorKind, Message, message,
    quality::Reason,
    schema::{ARRIVAL, ColumnType, PARENT_TIME, TableSchema},
};
use tagma_identity::{IdentifierHash, IdentityMap};

use super::request::{CopiedRows, PreparedWrite};
use crate::{
    Error, KeyMaps, Result,
    keys::{
        children::{Destination, Erasures},
        places::Place,
    },
};

/// The rows of a request without what only the server may set, or for `copies`, with their arrival
/// and only the table's columns.
///
/// # Errors
/// Invalid if a client sends an internal column; Internal for malformed copies.
pub(super) fn checked_rows(
    table: &TableSchema,
    rows: &RecordBatch,
    copies: Option<&CopiedRows>,
) -> Result<RecordBatch> {
    if let Some(copies) = copies {
        return with_arrivals(table, rows, &copies.seqs).map_err(internal);
    }
    let mut fields = rows.schema_ref().fields().iter();
    let Some(field) = fields.find(|field| table.is_internal_column(field.name())) else {
        return Ok(rows.clone());
    };
    let message = format!(
        "column `{}` of table `{}` is set by the server: omit it",
        field.name(),
        table.name
    );
    Err(Error::new(ErrorKind::Invalid, message))
}

fn with_arrivals(
    table: &TableSchema,
    rows: &RecordBatch,
    seqs: &[i64],
) -> Result<RecordBatch, ArrowError> {
    if seqs.len() != rows.num_rows() {
        let message = "each copy must name its original".to_owned();
        return Err(ArrowError::InvalidArgumentError(message));
    }
    let arrivals = numbers(rows, ARRIVAL)?.iter().zip(seqs);
    let arrivals = Int64Array::from_iter_values(arrivals.map(|(own, seq)| own.unwrap_or(*seq)));
    let arrivals: ArrayRef = Arc::new(arrivals);
    let columns = table.source_columns().filter_map(|column| {
        let name = column.name.as_str();
        Some((name, rows.column_by_name(name)?.clone()))
    });
    RecordBatch::try_from_iter(columns.chain([(ARRIVAL, arrivals)]))
}

/// Rejects a row of a child that names no parent. `columns` are the stored columns.
pub(super) fn check_parent_key(
    table: &TableSchema,
    columns: &RecordBatch,
    row: usize,
) -> Result<(), (Reason, Message)> {
    for name in table.parent_key().unwrap_or_default() {
        let column = columns.column_by_name(name.as_str());
        if column.is_none_or(|column| column.is_null(row)) {
            let reason = message!(
                "row_no_key",
                "key column `{column}` is empty",
                column = name
            );
            return Err((Reason::NoKey, reason));
        }
    }
    Ok(())
}

/// Gives the rows of a write to a child their parents' times, and returns their places. Removes the
/// rows of erased parents, and the copies whose original no longer wins. `keys` must include all
/// earlier writes, and `suppressed` has the hashes that the batch suppresses, ascending.
///
/// # Errors
/// Internal if the table or its parent has no map.
pub(super) fn place(
    write: &mut PreparedWrite,
    keys: &mut KeyMaps,
    map: &IdentityMap,
    suppressed: &[IdentifierHash],
) -> Result<Vec<Place>> {
    if write.source_rows.is_empty() {
        return Ok(Vec::new());
    }
    let erasures = Erasures {
        map,
        key: &write.key,
        in_batch: suppressed,
    };
    let mut destinations = keys.destinations(&write.table, &write.columns, &erasures)?;
    let mut kept = if write.copied().is_some() {
        keys.winning_originals(write)?
    } else {
        vec![true; destinations.len()]
    };
    for (row, destination) in destinations.iter_mut().enumerate() {
        let is_erased = matches!(destination, Destination::Erased | Destination::Suppressed);
        if write.is_deletion(row) {
            // Its marker belongs to no person, and has no time.
            *destination = Destination::Waiting;
        } else if is_erased && write.copied().is_none() {
            kept[row] = false;
            let source_row = write.source_rows[row];
            write.count_dropped(source_row);
        }
    }
    let places = destinations.iter().zip(&kept).filter(|(_, keeps)| **keeps);
    let places = Vec::from_iter(places.map(|(destination, _)| destination.place()));
    if places.len() < kept.len() {
        write.retain_rows(kept)?;
    }
    write.columns = with_times(&write.table, &write.columns, &places).map_err(internal)?;
    if let Some(parent) = write.table.parent.as_ref().filter(|_| !places.is_empty()) {
        keys.recount_waiting(&parent.table);
    }
    Ok(places)
}

fn with_times(
    table: &TableSchema,
    rows: &RecordBatch,
    places: &[Place],
) -> Result<RecordBatch, ArrowError> {
    let times = places.iter().map(|place| place.time);
    let times: ArrayRef = match table.time_type() {
        None => return Ok(rows.clone()),
        Some(ColumnType::Date) => {
            let days = times.map(|day| i32::try_from(day?).ok());
            Arc::new(Date32Array::from_iter(days))
        }
        Some(_) => Arc::new(TimestampMicrosecondArray::from_iter(times).with_timezone("UTC")),
    };
    let mut columns = rows.columns().to_vec();
    columns[rows.schema_ref().index_of(PARENT_TIME)?] = times;
    RecordBatch::try_new(rows.schema(), columns)
}

fn internal(error: ArrowError) -> Error {
    Error::wrap(ErrorKind::Internal, &error)
}

#[cfg(test)]
#[path = "child_rows_tests.rs"]
mod tests;
