//! Decodes the visible rows of one section that are not hidden.
//!
//! The next row group is fetched while the current one is decoded, unless it is large. The event
//! column of a section with a single event is not read.

use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray, RecordBatch, StringArray, new_null_array};
use arrow::compute::{CastOptions, cast_with_options, filter_record_batch};
use arrow::datatypes::{DataType, Field, Schema, SchemaRef};
use datafusion::common::runtime::SpawnedTask;
use datafusion::common::{DataFusionError, Result};
use futures::future::BoxFuture;
use futures::{FutureExt, Stream, StreamExt, TryStreamExt, stream};
use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::{
    ArrowReaderMetadata, ParquetRecordBatchReader, RowSelectionPolicy,
};
use parquet::arrow::async_reader::{ParquetRecordBatchStream, ParquetRecordBatchStreamBuilder};
use parquet::errors::ParquetError;
use tagma_cells::convert_column;

use super::hidden::SectionMask;
use super::hot::visible_rows;
use super::pages::{Pages, needed_pages};
use super::scan::StoredRows;
use crate::arrow_types::{FROM, ONEID, SEQ};
use crate::run::{
    BlockReader, Error, Resorter, RunMeta, SectionFile, sort_columns, with_compact_types,
};

/// Larger row groups are not fetched ahead: no memory pool accounts for them.
const READ_AHEAD_BYTES_MAX: i64 = 4 << 20;

type RowGroups = Box<ParquetRecordBatchStream<SectionFile>>;

/// A fetched row group, and the stream that has the following ones.
type Fetched = Result<(Option<ParquetRecordBatchReader>, RowGroups), ParquetError>;

/// A scan of one section.
pub(super) struct SectionScan {
    pub(super) stored: Arc<StoredRows>,
    pub(super) run: Arc<RunMeta>,
    pub(super) section: usize,
    pub(super) batch_rows: usize,
    /// The columns to return.
    pub(super) schema: SchemaRef,
}

/// A section that is being decoded.
struct OpenSection {
    scan: SectionScan,
    /// The scan's columns, followed by those that decide which rows are visible.
    decoded: SchemaRef,
    is_all_visible: bool,
    shown: SectionMask,
    /// The name of the event column and a full batch of it, if the section has a single event.
    event: Option<(String, ArrayRef)>,
    current: Option<ParquetRecordBatchReader>,
    next: Option<BoxFuture<'static, Fetched>>,
    /// Row groups after the next one.
    remaining: usize,
    reads_ahead: bool,
}

impl SectionScan {
    /// The rows, in the table's order. Nothing is read before the stream is polled.
    pub(super) fn rows(
        self,
        reader: BlockReader,
    ) -> impl Stream<Item = Result<RecordBatch>> + Send {
        let batches = |section: OpenSection| {
            stream::try_unfold(section, |mut section| async move {
                let batch = section.next_batch().await?;
                Ok::<_, DataFusionError>(batch.map(|batch| (batch, section)))
            })
        };
        let resorter = self.resorter();
        let opened = stream::once(self.open(reader).boxed());
        let rows = opened.map_ok(batches).try_flatten();
        let Some(mut resorter) = resorter else {
            return rows.boxed();
        };
        let with_end = rows.map_ok(Some).chain(stream::iter([Ok(None)]));
        let resorted = with_end.try_filter_map(move |batch| {
            let sorted = resorter.push(batch);
            std::future::ready(sorted.map_err(|error| DataFusionError::External(Box::new(error))))
        });
        resorted.boxed()
    }

    /// A scan without the sort columns only needs the order of OneIDs, which every run has.
    fn resorter(&self) -> Option<Resorter> {
        let table = &self.stored.at.schema;
        let resorter = Resorter::new(table, &self.run)?;
        let mut names = sort_columns(table).into_iter().map(|(name, _)| name);
        let is_ordered = names.all(|name| self.schema.column_with_name(&name).is_some());
        is_ordered.then_some(resorter)
    }

    async fn open(self, reader: BlockReader) -> Result<OpenSection> {
        let mut file = SectionFile::new(reader.clone(), Arc::clone(&self.run), self.section);
        let footer = file.metadata().await.map_err(|error| self.failed(error))?;
        let pages = self.pages(&mut file, &footer).await?;
        let shown = SectionMask::new(&self, &reader, pages.positions);
        let is_all_visible = self.stored.at.shows_all(&self.run.sections[self.section]);
        let mut fields = self.schema.fields().to_vec();
        let time = self.stored.at.expiry_column();
        for name in [SEQ, FROM].into_iter().chain(time) {
            let is_needed = !is_all_visible || (name == SEQ && shown.needs_seq());
            if is_needed && self.schema.column_with_name(name).is_none() {
                fields.push(Arc::new(self.stored.schema.field_with_name(name)?.clone()));
            }
        }
        let event = self.constant_event();
        let read = fields.iter().map(|field| field.name());
        let read = read.filter(|name| event.as_ref().is_none_or(|(event, _)| event != *name));
        let read = read.filter_map(|name| Some(footer.schema().column_with_name(name)?.0));
        let mask = ProjectionMask::roots(footer.parquet_schema(), read);
        let first_group = footer.metadata().row_groups().iter().take(1);
        let chunks = first_group.flat_map(|group| group.columns()).enumerate();
        let chunks = chunks.filter(|(column, _)| mask.leaf_included(*column));
        let group_bytes: i64 = chunks.map(|(_, chunk)| chunk.compressed_size()).sum();
        let remaining = pages.row_groups.len().saturating_sub(1);
        let texts = self.coded_columns(event.as_ref().map(|(name, _)| name.as_str()));
        let footer = with_compact_types(footer, &texts).map_err(|error| self.failed(error))?;
        for field in &mut fields {
            if let Some((_, stored)) = footer.schema().column_with_name(field.name())
                && matches!(stored.data_type(), DataType::Dictionary(..))
            {
                *field = Arc::new(Field::clone(field).with_data_type(stored.data_type().clone()));
            }
        }
        let mut builder = ParquetRecordBatchStreamBuilder::new_with_metadata(file, footer)
            .with_batch_size(self.batch_rows)
            .with_projection(mask)
            .with_row_groups(pages.row_groups)
            .with_row_selection_policy(RowSelectionPolicy::Selectors);
        if let Some(rows) = pages.rows {
            builder = builder.with_row_selection(rows);
        }
        let row_groups = builder.build().map_err(|error| self.failed(error))?;
        Ok(OpenSection {
            scan: self,
            decoded: Arc::new(Schema::new(fields)),
            is_all_visible,
            shown,
            event,
            current: None,
            next: Some(fetch(Box::new(row_groups)).boxed()),
            remaining,
            reads_ahead: group_bytes <= READ_AHEAD_BYTES_MAX,
        })
    }

    /// The rows to decode. One person's rows are found exactly: a page of each month's section
    /// would cost far more than they do.
    async fn pages(&self, file: &mut SectionFile, footer: &ArrowReaderMetadata) -> Result<Pages> {
        let ranges = &self.stored.ranges;
        let people = ranges.get(ONEID).copied();
        if let Some(person) = people.filter(|people| people.min == people.max) {
            let rows = file.person_rows(person.min).await;
            if let Some(rows) = rows.map_err(|error| self.failed(error))? {
                return Ok(Pages::of(footer, vec![rows]));
            }
        }
        Ok(needed_pages(footer, ranges))
    }

    /// The text columns that may be returned as dictionaries. A `constant` column is not read.
    fn coded_columns(&self, constant: Option<&str>) -> Vec<(String, DataType)> {
        // Sorting again would concatenate the dictionaries.
        if !self.stored.keeps_dictionaries || self.resorter().is_some() {
            return Vec::new();
        }
        let fields = self.schema.fields().iter();
        fields
            .filter(|field| *field.data_type() == DataType::Utf8)
            .filter(|field| constant != Some(field.name().as_str()))
            .map(|field| (field.name().clone(), DataType::Utf8))
            .collect()
    }

    fn constant_event(&self) -> Option<(String, ArrayRef)> {
        let meta = &self.run.sections[self.section];
        let name = self.stored.at.schema.event.as_ref()?.as_str();
        self.schema.column_with_name(name)?;
        let rows = self.batch_rows.min(meta.rows as usize);
        let column: ArrayRef = Arc::new(StringArray::new_repeated(meta.event.as_ref()?, rows));
        Some((name.to_owned(), column))
    }

    /// Keeps the reader's own error, which distinguishes an unavailable store from a corrupt
    /// object.
    pub(super) fn failed(&self, error: ParquetError) -> DataFusionError {
        DataFusionError::External(match error {
            ParquetError::External(source) if source.is::<Error>() => source,
            source => Box::new(Error::Decode {
                key: self.run.key.clone(),
                section: self.section,
                source,
            }),
        })
    }
}

async fn fetch(mut row_groups: RowGroups) -> Fetched {
    let reader = row_groups.next_row_group().await?;
    Ok((reader, row_groups))
}

/// Starts to fetch the next row group now. Dropping the future cancels it.
fn read_ahead(row_groups: RowGroups) -> BoxFuture<'static, Fetched> {
    let task = SpawnedTask::spawn(fetch(row_groups));
    let cancelled = |error| ParquetError::External(Box::new(error));
    async move { task.join_unwind().await.map_err(cancelled)? }.boxed()
}

impl OpenSection {
    async fn next_batch(&mut self) -> Result<Option<RecordBatch>> {
        loop {
            if let Some(batch) = self.current.as_mut().and_then(Iterator::next) {
                let batch = batch.map_err(|error| self.scan.failed(error.into()))?;
                return self.visible(&batch).map(Some);
            }
            self.current = None;
            let Some(next) = self.next.take() else {
                return Ok(None);
            };
            let fetched = next.await;
            let (reader, row_groups) = fetched.map_err(|error| self.scan.failed(error))?;
            self.current = reader;
            if self.remaining > 0 {
                self.remaining -= 1;
                self.next = Some(if self.reads_ahead {
                    read_ahead(row_groups)
                } else {
                    fetch(row_groups).boxed()
                });
            }
        }
    }

    /// The scan's columns of the visible rows of `stored`.
    fn visible(&mut self, stored: &RecordBatch) -> Result<RecordBatch> {
        let fields = self.decoded.fields().iter();
        let columns = fields.map(|field| self.column(stored, field));
        let columns = columns.collect::<Result<Vec<_>>>()?;
        let batch = RecordBatch::try_new(Arc::clone(&self.decoded), columns)?;
        let mut shown = self.shown.advance(&self.scan, &batch)?;
        if !self.is_all_visible {
            let visible = visible_rows(&self.scan.stored.at, &batch);
            let visible = visible.map_err(|error| DataFusionError::External(Box::new(error)))?;
            shown = Some(match &shown {
                Some(shown) => shown & visible.values(),
                None => visible.values().clone(),
            });
        }
        let Some(shown) = shown else {
            return Ok(batch);
        };
        let batch = batch.project(&Vec::from_iter(0..self.scan.schema.fields().len()))?;
        let shown = BooleanArray::new(shown, None);
        Ok(filter_record_batch(&batch, &shown)?)
    }

    /// A column as the reader has it: another schema may have lacked it, or had another type.
    fn column(&self, stored: &RecordBatch, field: &Field) -> Result<ArrayRef> {
        if let Some((name, event)) = &self.event
            && name == field.name()
        {
            return Ok(event.slice(0, stored.num_rows()));
        }
        let strict = CastOptions {
            safe: false,
            ..CastOptions::default()
        };
        Ok(match stored.column_by_name(field.name()) {
            Some(column) if column.data_type() == field.data_type() => Arc::clone(column),
            Some(column) if [column.data_type(), field.data_type()].contains(&&DataType::Utf8) => {
                convert_column(column, field.data_type())?
            }
            Some(column) => cast_with_options(column, field.data_type(), &strict)?,
            None => new_null_array(field.data_type(), stored.num_rows()),
        })
    }
}
