//! Writes Arrow rows as `DataRow` messages, straight into the connection's output.

use std::{ops::Range, sync::Arc};

use arrow::{
    array::{Array, ArrayRef, AsArray, BinaryArray, RecordBatch, StringArray},
    buffer::{BooleanBuffer, NullBuffer, OffsetBuffer, ScalarBuffer},
    compute::{CastOptions, can_cast_types, cast_with_options},
    datatypes::{
        ArrowPrimitiveType, DataType, Date32Type, Decimal128Type, Float32Type, Float64Type,
        Int64Type, IntervalMonthDayNano, IntervalMonthDayNanoType, Time64MicrosecondType, TimeUnit,
        TimestampMicrosecondType,
    },
    error::ArrowError,
    util::display::{ArrayFormatter, FormatOptions},
};
use tagma_core::time::Zone;

use super::{
    EPOCH_DAYS, EPOCH_MICROS,
    numeric::write_numeric,
    pg_type::{Column, Formats, PgType, Scalar, list_element},
    text,
};

type Result<T> = std::result::Result<T, ArrowError>;

/// The length of a NULL.
const NULL: [u8; 4] = (-1_i32).to_be_bytes();

const JSONB_VERSION: u8 = 1;

/// One column, converted to the Arrow type from which its PostgreSQL type is written.
pub(super) struct ColumnWriter {
    values: Values,
    nulls: Option<NullBuffer>,
    is_binary: bool,
}

enum Values {
    Null,
    Bool(BooleanBuffer),
    /// With the size of the binary format in bytes.
    Integer(ScalarBuffer<i64>, usize),
    Float4(ScalarBuffer<f32>),
    Float8(ScalarBuffer<f64>),
    /// With the scale.
    Decimal(ScalarBuffer<i128>, usize),
    Text(StringArray),
    Char(StringArray),
    Jsonb(StringArray),
    Uuid(StringArray),
    Bytes(BinaryArray),
    Date(ScalarBuffer<i32>),
    Time(ScalarBuffer<i64>),
    Timestamp(ScalarBuffer<i64>, Option<Zone>),
    Interval(ScalarBuffer<IntervalMonthDayNano>),
    /// With the OID of the elements' type.
    List(OffsetBuffer<i32>, Box<ColumnWriter>, u32),
}

/// Appends one message per row. Each column must be able to [hold](PgType::can_hold) its values.
/// After an error, `out` is unchanged.
pub(crate) fn write_rows(
    out: &mut Vec<u8>,
    batch: &RecordBatch,
    columns: &[Column],
    formats: &Formats,
    zone: Zone,
) -> Result<()> {
    let mut writers = Vec::with_capacity(columns.len());
    for (index, (array, column)) in batch.columns().iter().zip(columns).enumerate() {
        let is_binary = formats.is_binary(index);
        writers.push(ColumnWriter::new(array, column.pg_type, is_binary, zone)?);
    }
    for row in 0..batch.num_rows() {
        let start = begin_message(out, b'D');
        out.extend_from_slice(&(writers.len() as u16).to_be_bytes());
        for writer in &writers {
            writer.write_with_length(out, row);
        }
        end_message(out, start);
    }
    Ok(())
}

/// Starts a message, and returns the offset of its length for [`end_message`].
#[inline]
pub(super) fn begin_message(out: &mut Vec<u8>, kind: u8) -> usize {
    out.extend_from_slice(&[kind, 0, 0, 0, 0]);
    out.len() - 4
}

#[inline]
pub(super) fn end_message(out: &mut [u8], start: usize) {
    let length = (out.len() - start) as u32;
    out[start..start + 4].copy_from_slice(&length.to_be_bytes());
}

impl ColumnWriter {
    pub(super) fn new(
        array: &ArrayRef,
        pg_type: PgType,
        is_binary: bool,
        zone: Zone,
    ) -> Result<Self> {
        let own = PgType::of(array.data_type());
        if pg_type.scalar.is_text() && !pg_type.is_array && own != PgType::TEXT {
            return Self::new(array, own, false, zone);
        }
        let values = match list_element(array.data_type()) {
            _ if array.data_type().is_null() => Values::Null,
            Some(field) if pg_type.is_array => {
                let lists = cast(array, &DataType::List(Arc::clone(field)))?;
                let lists = lists.as_list::<i32>();
                let element = PgType {
                    is_array: false,
                    ..pg_type
                };
                let elements = Box::new(Self::new(lists.values(), element, is_binary, zone)?);
                Values::List(lists.offsets().clone(), elements, element.oid())
            }
            _ => Values::new(array, pg_type.scalar, zone)?,
        };
        Ok(Self {
            values,
            nulls: array.logical_nulls(),
            is_binary,
        })
    }

    fn is_null(&self, row: usize) -> bool {
        self.nulls.as_ref().is_some_and(|nulls| nulls.is_null(row))
    }

    /// The text of a value, written into `buffer`; `None` for NULL.
    pub(super) fn text<'a>(&self, buffer: &'a mut Vec<u8>, row: usize) -> Option<&'a [u8]> {
        if self.is_null(row) {
            return None;
        }
        buffer.clear();
        self.values.write_text(buffer, row);
        Some(buffer)
    }

    pub(super) fn write_with_length(&self, out: &mut Vec<u8>, row: usize) {
        out.extend_from_slice(&NULL);
        if self.is_null(row) {
            return;
        }
        let start = out.len();
        if self.is_binary {
            self.values.write_binary(out, row);
        } else {
            self.values.write_text(out, row);
        }
        let length = (out.len() - start) as u32;
        out[start - 4..start].copy_from_slice(&length.to_be_bytes());
    }

    fn write_text_array(&self, out: &mut Vec<u8>, rows: Range<usize>) {
        out.push(b'{');
        for row in rows.clone() {
            out.extend((row > rows.start).then_some(b','));
            let start = out.len();
            if self.is_null(row) {
                out.extend_from_slice(b"NULL");
            } else {
                self.values.write_text(out, row);
                text::quote_element(out, start);
            }
        }
        out.push(b'}');
    }

    fn write_binary_array(&self, out: &mut Vec<u8>, rows: Range<usize>, oid: u32) {
        let has_nulls = rows.clone().any(|row| self.is_null(row));
        let dimensions = u32::from(!rows.is_empty());
        let header = [dimensions, has_nulls.into(), oid, rows.len() as u32, 1];
        // An empty array has no dimension, and so no length and no lower bound.
        let words = if rows.is_empty() { 3 } else { 5 };
        out.extend_from_slice(header.map(u32::to_be_bytes)[..words].as_flattened());
        for row in rows {
            self.write_with_length(out, row);
        }
    }
}

impl Values {
    fn new(array: &ArrayRef, scalar: Scalar, zone: Zone) -> Result<Self> {
        Ok(match (scalar, array.data_type()) {
            (Scalar::Bool, _) => Self::Bool(
                cast(array, &DataType::Boolean)?
                    .as_boolean()
                    .values()
                    .clone(),
            ),
            (Scalar::Int2, _) => Self::Integer(integers(array, &DataType::Int16)?, 2),
            (Scalar::Int4, _) => Self::Integer(integers(array, &DataType::Int32)?, 4),
            (Scalar::Oid, _) => Self::Integer(integers(array, &DataType::UInt32)?, 4),
            (Scalar::Int8, _) => Self::Integer(integers(array, &DataType::Int64)?, 8),
            (Scalar::Float4, _) => Self::Float4(primitives::<Float32Type>(array)?),
            (Scalar::Float8, _) => Self::Float8(primitives::<Float64Type>(array)?),
            (Scalar::Numeric, DataType::Decimal128(_, scale @ 0..)) => {
                let values = array.as_primitive::<Decimal128Type>().values().clone();
                Self::Decimal(values, scale.unsigned_abs().into())
            }
            (Scalar::Numeric, DataType::Decimal256(_, scale @ 0..)) => Self::new(
                &cast(array, &DataType::Decimal128(38, *scale))?,
                scalar,
                zone,
            )?,
            (Scalar::Numeric, _) => {
                Self::new(&cast(array, &DataType::Decimal128(38, 0))?, scalar, zone)?
            }
            (Scalar::Char, _) => Self::Char(strings(array)?),
            (Scalar::Jsonb, _) => Self::Jsonb(strings(array)?),
            (Scalar::Uuid, _) => {
                let values = strings(array)?;
                let is_uuid = |own: &str| own.bytes().filter(u8::is_ascii_hexdigit).count() == 32;
                if !values.iter().flatten().all(is_uuid) {
                    return Err(ArrowError::CastError("a value is not a UUID".to_owned()));
                }
                Self::Uuid(values)
            }
            (Scalar::Bytea, _) => Self::Bytes(cast(array, &DataType::Binary)?.as_binary().clone()),
            (Scalar::Date, _) => Self::Date(primitives::<Date32Type>(array)?),
            (Scalar::Time, _) => Self::Time(primitives::<Time64MicrosecondType>(array)?),
            (Scalar::Timestamp | Scalar::Timestamptz, _) => {
                let zone = (scalar == Scalar::Timestamptz).then_some(zone);
                // Removing a zone keeps the instant.
                let micros = cast(array, &DataType::Timestamp(TimeUnit::Microsecond, None))?;
                let micros = micros.as_primitive::<TimestampMicrosecondType>();
                Self::Timestamp(micros.values().clone(), zone)
            }
            (Scalar::Interval, _) => Self::Interval(primitives::<IntervalMonthDayNanoType>(array)?),
            _ => Self::Text(strings(array)?),
        })
    }

    fn write_text(&self, out: &mut Vec<u8>, row: usize) {
        match self {
            Self::Null => {}
            Self::Bool(values) => out.push(if values.value(row) { b't' } else { b'f' }),
            Self::Integer(values, _) => text::integer(out, values[row]),
            Self::Float4(values) => text::float(out, values[row], 1e6),
            Self::Float8(values) => text::float(out, values[row], 1e15),
            Self::Decimal(values, scale) => text::decimal(out, values[row], *scale),
            Self::Text(values) | Self::Char(values) | Self::Jsonb(values) | Self::Uuid(values) => {
                out.extend_from_slice(values.value(row).as_bytes());
            }
            Self::Bytes(values) => text::bytes(out, values.value(row)),
            Self::Date(values) => text::date(out, values[row]),
            Self::Time(values) => text::time(out, values[row].unsigned_abs()),
            Self::Timestamp(values, zone) => text::timestamp(out, values[row], *zone),
            Self::Interval(values) => text::interval(out, values[row]),
            Self::List(offsets, elements, _) => elements.write_text_array(out, span(offsets, row)),
        }
    }

    fn write_binary(&self, out: &mut Vec<u8>, row: usize) {
        match self {
            Self::Null => {}
            Self::Text(values) => out.extend_from_slice(values.value(row).as_bytes()),
            Self::Bool(values) => out.push(values.value(row).into()),
            Self::Integer(values, 8) => out.extend_from_slice(&values[row].to_be_bytes()),
            Self::Integer(values, size) => {
                out.extend_from_slice(&values[row].to_be_bytes()[8 - size..]);
            }
            Self::Float4(values) => out.extend_from_slice(&values[row].to_be_bytes()),
            Self::Float8(values) => out.extend_from_slice(&values[row].to_be_bytes()),
            Self::Jsonb(_) => {
                out.push(JSONB_VERSION);
                self.write_text(out, row);
            }
            Self::Uuid(values) => {
                let digits = values.value(row).chars().filter_map(|own| own.to_digit(16));
                let number = digits.fold(0, |all: u128, digit| (all << 4) | u128::from(digit));
                out.extend_from_slice(&number.to_be_bytes());
            }
            Self::Decimal(values, scale) => write_numeric(out, values[row], *scale),
            Self::Char(values) => out.push(values.value(row).bytes().next().unwrap_or(0)),
            Self::Bytes(values) => out.extend_from_slice(values.value(row)),
            Self::Date(values) => {
                out.extend_from_slice(&values[row].saturating_sub(EPOCH_DAYS).to_be_bytes());
            }
            Self::Time(values) => out.extend_from_slice(&values[row].to_be_bytes()),
            Self::Timestamp(values, _) => {
                out.extend_from_slice(&values[row].saturating_sub(EPOCH_MICROS).to_be_bytes());
            }
            Self::Interval(values) => {
                out.extend_from_slice(&(values[row].nanoseconds / 1000).to_be_bytes());
                out.extend_from_slice(&values[row].days.to_be_bytes());
                out.extend_from_slice(&values[row].months.to_be_bytes());
            }
            Self::List(offsets, elements, oid) => {
                elements.write_binary_array(out, span(offsets, row), *oid);
            }
        }
    }
}

fn span(offsets: &OffsetBuffer<i32>, row: usize) -> Range<usize> {
    offsets[row] as usize..offsets[row + 1] as usize
}

/// A value that does not fit is an error, not NULL.
fn cast(array: &ArrayRef, to: &DataType) -> Result<ArrayRef> {
    let options = CastOptions {
        safe: false,
        ..CastOptions::default()
    };
    cast_with_options(array, to, &options)
}

fn primitives<T: ArrowPrimitiveType>(array: &ArrayRef) -> Result<ScalarBuffer<T::Native>> {
    Ok(cast(array, &T::DATA_TYPE)?
        .as_primitive::<T>()
        .values()
        .clone())
}

/// The values, which must be whole numbers in the range of `width`.
fn integers(array: &ArrayRef, width: &DataType) -> Result<ScalarBuffer<i64>> {
    let (narrow, own) = (cast(array, width)?, array.data_type());
    if Scalar::of(own) == Scalar::Numeric && &cast(&narrow, own)? != array {
        let message = "a column that was described as an integer has fractions: cast it to numeric";
        return Err(ArrowError::CastError(message.to_owned()));
    }
    primitives::<Int64Type>(&narrow)
}

fn strings(array: &ArrayRef) -> Result<StringArray> {
    if can_cast_types(array.data_type(), &DataType::Utf8) {
        return Ok(cast(array, &DataType::Utf8)?.as_string().clone());
    }
    let formatter = ArrayFormatter::try_new(array, &FormatOptions::default())?;
    let texts = (0..array.len()).map(|row| formatter.value(row).try_to_string().map(Some));
    texts.collect()
}
