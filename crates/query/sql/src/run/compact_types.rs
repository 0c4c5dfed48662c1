//! Chooses the Arrow types in which the columns of a section are fastest to decode.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray};
use arrow::compute::take;
use arrow::datatypes::{
    DECIMAL64_MAX_PRECISION, DataType, Decimal64Type, Decimal128Type, Field, FieldRef, Int32Type,
    Schema,
};
use arrow::error::ArrowError;
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, ArrowReaderOptions};
use parquet::basic::Encoding;
use parquet::errors::Result;

/// A footer by which those of `columns` that are stored with the given types are decoded compactly:
/// strings as a dictionary with `Int32` codes, and short decimals with 64 bits.
pub(crate) fn with_compact_types(
    footer: ArrowReaderMetadata,
    columns: &[(String, DataType)],
) -> Result<ArrowReaderMetadata> {
    if columns.is_empty() {
        return Ok(footer);
    }
    let compact = |(position, field): (usize, &FieldRef)| {
        let mut wanted = columns.iter();
        let wanted = wanted.find(|(name, own)| name == field.name() && own == field.data_type());
        let data_type = match wanted {
            Some((_, DataType::Utf8)) if has_only_codes(&footer, position) => {
                DataType::Dictionary(Box::new(DataType::Int32), Box::new(DataType::Utf8))
            }
            Some(&(_, DataType::Decimal128(digits, scale)))
                if digits <= DECIMAL64_MAX_PRECISION =>
            {
                DataType::Decimal64(digits, scale)
            }
            _ => return Arc::clone(field),
        };
        Arc::new(Field::clone(field).with_data_type(data_type))
    };
    let fields = Vec::from_iter(footer.schema().fields().iter().enumerate().map(compact));
    let options = ArrowReaderOptions::new().with_schema(Arc::new(Schema::new(fields)));
    ArrowReaderMetadata::try_new(Arc::clone(footer.metadata()), options)
}

/// The stored type of a column that may have been decoded compactly.
pub(crate) fn plain_type(data_type: &DataType) -> DataType {
    match data_type {
        DataType::Dictionary(..) => DataType::Utf8,
        DataType::Decimal64(digits, scale) => DataType::Decimal128(*digits, *scale),
        other => other.clone(),
    }
}

/// A column with its stored type, or `None` if it has that already.
pub(crate) fn widened(column: &dyn Array) -> Result<Option<ArrayRef>, ArrowError> {
    if let Some(coded) = column.as_dictionary_opt::<Int32Type>() {
        return take(coded.values(), coded.keys(), None).map(Some);
    }
    Ok(column.as_primitive_opt::<Decimal64Type>().map(|short| {
        let wide = short.unary::<_, Decimal128Type>(i128::from);
        Arc::new(wide.with_data_type(plain_type(column.data_type()))) as ArrayRef
    }))
}

/// False if the column has outgrown a dictionary, as order numbers do. Parquet would then build a
/// new one for each batch. A constant column has no statistics of its encodings.
fn has_only_codes(footer: &ArrowReaderMetadata, position: usize) -> bool {
    footer.metadata().row_groups().iter().all(|group| {
        let encodings = group.column(position).page_encoding_stats_mask();
        encodings.is_none_or(|encodings| encodings.is_only(Encoding::RLE_DICTIONARY))
    })
}
