//! Reads Parquet columns of a section by row number, for rows found in its timeline index.

use std::ops::Range;
use std::sync::{Arc, Mutex};

use arrow::array::RecordBatch;
use arrow::compute::concat_batches;
use arrow::datatypes::DataType;
use futures::TryStreamExt;
use parquet::arrow::ProjectionMask;
use parquet::arrow::async_reader::{ParquetRecordBatchStream, ParquetRecordBatchStreamBuilder};
use parquet::errors::{ParquetError, Result as ParquetResult};

use super::compact_types::with_compact_types;
use super::error::Error;
use super::meta::RunMeta;
use super::section_file::SectionFile;
use super::verified::BlockReader;

/// The rows that are decoded at a time.
pub(crate) const CURSOR_BATCH_ROWS: usize = 8_192;

/// More rows are skipped by reopening the section instead of decoding them.
const SKIPPED_ROWS_MAX: usize = 32_768;

/// Some columns of one section. Nothing is read until rows are requested.
pub(crate) struct ColumnCursor {
    reader: BlockReader,
    run: Arc<RunMeta>,
    section: usize,
    names: Vec<String>,
    /// See [`Self::read_compactly`].
    compact: Vec<(String, DataType)>,
    /// The mutex is never locked: it only makes the cursor `Sync`, which the stream is not.
    stream: Option<Mutex<Box<ParquetRecordBatchStream<SectionFile>>>>,
    /// The batch that was decoded last, and its rows in the section.
    batch: Option<RecordBatch>,
    rows: Range<usize>,
}

impl ColumnCursor {
    pub(super) fn new(
        reader: BlockReader,
        run: Arc<RunMeta>,
        section: usize,
        names: Vec<String>,
    ) -> Self {
        Self {
            reader,
            run,
            section,
            names,
            compact: Vec::new(),
            stream: None,
            batch: None,
            rows: 0..0,
        }
    }

    /// At least one row, as stored: a column that was added after the section was written is
    /// missing. Ascending ranges are the cheapest.
    pub(crate) async fn read(&mut self, rows: Range<usize>) -> Result<RecordBatch, Error> {
        let decoded = self.decode(rows).await;
        decoded.map_err(|source| Error::Decode {
            key: self.run.key.clone(),
            section: self.section,
            source,
        })
    }

    /// The first of `rows`, at least one, up to the end of a decoded batch. Nothing is copied.
    pub(crate) async fn read_some(&mut self, rows: Range<usize>) -> Result<RecordBatch, Error> {
        if !self.rows.contains(&rows.start) {
            self.read(rows.start..rows.start + 1).await?;
        }
        self.read(rows.start..rows.end.min(self.rows.end)).await
    }

    /// Decodes `columns` as [`with_compact_types`] describes. Call it before reading.
    pub(crate) fn read_compactly(&mut self, columns: Vec<(String, DataType)>) {
        self.compact = columns;
    }

    async fn decode(&mut self, mut rows: Range<usize>) -> ParquetResult<RecordBatch> {
        let is_near = (self.rows.start..self.rows.end + SKIPPED_ROWS_MAX).contains(&rows.start);
        let mut stream = match self.stream.take().and_then(|own| own.into_inner().ok()) {
            Some(stream) if is_near => stream,
            _ => self.open(rows.start).await?,
        };
        let mut parts = Vec::new();
        while !rows.is_empty() {
            if let Some(batch) = &self.batch
                && self.rows.contains(&rows.start)
            {
                let end = rows.end.min(self.rows.end);
                parts.push(batch.slice(rows.start - self.rows.start, end - rows.start));
                rows.start = end;
                continue;
            }
            let ended = || ParquetError::EOF("the section has fewer rows than its index".into());
            let batch = stream.try_next().await?.ok_or_else(ended)?;
            self.rows = self.rows.end..self.rows.end + batch.num_rows();
            self.batch = Some(batch);
        }
        let schema = Arc::clone(stream.schema());
        self.stream = Some(Mutex::new(stream));
        match <[RecordBatch; 1]>::try_from(parts) {
            Ok([only]) => Ok(only),
            Err(parts) => Ok(concat_batches(&schema, &parts)?),
        }
    }

    async fn open(
        &mut self,
        row: usize,
    ) -> ParquetResult<Box<ParquetRecordBatchStream<SectionFile>>> {
        let mut file = SectionFile::new(self.reader.clone(), Arc::clone(&self.run), self.section);
        let metadata = with_compact_types(file.metadata().await?, &self.compact)?;
        let builder = ParquetRecordBatchStreamBuilder::new_with_metadata(file, metadata);
        let names = self.names.iter();
        let stored = names.filter_map(|name| builder.schema().index_of(name).ok());
        let mask = ProjectionMask::roots(builder.parquet_schema(), stored);
        let builder = builder.with_projection(mask);
        let builder = builder.with_batch_size(CURSOR_BATCH_ROWS);
        (self.batch, self.rows) = (None, row..row);
        Ok(Box::new(builder.with_offset(row).build()?))
    }
}
