//! Arrow columns from workers as OneIDs and values.

use arrow::{
    array::{Array, RecordBatch},
    error::ArrowError,
};
use tagma_core::{ErrorKind, OneId, Value};
use tagma_sql::values;

use crate::error::{Error, Result};

/// An error in rows that Tagma itself produced.
pub(in crate::service) fn malformed(error: ArrowError) -> Error {
    Error::wrap(ErrorKind::Internal, &error)
}

/// The column `oneid`.
pub(in crate::service) fn oneids(batch: &RecordBatch) -> Result<Vec<OneId>> {
    let people = values::oneids(batch).map_err(malformed)?;
    people.ok_or_else(|| Error::new(ErrorKind::Internal, "a row has an invalid OneID"))
}

/// One cell. A float becomes text, and a list a [`Value::Set`] in the list's own order.
pub(in crate::service) fn cell(column: &dyn Array, row: usize) -> Result<Value> {
    values::cell(column, row).map_err(malformed)
}
