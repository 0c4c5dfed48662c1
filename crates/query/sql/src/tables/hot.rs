//! The visible rows in memory.

use arrow::array::{Array, BooleanArray, RecordBatch};
use arrow::compute::{self, and, concat_batches, filter_record_batch};
use tagma_blocks::mask_where;
use tagma_core::schema::TableSchema;

use super::hidden::HiddenSeqs;
use super::scan::{BATCH_ROWS, UNCOPIED_ROWS_MIN};
use super::table_at::TableAt;
use crate::arrow_types::{FROM, ONEID, SEQ, stored_schema};
use crate::columns;
use crate::run::{Bounds, Error, as_read, sort_columns, sorted};

/// The visible hot rows within `oneids` that are not `hidden`.
pub(super) struct HotRows<'a> {
    pub(super) at: &'a TableAt,
    /// The table's reading schema.
    pub(super) table: &'a TableSchema,
    pub(super) hidden: &'a HiddenSeqs,
    pub(super) oneids: Option<Bounds>,
}

impl HotRows<'_> {
    /// These stored `columns`, sorted as sections are. No batch is empty.
    pub(super) fn sorted(&self, columns: &[usize]) -> Result<Vec<RecordBatch>, Error> {
        let visible = self.with_sort_columns(columns)?;
        let Some(first) = visible.first() else {
            return Ok(Vec::new());
        };
        let all = concat_batches(first.schema_ref(), &visible)?;
        let all = sorted(self.table, &all)?;
        in_batches(&all, columns.len())
    }

    /// The same in no order.
    pub(super) fn unsorted(&self, columns: &[usize]) -> Result<Vec<RecordBatch>, Error> {
        let visible = self.with_sort_columns(columns)?.into_iter();
        let (mut large, small): (Vec<_>, Vec<_>) =
            visible.partition(|batch| batch.num_rows() >= UNCOPIED_ROWS_MIN);
        if let Some(first) = small.first() {
            large.push(concat_batches(first.schema_ref(), &small)?);
        }
        let mut batches = Vec::new();
        for batch in &large {
            batches.extend(in_batches(batch, columns.len())?);
        }
        Ok(batches)
    }

    /// `columns`, followed by the other sort columns. No batch is empty.
    fn with_sort_columns(&self, columns: &[usize]) -> Result<Vec<RecordBatch>, Error> {
        let mut visible = Vec::with_capacity(self.at.hot.len());
        if self.at.hot.is_empty() {
            return Ok(visible);
        }
        let schema = stored_schema(self.table);
        let mut with_keys = columns.to_vec();
        for (name, _) in sort_columns(self.table) {
            let key = schema.index_of(&name)?;
            with_keys.extend(Some(key).filter(|key| !columns.contains(key)));
        }
        for batch in &self.at.hot {
            let shown = self.shown(batch)?;
            // What is visible was written by a schema up to the index, and fits: the rest may not.
            let rows = match shown.true_count() {
                0 => continue,
                all if all == batch.num_rows() => as_read(self.table, batch)?,
                _ => as_read(self.table, &filter_record_batch(batch, &shown)?)?,
            };
            let rows = self.hidden.staying(rows.project(&with_keys)?)?;
            visible.extend(Some(rows).filter(|rows| rows.num_rows() > 0));
        }
        Ok(visible)
    }

    /// Which rows of `batch` are visible, and belong to the wanted people.
    fn shown(&self, batch: &RecordBatch) -> Result<BooleanArray, Error> {
        let mut shown = visible_rows(self.at, batch)?;
        let stored = columns::numbers(batch, ONEID)?;
        if let Some((min, max)) = compute::min(stored).zip(compute::max(stored))
            && let Some(owned) = self.at.owned(stored.values(), Bounds { min, max })
        {
            shown = and(&shown, &BooleanArray::new(owned, None))?;
        }
        if let Some(Bounds { min, max }) = self.oneids {
            let is_within = |oneid| min <= oneid && oneid <= max;
            let within = BooleanArray::from_unary(stored, is_within);
            shown = and(&shown, &within)?;
        }
        Ok(shown)
    }
}

/// The first `width` columns of `rows`, in slices of at most [`BATCH_ROWS`].
fn in_batches(rows: &RecordBatch, width: usize) -> Result<Vec<RecordBatch>, Error> {
    let rows = rows.project(&Vec::from_iter(0..width))?;
    let count = rows.num_rows();
    let slice = |start: usize| rows.slice(start, BATCH_ROWS.min(count - start));
    Ok((0..count).step_by(BATCH_ROWS).map(slice).collect())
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
    let seqs = column(SEQ)?;
    let mut visible = mask_where(seqs.values(), |seq| seq < end);
    if let Some(known) = seqs.nulls() {
        visible = &visible & known.inner();
    }
    let froms = column(FROM)?;
    if froms.null_count() < froms.len() {
        let mut is_later = mask_where(froms.values(), |from| from > last_from);
        if let Some(known) = froms.nulls() {
            is_later = &is_later & known.inner();
        }
        visible = &visible & &!&is_later;
    }
    Ok(at.omit_expired(batch, BooleanArray::new(visible, None))?)
}
