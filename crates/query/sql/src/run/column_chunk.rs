//! Encodes one whole column of a row group, with the fastest encoder that fits its values.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, StringArray};
use arrow::datatypes::{DataType, Field, Int64Type, Schema, TimeUnit, TimestampMicrosecondType};
use parquet::arrow::arrow_writer::{
    ArrowColumnChunk, ArrowColumnWriter, ArrowRowGroupWriterFactory, compute_leaves,
};
use parquet::errors::Result;
use parquet::file::properties::WriterPropertiesPtr;
use parquet::file::writer::{SerializedFileWriter, SerializedRowGroupWriter};
use parquet::schema::types::{ColumnDescPtr, Type};
use tagma_core::groups::MARK_BYTES;

use super::direct_pages::DirectChunk;
use crate::arrow_types::IDS;
use crate::columns::equally_long;

/// Fewer rows gain nothing from the direct encoders.
const DIRECT_ROWS_MIN: usize = 1_024;

/// One column of a row group.
pub(super) enum ColumnValues<'a> {
    Array(ArrayRef),
    /// A string, and the number of rows that have it.
    Constant(&'a str, usize),
}

impl ColumnValues<'_> {
    pub(super) fn to_array(&self) -> ArrayRef {
        match self {
            Self::Array(array) => Arc::clone(array),
            Self::Constant(text, rows) => Arc::new(StringArray::new_repeated(*text, *rows)),
        }
    }
}

/// One column of a row group, encoded.
pub(super) enum ColumnChunk {
    General(ArrowColumnChunk),
    Direct(DirectChunk),
}

impl ColumnChunk {
    pub(super) fn append_to(self, group: &mut SerializedRowGroupWriter<'_, Vec<u8>>) -> Result<()> {
        match self {
            Self::General(chunk) => chunk.append_to_row_group(group),
            Self::Direct(chunk) => group.append_column(&chunk.bytes, chunk.close),
        }
    }
}

/// A column of a section's file.
pub(super) struct ColumnEncoder<'a> {
    pub(super) field: &'a Field,
    pub(super) column: ColumnDescPtr,
    pub(super) properties: &'a WriterPropertiesPtr,
    /// Whether it is one of the columns that order the rows.
    pub(super) is_key: bool,
}

impl ColumnEncoder<'_> {
    pub(super) fn encode(&self, values: &ColumnValues<'_>) -> Result<ColumnChunk> {
        match self.directly(values) {
            Some(chunk) => chunk.map(ColumnChunk::Direct),
            None => self
                .generally(&[&values.to_array()])
                .map(ColumnChunk::General),
        }
    }

    fn directly(&self, values: &ColumnValues<'_>) -> Option<Result<DirectChunk>> {
        let column = Arc::clone(&self.column);
        let array = match values {
            ColumnValues::Constant(text, rows) if *rows >= DIRECT_ROWS_MIN => {
                return Some(DirectChunk::constant(column, text, *rows));
            }
            ColumnValues::Array(array) if array.len() >= DIRECT_ROWS_MIN => array,
            _ => return None,
        };
        if self.field.name() == IDS {
            let marks = equally_long(array.as_binary_opt::<i32>()?, MARK_BYTES)?;
            return Some(DirectChunk::marks(column, marks.as_chunks().0));
        }
        let integers = match array.data_type() {
            _ if !self.is_key || array.null_count() > 0 => return None,
            DataType::Int64 => array.as_primitive::<Int64Type>().values(),
            DataType::Timestamp(TimeUnit::Microsecond, _) => {
                array.as_primitive::<TimestampMicrosecondType>().values()
            }
            _ => return None,
        };
        Some(DirectChunk::integers(column, integers))
    }

    /// Encodes consecutive parts of the column with Parquet's own encoders.
    pub(super) fn generally(&self, parts: &[&ArrayRef]) -> Result<ArrowColumnChunk> {
        // Parquet creates the writers of all columns of a file together, and each is large.
        let root = Type::group_type_builder("column");
        let root = root
            .with_fields(vec![self.column.self_type_ptr()])
            .build()?;
        let properties = Arc::clone(self.properties);
        let file = SerializedFileWriter::new(Vec::<u8>::new(), Arc::new(root), properties)?;
        let schema = Arc::new(Schema::new(vec![self.field.clone()]));
        let factory = ArrowRowGroupWriterFactory::new(&file, schema);
        let mut writer = factory.create_column_writers(0)?.swap_remove(0);
        for part in parts {
            write_column(&mut writer, self.field, part)?;
        }
        writer.close()
    }
}

/// Appends values of a flat column.
pub(super) fn write_column(
    writer: &mut ArrowColumnWriter,
    field: &Field,
    array: &ArrayRef,
) -> Result<()> {
    let leaves = compute_leaves(field, array)?;
    leaves.iter().try_for_each(|leaf| writer.write(leaf))
}
