//! Chooses the Arrow types in which the columns of a section are fastest to decode.

use std::sync::Arc;

use arrow::datatypes::{DECIMAL64_MAX_PRECISION, DataType, Field, FieldRef, Schema};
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

/// False if the column has outgrown a dictionary, as order numbers do. Parquet would then build a
/// new one for each batch. A constant column has no statistics of its encodings.
fn has_only_codes(footer: &ArrowReaderMetadata, position: usize) -> bool {
    footer.metadata().row_groups().iter().all(|group| {
        let encodings = group.column(position).page_encoding_stats_mask();
        encodings.is_none_or(|encodings| encodings.is_only(Encoding::RLE_DICTIONARY))
    })
}
