//! Reads the sections of several tables together, one window of consecutive `oneid`s at a time.
//!
//! The section that is least advanced is read next, so that at most a window and one batch of each
//! section are in memory. Only a single person's rows can make a window larger than its limit.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use arrow::array::{RecordBatch, UInt32Array};
use arrow::buffer::ScalarBuffer;
use arrow::compute::take_record_batch;
use arrow::datatypes::Schema;
use datafusion::common::{Column, Result};
use datafusion::execution::TaskContext;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::logical_expr::{Expr, lit};
use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt};
use tagma_core::time::Zone;
use tagma_engine::chunk::CHUNK_ORDINALS;

use super::columns::{batch_bytes, converted, named};
use crate::arrow_types::{ONEID, stored_schema};
use crate::columns::numbers;
use crate::run::Bounds;
use crate::tables::{Counting, ShardTable, TableAt};

/// A window ends once it has this many rows of all inputs, and has at most twice as many.
const WINDOW_ROWS: usize = 131_072;

/// The memory of the index, the matches and the sums for one row of a window, about.
const WORK_BYTES_PER_ROW: usize = 64;

/// After this time, other tasks get a turn and the query can be cancelled.
const YIELD_INTERVAL: Duration = Duration::from_millis(1);

pub(super) const ALL_ONEIDS: Bounds = Bounds {
    min: i64::MIN,
    max: i64::MAX,
};

/// All rows of some consecutive `oneid`s.
pub(super) struct Window {
    pub(super) start: i64,
    /// The number of `oneid`s: at most a chunk.
    pub(super) width: usize,
    /// By input. No batch is empty, and each ascends by `oneid`.
    pub(super) inputs: Vec<Vec<RecordBatch>>,
}

/// The inputs of a scan, and their rows that have been read.
pub(super) struct Windows {
    oneids: Bounds,
    /// If set, only the rows of these ascending people are read.
    pub(super) among: Option<Arc<[i64]>>,
    inputs: usize,
    cursors: Vec<Cursor>,
    /// It never shrinks: an operator that spills could take what is released.
    memory: MemoryReservation,
    /// The bytes that the current window needs, without its result.
    window_bytes: usize,
    turn: Instant,
}

/// One stream of an input.
struct Cursor {
    input: usize,
    rows: Counting,
    pending: VecDeque<PendingRows>,
    /// All rows below this `oneid` have been read; `i64::MAX` at the end.
    frontier: i64,
}

/// At least one row.
struct PendingRows {
    batch: RecordBatch,
    oneids: ScalarBuffer<i64>,
    bytes: usize,
}

/// The rows of `at` in effect that are within `oneids`, as streams that each ascend by `oneid`.
/// They have exactly the columns `names`, which include `oneid`, with their declared types or the
/// compact forms of those. `filters` may skip rows, and so may `among` those of other people.
pub(super) fn input_streams(
    context: &TaskContext,
    at: TableAt,
    names: &[String],
    mut filters: Vec<Expr>,
    oneids: Bounds,
    among: Option<Arc<[i64]>>,
) -> Result<Vec<Counting>> {
    if !at.may_have_rows() || oneids.min > oneids.max {
        return Ok(Vec::new());
    }
    let stored = stored_schema(&at.schema);
    let mut positions = Vec::with_capacity(names.len());
    for name in names {
        positions.push(stored.index_of(name)?);
    }
    positions.sort_unstable();
    positions.dedup();
    let schema = Arc::new(stored.project(&positions)?);
    if oneids != ALL_ONEIDS {
        let oneid = || Expr::Column(Column::new_unqualified(ONEID));
        filters.push(oneid().gt_eq(lit(oneids.min)));
        filters.push(oneid().lt_eq(lit(oneids.max)));
    }
    let names = Vec::from_iter(names.iter().map(String::as_str));
    let table = ShardTable::new(at, Zone::UTC).with_dictionaries();
    let streams = table.among(among).streams(context, &names, &filters)?;
    let declared = |rows: Counting| -> Counting {
        let schema = Arc::clone(&schema);
        rows.map(move |batch| declared_rows(&batch?, &schema, oneids))
            .boxed()
    };
    Ok(streams.into_iter().map(declared).collect())
}

fn declared_rows(batch: &RecordBatch, schema: &Schema, oneids: Bounds) -> Result<RecordBatch> {
    let owners = numbers(batch, ONEID)?.values();
    let from = owners.partition_point(|oneid| *oneid < oneids.min);
    let to = owners.partition_point(|oneid| *oneid <= oneids.max);
    let mut columns = Vec::with_capacity(schema.fields().len());
    for field in schema.fields() {
        let column = named(batch, field.name())?.slice(from, to - from);
        columns.push((field.name(), converted(&column, field.data_type())?));
    }
    Ok(RecordBatch::try_from_iter(columns)?)
}

/// The rows of `people`, who ascend as those of `batch` do.
fn rows_of(batch: &RecordBatch, people: &[i64]) -> Result<RecordBatch> {
    let owners = numbers(batch, ONEID)?.values();
    let first = people.partition_point(|person| Some(person) < owners.first());
    let mut rows: Vec<u32> = Vec::new();
    let mut row = 0;
    for person in people[first..]
        .iter()
        .take_while(|own| Some(*own) <= owners.last())
    {
        // The next row is usually near, and all rows have been decoded anyway.
        row += owners[row..].iter().take_while(|own| *own < person).count();
        while owners.get(row) == Some(person) {
            rows.push(row as u32);
            row += 1;
        }
    }
    Ok(take_record_batch(batch, &UInt32Array::from(rows))?)
}

impl Windows {
    /// No window crosses a chunk. Only rows within `oneids` are read.
    pub(super) fn new(context: &TaskContext, oneids: Bounds) -> Self {
        Self {
            among: None,
            oneids,
            inputs: 0,
            cursors: Vec::new(),
            memory: MemoryConsumer::new("orders and their lines").register(context.memory_pool()),
            window_bytes: 0,
            turn: Instant::now(),
        }
    }

    /// Adds an input, as [`input_streams`] reads it, and returns its position in a [`Window`].
    pub(super) fn add(
        &mut self,
        context: &TaskContext,
        at: TableAt,
        names: &[String],
        filters: Vec<Expr>,
    ) -> Result<usize> {
        let input = self.inputs;
        self.inputs += 1;
        let among = self.among.clone();
        for mut rows in input_streams(context, at, names, filters, self.oneids, among)? {
            if let Some(people) = self.among.clone() {
                rows = rows.map(move |batch| rows_of(&batch?, &people)).boxed();
            }
            self.cursors.push(Cursor {
                input,
                rows,
                pending: VecDeque::new(),
                frontier: i64::MIN,
            });
        }
        Ok(input)
    }

    /// The next window that has rows.
    pub(super) async fn next_window(&mut self) -> Result<Option<Window>> {
        if self.turn.elapsed() >= YIELD_INTERVAL {
            tokio::task::yield_now().await;
            self.turn = Instant::now();
        }
        let mut reading = Vec::new();
        for cursor in &mut self.cursors {
            if cursor.pending.is_empty() {
                reading.push(cursor.read());
            }
        }
        try_join_all(reading).await?;
        self.cursors.retain(|cursor| !cursor.pending.is_empty());
        let Some(start) = self.first_oneid() else {
            return Ok(None);
        };
        let chunk = i64::from(CHUNK_ORDINALS);
        let chunk_end = start - start.rem_euclid(chunk) + chunk;
        let limit = chunk_end.min(self.oneids.max.saturating_add(1));
        let mut end = loop {
            self.reserve(self.pending_bytes())?;
            let slowest = self.slowest();
            let frontier = self.cursors[slowest].frontier;
            if frontier >= limit || self.rows_below(frontier) >= WINDOW_ROWS {
                break frontier.min(limit);
            }
            self.cursors[slowest].read().await?;
        };
        while end - start > 1 && self.rows_below(end) > 2 * WINDOW_ROWS {
            end = start + (end - start) / 2;
        }
        self.cut(start, end).map(Some)
    }

    /// Accounts for the `bytes` of the current window's result.
    pub(super) fn reserve_result(&self, bytes: usize) -> Result<()> {
        self.reserve(self.window_bytes + bytes)
    }

    fn first_oneid(&self) -> Option<i64> {
        let firsts = self.cursors.iter().filter_map(|own| own.pending.front());
        firsts.map(|rows| rows.oneids[0]).min()
    }

    /// The position of the cursor that has read the least.
    fn slowest(&self) -> usize {
        let positions = 0..self.cursors.len();
        let slowest = positions.min_by_key(|position| self.cursors[*position].frontier);
        slowest.unwrap_or(0)
    }

    fn rows_below(&self, end: i64) -> usize {
        let pending = self.cursors.iter().flat_map(|cursor| &cursor.pending);
        pending.map(|rows| rows.below(end)).sum()
    }

    fn pending_bytes(&self) -> usize {
        let pending = self.cursors.iter().flat_map(|cursor| &cursor.pending);
        pending.map(|rows| rows.bytes).sum()
    }

    fn reserve(&self, bytes: usize) -> Result<()> {
        if bytes > self.memory.size() {
            self.memory.try_resize(bytes)?;
        }
        Ok(())
    }

    /// Removes the pending rows below `end`.
    fn cut(&mut self, start: i64, end: i64) -> Result<Window> {
        let width = (end - start) as usize;
        let work_bytes = self.rows_below(end) * WORK_BYTES_PER_ROW + width * size_of::<u32>();
        self.window_bytes = self.pending_bytes() + work_bytes;
        self.reserve(self.window_bytes)?;
        let mut inputs: Vec<Vec<RecordBatch>> = vec![Vec::new(); self.inputs];
        for cursor in &mut self.cursors {
            while let Some(batch) = cursor.take_below(end) {
                inputs[cursor.input].push(batch);
            }
        }
        Ok(Window {
            start,
            width,
            inputs,
        })
    }
}

impl Cursor {
    /// Reads one more batch that has rows, unless the stream ends.
    async fn read(&mut self) -> Result<()> {
        while self.frontier != i64::MAX {
            tokio::task::consume_budget().await;
            let Some(batch) = self.rows.try_next().await? else {
                self.frontier = i64::MAX;
                break;
            };
            let oneids = numbers(&batch, ONEID)?.values().clone();
            if let Some(last) = oneids.last().copied() {
                self.frontier = last;
                self.pending.push_back(PendingRows {
                    bytes: batch_bytes(&batch),
                    batch,
                    oneids,
                });
                break;
            }
        }
        Ok(())
    }

    /// Removes the rows below `end` from the first pending batch, if it has any.
    fn take_below(&mut self, end: i64) -> Option<RecordBatch> {
        let first = self.pending.front_mut()?;
        let rows = first.below(end);
        let rest = first.oneids.len() - rows;
        if rows == 0 {
            return None;
        }
        if rest == 0 {
            return self.pending.pop_front().map(|first| first.batch);
        }
        let taken = first.batch.slice(0, rows);
        first.batch = first.batch.slice(rows, rest);
        first.oneids = first.oneids.slice(rows, rest);
        Some(taken)
    }
}

impl PendingRows {
    fn below(&self, end: i64) -> usize {
        self.oneids.partition_point(|oneid| *oneid < end)
    }
}
