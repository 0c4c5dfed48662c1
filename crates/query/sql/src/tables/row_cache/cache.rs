//! `RowCache`: packed blocks of the runs of one shard.
//!
//! Runs are immutable, so a block never goes stale. People are read at random, so evicting one
//! block for another gains nothing: a full cache keeps its blocks, and decodes others each time.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use arrow::array::{Array, RecordBatch};
use arrow::datatypes::SchemaRef;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use futures::TryStreamExt;
use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, RowSelection, RowSelectionPolicy};
use parquet::arrow::async_reader::ParquetRecordBatchStreamBuilder;
use parquet::errors::ParquetError;
use parquet::file::metadata::ParquetMetaData;
use parquet::file::page_index::column_index::ColumnIndexMetaData;
use tagma_blocks::{Column, Numbers, Values};
use tagma_core::job::Workload;

use crate::arrow_types::ONEID;
use crate::run::{self, BlockReader, Bounds, RunMeta, SectionFile};
use crate::runtime::SqlRuntime;
use crate::tables::Error;

/// The rows of a block, which is usually one page of each column.
const BLOCK_ROWS: usize = 8_192;

/// A run that was not read for this long is dropped.
const IDLE_MAX: Duration = Duration::from_secs(60 * 60);

/// The memory of the caches of all shards: at most half of the SQL memory pool, and counted there.
#[derive(Debug, Clone)]
pub struct RowCacheBudget {
    reserved: Arc<MemoryReservation>,
    limit: usize,
}

impl RowCacheBudget {
    /// An unused budget in the pool of `runtime`.
    pub fn new(runtime: &SqlRuntime) -> Self {
        Self::with_limit(runtime, runtime.memory_bytes() / 2)
    }

    pub(super) fn with_limit(runtime: &SqlRuntime, limit: usize) -> Self {
        // A cache must not use up the memory that is guaranteed to lookups.
        let runtime = runtime.for_workload(Workload::Batch);
        let consumer = MemoryConsumer::new("rows cached for live tags");
        Self {
            reserved: Arc::new(consumer.register(runtime.memory_pool())),
            limit,
        }
    }

    fn try_reserve(&self, bytes: usize) -> bool {
        self.reserved.size() + bytes <= self.limit && self.reserved.try_grow(bytes).is_ok()
    }
}

/// Decoded rows of the runs of one shard.
#[derive(Debug)]
pub struct RowCache {
    pub(super) runtime: SqlRuntime,
    budget: RowCacheBudget,
    /// By object key and offset.
    runs: Mutex<HashMap<(String, u64), CachedRun>>,
}

#[derive(Debug)]
struct CachedRun {
    last_read: Instant,
    sections: Arc<[OnceLock<Arc<CachedSection>>]>,
}

/// Consecutive rows of one row group.
#[derive(Debug)]
pub(super) struct Block {
    pub(super) group: usize,
    rows: Range<usize>,
    /// They enclose its OneIDs.
    pub(super) oneids: Bounds,
}

#[derive(Debug)]
struct CachedSection {
    schema: SchemaRef,
    blocks: Vec<Block>,
    /// By block and then by field of `schema`.
    columns: Vec<OnceLock<Arc<Column>>>,
    budget: RowCacheBudget,
    bytes: AtomicUsize,
}

impl Drop for CachedSection {
    fn drop(&mut self) {
        self.budget.reserved.shrink(*self.bytes.get_mut());
    }
}

/// Reads one section through the cache.
pub(super) struct SectionReader<'a> {
    reader: &'a BlockReader,
    run: &'a Arc<RunMeta>,
    number: usize,
    cached: Arc<CachedSection>,
}

/// Some columns of one block.
pub(super) type BlockColumns = Vec<Arc<Column>>;

impl RowCache {
    /// An empty cache.
    pub fn new(runtime: SqlRuntime, budget: RowCacheBudget) -> Self {
        Self {
            runtime,
            budget,
            runs: Mutex::default(),
        }
    }

    /// One that keeps nothing.
    pub(crate) fn empty(runtime: &SqlRuntime) -> Self {
        Self::new(runtime.clone(), RowCacheBudget::with_limit(runtime, 0))
    }

    /// Drops the idle runs, and those whose object is no longer in use.
    pub fn retain(&self, is_in_use: &dyn Fn(&str) -> bool) {
        let mut runs = self.runs();
        runs.retain(|(key, _), run| is_in_use(key) && run.last_read.elapsed() < IDLE_MAX);
    }

    fn runs(&self) -> MutexGuard<'_, HashMap<(String, u64), CachedRun>> {
        self.runs.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn sections(&self, run: &RunMeta) -> Arc<[OnceLock<Arc<CachedSection>>]> {
        let (mut runs, now) = (self.runs(), Instant::now());
        let cached = runs.entry((run.key.clone(), run.offset));
        let cached = cached.or_insert_with(|| CachedRun {
            last_read: now,
            sections: run.sections.iter().map(|_| OnceLock::new()).collect(),
        });
        cached.last_read = now;
        Arc::clone(&cached.sections)
    }

    pub(super) async fn open<'a>(
        &'a self,
        run: &'a Arc<RunMeta>,
        number: usize,
    ) -> Result<SectionReader<'a>, Error> {
        let (reader, sections) = (self.runtime.reader(), self.sections(run));
        let cached = if let Some(cached) = sections[number].get() {
            Arc::clone(cached)
        } else {
            let mut file = SectionFile::new(reader.clone(), Arc::clone(run), number);
            let footer = file.metadata().await;
            let footer = footer.map_err(|error| unreadable(run, number, error))?;
            let blocks = blocks(&footer, run.sections[number].oneid);
            let columns = blocks.len() * footer.schema().fields().len();
            let new = CachedSection {
                schema: Arc::clone(footer.schema()),
                blocks,
                columns: (0..columns).map(|_| OnceLock::new()).collect(),
                budget: self.budget.clone(),
                bytes: AtomicUsize::new(0),
            };
            Arc::clone(sections[number].get_or_init(|| Arc::new(new)))
        };
        Ok(SectionReader {
            reader,
            run,
            number,
            cached,
        })
    }
}

impl CachedSection {
    fn slot(&self, block: usize, field: usize) -> &OnceLock<Arc<Column>> {
        &self.columns[block * self.schema.fields().len() + field]
    }

    fn get(&self, block: usize, fields: &[usize]) -> Option<BlockColumns> {
        let column = |field: &usize| self.slot(block, *field).get().cloned();
        fields.iter().map(column).collect()
    }

    /// The `fields` of a block that was decoded as `batch`. They are kept if the budget allows.
    fn pack(
        &self,
        block: usize,
        fields: &[usize],
        batch: &RecordBatch,
    ) -> Result<BlockColumns, Error> {
        let mut columns = Vec::with_capacity(fields.len());
        for field in fields {
            let slot = self.slot(block, *field);
            if let Some(known) = slot.get() {
                columns.push(Arc::clone(known));
                continue;
            }
            let array = batch.column_by_name(self.schema.field(*field).name());
            let array = array.filter(|array| array.len() == self.blocks[block].rows.len());
            let array = array.ok_or(Error::Shape("a block was not decoded whole"))?;
            let packed = Arc::new(Column::from_arrow(array)?.packed()?);
            let bytes = memory_bytes(&packed);
            if self.budget.try_reserve(bytes) {
                if slot.set(Arc::clone(&packed)).is_ok() {
                    self.bytes.fetch_add(bytes, Ordering::Relaxed);
                } else {
                    self.budget.reserved.shrink(bytes);
                }
            }
            columns.push(packed);
        }
        Ok(columns)
    }
}

impl SectionReader<'_> {
    /// The columns that the section was written with.
    pub(super) fn schema(&self) -> &SchemaRef {
        &self.cached.schema
    }

    /// Its blocks, in the order of its rows.
    pub(super) fn blocks(&self) -> &[Block] {
        &self.cached.blocks
    }

    /// The `fields` of each of `blocks`, which ascend within one row group.
    pub(super) async fn read(
        &self,
        blocks: &[usize],
        fields: &[usize],
    ) -> Result<Vec<BlockColumns>, Error> {
        let cached = &self.cached;
        let found = Vec::from_iter(blocks.iter().map(|block| cached.get(*block, fields)));
        let missing = blocks.iter().zip(&found).filter(|(_, one)| one.is_none());
        let missing: Vec<&Block> = missing.map(|(block, _)| &cached.blocks[*block]).collect();
        let mut decoded = Vec::new().into_iter();
        if !missing.is_empty() {
            let batches = Box::pin(self.decode(&missing, fields)).await;
            let batches = batches.map_err(|error| unreadable(self.run, self.number, error))?;
            decoded = batches.into_iter();
            tokio::task::yield_now().await;
        }
        let mut all = Vec::with_capacity(blocks.len());
        for (block, found) in blocks.iter().zip(found) {
            all.push(if let Some(columns) = found {
                columns
            } else {
                let batch = decoded.next().ok_or(Error::Shape("a block is missing"))?;
                cached.pack(*block, fields, &batch)?
            });
        }
        Ok(all)
    }

    /// One batch for each of `blocks`, of which there is at least one.
    async fn decode(
        &self,
        blocks: &[&Block],
        fields: &[usize],
    ) -> Result<Vec<RecordBatch>, ParquetError> {
        let mut file = SectionFile::new(self.reader.clone(), Arc::clone(self.run), self.number);
        let footer = file.metadata().await?;
        let group = blocks[0].group;
        let total = footer.metadata().row_group(group).num_rows() as usize;
        let rows = Vec::from_iter(blocks.iter().map(|block| block.rows.clone()));
        let mask = ProjectionMask::roots(footer.parquet_schema(), fields.iter().copied());
        let batches = ParquetRecordBatchStreamBuilder::new_with_metadata(file, footer)
            .with_batch_size(BLOCK_ROWS)
            .with_projection(mask)
            .with_row_groups(vec![group])
            .with_row_selection_policy(RowSelectionPolicy::Selectors)
            .with_row_selection(RowSelection::from_consecutive_ranges(
                rows.into_iter(),
                total,
            ))
            .build()?;
        batches.try_collect().await
    }
}

/// Its rows are only copied, so a dictionary never gets an index.
fn memory_bytes(column: &Column) -> usize {
    let strings = match &column.values {
        Values::Texts(_, dictionary) => dictionary.strings().get_buffer_memory_size(),
        _ => 0,
    };
    size_of::<Column>() + column.row_bytes() + strings
}

/// The values of a stored column of integers, dates or instants.
pub(super) fn integers(column: &Column) -> Result<&Numbers, Error> {
    let numbers = column.numbers();
    numbers.ok_or(Error::Shape("a column is not of integers"))
}

/// The blocks of a section whose OneIDs are within `all`.
fn blocks(footer: &ArrowReaderMetadata, all: Bounds) -> Vec<Block> {
    let (parquet, mut blocks) = (footer.metadata(), Vec::new());
    let column = footer.schema().index_of(ONEID).ok();
    for (group, meta) in parquet.row_groups().iter().enumerate() {
        let total = meta.num_rows() as usize;
        for start in (0..total).step_by(BLOCK_ROWS) {
            let rows = start..total.min(start + BLOCK_ROWS);
            let oneids = column.and_then(|column| page_bounds(parquet, group, column, &rows));
            blocks.push(Block {
                group,
                rows,
                oneids: oneids.unwrap_or(all),
            });
        }
    }
    blocks
}

/// The bounds of the pages of an ascending column that have `rows`; `None` without an index.
fn page_bounds(
    parquet: &ParquetMetaData,
    group: usize,
    column: usize,
    rows: &Range<usize>,
) -> Option<Bounds> {
    let ColumnIndexMetaData::INT64(index) = parquet.column_index()?.get(group)?.get(column)? else {
        return None;
    };
    let offsets = parquet.offset_index()?.get(group)?.get(column)?;
    let pages = offsets.page_locations();
    let page_of = |row: usize| {
        let started = pages.partition_point(|page| page.first_row_index as usize <= row);
        started.checked_sub(1)
    };
    Some(Bounds {
        min: *index.min_value(page_of(rows.start)?)?,
        max: *index.max_value(page_of(rows.end - 1)?)?,
    })
}

/// Keeps the reader's own error, which distinguishes an unavailable store from a corrupt object.
fn unreadable(run: &RunMeta, section: usize, error: ParquetError) -> Error {
    let source = match error {
        ParquetError::External(source) => match source.downcast::<run::Error>() {
            Ok(own) => return Error::from(*own),
            Err(other) => ParquetError::External(other),
        },
        other => other,
    };
    Error::from(run::Error::Decode {
        key: run.key.clone(),
        section,
        source,
    })
}
