//! Writes one section and keeps its bounds.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, PrimitiveArray, RecordBatch};
use arrow::compute::{cast, max, min};
use arrow::datatypes::{DataType, Int64Type, SchemaRef};
use parquet::arrow::ArrowWriter;
use parquet::arrow::arrow_writer::{ArrowColumnWriter, ArrowRowGroupWriterFactory};
use parquet::file::properties::WriterProperties;
use parquet::file::writer::SerializedFileWriter;
use tagma_core::schema::{Name, TableSchema};

use super::column_chunk::{ColumnChunk, ColumnEncoder, ColumnValues, write_column};
use super::error::Error;
use super::meta::{Bounds, SectionMeta};
use super::order::column;
use super::properties::{PAGE_ROWS, ROW_GROUP_ROWS};
use super::timeline_writer::{TimelineWriter, has_timeline};
use crate::arrow_types::{FROM, ONEID, SEQ, stored_schema};

/// Approximate size of one column's entries in the footer and the page index.
const COLUMN_METADATA_BYTES: usize = 512;

/// The rows of a row group are buffered up to this many bytes per column, and then encoded one
/// column at a time. Encoding them as they come needs a writer for every column at once, and that
/// of an integer column reserves 1 MiB.
const BUFFERED_COLUMN_BYTES: usize = 256 << 10;

/// One row group that is encoded column by column.
#[derive(Default)]
pub(super) struct EncodedGroup {
    chunks: Vec<ColumnChunk>,
    /// The columns that the timeline index needs.
    indexed: Vec<(String, ArrayRef)>,
}

/// A section being written. Its rows come in their final order, either all as batches or all as
/// [`EncodedGroup`]s.
pub(super) struct SectionWriter {
    file: SerializedFileWriter<Vec<u8>>,
    factory: ArrowRowGroupWriterFactory,
    schema: SchemaRef,
    /// The columns of the row group that batches are added to; empty while its rows are `buffered`.
    open: Vec<ArrowColumnWriter>,
    buffered: Vec<RecordBatch>,
    buffered_bytes: usize,
    open_rows: usize,
    meta: SectionMeta,
    timeline: Option<TimelineWriter>,
}

impl SectionWriter {
    pub(super) fn new(
        table: &TableSchema,
        event: Option<String>,
        properties: WriterProperties,
    ) -> Result<Self, Error> {
        let schema = stored_schema(table);
        let writer = ArrowWriter::try_new(Vec::new(), Arc::clone(&schema), Some(properties))?;
        let (file, factory) = writer.into_serialized_writer()?;
        let nothing = Bounds {
            min: i64::MAX,
            max: i64::MIN,
        };
        let meta = SectionMeta {
            event,
            offset: 0,
            length: 0,
            rows: 0,
            oneid: nothing,
            time: None,
            seq: nothing,
            from: None,
            timeline: None,
        };
        Ok(Self {
            file,
            factory,
            schema,
            open: Vec::new(),
            buffered: Vec::new(),
            buffered_bytes: 0,
            open_rows: 0,
            meta,
            timeline: has_timeline(table).then(TimelineWriter::default),
        })
    }

    pub(super) fn write(&mut self, table: &TableSchema, batch: &RecordBatch) -> Result<(), Error> {
        let mut written = 0;
        while written < batch.num_rows() {
            let rows = (batch.num_rows() - written).min(ROW_GROUP_ROWS - self.open_rows);
            self.write_to_open_group(&batch.slice(written, rows))?;
            written += rows;
        }
        let time = table.time.as_ref().map(Name::as_str);
        for name in [ONEID, SEQ, FROM].into_iter().chain(time) {
            self.widen_bounds(table, name, column(table, batch, name)?.as_ref())?;
        }
        self.meta.rows += batch.num_rows() as u64;
        self.index(table, batch)
    }

    /// Encodes the next column of `group`.
    pub(super) fn encode_column(
        &mut self,
        table: &TableSchema,
        group: &mut EncodedGroup,
        values: &ColumnValues<'_>,
    ) -> Result<(), Error> {
        let (schema, position) = (Arc::clone(&self.schema), group.chunks.len());
        let field = schema.field(position);
        let name = field.name().as_str();
        let is = |role: &Option<Name>| role.as_ref().is_some_and(|own| own.as_str() == name);
        let encoder = ColumnEncoder {
            field,
            column: self.file.schema_descr().column(position),
            properties: self.file.properties(),
            is_key: name == ONEID || name == SEQ || is(&table.time),
        };
        group.chunks.push(encoder.encode(values)?);
        if let ColumnValues::Array(array) = values {
            self.widen_bounds(table, name, array.as_ref())?;
        }
        let is_mixed_event = is(&table.event) && self.meta.event.is_none();
        if self.timeline.is_some() && (name == ONEID || is(&table.time) || is_mixed_event) {
            group.indexed.push((name.to_owned(), values.to_array()));
        }
        Ok(())
    }

    /// Appends a row group whose columns are all encoded.
    pub(super) fn append(&mut self, table: &TableSchema, group: EncodedGroup) -> Result<(), Error> {
        self.meta.rows += self.write_group(group.chunks)?;
        if group.indexed.is_empty() {
            return Ok(());
        }
        self.index(table, &RecordBatch::try_from_iter(group.indexed)?)
    }

    fn write_to_open_group(&mut self, rows: &RecordBatch) -> Result<(), Error> {
        self.buffered.push(rows.clone());
        self.buffered_bytes += rows.get_array_memory_size();
        self.open_rows += rows.num_rows();
        let is_large = self.buffered_bytes > BUFFERED_COLUMN_BYTES * self.schema.fields().len();
        if is_large || !self.open.is_empty() {
            self.encode_buffered()?;
        }
        if self.open_rows == ROW_GROUP_ROWS {
            self.close_open_group()?;
        }
        Ok(())
    }

    /// Encodes the buffered rows, and the later ones of their row group as they come.
    pub(super) fn encode_buffered(&mut self) -> Result<(), Error> {
        for rows in self.take_buffered() {
            if self.open.is_empty() {
                let number = self.file.flushed_row_groups().len();
                self.open = self.factory.create_column_writers(number)?;
            }
            let columns = self.schema.fields().iter().zip(rows.columns());
            for (writer, (field, array)) in self.open.iter_mut().zip(columns) {
                write_column(writer, field, array)?;
            }
        }
        Ok(())
    }

    fn take_buffered(&mut self) -> Vec<RecordBatch> {
        self.buffered_bytes = 0;
        std::mem::take(&mut self.buffered)
    }

    fn close_open_group(&mut self) -> Result<(), Error> {
        if std::mem::take(&mut self.open_rows) == 0 {
            return Ok(());
        }
        let mut chunks = Vec::with_capacity(self.schema.fields().len());
        for writer in std::mem::take(&mut self.open) {
            chunks.push(ColumnChunk::General(writer.close()?));
        }
        let buffered = self.take_buffered();
        for position in chunks.len()..self.schema.fields().len() {
            let encoder = ColumnEncoder {
                field: self.schema.field(position),
                column: self.file.schema_descr().column(position),
                properties: self.file.properties(),
                is_key: false,
            };
            let parts = Vec::from_iter(buffered.iter().map(|rows| rows.column(position)));
            chunks.push(ColumnChunk::General(encoder.generally(&parts)?));
        }
        self.write_group(chunks).map(drop)
    }

    /// Returns the number of its rows.
    fn write_group(&mut self, chunks: Vec<ColumnChunk>) -> Result<u64, Error> {
        let mut group = self.file.next_row_group()?;
        for chunk in chunks {
            chunk.append_to(&mut group)?;
        }
        Ok(group.close()?.num_rows().cast_unsigned())
    }

    fn index(&mut self, table: &TableSchema, batch: &RecordBatch) -> Result<(), Error> {
        if let Some(timeline) = self.timeline.take() {
            self.timeline = timeline.with_rows(table, self.meta.event.as_deref(), batch)?;
        }
        Ok(())
    }

    /// Does nothing for a column whose bounds the manifest does not have.
    fn widen_bounds(
        &mut self,
        table: &TableSchema,
        name: &str,
        values: &dyn Array,
    ) -> Result<(), Error> {
        let meta = &mut self.meta;
        if name == ONEID {
            meta.oneid = widen(Some(meta.oneid), bounds_of(values)?).unwrap_or(meta.oneid);
        } else if name == SEQ {
            meta.seq = widen(Some(meta.seq), bounds_of(values)?).unwrap_or(meta.seq);
        } else if name == FROM {
            meta.from = widen(meta.from, bounds_of(values)?);
        } else if table.time.as_ref().map(Name::as_str) == Some(name) {
            meta.time = widen(meta.time, bounds_of(values)?);
        }
        Ok(())
    }

    /// Estimated size of the section so far. Buffered rows count with their size in memory.
    pub(super) fn estimated_bytes(&self) -> usize {
        // Parquet's estimate omits each column's metadata, and the null bits of its open page.
        let null_bytes = self.open_rows.min(PAGE_ROWS) / 8;
        let omitted = self.schema.fields().len() * (COLUMN_METADATA_BYTES + null_bytes);
        let open = self.open.iter();
        let open: usize = open.map(ArrowColumnWriter::get_estimated_total_bytes).sum();
        let timeline = self.timeline.as_ref();
        let timeline = timeline.map_or(0, TimelineWriter::estimated_bytes);
        self.file.bytes_written() + open + self.buffered_bytes + omitted + timeline
    }

    /// The bytes of the section and of its timeline index; their offsets are for the caller to set.
    pub(super) fn finish(mut self) -> Result<(Vec<u8>, Vec<u8>, SectionMeta), Error> {
        self.close_open_group()?;
        let bytes = self.file.into_inner()?;
        let (index, timeline) = self.timeline.map(TimelineWriter::finish).unzip();
        let mut meta = self.meta;
        (meta.length, meta.timeline) = (bytes.len() as u64, timeline);
        Ok((bytes, index.unwrap_or_default(), meta))
    }
}

fn widen(a: Option<Bounds>, b: Option<Bounds>) -> Option<Bounds> {
    match (a, b) {
        (Some(a), Some(b)) => Some(a.union(b)),
        (a, b) => a.or(b),
    }
}

fn bounds_of(array: &dyn Array) -> Result<Option<Bounds>, Error> {
    let numbers = match array.data_type() {
        DataType::Date32 => cast(&cast(array, &DataType::Int32)?, &DataType::Int64)?,
        _ => cast(array, &DataType::Int64)?,
    };
    let numbers: &PrimitiveArray<Int64Type> = numbers.as_primitive();
    let bounds = min(numbers).zip(max(numbers));
    Ok(bounds.map(|(min, max)| Bounds { min, max }))
}

#[cfg(test)]
mod tests {
    use arrow::array::new_null_array;
    use tagma_core::schema::TableKind;

    use super::*;
    use crate::run::properties::writer_properties;
    use crate::test_world::table;

    #[test]
    fn few_rows_need_no_writer_per_column_and_give_the_same_bytes() {
        let table = table("t", TableKind::Attributes);
        let schema = stored_schema(&table);
        let numbers = arrow::array::Int64Array::from_iter_values(0..5_000);
        let columns = schema.fields().iter().map(|field| {
            let values = cast(&numbers, field.data_type());
            values.unwrap_or_else(|_| new_null_array(field.data_type(), numbers.len()))
        });
        let rows = RecordBatch::try_new(Arc::clone(&schema), columns.collect()).expect("a batch");
        let [buffered, streamed] = [false, true].map(|is_streamed| {
            let properties = writer_properties(&table);
            let mut writer = SectionWriter::new(&table, None, properties).expect("a writer");
            for start in [0, 2_500] {
                let half = rows.slice(start, 2_500);
                writer.write(&table, &half).expect("written");
                if is_streamed {
                    writer.encode_buffered().expect("encoded");
                }
            }
            assert_eq!(writer.open.is_empty(), !is_streamed);
            writer.finish().expect("finished").0
        });
        assert!(buffered == streamed);
    }
}
