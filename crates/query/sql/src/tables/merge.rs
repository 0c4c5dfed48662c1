//! Merges the ordered streams of a table into one.
//!
//! Each step takes at most one batch of the rows that no unread row precedes, so its work stays in
//! the processor's cache. If they come from one stream, as they do where runs hold different
//! people, they are not copied.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, RecordBatch, UInt32Array};
use arrow::compute::{concat, take};
use datafusion::common::{DataFusionError, Result};
use futures::{Stream, stream};
use tagma_core::schema::TableSchema;

use super::feed::{Feed, Feeds};
use super::scan::BATCH_ROWS;
use crate::arrow_types::{ONEID, SEQ};
use crate::run::{Key, Keys};

/// The rows of a step that are divided equally among the feeds. The others are divided in
/// proportion to the rows that the feeds have ready.
const EQUAL_ROWS: usize = BATCH_ROWS / 8;

/// The memory for sorting one row: its sort columns, its position and two buckets.
const SORT_BYTES_PER_ROW: usize = 3 * size_of::<i64>() + 3 * size_of::<u32>();

/// The rows of `feeds`, which have the sort columns of `table`, in the table's order.
pub(super) fn merge(
    feeds: Feeds,
    table: Arc<TableSchema>,
) -> impl Stream<Item = Result<RecordBatch>> + Send {
    let merge = Merge {
        feeds,
        table,
        reserved: 0,
    };
    stream::try_unfold(merge, |mut merge| async move {
        merge.feeds.fill().await?;
        let batch = merge.step()?;
        Ok::<_, DataFusionError>(batch.map(|batch| (batch, merge)))
    })
}

struct Merge {
    feeds: Feeds,
    table: Arc<TableSchema>,
    /// Bytes reserved for sorting.
    reserved: usize,
}

impl Merge {
    /// The next batch from the filled feeds.
    fn step(&mut self) -> Result<Option<RecordBatch>> {
        let counts = self.step_rows()?;
        let feeds = self.feeds.open.iter_mut().zip(counts);
        let mut sources = Vec::from_iter(feeds.filter(|(_, rows)| *rows > 0));
        // Where runs hold different months, this puts each person's rows in order.
        sources
            .sort_by_cached_key(|(feed, _)| key_after(feed, 0).map(|(_, time, seq)| (time, seq)));
        let mut slices = Vec::from_iter(sources.into_iter().map(|(feed, rows)| feed.consume(rows)));
        if slices.len() <= 1 {
            return Ok(slices.pop());
        }
        let total: usize = slices.iter().map(RecordBatch::num_rows).sum();
        let bytes = total * SORT_BYTES_PER_ROW;
        if bytes > self.reserved {
            self.feeds.memory.try_grow(bytes - self.reserved)?;
            self.reserved = bytes;
        }
        self.sorted(&slices).map(Some)
    }

    /// For each feed, the number of its rows in the next step.
    fn step_rows(&mut self) -> Result<Vec<usize>> {
        for feed in &mut self.feeds.open {
            if feed.keys.is_none() {
                feed.keys = Some(keys_of(&self.table, &feed.batch)?);
            }
        }
        let feeds = &self.feeds.open;
        let last_key = |feed: &Feed| key_after(feed, feed.oneids().len() - 1);
        let limit = feeds.iter().filter_map(last_key).min();
        let ready = |feed: &Feed| rows_through(feed, limit, feed.oneids().len());
        let mut counts = Vec::from_iter(feeds.iter().map(ready));
        let total: usize = counts.iter().sum();
        if total <= BATCH_ROWS {
            return Ok(counts);
        }
        // Each feed gets a quota, and the step ends at the first row that is beyond one.
        let equal_share = (EQUAL_ROWS / feeds.len()).max(1);
        let mut beyond = Vec::new();
        for (feed, count) in feeds.iter().zip(&mut counts) {
            let quota = equal_share + *count * (BATCH_ROWS - EQUAL_ROWS) / total;
            if quota < *count {
                beyond.extend(key_after(feed, quota));
                *count = quota;
            }
        }
        let limit = beyond.into_iter().min().or(limit);
        for (feed, count) in feeds.iter().zip(&mut counts) {
            *count = rows_through(feed, limit, *count);
        }
        Ok(counts)
    }

    /// The rows of `slices`, each of which is in order, as one batch in order.
    fn sorted(&self, slices: &[RecordBatch]) -> Result<RecordBatch> {
        let schema = slices[0].schema();
        let concatenated = |column: usize| {
            let parts = slices.iter().map(|slice| slice.column(column).as_ref());
            concat(&parts.collect::<Vec<&dyn Array>>())
        };
        let time = self.table.time.as_ref().map(|time| time.as_str());
        let mut sort_columns: Vec<(&str, ArrayRef)> = Vec::new();
        for name in [ONEID, SEQ].into_iter().chain(time) {
            sort_columns.push((name, concatenated(schema.index_of(name)?)?));
        }
        let sort_columns = RecordBatch::try_from_iter(sort_columns)?;
        let order = UInt32Array::from(sort_order(&keys_of(&self.table, &sort_columns)?));
        let mut columns = Vec::with_capacity(schema.fields().len());
        for (position, field) in schema.fields().iter().enumerate() {
            let unsorted = match sort_columns.column_by_name(field.name()) {
                Some(column) => Arc::clone(column),
                None => concatenated(position)?,
            };
            columns.push(take(unsorted.as_ref(), &order, None)?);
        }
        Ok(RecordBatch::try_new(schema, columns)?)
    }
}

fn keys_of(table: &TableSchema, batch: &RecordBatch) -> Result<Keys> {
    Keys::new(table, batch).map_err(|error| DataFusionError::External(Box::new(error)))
}

/// The key of the row that follows the next `rows` rows of `feed`.
fn key_after(feed: &Feed, rows: usize) -> Option<Key> {
    Some(feed.keys.as_ref()?.at(feed.position + rows))
}

/// How many of the next `rows` rows of `feed` have keys up to `limit`.
fn rows_through(feed: &Feed, limit: Option<Key>, rows: usize) -> usize {
    let mut low = 0_usize;
    let mut high = rows;
    while low < high {
        let middle = low.midpoint(high);
        if key_after(feed, middle) <= limit {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    low
}

/// The positions of `keys` in ascending order: a stable counting sort by OneID, and then a sort of
/// each bucket that is not in order yet. A bucket usually holds one person.
pub(crate) fn sort_order(keys: &Keys) -> Vec<u32> {
    let oneids = keys.oneids();
    let (first, last) = oneids.iter().fold((i64::MAX, i64::MIN), |ends, oneid| {
        (ends.0.min(*oneid), ends.1.max(*oneid))
    });
    let buckets_max = 2 * oneids.len() as u64;
    let shift = u64::BITS - (last.abs_diff(first) / buckets_max).leading_zeros();
    let bucket = |oneid: i64| (oneid.wrapping_sub(first).cast_unsigned() >> shift) as usize;
    let mut cursors = vec![0_u32; bucket(last) + 1];
    for oneid in oneids {
        cursors[bucket(*oneid)] += 1;
    }
    // First the start of each bucket, and its end once its rows are placed.
    let mut placed = 0_u32;
    for cursor in &mut cursors {
        let rows = std::mem::replace(cursor, placed);
        placed += rows;
    }
    let mut order = vec![0_u32; oneids.len()];
    for (row, oneid) in oneids.iter().enumerate() {
        let cursor = &mut cursors[bucket(*oneid)];
        order[*cursor as usize] = row as u32;
        *cursor += 1;
    }
    let mut checked = 0;
    while let Some(oneid) = first_out_of_order(keys, &order[checked..]) {
        let own = bucket(oneid);
        let start = own.checked_sub(1).map_or(0, |before| cursors[before]) as usize;
        checked = cursors[own] as usize;
        // The stable sort merges the sorted sequences that it finds.
        order[start..checked].sort_by_key(|row| keys.at(*row as usize));
    }
    order
}

/// The OneID of the first of `rows` whose key is less than the previous one.
fn first_out_of_order(keys: &Keys, rows: &[u32]) -> Option<i64> {
    let comparable = |row: u32| {
        let (oneid, (rank, time), seq) = keys.at(row as usize);
        (oneid, (i128::from(rank) << 64) + i128::from(time), seq)
    };
    let (mut last_oneid, mut last_time, mut last_seq) = comparable(*rows.first()?);
    for row in &rows[1..] {
        let (oneid, time, seq) = comparable(*row);
        // No short circuits: the processor cannot predict which column decides.
        let is_earlier = (time < last_time) | ((time == last_time) & (seq < last_seq));
        if (oneid < last_oneid) | ((oneid == last_oneid) & is_earlier) {
            return Some(oneid);
        }
        last_oneid = oneid;
        last_time = time;
        last_seq = seq;
    }
    None
}
