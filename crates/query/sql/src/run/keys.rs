//! What stored rows are ordered by, as values that compare quickly: for sorting and for merging.

use arrow::array::{Array, AsArray, Int64Array, RecordBatch};
use arrow::compute::cast;
use arrow::datatypes::DataType;
use tagma_core::schema::TableSchema;

use super::error::Error;
use super::order::{column, nulls_first};
use crate::arrow_types::{ONEID, SEQ};

/// (oneid, rank and value of the time, _seq).
pub(crate) type Key = (i64, (u8, i64), i64);

/// The keys of all rows of a batch.
pub(crate) struct Keys {
    oneid: Int64Array,
    time: Option<Int64Array>,
    /// Ranks of null and of the rest.
    ranks: (u8, u8),
    seq: Int64Array,
}

impl Keys {
    /// Those of `batch`, rows of `table`.
    ///
    /// # Errors
    /// `Shape` where one of the columns that order the table is missing.
    pub(crate) fn new(table: &TableSchema, batch: &RecordBatch) -> Result<Self, Error> {
        let numbers = |name: &str| -> Result<Int64Array, Error> {
            let array = column(table, batch, name)?;
            let array = match array.data_type() {
                DataType::Date32 => &cast(array, &DataType::Int32)?,
                _ => array,
            };
            Ok(cast(array, &DataType::Int64)?.as_primitive().clone())
        };
        let time = table.time.as_ref().map(|t| numbers(t.as_str()));
        let ranks = if nulls_first(table) { (0, 1) } else { (1, 0) };
        Ok(Self {
            oneid: numbers(ONEID)?,
            time: time.transpose()?,
            ranks,
            seq: numbers(SEQ)?,
        })
    }

    /// The OneID of each row.
    pub(crate) fn oneids(&self) -> &[i64] {
        self.oneid.values()
    }

    /// The key of a row.
    #[inline]
    pub(crate) fn at(&self, row: usize) -> Key {
        let time = match &self.time {
            Some(time) if time.is_null(row) => (self.ranks.0, 0),
            Some(time) => (self.ranks.1, time.value(row)),
            None => (0, 0),
        };
        (self.oneid.value(row), time, self.seq.value(row))
    }
}
