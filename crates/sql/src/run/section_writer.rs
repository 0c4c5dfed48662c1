//! Writes one section and keeps its bounds.

use arrow::array::{Array, AsArray, PrimitiveArray, RecordBatch};
use arrow::compute::{cast, max, min};
use arrow::datatypes::{DataType, Int64Type};
use parquet::arrow::ArrowWriter;
use tagma_core::schema::TableSchema;

use super::error::Error;
use super::meta::{Bounds, SectionMeta};
use super::order::column;
use super::properties::{PAGE_ROWS, writer_properties};
use super::timeline_writer::{TimelineWriter, has_timeline};
use crate::arrow_types::{FROM, ONEID, SEQ, stored_schema};

/// Approximate size of one column's entries in the footer and the page index.
const COLUMN_METADATA_BYTES: usize = 512;

/// A section being written: rows come in their final order.
pub(super) struct SectionWriter {
    writer: ArrowWriter<Vec<u8>>,
    columns: usize,
    meta: SectionMeta,
    timeline: Option<TimelineWriter>,
}

impl SectionWriter {
    pub(super) fn new(table: &TableSchema, event: Option<String>) -> Result<Self, Error> {
        let properties = Some(writer_properties(table));
        let schema = stored_schema(table);
        let columns = schema.fields().len();
        let writer = ArrowWriter::try_new(Vec::new(), schema, properties)?;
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
            writer,
            columns,
            meta,
            timeline: has_timeline(table).then(TimelineWriter::default),
        })
    }

    pub(super) fn write(&mut self, table: &TableSchema, batch: &RecordBatch) -> Result<(), Error> {
        self.writer.write(batch)?;
        if let Some(timeline) = self.timeline.take() {
            self.timeline = timeline.with_rows(table, self.meta.event.as_deref(), batch)?;
        }
        let bounds = |name: &str| -> Result<Option<Bounds>, Error> {
            bounds_of(column(table, batch, name)?.as_ref())
        };
        let meta = &mut self.meta;
        meta.rows += batch.num_rows() as u64;
        meta.oneid = widen(Some(meta.oneid), bounds(ONEID)?).unwrap_or(meta.oneid);
        meta.seq = widen(Some(meta.seq), bounds(SEQ)?).unwrap_or(meta.seq);
        meta.from = widen(meta.from, bounds(FROM)?);
        if let Some(time) = &table.time {
            meta.time = widen(meta.time, bounds(time.as_str())?);
        }
        Ok(())
    }

    /// Estimated size of the section so far.
    pub(super) fn estimated_bytes(&self) -> usize {
        // Parquet's estimate omits each column's metadata, and the null bits of its open page.
        let open_rows = self.writer.in_progress_rows();
        let null_bytes = open_rows.min(PAGE_ROWS) / 8;
        let omitted = self.columns * (COLUMN_METADATA_BYTES + null_bytes);
        let timeline = self.timeline.as_ref();
        let timeline = timeline.map_or(0, TimelineWriter::estimated_bytes);
        self.writer.bytes_written() + self.writer.in_progress_size() + omitted + timeline
    }

    /// The bytes of the section and of its timeline index; their offsets are for the caller to set.
    pub(super) fn finish(self) -> Result<(Vec<u8>, Vec<u8>, SectionMeta), Error> {
        let bytes = self.writer.into_inner()?;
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
