//! Reads sections window by window if all columns of the scan are stored as integers.
//!
//! A window has a few hundred rows of each section. They are decoded when their window is due,
//! straight into one batch for all sections. A batch for each section would leave the processor's
//! cache before most of its rows are used, and would have to be copied again.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::SchemaRef;
use bytes::Bytes;
use datafusion::common::runtime::SpawnedTask;
use datafusion::common::{DataFusionError, Result};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryPool, MemoryReservation};
use futures::future::try_join_all;
use futures::{Stream, stream};
use parquet::arrow::arrow_reader::ArrowReaderMetadata;
use parquet::arrow::async_reader::AsyncFileReader;
use parquet::errors::ParquetError;

use super::integer_column::{ChunkReader, ColumnBuffer, stored_position};
use super::pages::{GroupPages, needed_pages};
use super::section_rows::SectionScan;
use super::windows::WindowSize;
use crate::arrow_types::ONEID;
use crate::run::{BlockReader, SectionFile};

/// With this many rows, a batch of a few columns stays in a core's cache.
const BATCH_ROWS: usize = 4_096;

/// OneIDs of a section that are decoded ahead, to find where a window ends.
const AHEAD_ROWS: usize = 1_024;

/// A position in a section.
pub(super) struct IntegerSection {
    scan: SectionScan,
    reader: BlockReader,
    footer: ArrowReaderMetadata,
    /// By column of the scan, its position in the section.
    positions: Vec<usize>,
    /// The position of `oneid` among the columns of the scan.
    key: usize,
    /// The row groups that have not been opened, the next one last.
    row_groups: Vec<usize>,
    /// The column chunks of the next row group.
    prefetch: Option<SpawnedTask<Result<Vec<Bytes>, ParquetError>>>,
    /// By column of the scan, in the current row group.
    chunks: Vec<ChunkReader>,
    /// Rows of the current row group whose OneIDs have not been decoded.
    undecoded: usize,
    oneids: ColumnBuffer,
    /// How many of `oneids` have been returned.
    returned: usize,
}

impl IntegerSection {
    /// `None` if the section needs the general reader: a column is missing or has another type, or
    /// pages can be skipped. All rows of the section must be wanted and visible.
    pub(super) async fn open(scan: SectionScan, reader: BlockReader) -> Result<Option<Self>> {
        let mut file = SectionFile::new(reader.clone(), Arc::clone(&scan.run), scan.section);
        let footer = file.metadata().await.map_err(|error| scan.failed(error))?;
        let fields = scan.schema.fields().iter();
        let positions: Option<Vec<usize>> = fields
            .map(|field| stored_position(&footer, field))
            .collect();
        let groups = needed_pages(&footer, &scan.stored).groups;
        let is_whole = !groups.iter().any(GroupPages::is_partial);
        let Some(positions) = positions.filter(|_| is_whole) else {
            return Ok(None);
        };
        Ok(Some(Self {
            key: scan.schema.index_of(ONEID)?,
            scan,
            reader,
            footer,
            positions,
            row_groups: groups.iter().rev().map(|pages| pages.group).collect(),
            prefetch: None,
            chunks: Vec::new(),
            undecoded: 0,
            oneids: ColumnBuffer::default(),
            returned: 0,
        }))
    }

    /// The next OneIDs. After [`Self::fill`], there are none only if the section has ended.
    fn unread(&self) -> &[i64] {
        &self.oneids.values[self.returned..]
    }

    /// Appends the first `rows` of the unread rows to `buffers`.
    fn read(&mut self, rows: usize, buffers: &mut [ColumnBuffer]) -> Result<()> {
        let oneids = &self.unread()[..rows];
        buffers[self.key].values.extend_from_slice(oneids);
        self.returned += rows;
        let columns = self.chunks.iter_mut().zip(buffers).enumerate();
        for (_, (chunk, buffer)) in columns.filter(|(column, _)| *column != self.key) {
            let read = chunk.read(rows, buffer);
            read.map_err(|error| self.scan.failed(error))?;
        }
        Ok(())
    }

    /// Decodes more OneIDs, when all have been returned.
    async fn fill(&mut self) -> Result<()> {
        self.oneids.clear();
        self.returned = 0;
        while self.undecoded == 0 {
            let Some(group) = self.row_groups.pop() else {
                return Ok(());
            };
            let opened = self.open_row_group(group).await;
            opened.map_err(|error| self.scan.failed(error))?;
        }
        let rows = self.undecoded.min(AHEAD_ROWS);
        self.undecoded -= rows;
        let read = self.chunks[self.key].read(rows, &mut self.oneids);
        read.map_err(|error| self.scan.failed(error))
    }

    async fn open_row_group(&mut self, group: usize) -> Result<(), ParquetError> {
        let cancelled = |error| ParquetError::External(Box::new(error));
        let fetched = match self.prefetch.take() {
            Some(task) => task.join_unwind().await.map_err(cancelled)??,
            None => {
                let fetching = self.fetch(group);
                fetching.await?
            }
        };
        let next = self.row_groups.last().copied();
        self.prefetch = next.map(|next| SpawnedTask::spawn(self.fetch(next)));
        let meta = self.footer.metadata().row_group(group);
        self.undecoded = meta.num_rows() as usize;
        self.chunks.clear();
        for (bytes, position) in fetched.into_iter().zip(&self.positions) {
            let chunk = ChunkReader::new(bytes, meta.column(*position))?;
            self.chunks.push(chunk);
        }
        Ok(())
    }

    fn fetch(
        &self,
        group: usize,
    ) -> impl Future<Output = Result<Vec<Bytes>, ParquetError>> + Send + use<> {
        let meta = self.footer.metadata().row_group(group);
        let range = |position: &usize| -> Range<u64> {
            let (start, length) = meta.column(*position).byte_range();
            start..start + length
        };
        // The reader joins neighboring ranges in any order.
        let ranges = Vec::from_iter(self.positions.iter().map(range));
        let run = Arc::clone(&self.scan.run);
        let mut file = SectionFile::new(self.reader.clone(), run, self.scan.section);
        async move { file.get_byte_ranges(ranges).await }
    }
}

/// The rows of `sections`, which have the columns of `schema`, ordered by their window of `size`.
pub(super) async fn integer_windows(
    mut sections: Vec<IntegerSection>,
    schema: SchemaRef,
    size: WindowSize,
    pool: Arc<dyn MemoryPool>,
) -> Result<impl Stream<Item = Result<RecordBatch>> + Send> {
    let mut filling = Vec::with_capacity(sections.len());
    for section in &mut sections {
        filling.push(section.fill());
    }
    try_join_all(filling).await?;
    let memory = MemoryConsumer::new("table scan").register(&pool);
    memory.try_grow(sections.iter().map(|own| size_of_val(own.unread())).sum())?;
    let windows = IntegerWindows {
        current: sections.len(),
        sections,
        size,
        end: 0,
        buffers: Vec::from_iter(schema.fields().iter().map(|_| ColumnBuffer::default())),
        schema,
        _memory: memory,
    };
    Ok(stream::try_unfold(windows, |mut windows| async move {
        let batch = windows.next_batch().await?;
        Ok::<_, DataFusionError>(batch.map(|batch| (batch, windows)))
    }))
}

struct IntegerWindows {
    sections: Vec<IntegerSection>,
    size: WindowSize,
    /// The section that is being read; those before it have no more rows in the window.
    current: usize,
    /// The first OneID after the window.
    end: i64,
    schema: SchemaRef,
    buffers: Vec<ColumnBuffer>,
    _memory: MemoryReservation,
}

impl IntegerWindows {
    async fn next_batch(&mut self) -> Result<Option<RecordBatch>> {
        for buffer in &mut self.buffers {
            buffer.reserve(BATCH_ROWS);
        }
        let mut total = 0;
        while total < BATCH_ROWS && (self.current < self.sections.len() || self.next_window()) {
            let (section, end) = (&mut self.sections[self.current], self.end);
            let within = section.unread().partition_point(|oneid| *oneid < end);
            let rows = within.min(BATCH_ROWS - total);
            if rows == 0 {
                self.current += 1;
                continue;
            }
            section.read(rows, &mut self.buffers)?;
            total += rows;
            if section.unread().is_empty() {
                section.fill().await?;
            }
        }
        if total == 0 {
            return Ok(None);
        }
        let columns = self.buffers.iter_mut().zip(self.schema.fields());
        let columns = columns.map(|(buffer, field)| buffer.finish(field.data_type()));
        let batch = RecordBatch::try_new(Arc::clone(&self.schema), columns.collect())?;
        Ok(Some(batch))
    }

    /// Moves to the next window that has rows; whether there is one.
    fn next_window(&mut self) -> bool {
        self.sections.retain(|own| !own.unread().is_empty());
        let Some(first) = self.sections.iter().map(|own| own.unread()[0]).min() else {
            return false;
        };
        (self.current, self.end) = (0, self.size.around(first).end);
        true
    }
}
