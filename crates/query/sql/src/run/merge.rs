//! Compaction: several runs → one, or a series of runs of bounded size.
//!
//! Reads each section as a stream through the verified reader, so memory is a few batches per
//! section and the encoded result. [`merge_runs`] drops no row; which ones [`rows_staying`] drops
//! is the caller's business: what may go, and below which floor, is not known here.

use std::cmp::Reverse;
use std::collections::binary_heap::PeekMut;
use std::collections::{BTreeSet, BinaryHeap};
use std::sync::Arc;

use arrow::array::{Array, RecordBatch, StringArray};
use arrow::error::ArrowError;
use parquet::arrow::ProjectionMask;
use tagma_core::schema::TableSchema;

use super::cursor::{Cursor, SectionSource};
use super::error::Error;
use super::gather::gather;
use super::keys::Key;
use super::meta::{RunMeta, chunk_of};
use super::run_writer::{EncodedRun, RunOptions, RunWriter};
use super::split::{EventCounts, events, split};
use super::verified::BlockReader;
use super::whole_people::WholePeople;
use crate::arrow_types::ONEID;
use crate::columns::numbers;

const BATCH_ROWS: usize = 8_192;

/// One part in this many of a run's maximum size is reserved for checksums, the frame and errors
/// of the size estimate.
const METADATA_DIVISOR: usize = 16;

/// A filter receives the rows of a person in parts if there are more than this many.
const PERSON_ROWS_MAX: usize = 131_072;

/// Superseded rows are stored by chunk if the inputs have this many rows per chunk on average.
const CHUNK_ROWS_MIN: u64 = 16_384;

/// Selects from merged rows. It receives each person's rows in one batch, unless they are too many.
pub(crate) type RowFilter = Box<dyn Fn(&RecordBatch) -> Result<RecordBatch, ArrowError> + Send>;

/// Merges `runs` of `table` into one run with the same rows.
///
/// # Errors
/// `Damaged`, `Mismatch` and `Decode` name the object that cannot be trusted; then nothing of
/// the result exists.
#[tagma_macros::boxed]
pub async fn merge_runs(
    table: &TableSchema,
    runs: &[Arc<RunMeta>],
    reader: &BlockReader,
    options: &RunOptions,
) -> Result<EncodedRun, Error> {
    merge_staying(table, runs, reader, options, Ok).await
}

/// The rows of `run` that `stays` leaves of each batch, as another run; perhaps none. Sections of
/// one event may come out smaller than usual.
///
/// # Errors
/// As [`merge_runs`], and those of `stays`.
pub async fn rows_staying(
    table: &TableSchema,
    run: &Arc<RunMeta>,
    reader: &BlockReader,
    options: &RunOptions,
    stays: impl Fn(RecordBatch) -> Result<RecordBatch, ArrowError>,
) -> Result<EncodedRun, Error> {
    merge_staying(table, std::slice::from_ref(run), reader, options, stays).await
}

async fn merge_staying(
    table: &TableSchema,
    runs: &[Arc<RunMeta>],
    reader: &BlockReader,
    options: &RunOptions,
    stays: impl Fn(RecordBatch) -> Result<RecordBatch, ArrowError>,
) -> Result<EncodedRun, Error> {
    let mut merger = RunMerger::open(table, runs, reader, options.section_rows).await?;
    let mut writer = RunWriter::new(table);
    writer.is_history = runs.iter().all(|run| run.superseded_at.is_some());
    while let Some(batch) = merger.merge.next_batch().await? {
        write_by_event(&mut writer, table, &stays(batch)?, &merger.frequent_events)?;
    }
    writer.finish(options)
}

/// Merges runs into a series of runs of bounded size, one at a time.
///
/// The size of the inputs does not bound the output: for example, two dictionaries that each fit
/// into a column chunk may not fit together.
pub struct RunMerger {
    table: TableSchema,
    /// Events that get a section of their own.
    frequent_events: BTreeSet<String>,
    merge: Merge,
    /// Merged rows that are not written yet.
    pending: Option<RecordBatch>,
    filter: Option<RowFilter>,
    /// Merged rows that the filter has not received yet.
    unfiltered: WholePeople,
    is_history: bool,
    /// Whether the inputs have enough rows for a run per chunk.
    is_dense: bool,
    was_full: bool,
}

impl RunMerger {
    /// Opens `runs` of `table`. `section_rows` is as in [`RunOptions`].
    ///
    /// # Errors
    /// As [`merge_runs`].
    #[tagma_macros::boxed]
    pub async fn open(
        table: &TableSchema,
        runs: &[Arc<RunMeta>],
        reader: &BlockReader,
        section_rows: usize,
    ) -> Result<Self, Error> {
        let mut sources = Vec::new();
        for run in runs {
            for section in 0..run.sections.len() {
                sources.push(SectionSource::new(reader.clone(), Arc::clone(run), section));
            }
        }
        let counts = count_events(table, &sources).await?;
        let rows: u64 = runs.iter().map(|run| run.rows).sum();
        let last_chunk = runs.iter().filter_map(|run| Some(run.chunks()?.1)).max();
        Ok(Self {
            table: table.clone(),
            frequent_events: counts.frequent(section_rows),
            merge: Merge::open(table, &sources).await?,
            pending: None,
            filter: None,
            unfiltered: WholePeople::default(),
            is_history: false,
            is_dense: rows / (u64::from(last_chunk.unwrap_or(0)) + 1) >= CHUNK_ROWS_MIN,
            was_full: false,
        })
    }

    /// Writes superseded rows: compactly, and for a large table in one run per chunk of people, so
    /// that later merges stay small.
    #[must_use]
    pub fn into_history(self) -> Self {
        Self {
            is_history: true,
            ..self
        }
    }

    /// Whether the last run ended because it had reached the maximum size.
    pub fn was_full(&self) -> bool {
        self.was_full
    }

    /// Merges only the rows that `filter` returns. The last run may then be empty.
    pub(crate) fn filtered(self, filter: RowFilter) -> Self {
        let filter = Some(filter);
        Self { filter, ..self }
    }

    /// The next merged rows, at least one.
    pub(crate) async fn next_batch(&mut self) -> Result<Option<RecordBatch>, Error> {
        if self.filter.is_none() {
            return self.merge.next_batch().await;
        }
        while !self.is_finished() {
            let merged = if self.unfiltered.rows() < PERSON_ROWS_MAX {
                self.merge.next_batch().await?
            } else {
                None
            };
            if let Some((filter, rows)) = self.filter.as_ref().zip(self.unfiltered.push(merged)?) {
                let kept = filter(&rows)?;
                if kept.num_rows() > 0 {
                    return Ok(Some(kept));
                }
            }
        }
        Ok(None)
    }

    /// The next merged rows, up to the batch with which they reach `bytes` in memory. Empty after
    /// the last row. Not to be mixed with [`Self::next_run`].
    ///
    /// # Errors
    /// As [`merge_runs`].
    #[tagma_macros::boxed]
    pub async fn next_batches(&mut self, bytes: usize) -> Result<Vec<RecordBatch>, Error> {
        let mut batches = Vec::new();
        let mut total = 0;
        while let Some(batch) = self.next_batch().await? {
            total += batch.get_array_memory_size();
            batches.push(batch);
            if total >= bytes {
                break;
            }
        }
        Ok(batches)
    }

    /// Whether every row has been returned.
    pub fn is_finished(&self) -> bool {
        self.pending.is_none() && self.merge.heap.is_empty() && self.unfiltered.rows() == 0
    }

    /// Encodes the next rows as a run of at most `max_bytes`. A run gets at least one row, even if
    /// that row alone is larger.
    ///
    /// # Errors
    /// As [`merge_runs`].
    #[tagma_macros::boxed]
    pub async fn next_run(
        &mut self,
        options: &RunOptions,
        max_bytes: usize,
    ) -> Result<EncodedRun, Error> {
        let capacity = max_bytes - max_bytes / METADATA_DIVISOR;
        let table = self.table.clone();
        let mut writer = RunWriter::new(&table);
        writer.is_history = self.is_history;
        self.was_full = false;
        let mut run_chunk = None;
        loop {
            if self.pending.is_none() {
                self.pending = self.next_batch().await?;
            }
            let Some(batch) = self.pending.take() else {
                break;
            };
            if writer.estimated_bytes() + batch.get_array_memory_size() > capacity {
                writer.encode_buffered()?;
            }
            let free = capacity.saturating_sub(writer.estimated_bytes());
            let mut rows = rows_that_fit(&batch, free).max(usize::from(writer.is_empty()));
            self.was_full = rows == 0;
            if self.is_history && self.is_dense {
                let oneids = numbers(&batch, ONEID)?.values();
                let chunk = *run_chunk.get_or_insert(chunk_of(oneids[0]));
                let own = oneids.iter().take_while(|oneid| chunk_of(**oneid) == chunk);
                rows = rows.min(own.count());
            }
            let rest = batch.num_rows() - rows;
            self.pending = (rest > 0).then(|| batch.slice(rows, rest));
            if rows == 0 {
                break;
            }
            let head = batch.slice(0, rows);
            write_by_event(&mut writer, &self.table, &head, &self.frequent_events)?;
        }
        writer.finish(options)
    }
}

/// A number of leading rows of `batch` whose unencoded size is at most `bytes`.
fn rows_that_fit(batch: &RecordBatch, bytes: usize) -> usize {
    let size = |rows| -> usize {
        let columns = batch.columns().iter().map(|column| {
            let size = column.slice(0, rows).to_data().get_slice_memory_size();
            size.unwrap_or_else(|_| column.get_array_memory_size())
        });
        columns.sum()
    };
    let mut rows = batch.num_rows();
    while rows > 0 && size(rows) > bytes {
        rows /= 2;
    }
    rows
}

fn write_by_event(
    writer: &mut RunWriter<'_>,
    table: &TableSchema,
    batch: &RecordBatch,
    frequent_events: &BTreeSet<String>,
) -> Result<(), Error> {
    for (event, rows) in split(batch, events(table, batch)?, frequent_events)? {
        writer.write(event, &rows)?;
    }
    Ok(())
}

async fn count_events(
    table: &TableSchema,
    sources: &[SectionSource],
) -> Result<EventCounts, Error> {
    let mut counts = EventCounts::default();
    let Some(column) = &table.event else {
        return Ok(counts);
    };
    for source in sources {
        let meta = source.meta();
        if let Some(event) = &meta.event {
            counts.add_rows(event, meta.rows);
            continue;
        }
        let mask = |schema: &_| ProjectionMask::columns(schema, [column.as_str()]);
        let mut stream = source.open(mask).await?;
        while let Some(batch) = source.next(&mut stream).await? {
            let events = batch.columns().first();
            let events = events.and_then(|e| e.as_any().downcast_ref::<StringArray>());
            if let Some(events) = events {
                counts.add(events);
            }
        }
    }
    Ok(counts)
}

/// A k-way merge: each cursor stands on the next row of its section.
struct Merge {
    cursors: Vec<Cursor>,
    heap: BinaryHeap<Reverse<(Key, usize)>>,
}

impl Merge {
    async fn open(table: &TableSchema, sources: &[SectionSource]) -> Result<Self, Error> {
        let mut cursors = Vec::with_capacity(sources.len());
        let mut heap = BinaryHeap::with_capacity(sources.len());
        for source in sources {
            let Some(cursor) = Cursor::open(table, source).await? else {
                continue;
            };
            heap.push(Reverse((cursor.key(), cursors.len())));
            cursors.push(cursor);
        }
        Ok(Self { cursors, heap })
    }

    /// The next rows in order; ends early where a cursor's batch is used up.
    async fn next_batch(&mut self) -> Result<Option<RecordBatch>, Error> {
        let mut picks = Vec::with_capacity(BATCH_ROWS);
        let mut used_up = None;
        while picks.len() < BATCH_ROWS {
            let Some(mut next) = self.heap.peek_mut() else {
                break;
            };
            let Reverse((_, number)) = *next;
            let cursor = &mut self.cursors[number];
            picks.push((number, cursor.row()));
            if !cursor.step() {
                PeekMut::pop(next);
                used_up = Some(number);
                break;
            }
            // Mostly the next row is of the same person, and stays on top.
            *next = Reverse((cursor.key(), number));
        }
        if picks.is_empty() {
            return Ok(None);
        }
        let batches: Vec<&RecordBatch> = self.cursors.iter().map(Cursor::batch).collect();
        let merged = gather(&batches, &picks)?;
        if let Some(number) = used_up
            && self.cursors[number].refill().await?
        {
            self.heap
                .push(Reverse((self.cursors[number].key(), number)));
        }
        Ok(Some(merged))
    }
}
