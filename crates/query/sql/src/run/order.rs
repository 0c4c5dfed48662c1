//! The order of stored rows: (oneid, time, _seq).
//!
//! Owns which columns order a table and where rows without a time go: last in event tables, as
//! SQL's default order has them, and first in attribute tables, where they are the oldest. A
//! converted table has runs of other orders, also without a time, which readers sort again.

use arrow::array::{ArrayRef, RecordBatch, UInt32Array};
use arrow::compute::{SortOptions, take_record_batch};
use tagma_core::schema::{TableKind, TableSchema};

use super::error::Error;
use super::meta::RunMeta;
use super::row_order::RowOrder;
use super::whole_people::WholePeople;
use crate::arrow_types::{ONEID, SEQ};

/// Names and directions of the columns that order the rows of `table`.
pub fn sort_columns(table: &TableSchema) -> Vec<(String, SortOptions)> {
    let ascending = |nulls_first| SortOptions {
        descending: false,
        nulls_first,
    };
    let mut columns = vec![(ONEID.to_string(), ascending(false))];
    if let Some(time) = &table.time {
        columns.push((time.as_str().to_string(), ascending(nulls_first(table))));
    }
    columns.push((SEQ.to_string(), ascending(false)));
    columns
}

/// Whether a person's rows without a time come before those with one.
pub(super) fn nulls_first(table: &TableSchema) -> bool {
    table.kind == TableKind::Attributes && table.time.is_some()
}

/// Puts the rows of a section that was written for another kind of table into the reader's order.
pub(crate) struct Resorter {
    table: TableSchema,
    people: WholePeople,
}

impl Resorter {
    /// `None` if `run` is known to be in the order of `table`.
    pub(crate) fn new(table: &TableSchema, run: &RunMeta) -> Option<Self> {
        // A child is never converted. Its waiting rows have no time, and can be too many to sort.
        if table.parent_key().is_some() {
            return None;
        }
        let is_by_time = run.sections.iter().any(|section| section.time.is_some());
        let differs = run.nulls_first != nulls_first(table) || is_by_time != table.time.is_some();
        differs.then(|| Self {
            table: table.clone(),
            people: WholePeople::default(),
        })
    }

    /// Adds the next batch, or `None` at the end. Returns the sorted rows of complete people.
    pub(crate) fn push(
        &mut self,
        batch: Option<RecordBatch>,
    ) -> Result<Option<RecordBatch>, Error> {
        let complete = self.people.push(batch)?;
        complete.map(|rows| sorted(&self.table, &rows)).transpose()
    }
}

/// `batch` in the order of `table`, rows that compare equal in the order in which they came.
pub(crate) fn sorted(table: &TableSchema, batch: &RecordBatch) -> Result<RecordBatch, Error> {
    let order = UInt32Array::from(RowOrder::positions(table, batch)?);
    Ok(take_record_batch(batch, &order)?)
}

/// The column `name` of `batch`.
pub(super) fn column<'a>(
    table: &TableSchema,
    batch: &'a RecordBatch,
    name: &str,
) -> Result<&'a ArrayRef, Error> {
    batch.column_by_name(name).ok_or_else(|| Error::Shape {
        table: table.name.to_string(),
        reason: format!("column `{name}` is missing"),
    })
}
