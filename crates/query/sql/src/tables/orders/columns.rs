//! Columns that may be compact: strings as dictionaries, and decimals with 64 bits.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, DictionaryArray, Int32Array, NullBufferBuilder, RecordBatch,
    UInt32Array,
};
use arrow::buffer::{BooleanBuffer, ScalarBuffer};
use arrow::compute::{cast, concat, take};
use arrow::datatypes::{DataType, Int32Type, Int64Type};
use datafusion::common::Result;
use tagma_cells::convert_column;

use crate::run::{Bounds, plain_type, widened};

/// Stands for a NULL time, which comes last.
const NO_TIME: i64 = i64::MAX;

pub(super) fn named<'b>(batch: &'b RecordBatch, name: &str) -> Result<&'b ArrayRef> {
    Ok(batch.column(batch.schema_ref().index_of(name)?))
}

/// The column with its stored type.
pub(super) fn plain(column: &ArrayRef) -> Result<ArrayRef> {
    Ok(widened(column.as_ref())?.unwrap_or_else(|| Arc::clone(column)))
}

/// The column with the type `wanted`, or the compact form of that.
pub(super) fn converted(column: &ArrayRef, wanted: &DataType) -> Result<ArrayRef> {
    if plain_type(column.data_type()) == *wanted {
        return Ok(Arc::clone(column));
    }
    Ok(convert_column(&plain(column)?, wanted)?)
}

/// The days or microseconds of a column.
pub(super) fn times(batch: &RecordBatch, name: &str) -> Result<ScalarBuffer<i64>> {
    let times = cast(named(batch, name)?.as_ref(), &DataType::Int64)?;
    let times = times.as_primitive::<Int64Type>();
    if times.null_count() == 0 {
        return Ok(times.values().clone());
    }
    Ok(times.iter().map(|time| time.unwrap_or(NO_TIME)).collect())
}

pub(super) fn is_within(time: i64, bounds: Bounds) -> bool {
    bounds.min <= time && time <= bounds.max
}

/// The bytes of the rows of a batch, which may be a slice. A dictionary is shared by all batches of
/// its row group, and is not counted.
pub(super) fn batch_bytes(batch: &RecordBatch) -> usize {
    let bytes = batch.columns().iter().map(|column| {
        let width = match column.data_type() {
            DataType::Dictionary(..) => Some(size_of::<i32>()),
            other => other.primitive_width(),
        };
        match width {
            Some(width) => width * column.len(),
            None => column.to_data().get_slice_memory_size().unwrap_or(0),
        }
    });
    bytes.sum()
}

/// Some rows of a batch, in their order.
pub(super) enum Selection {
    All,
    Rows(UInt32Array),
}

impl Selection {
    pub(super) fn of(mask: &BooleanBuffer) -> Self {
        if !mask.has_false() {
            return Self::All;
        }
        let mut rows = Vec::with_capacity(mask.count_set_bits());
        rows.extend(mask.set_indices_u32());
        Self::Rows(UInt32Array::from(rows))
    }

    pub(super) fn apply(&self, column: &ArrayRef) -> Result<ArrayRef> {
        Ok(match self {
            Self::All => Arc::clone(column),
            Self::Rows(rows) => take(column.as_ref(), rows, None)?,
        })
    }
}

/// The column `name` of all `batches`, of which there is at least one. Strings become a dictionary
/// that may repeat them, so that taking rows from the result copies no string.
pub(super) fn concatenated(batches: &[RecordBatch], name: &str) -> Result<ArrayRef> {
    let mut parts = Vec::with_capacity(batches.len());
    for batch in batches {
        parts.push(Arc::clone(named(batch, name)?));
    }
    let data_type = parts[0].data_type().clone();
    if plain_type(&data_type) == DataType::Utf8 {
        return concatenated_strings(&parts);
    }
    if parts.iter().any(|part| *part.data_type() != data_type) {
        parts = parts.iter().map(plain).collect::<Result<_>>()?;
    }
    concat_all(&parts)
}

fn concat_all(parts: &[ArrayRef]) -> Result<ArrayRef> {
    let parts: Vec<&dyn Array> = parts.iter().map(|part| part.as_ref()).collect();
    Ok(concat(&parts)?)
}

fn concatenated_strings(parts: &[ArrayRef]) -> Result<ArrayRef> {
    let rows: usize = parts.iter().map(|part| part.len()).sum();
    let mut codes: Vec<i32> = Vec::with_capacity(rows);
    let mut nulls = NullBufferBuilder::new(rows);
    let mut strings: Vec<ArrayRef> = Vec::new();
    let mut length = 0_i32;
    // The first code of the last item of `strings`.
    let mut first = 0_i32;
    for part in parts {
        match part.logical_nulls() {
            Some(own) => nulls.append_buffer(&own),
            None => nulls.append_n_non_nulls(part.len()),
        }
        // A large dictionary would cost more to copy than the strings of these rows.
        let coded = part.as_dictionary_opt::<Int32Type>();
        let Some(coded) = coded.filter(|coded| coded.values().len() <= part.len()) else {
            strings.push(plain(part)?);
            first = length;
            length += part.len() as i32;
            codes.extend(first..length);
            continue;
        };
        let values = coded.values();
        if !strings.last().is_some_and(|last| is_same(last, values)) {
            strings.push(Arc::clone(values));
            first = length;
            length += values.len() as i32;
        }
        // The code of a NULL is arbitrary.
        let own = coded.keys().values().iter();
        codes.extend(own.map(|code| code.wrapping_add(first)));
    }
    let codes = Int32Array::new(codes.into(), nulls.finish());
    let coded = DictionaryArray::<Int32Type>::try_new(codes, concat_all(&strings)?)?;
    Ok(Arc::new(coded))
}

fn is_same(left: &ArrayRef, right: &ArrayRef) -> bool {
    let left = left.as_string::<i32>();
    let right = right.as_string::<i32>();
    left.offsets().ptr_eq(right.offsets()) && left.values().ptr_eq(right.values())
}
