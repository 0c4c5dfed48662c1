//! Values of a column, read in place.

use std::cmp::Ordering;

use arrow::array::{
    Array, ArrayRef, AsArray, BooleanArray, Date32Array, Decimal128Array, Float64Array, Int64Array,
    PrimitiveArray, StringArray, TimestampMicrosecondArray, TypedDictionaryArray,
};
use arrow::buffer::NullBuffer;
use arrow::datatypes::{
    ArrowPrimitiveType, DataType, Date32Type, Decimal64Type, Decimal128Type, Float64Type,
    Int32Type, Int64Type, TimeUnit, TimestampMicrosecondType,
};
use tagma_blocks::{Column, Values};
use tagma_core::number::from_f64;
use tagma_core::segment::scalar::EvalError;
use tagma_core::{Value, ValueType};

use super::error::Error;

/// One value: numbers without their scale, bools as 0 and 1, days, microseconds; or a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Cell<'a> {
    Null,
    Number(i128),
    Text(&'a str),
}

/// A value that is kept. Texts are ordered by their bytes.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kept {
    #[default]
    Null,
    Number(i128),
    Text(Box<str>),
}

/// A column of a type that tables have.
#[derive(Debug, Clone)]
pub(super) enum Cells<'a> {
    Bool(&'a BooleanArray),
    Int(&'a Int64Array),
    /// Read as decimals with nine digits after the point.
    Float(&'a Float64Array),
    Decimal(&'a Decimal128Array),
    Text(Texts<'a>),
    Date(&'a Date32Array),
    Timestamp(&'a TimestampMicrosecondArray),
    /// Computed for the rows that were asked about.
    Computed(Vec<Kept>),
    /// Computed for all rows, without their scale.
    Numbers(Decimal128Array),
    /// Stored decimals or computed numbers that fit into 64 bits, without their scale.
    Narrow(Int64Array),
}

/// A value as two words: a string of at most 15 bytes, or a number of at most 64 bits. The highest
/// byte is the length of the string, or tells what else it is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(super) struct InlineKey {
    pub(super) low: u64,
    pub(super) high: u64,
}

impl InlineKey {
    /// By length, the bits of a string. Reading them is faster than a shift of 128 bits.
    const MASKS: [u128; 16] = {
        let mut masks = [0; 16];
        let mut length = 1;
        while length < 16 {
            masks[length] = (masks[length - 1] << 8) | 0xff;
            length += 1;
        }
        masks
    };
    const NUMBER: u64 = 16 << 56;
    /// Stands for any value that does not fit.
    pub(super) const LONG: Self = Self {
        low: 0,
        high: 17 << 56,
    };
    pub(super) const NULL: Self = Self {
        low: 0,
        high: 18 << 56,
    };

    #[inline]
    pub(super) fn of(cell: Cell<'_>) -> Self {
        match cell {
            Cell::Null => Self::NULL,
            Cell::Number(number) => i64::try_from(number).map_or(Self::LONG, Self::of_number),
            Cell::Text(text) => Self::of_text(text.as_bytes(), 0, text.len()),
        }
    }

    #[inline]
    pub(super) fn of_number(number: i64) -> Self {
        Self {
            low: number.cast_unsigned(),
            high: Self::NUMBER,
        }
    }

    /// The string of `length` bytes at `start` of `data`.
    #[inline]
    pub(super) fn of_text(data: &[u8], start: usize, length: usize) -> Self {
        if length > 15 {
            return Self::LONG;
        }
        let bytes = match data[start..].first_chunk::<16>() {
            Some(bytes) => *bytes,
            None => {
                let mut bytes = [0; 16];
                bytes[..length].copy_from_slice(&data[start..start + length]);
                bytes
            }
        };
        let text = u128::from_le_bytes(bytes) & Self::MASKS[length];
        Self {
            low: text as u64,
            high: (text >> 64) as u64 | ((length as u64) << 56),
        }
    }

    /// Whether it has a value, so that equal keys have equal values.
    #[inline]
    pub(super) fn is_value(self) -> bool {
        self.high < Self::LONG.high
    }
}

/// A column of strings. Each batch of one column can have either form.
#[derive(Debug, Clone, Copy)]
pub(super) enum Texts<'a> {
    Plain(&'a StringArray),
    Coded(TypedDictionaryArray<'a, Int32Type, StringArray>),
}

impl<'a> Texts<'a> {
    #[inline]
    pub(super) fn get(self, row: usize) -> Option<&'a str> {
        let (strings, at) = match self {
            Self::Plain(strings) => (strings, row),
            Self::Coded(coded) if coded.keys().is_null(row) => return None,
            Self::Coded(coded) => (coded.values(), coded.keys().value(row) as usize),
        };
        strings.is_valid(at).then(|| strings.value(at))
    }

    /// Whether each string satisfies `holds`; NULL for a NULL.
    pub(super) fn test(self, holds: impl Fn(&str) -> bool) -> BooleanArray {
        match self {
            Self::Plain(strings) => BooleanArray::from_unary(strings, holds),
            Self::Coded(coded) => BooleanArray::from_unary(coded, holds),
        }
    }
}

impl<'a> Cells<'a> {
    pub(super) fn of(array: &'a ArrayRef) -> Result<Self, Error> {
        Ok(match array.data_type() {
            DataType::Boolean => Self::Bool(array.as_boolean()),
            DataType::Int64 => Self::Int(array.as_primitive::<Int64Type>()),
            DataType::Float64 => Self::Float(array.as_primitive::<Float64Type>()),
            DataType::Decimal128(..) => Self::Decimal(array.as_primitive::<Decimal128Type>()),
            DataType::Decimal64(..) => {
                Self::Narrow(array.as_primitive::<Decimal64Type>().reinterpret_cast())
            }
            DataType::Utf8 => Self::Text(Texts::Plain(array.as_string::<i32>())),
            DataType::Dictionary(..) => {
                let coded = array.as_dictionary_opt::<Int32Type>();
                let coded = coded.and_then(|coded| coded.downcast_dict::<StringArray>());
                let coded = coded.ok_or(Error::Shape("a dictionary has no strings"))?;
                Self::Text(Texts::Coded(coded))
            }
            DataType::Date32 => Self::Date(array.as_primitive::<Date32Type>()),
            DataType::Timestamp(TimeUnit::Microsecond, _) => {
                Self::Timestamp(array.as_primitive::<TimestampMicrosecondType>())
            }
            _ => return Err(Error::Shape("a column has an unsupported type")),
        })
    }

    /// The values of all rows, if they are numbers of 64 bits. That of a NULL is arbitrary.
    pub(super) fn narrow(&self) -> Option<&[i64]> {
        match self {
            Self::Int(array) => Some(&array.values()[..]),
            Self::Timestamp(array) => Some(&array.values()[..]),
            Self::Narrow(array) => Some(&array.values()[..]),
            _ => None,
        }
    }

    /// Which values of [`Self::narrow`] are NULL, if any is.
    pub(super) fn nulls(&self) -> Option<&NullBuffer> {
        let nulls = match self {
            Self::Int(array) => array.nulls(),
            Self::Timestamp(array) => array.nulls(),
            Self::Narrow(array) => array.nulls(),
            _ => None,
        };
        nulls.filter(|nulls| nulls.null_count() > 0)
    }

    /// The value in a row.
    ///
    /// # Errors
    /// For a float of more than 38 digits.
    pub(super) fn cell(&self, row: usize) -> Result<Cell<'_>, EvalError> {
        let is_null = match self {
            Self::Bool(array) => array.is_null(row),
            Self::Int(array) => array.is_null(row),
            Self::Float(array) => array.is_null(row),
            Self::Decimal(array) => array.is_null(row),
            Self::Date(array) => array.is_null(row),
            Self::Timestamp(array) => array.is_null(row),
            Self::Numbers(array) => array.is_null(row),
            Self::Narrow(array) => array.is_null(row),
            Self::Text(_) | Self::Computed(_) => false,
        };
        if is_null {
            return Ok(Cell::Null);
        }
        Ok(match self {
            Self::Bool(array) => Cell::Number(array.value(row).into()),
            Self::Int(array) => Cell::Number(array.value(row).into()),
            Self::Float(array) => Cell::Number(decimal(array.value(row))?),
            Self::Decimal(array) => Cell::Number(array.value(row)),
            Self::Text(texts) => texts.get(row).map_or(Cell::Null, Cell::Text),
            Self::Date(array) => Cell::Number(array.value(row).into()),
            Self::Timestamp(array) => Cell::Number(array.value(row).into()),
            Self::Numbers(array) => Cell::Number(array.value(row)),
            Self::Narrow(array) => Cell::Number(array.value(row).into()),
            Self::Computed(values) => values.get(row).map_or(Cell::Null, Kept::cell),
        })
    }

    /// Hands the values of `rows` that are not null to `take`, each with its row; a row without a
    /// value is told to `fail`. What the column is, is asked once, not for each row.
    pub(super) fn for_each(
        &self,
        rows: &[u32],
        fail: &mut dyn FnMut(usize, EvalError),
        mut take: impl FnMut(usize, Cell<'_>),
    ) {
        let rows = rows.iter().map(|row| *row as usize);
        match self {
            Self::Int(array) => each_number(array, rows, take),
            Self::Decimal(array) => each_number(array, rows, take),
            Self::Numbers(array) => each_number(array, rows, take),
            Self::Narrow(array) => each_number(array, rows, take),
            Self::Date(array) => each_number(array, rows, take),
            Self::Timestamp(array) => each_number(array, rows, take),
            _ => rows.for_each(|row| match self.cell(row) {
                Ok(Cell::Null) => {}
                Ok(cell) => take(row, cell),
                Err(error) => fail(row, error),
            }),
        }
    }
}

fn each_number<T: ArrowPrimitiveType<Native: Into<i128>>>(
    array: &PrimitiveArray<T>,
    rows: impl Iterator<Item = usize>,
    mut take: impl FnMut(usize, Cell<'_>),
) {
    let values: &[T::Native] = array.values();
    let nulls = array.nulls().filter(|nulls| nulls.null_count() > 0);
    for row in rows {
        if nulls.is_none_or(|nulls| nulls.is_valid(row)) {
            take(row, Cell::Number(values[row].into()));
        }
    }
}

/// The value in a row of `column`. A float is read as a decimal with nine digits after the point.
///
/// # Errors
/// For a float of more than 38 digits.
pub(super) fn cell_of(column: &Column, row: usize) -> Result<Cell<'_>, EvalError> {
    if column.nulls.as_ref().is_some_and(|own| own.is_null(row)) {
        return Ok(Cell::Null);
    }
    Ok(match &column.values {
        Values::Bools(bools) => Cell::Number(bools.value(row).into()),
        Values::Numbers(numbers) => Cell::Number(numbers.value(row).into()),
        Values::Texts(codes, own) => Cell::Text(own.strings().value(codes.value(row) as usize)),
        Values::Other(array) => Cell::Number(match array.as_primitive_opt::<Float64Type>() {
            Some(floats) => decimal(floats.value(row))?,
            None => {
                let wide = array.as_primitive_opt::<Decimal128Type>();
                wide.ok_or(EvalError::Malformed("row column"))?.value(row)
            }
        }),
    })
}

fn decimal(value: f64) -> Result<i128, EvalError> {
    let exact = from_f64(value).map_err(|source| EvalError::Number {
        operation: format!("{value:e} as a decimal"),
        source,
    })?;
    Ok(exact.unscaled())
}

impl Cell<'_> {
    /// As a value of the type that the column has in an expression.
    pub(super) fn value(self, value_type: ValueType) -> Value {
        match (self, value_type) {
            (Cell::Null, _) => Value::Null,
            (Cell::Text(text), _) => Value::Text(text.to_owned()),
            (Cell::Number(number), ValueType::Bool) => Value::Bool(number != 0),
            (Cell::Number(unscaled), ValueType::Decimal(scale)) => {
                Value::Decimal { unscaled, scale }
            }
            // Both came out of columns of the type, so they fit.
            (Cell::Number(days), ValueType::Date) => Value::Date(days as i32),
            (Cell::Number(micros), ValueType::Timestamp) => Value::Timestamp(micros as i64),
            (Cell::Number(number), _) => Value::Int(number),
        }
    }

    pub(super) fn keep(self) -> Kept {
        match self {
            Cell::Null => Kept::Null,
            Cell::Number(number) => Kept::Number(number),
            Cell::Text(text) => Kept::Text(text.into()),
        }
    }

    /// Order of two values of one column that are not null.
    pub(super) fn order(self, other: Cell<'_>) -> Ordering {
        match (self, other) {
            (Cell::Number(a), Cell::Number(b)) => a.cmp(&b),
            (Cell::Text(a), Cell::Text(b)) => a.cmp(b),
            _ => Ordering::Equal,
        }
    }
}

impl Kept {
    pub(super) fn cell(&self) -> Cell<'_> {
        match self {
            Self::Null => Cell::Null,
            Self::Number(number) => Cell::Number(*number),
            Self::Text(text) => Cell::Text(text),
        }
    }

    pub(super) fn of(value: Value) -> Self {
        match value {
            // Only tags are sets, and no value of a row reads one.
            Value::Null | Value::Set(_) => Self::Null,
            Value::Bool(value) => Self::Number(value.into()),
            Value::Int(value) => Self::Number(value),
            Value::Decimal { unscaled, .. } => Self::Number(unscaled),
            Value::Text(text) => Self::Text(text.into()),
            Value::Date(days) => Self::Number(days.into()),
            Value::Timestamp(micros) => Self::Number(micros.into()),
        }
    }

    /// Bytes on the heap.
    pub(super) fn heap_bytes(&self) -> usize {
        match self {
            Self::Text(text) => text.len(),
            _ => 0,
        }
    }
}
