//! The visible rows in memory, in order.

use arrow::array::{BooleanArray, RecordBatch};
use arrow::compute::{self, and, concat_batches, filter_record_batch};
use tagma_core::schema::TableSchema;

use super::hidden::HiddenSeqs;
use super::table_at::TableAt;
use crate::arrow_types::{FROM, ONEID, SEQ, stored_schema};
use crate::columns;
use crate::run::{Bounds, Error, as_read, sort_columns, sorted};

/// Stored columns `columns` of the visible hot rows within `oneids` that are not `hidden`, as
/// `table` (the table's reading schema) has them, sorted as sections are; `None` without any.
pub(super) fn visible_hot(
    at: &TableAt,
    table: &TableSchema,
    hidden: &HiddenSeqs,
    columns: &[usize],
    oneids: Option<Bounds>,
) -> Result<Option<RecordBatch>, Error> {
    let schema = stored_schema(table);
    let mut with_keys = columns.to_vec();
    for (name, _) in sort_columns(table) {
        let key = schema.index_of(&name)?;
        with_keys.extend(Some(key).filter(|key| !columns.contains(key)));
    }
    let mut visible = Vec::with_capacity(at.hot.len());
    for batch in &at.hot {
        let mut shown = visible_rows(at, batch)?;
        let stored = columns::numbers(batch, ONEID)?;
        if let Some((min, max)) = compute::min(stored).zip(compute::max(stored))
            && let Some(owned) = at.owned(stored.values(), Bounds { min, max })
        {
            shown = and(&shown, &BooleanArray::new(owned, None))?;
        }
        if let Some(Bounds { min, max }) = oneids {
            let is_within = |oneid| min <= oneid && oneid <= max;
            let within = BooleanArray::from_unary(stored, is_within);
            shown = and(&shown, &within)?;
        }
        // What is visible was written by a schema up to the index, and fits: the rest may not.
        let rows = match shown.true_count() {
            0 => continue,
            all if all == batch.num_rows() => as_read(table, batch)?,
            _ => as_read(table, &filter_record_batch(batch, &shown)?)?,
        };
        visible.push(rows.project(&with_keys)?);
    }
    let Some(first) = visible.first() else {
        return Ok(None);
    };
    let batch = hidden.staying(concat_batches(first.schema_ref(), &visible)?)?;
    if batch.num_rows() == 0 {
        return Ok(None);
    }
    let batch = sorted(table, &batch)?;
    Ok(Some(batch.project(&Vec::from_iter(0..columns.len()))?))
}

/// Which rows of `batch` exist at the table's index; it needs `_seq`, `_from` and the table's
/// expiry column.
pub(super) fn visible_rows(at: &TableAt, batch: &RecordBatch) -> Result<BooleanArray, Error> {
    let column = |name: &str| {
        columns::numbers(batch, name).map_err(|error| Error::Shape {
            table: at.schema.name.to_string(),
            reason: error.to_string(),
        })
    };
    let (end, last_from) = (at.end().0, at.last_from());
    let rows = column(SEQ)?.iter().zip(column(FROM)?.iter());
    let visible = rows.map(|(seq, from)| {
        Some(seq.is_some_and(|seq| seq < end) && from.is_none_or(|from| from <= last_from))
    });
    Ok(at.omit_expired(batch, visible.collect())?)
}
