//! Decodes the visible rows of one section that are not hidden.
//!
//! The next row group is fetched while the current one is decoded, unless it is large. The event
//! column of a section with a single event is not read.

use std::sync::Arc;
use std::vec;

use arrow::array::{ArrayRef, BooleanArray, RecordBatch, StringArray, new_null_array};
use arrow::buffer::BooleanBuffer;
use arrow::compute::{CastOptions, cast_with_options, filter_record_batch};
use arrow::datatypes::{DataType, Field, FieldRef, Schema, SchemaRef};
use datafusion::common::runtime::SpawnedTask;
use datafusion::common::{DataFusionError, Result};
use futures::future::BoxFuture;
use futures::{FutureExt, Stream, StreamExt, TryStreamExt, stream};
use parquet::arrow::arrow_reader::ArrowReaderMetadata;
use parquet::errors::ParquetError;
use parquet::file::metadata::ColumnChunkMetaData;
use tagma_cells::convert_column;

use super::hidden::SectionMask;
use super::hot::visible_rows;
use super::pages::{GroupPages, Pages, needed_pages};
use super::row_group::{GroupRows, SectionColumns};
use super::scan::StoredRows;
use crate::arrow_types::{FROM, ONEID, SEQ};
use crate::columns::numbers;
use crate::run::{
    BlockReader, Bounds, Error, Resorter, RunMeta, SectionFile, plain_type, sort_columns, widened,
};

/// Larger row groups are not fetched ahead: no memory pool accounts for them.
const READ_AHEAD_BYTES_MAX: i64 = 4 << 20;

/// Finding a person's rows and skipping to them costs about as much as decoding so many rows.
const ROWS_PER_SEARCHED_PERSON: u64 = 16;

type Opening = BoxFuture<'static, Result<GroupRows, ParquetError>>;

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
    /// The scan's columns, followed by those that decide which rows are visible. They have the
    /// types of the last batch, which may be compact.
    decoded: SchemaRef,
    /// For each of them, its declared type, and its place among `columns` if it is read.
    sources: Vec<(FieldRef, Option<usize>)>,
    is_all_visible: bool,
    /// Whether it may have rows of other owners than the scan's.
    has_other_owners: bool,
    shown: SectionMask,
    /// The name of the event column and a full batch of it, if the section has a single event.
    event: Option<(String, ArrayRef)>,
    columns: Arc<SectionColumns>,
    current: Option<GroupRows>,
    next: Option<Opening>,
    /// The row groups after the next one.
    remaining: vec::IntoIter<GroupPages>,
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
        let is_all_visible = self
            .stored
            .at
            .is_all_present(&self.run.sections[self.section]);
        let oneids = self.run.sections[self.section].oneid;
        let has_other_owners = !self.stored.at.owners.includes_all(oneids.min, oneids.max);
        let mut fields = self.schema.fields().to_vec();
        let time = self.stored.at.expiry_column();
        for name in [SEQ, FROM].into_iter().chain(time) {
            let is_needed = !is_all_visible || (name == SEQ && shown.needs_seq());
            if is_needed && self.schema.column_with_name(name).is_none() {
                fields.push(Arc::new(self.stored.schema.field_with_name(name)?.clone()));
            }
        }
        let event = self.constant_event();
        let position = |field: &FieldRef| {
            let is_constant = event.as_ref().is_some_and(|(name, _)| name == field.name());
            let (position, _) = footer.schema().column_with_name(field.name())?;
            (!is_constant).then_some(position)
        };
        let mut positions = Vec::from_iter(fields.iter().filter_map(position));
        positions.sort_unstable();
        let place = |field: &FieldRef| positions.binary_search(&position(field)?).ok();
        let sources = Vec::from_iter(fields.iter().map(|own| (Arc::clone(own), place(own))));
        let first_group = footer.metadata().row_groups().iter().take(1);
        let chunks = first_group.flat_map(|group| positions.iter().map(|at| group.column(*at)));
        let group_bytes: i64 = chunks.map(ColumnChunkMetaData::compressed_size).sum();
        // Sorting again would concatenate the dictionaries.
        let is_compact = self.stored.keeps_dictionaries && self.resorter().is_none();
        let columns = Arc::new(SectionColumns {
            reader,
            run: Arc::clone(&self.run),
            section: self.section,
            footer,
            positions,
            is_compact,
            batch_rows: self.batch_rows,
        });
        let mut remaining = pages.groups.into_iter();
        let open = |pages| Arc::clone(&columns).open(pages).boxed();
        Ok(OpenSection {
            scan: self,
            decoded: Arc::new(Schema::new(fields)),
            sources,
            is_all_visible,
            has_other_owners,
            shown,
            event,
            current: None,
            next: remaining.next().map(open),
            columns,
            remaining,
            reads_ahead: group_bytes <= READ_AHEAD_BYTES_MAX,
        })
    }

    /// The rows to decode. Those of a few people are found exactly: a page of each month's section
    /// would cost far more than they do.
    async fn pages(&self, file: &mut SectionFile, footer: &ArrowReaderMetadata) -> Result<Pages> {
        if let Some(people) = self.few_people() {
            let rows = file.people_rows(people).await;
            if let Some(rows) = rows.map_err(|error| self.failed(error))? {
                return Ok(Pages::of(footer, rows));
            }
        }
        Ok(needed_pages(footer, &self.stored))
    }

    /// The only people whose rows are needed of the section, if they are few.
    pub(super) fn few_people(&self) -> Option<&[i64]> {
        let range = self.stored.ranges.get(ONEID);
        if let Some(person) = range.filter(|range| range.min == range.max) {
            return Some(std::slice::from_ref(&person.min));
        }
        let section = &self.run.sections[self.section];
        let people = section.oneid.select(self.stored.among.as_deref()?);
        (people.len() as u64 * ROWS_PER_SEARCHED_PERSON <= section.rows).then_some(people)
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

/// Starts to open the next row group now. Dropping the future cancels it.
fn read_ahead(opening: Opening) -> Opening {
    let task = SpawnedTask::spawn(opening);
    let cancelled = |error| ParquetError::External(Box::new(error));
    async move { task.join_unwind().await.map_err(cancelled)? }.boxed()
}

impl OpenSection {
    async fn next_batch(&mut self) -> Result<Option<RecordBatch>> {
        loop {
            if let Some(stored) = self.current.as_mut().and_then(Iterator::next) {
                let stored = stored.map_err(|error| self.scan.failed(error.into()))?;
                return self.visible(stored.columns()).map(Some);
            }
            self.current = None;
            let Some(next) = self.next.take() else {
                return Ok(None);
            };
            self.current = Some(next.await.map_err(|error| self.scan.failed(error))?);
            if let Some(pages) = self.remaining.next() {
                let opening = Arc::clone(&self.columns).open(pages).boxed();
                self.next = Some(match self.reads_ahead {
                    true => read_ahead(opening),
                    false => opening,
                });
            }
        }
    }

    /// The scan's columns of the visible rows of `stored`.
    fn visible(&mut self, stored: &[ArrayRef]) -> Result<RecordBatch> {
        let mut batch = self.declared(stored)?;
        let mut shown = self.shown.advance(&self.scan, &batch)?;
        if !self.is_all_visible {
            let visible = visible_rows(&self.scan.stored.at, &batch);
            let visible = visible.map_err(|error| DataFusionError::External(Box::new(error)))?;
            shown = Some(match &shown {
                Some(shown) => shown & visible.values(),
                None => visible.values().clone(),
            });
        }
        if let Some(owned) = self.owned(&batch)? {
            shown = Some(match &shown {
                Some(shown) => shown & &owned,
                None => owned,
            });
        }
        if let Some(shown) = shown {
            let own = batch.project(&Vec::from_iter(0..self.scan.schema.fields().len()))?;
            batch = filter_record_batch(&own, &BooleanArray::new(shown, None))?;
        }
        Ok(batch)
    }

    /// Which rows of `batch` belong to the scan's owners; `None`: all.
    fn owned(&self, batch: &RecordBatch) -> Result<Option<BooleanBuffer>> {
        if !self.has_other_owners {
            return Ok(None);
        }
        let oneids: &[i64] = numbers(batch, ONEID)?.values();
        let ends = oneids.first().copied().zip(oneids.last().copied());
        Ok(ends.and_then(|(min, max)| self.scan.stored.at.owned(oneids, Bounds { min, max })))
    }

    /// All decoded columns, each with its declared type or the compact form of that.
    fn declared(&mut self, stored: &[ArrayRef]) -> Result<RecordBatch> {
        let rows = stored.first().map_or(0, |column| column.len());
        let column = |(field, place): &(FieldRef, Option<usize>)| match place {
            Some(place) => converted(&stored[*place], field.data_type()),
            None => Ok(match &self.event {
                Some((name, event)) if name == field.name() => event.slice(0, rows),
                _ => new_null_array(field.data_type(), rows),
            }),
        };
        let columns = self
            .sources
            .iter()
            .map(column)
            .collect::<Result<Vec<_>>>()?;
        let fields = self.decoded.fields().iter().zip(&columns);
        if (fields.clone()).any(|(field, column)| field.data_type() != column.data_type()) {
            let fields = fields.map(|(field, column)| {
                Field::clone(field).with_data_type(column.data_type().clone())
            });
            self.decoded = Arc::new(Schema::new(Vec::from_iter(fields)));
        }
        Ok(RecordBatch::try_new(Arc::clone(&self.decoded), columns)?)
    }
}

/// A column as the reader has it: another schema may have stored it with another type.
pub(super) fn converted(column: &ArrayRef, declared: &DataType) -> Result<ArrayRef> {
    if plain_type(column.data_type()) == *declared {
        return Ok(Arc::clone(column));
    }
    let column = widened(column)?.unwrap_or_else(|| Arc::clone(column));
    if [column.data_type(), declared].contains(&&DataType::Utf8) {
        return Ok(convert_column(&column, declared)?);
    }
    let strict = CastOptions {
        safe: false,
        ..CastOptions::default()
    };
    Ok(cast_with_options(&column, declared, &strict)?)
}
