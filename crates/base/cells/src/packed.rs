//! Smaller forms of columns, in which large journal entries store their rows.
//!
//! A packed column has its original type in the field's metadata, under `tagma.type`:
//!
//! | original column | packed type | further metadata |
//! | --- | --- | --- |
//! | Int64, UInt64 or Decimal128 within 32 bits of a base | Int32, minus the base | `tagma.base` |
//! | Utf8 with one value in all rows | Null | `tagma.value` |
//! | Int64 with only nulls | Null | |

use std::collections::HashMap;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Int32Array, NullArray, RecordBatch, StringArray};
use arrow::datatypes::{
    ArrowPrimitiveType, DataType, Decimal128Type, Field, Int32Type, Int64Type, Schema, UInt64Type,
};
use arrow::error::ArrowError;

use crate::columns::{constant_text, null_numbers};

const TYPE: &str = "tagma.type";
const BASE: &str = "tagma.base";
const VALUE: &str = "tagma.value";

/// One column of several batches, packed.
struct Packed {
    arrays: Vec<ArrayRef>,
    metadata: Option<(&'static str, String)>,
}

/// Packs the columns that have a smaller form in all `batches`, so that these still share a schema.
///
/// # Errors
/// Those of Arrow.
pub fn pack_columns(batches: Vec<RecordBatch>) -> Result<Vec<RecordBatch>, ArrowError> {
    let is_uniform = |first: &&RecordBatch| {
        let mut schemas = batches.iter().map(RecordBatch::schema_ref);
        schemas.all(|schema| schema == first.schema_ref())
    };
    let Some(first) = batches.first().filter(is_uniform) else {
        return Ok(batches);
    };
    let mut fields = first.schema_ref().fields().to_vec();
    let mut columns = Vec::from_iter(batches.iter().map(|batch| batch.columns().to_vec()));
    for (position, field) in fields.iter_mut().enumerate() {
        let arrays = Vec::from_iter(batches.iter().map(|batch| batch.column(position).as_ref()));
        let Some(packed) = pack(field, &arrays) else {
            continue;
        };
        let original = (TYPE, field.data_type().to_string());
        let metadata = packed.metadata.into_iter().chain([original]);
        let metadata = HashMap::from_iter(metadata.map(|(key, value)| (key.to_owned(), value)));
        let data_type = packed.arrays[0].data_type().clone();
        let narrow = Field::new(field.name(), data_type, field.is_nullable());
        *field = Arc::new(narrow.with_metadata(metadata));
        for (own, array) in columns.iter_mut().zip(packed.arrays) {
            own[position] = array;
        }
    }
    let schema = Arc::new(Schema::new(fields));
    let batch = |own| RecordBatch::try_new(Arc::clone(&schema), own);
    columns.into_iter().map(batch).collect()
}

fn pack(field: &Field, arrays: &[&dyn Array]) -> Option<Packed> {
    let without_values = |metadata| {
        let nulls = |array: &&dyn Array| Arc::new(NullArray::new(array.len())) as ArrayRef;
        let arrays = arrays.iter().map(nulls).collect();
        field.is_nullable().then_some(Packed { arrays, metadata })
    };
    match field.data_type() {
        DataType::Int64 if arrays.iter().all(|one| one.null_count() == one.len()) => {
            without_values(None)
        }
        DataType::Int64 => offsets::<Int64Type>(arrays),
        DataType::UInt64 => offsets::<UInt64Type>(arrays),
        DataType::Decimal128(..) => offsets::<Decimal128Type>(arrays),
        DataType::Utf8 => without_values(Some((VALUE, constant_text(arrays)?.to_owned()))),
        _ => None,
    }
}

/// The values minus the first one, if all of these fit into 32 bits.
fn offsets<T: ArrowPrimitiveType<Native: Into<i128>>>(arrays: &[&dyn Array]) -> Option<Packed> {
    let base: i128 = (*arrays.first()?.as_primitive::<T>().values().first()?).into();
    let narrow = |array: &&dyn Array| {
        let (array, mut fits) = (array.as_primitive::<T>(), true);
        let offsets = Vec::from_iter(array.values().iter().map(|value| {
            let offset = Into::<i128>::into(*value).wrapping_sub(base);
            fits &= i128::from(offset as i32) == offset;
            offset as i32
        }));
        fits.then(|| Arc::new(Int32Array::new(offsets.into(), array.nulls().cloned())) as ArrayRef)
    };
    Some(Packed {
        arrays: arrays.iter().map(narrow).collect::<Option<_>>()?,
        metadata: Some((BASE, base.to_string())),
    })
}

/// Reverses [`pack_columns`]. Also returns the bytes that it has allocated.
///
/// # Errors
/// `SchemaError` if a packed column has a form that this version does not know.
pub fn unpack_columns(batch: RecordBatch) -> Result<(RecordBatch, usize), ArrowError> {
    let is_packed = |field: &Arc<Field>| field.metadata().contains_key(TYPE);
    if !batch.schema_ref().fields().iter().any(is_packed) {
        return Ok((batch, 0));
    }
    let mut fields = batch.schema_ref().fields().to_vec();
    let (mut columns, mut bytes) = (batch.columns().to_vec(), 0);
    for (field, column) in fields.iter_mut().zip(&mut columns) {
        if !is_packed(field) {
            continue;
        }
        *column = unpack(field, column.as_ref()).ok_or_else(|| {
            ArrowError::SchemaError(format!("column `{}` has an unknown form", field.name()))
        })?;
        bytes += column.to_data().get_slice_memory_size()?;
        let data_type = column.data_type().clone();
        *field = Arc::new(Field::new(field.name(), data_type, field.is_nullable()));
    }
    let batch = RecordBatch::try_new(Arc::new(Schema::new(fields)), columns)?;
    Ok((batch, bytes))
}

fn unpack(field: &Field, packed: &dyn Array) -> Option<ArrayRef> {
    let (metadata, rows) = (field.metadata(), packed.len());
    let original: DataType = metadata.get(TYPE)?.parse().ok()?;
    if *packed.data_type() == DataType::Null {
        return match (&original, metadata.get(VALUE)) {
            (DataType::Utf8, Some(value)) => Some(Arc::new(StringArray::new_repeated(value, rows))),
            (DataType::Int64, None) => Some(null_numbers(rows)),
            _ => None,
        };
    }
    let offsets = packed.as_primitive_opt::<Int32Type>()?;
    let base: i128 = metadata.get(BASE)?.parse().ok()?;
    let value = |offset: i32| base.wrapping_add(i128::from(offset));
    Some(match original {
        DataType::Int64 => Arc::new(offsets.unary::<_, Int64Type>(|one| value(one) as i64)),
        DataType::UInt64 => Arc::new(offsets.unary::<_, UInt64Type>(|one| value(one) as u64)),
        DataType::Decimal128(..) => {
            let values = offsets.unary::<_, Decimal128Type>(value);
            Arc::new(values.with_data_type(original))
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use arrow::array::{Decimal128Array, Int64Array, UInt64Array};

    use super::*;
    use crate::{from_ipc, to_ipc};

    fn rows() -> RecordBatch {
        let ints = |values: [Option<i64>; 4]| Arc::new(Int64Array::from_iter(values)) as ArrayRef;
        let texts = |values: [&str; 4]| Arc::new(StringArray::from_iter_values(values)) as ArrayRef;
        let (max, edge) = (i64::MAX, i64::from(i32::MAX));
        let amounts = Decimal128Array::from_iter([Some(-5), None, Some(1 << 30), Some(0)]);
        let amounts = amounts.with_precision_and_scale(12, 2).expect("a type");
        let unsigned = UInt64Array::from(vec![u64::MAX, u64::MAX - 9, u64::MAX, u64::MAX]);
        let gap = StringArray::from(vec![Some(""), Some(""), None, Some("")]);
        let columns = [
            ("high", ints([max - 1, max, max - 7, max].map(Some))),
            ("edges", ints([0, edge, -edge - 1, 1].map(Some))),
            ("unsigned", Arc::new(unsigned) as ArrayRef),
            ("amount", Arc::new(amounts) as ArrayRef),
            ("nulls", ints([None; 4])),
            ("constant", texts(["坐 a"; 4])),
            ("empty", texts([""; 4])),
            ("far", ints([0, 1, 2, edge + 1].map(Some))),
            ("wrapping", ints([max, i64::MIN, max, max].map(Some))),
            ("changing", texts(["a", "a", "a", "b"])),
            ("uneven", texts(["aa", "aa", "a", "aaa"])),
            ("gap", Arc::new(gap) as ArrayRef),
        ];
        RecordBatch::try_from_iter_with_nullable(columns.map(|(name, one)| (name, one, true)))
            .expect("equally long")
    }

    #[test]
    fn packed_columns_come_back_from_a_stream_as_they_were() {
        let batches = vec![rows().slice(0, 1), rows().slice(1, 3)];
        let packed = pack_columns(batches.clone()).expect("packs");
        for (packed, expected) in packed.iter().zip(batches) {
            let fields = packed.schema_ref().fields().iter();
            let is_packed = fields.map(|field| field.metadata().contains_key(TYPE));
            assert!(is_packed.eq((0..12).map(|position| position < 7)));
            let read = from_ipc(to_ipc(packed).expect("encodes")).expect("decodes");
            let (found, bytes) = unpack_columns(read).expect("unpacks");
            assert_eq!(found, expected);
            assert!(bytes >= 48 * expected.num_rows());
        }
        assert_eq!(unpack_columns(rows()).expect("unpacks"), (rows(), 0));
    }

    #[test]
    fn an_unknown_form_is_an_error() {
        let metadata = HashMap::from([(TYPE.to_owned(), "Float64".to_owned())]);
        let field = Field::new("price", DataType::Null, true).with_metadata(metadata);
        let column: ArrayRef = Arc::new(NullArray::new(2));
        let batch = RecordBatch::try_new(Arc::new(Schema::new(vec![field])), vec![column]);
        assert!(unpack_columns(batch.expect("a batch")).is_err());
    }
}
