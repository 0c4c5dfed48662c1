//! Columns that Parquet stores as integers, decoded straight into the buffer of an output batch.

use std::sync::Arc;

use arrow::array::{ArrayRef, Date32Array, Decimal128Array, Int64Array, TimestampMicrosecondArray};
use arrow::buffer::{BooleanBuffer, NullBuffer};
use arrow::datatypes::{DataType, Field, TimeUnit};
use bytes::Bytes;
use parquet::arrow::arrow_reader::ArrowReaderMetadata;
use parquet::basic::Type;
use parquet::column::reader::ColumnReaderImpl;
use parquet::data_type::{Int32Type, Int64Type};
use parquet::errors::{ParquetError, Result};
use parquet::file::metadata::ColumnChunkMetaData;
use parquet::file::serialized_reader::SerializedPageReader;

use crate::run::DeltaChunk;

/// Whether a column of this type may be stored as integers.
pub(super) fn is_integer(data_type: &DataType) -> bool {
    matches!(
        data_type,
        DataType::Int64
            | DataType::Date32
            | DataType::Decimal128(..=18, _)
            | DataType::Timestamp(TimeUnit::Microsecond, _)
    )
}

/// The position of `field` in a section, if it is stored there as integers of the same type.
pub(super) fn stored_position(footer: &ArrowReaderMetadata, field: &Field) -> Option<usize> {
    let (_, stored) = footer.schema().column_with_name(field.name())?;
    if stored.data_type() != field.data_type() || (stored.is_nullable() && !field.is_nullable()) {
        return None;
    }
    footer.parquet_schema().columns().iter().position(|column| {
        column.path().parts() == std::slice::from_ref(field.name())
            && matches!(column.physical_type(), Type::INT32 | Type::INT64)
    })
}

/// One column of one row group.
pub(super) enum ChunkReader {
    Narrow(ColumnReaderImpl<Int32Type>),
    Wide(ColumnReaderImpl<Int64Type>),
    Delta(DeltaChunk),
}

/// The rows of one column that have been decoded.
#[derive(Default)]
pub(super) struct ColumnBuffer {
    /// Without NULLs.
    pub(super) values: Vec<i64>,
    /// By row: 1 if it has a value, otherwise 0.
    levels: Vec<i16>,
}

impl ChunkReader {
    /// `bytes` are those of `column`, which is at a [`stored_position`].
    pub(super) fn new(bytes: Bytes, column: &ColumnChunkMetaData) -> Result<Self> {
        let descriptor = column.column_descr_ptr();
        let chunk = ColumnChunkMetaData::builder(Arc::clone(&descriptor))
            .set_compression(column.compression())
            .set_total_compressed_size(bytes.len() as i64)
            .build()?;
        let pages = Box::new(SerializedPageReader::new(Arc::new(bytes), &chunk, 0, None)?);
        Ok(match descriptor.physical_type() {
            _ if DeltaChunk::can_read(column) => Self::Delta(DeltaChunk::new(pages, column)),
            Type::INT32 => Self::Narrow(ColumnReaderImpl::new(descriptor, pages)),
            _ => Self::Wide(ColumnReaderImpl::new(descriptor, pages)),
        })
    }

    /// Appends the next `rows` rows to `buffer`.
    pub(super) fn read(&mut self, rows: usize, buffer: &mut ColumnBuffer) -> Result<()> {
        let ColumnBuffer { values, levels } = buffer;
        let end = levels.len() + rows;
        let (found, ..) = match self {
            Self::Delta(reader) => reader.read(rows, values).map(|()| (rows, rows, 0))?,
            Self::Wide(reader) => reader.read_records(rows, Some(&mut *levels), None, values)?,
            Self::Narrow(reader) => {
                let mut narrow = Vec::new();
                let counts = reader.read_records(rows, Some(&mut *levels), None, &mut narrow)?;
                values.extend(narrow.into_iter().map(i64::from));
                counts
            }
        };
        if found != rows {
            let reason = "a column has fewer rows than its row group";
            return Err(ParquetError::EOF(reason.into()));
        }
        // Levels are not always read for a column without NULLs.
        levels.resize(end, 1);
        Ok(())
    }
}

impl ColumnBuffer {
    pub(super) fn reserve(&mut self, rows: usize) {
        self.values.reserve(rows);
        self.levels.reserve(rows);
    }

    pub(super) fn clear(&mut self) {
        self.values.clear();
        self.levels.clear();
    }

    /// Takes the rows as an array of a type that [`is_integer`].
    pub(super) fn finish(&mut self, data_type: &DataType) -> ArrayRef {
        let nulls = self.insert_nulls();
        let array: ArrayRef = match data_type {
            DataType::Decimal128(..) => {
                let values = Vec::from_iter(self.values.iter().copied().map(i128::from));
                let decimals = Decimal128Array::new(values.into(), nulls);
                Arc::new(decimals.with_data_type(data_type.clone()))
            }
            DataType::Date32 => {
                let days = Vec::from_iter(self.values.iter().map(|day| *day as i32));
                Arc::new(Date32Array::new(days.into(), nulls))
            }
            DataType::Timestamp(..) => {
                let values = std::mem::take(&mut self.values);
                let times = TimestampMicrosecondArray::new(values.into(), nulls);
                Arc::new(times.with_data_type(data_type.clone()))
            }
            _ => {
                let values = std::mem::take(&mut self.values);
                Arc::new(Int64Array::new(values.into(), nulls))
            }
        };
        self.clear();
        array
    }

    /// Moves each value to its row. A NULL row holds any of the values, or 0.
    fn insert_nulls(&mut self) -> Option<NullBuffer> {
        let (rows, mut unmoved) = (self.levels.len(), self.values.len());
        if unmoved >= rows {
            return None;
        }
        self.values.resize(rows, 0);
        for (row, level) in self.levels.iter().enumerate().rev() {
            unmoved -= usize::from(*level == 1);
            self.values[row] = self.values[unmoved];
        }
        let valid = BooleanBuffer::collect_bool(rows, |row| self.levels[row] == 1);
        Some(NullBuffer::new(valid))
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::schema::TableKind;

    use super::*;
    use crate::arrow_types::stored_schema;
    use crate::run::SectionFile;
    use crate::test_world::{World, block_on, row, table};

    /// A scan would otherwise use the general reader, with the same results.
    #[test]
    fn every_integer_column_of_a_written_section_is_found() {
        let (mut world, schema) = (World::new(), table("t", TableKind::Events));
        let (stored, rows) = (stored_schema(&schema), [row(1, 1, "pay")]);
        world.add(schema, 9, &[], &[&rows[..]]);
        let run = Arc::clone(&world.tables[0].runs[0]);
        let mut file = SectionFile::new(world.runtime.reader().clone(), run, 0);
        let footer = block_on(file.metadata()).expect("a footer");
        for (position, field) in stored.fields().iter().enumerate() {
            let expected = is_integer(field.data_type()).then_some(position);
            assert_eq!(stored_position(&footer, field), expected, "{field}");
        }
    }
}
