//! A column of one block of rows, bit-packed so that any row can be read without its neighbours.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, BinaryArray, BooleanArray, Date32Array, Decimal128Array,
    Float64Array, Int64Array, NullBufferBuilder, StringArray, StringBuilder,
    TimestampMicrosecondArray,
};
use arrow::buffer::NullBuffer;
use arrow::datatypes::{
    DataType, Date32Type, Decimal128Type, Float64Type, Int64Type, TimeUnit,
    TimestampMicrosecondType,
};
use arrow::error::ArrowError;

/// Common factors that are tried: timestamps often have whole seconds or milliseconds.
const STEPS: [u64; 2] = [1_000_000, 1_000];

/// The rows by which a search first widens its range around an estimated position.
const SEARCH_STEP: usize = 32;

/// Integers as multiples of a step above their minimum, each in the same number of bits.
#[derive(Debug)]
struct PackedInts {
    min: i64,
    max: i64,
    step: u64,
    bits: u32,
    /// With padding, so that two words can be read at every row.
    words: Box<[u64]>,
}

impl PackedInts {
    fn new(values: &[i64]) -> Self {
        let min = values.iter().copied().min().unwrap_or(0);
        let max = values.iter().copied().max().unwrap_or(0);
        let divides = |step: &u64| values.iter().all(|v| v.abs_diff(min).is_multiple_of(*step));
        let step = STEPS.into_iter().find(|step| min < max && divides(step));
        let step = step.unwrap_or(1);
        let bits = u64::BITS - (max.abs_diff(min) / step).leading_zeros();
        let mut words = vec![0_u64; values.len() * bits as usize / 64 + 2];
        for (row, value) in values.iter().enumerate() {
            let distance = value.abs_diff(min);
            let steps = if step == 1 { distance } else { distance / step };
            let at = row * bits as usize;
            let placed = u128::from(steps) << (at % 64);
            words[at / 64] |= placed as u64;
            words[at / 64 + 1] |= (placed >> 64) as u64;
        }
        Self {
            min,
            max,
            step,
            bits,
            words: words.into(),
        }
    }

    #[inline]
    fn get(&self, row: usize) -> i64 {
        let at = row * self.bits as usize;
        let both = u128::from(self.words[at / 64]) | u128::from(self.words[at / 64 + 1]) << 64;
        let steps = (both >> (at % 64)) & ((1 << self.bits) - 1);
        self.min.wrapping_add_unsigned(steps as u64 * self.step)
    }
}

/// The values of one column in one block.
#[derive(Debug)]
pub(super) struct PackedColumn {
    rows: usize,
    /// The numbers, the bits of floats, or positions in `strings`. A NULL repeats another value.
    low: PackedInts,
    /// The multiples of 2^64 of decimals, if any is beyond 64 bits.
    high: Option<PackedInts>,
    /// The distinct strings.
    strings: Option<StringArray>,
    nulls: Option<NullBuffer>,
}

impl PackedColumn {
    /// Packs a column of one of the types that tables store.
    pub(super) fn new(array: &ArrayRef) -> Result<Self, ArrowError> {
        let (mut high, mut strings) = (None, None);
        let mut low: Vec<i64> = match array.data_type() {
            DataType::Boolean => array.as_boolean().values().iter().map(i64::from).collect(),
            DataType::Int64 => array.as_primitive::<Int64Type>().values().to_vec(),
            DataType::Timestamp(TimeUnit::Microsecond, _) => {
                let times = array.as_primitive::<TimestampMicrosecondType>();
                times.values().to_vec()
            }
            DataType::Date32 => {
                let days = array.as_primitive::<Date32Type>().values().iter();
                days.map(|day| i64::from(*day)).collect()
            }
            DataType::Float64 => {
                let floats = array.as_primitive::<Float64Type>().values().iter();
                floats.map(|float| float.to_bits().cast_signed()).collect()
            }
            DataType::Decimal128(..) => {
                let all: &[i128] = array.as_primitive::<Decimal128Type>().values();
                let rest = |value: &i128| (value.wrapping_sub((*value as i64).into()) >> 64) as i64;
                if all.iter().any(|value| rest(value) != 0) {
                    high = Some(PackedInts::new(&Vec::from_iter(all.iter().map(rest))));
                }
                all.iter().map(|value| *value as i64).collect()
            }
            DataType::Utf8 => {
                let (codes, distinct) = dictionary(array.as_string::<i32>());
                strings = Some(distinct);
                codes
            }
            DataType::Binary => {
                // Each byte becomes one character.
                let text = |bytes: &[u8]| String::from_iter(bytes.iter().copied().map(char::from));
                let texts = array.as_binary::<i32>().iter().map(|bytes| bytes.map(text));
                let texts: ArrayRef = Arc::new(texts.collect::<StringArray>());
                return Self::new(&texts);
            }
            other => return Err(unsupported(other)),
        };
        let nulls = array.nulls().filter(|nulls| nulls.null_count() > 0);
        if let Some(nulls) = nulls {
            let filler = nulls.valid_indices().next().map_or(0, |row| low[row]);
            for (value, is_valid) in low.iter_mut().zip(nulls) {
                *value = if is_valid { *value } else { filler };
            }
        }
        Ok(Self {
            rows: array.len(),
            low: PackedInts::new(&low),
            high,
            strings,
            nulls: nulls.cloned(),
        })
    }

    pub(super) fn rows(&self) -> usize {
        self.rows
    }

    pub(super) fn memory_bytes(&self) -> usize {
        size_of::<Self>()
            + size_of_val(&*self.low.words)
            + self
                .high
                .as_ref()
                .map_or(0, |high| size_of_val(&*high.words))
            + self
                .strings
                .as_ref()
                .map_or(0, Array::get_buffer_memory_size)
            + self.nulls.as_ref().map_or(0, |all| all.buffer().capacity())
    }

    /// The value of an integer column.
    #[inline]
    pub(super) fn int(&self, row: usize) -> Option<i64> {
        self.is_valid(row).then(|| self.low.get(row))
    }

    /// The minimum and maximum of an integer column; `None` if it has only NULLs.
    pub(super) fn bounds(&self) -> Option<(i64, i64)> {
        let nulls = self.nulls.as_ref().map_or(0, NullBuffer::null_count);
        (nulls < self.rows).then_some((self.low.min, self.low.max))
    }

    /// The rows with `value`, in an ascending column without NULLs.
    pub(super) fn equal_range(&self, value: i64) -> Range<usize> {
        // OneIDs are spread evenly, so a search around an estimate reads few cache lines.
        let PackedInts { min, max, .. } = self.low;
        let share = value.clamp(min, max).abs_diff(min) as f64 / max.abs_diff(min).max(1) as f64;
        let estimate = ((share * self.rows as f64) as usize).min(self.rows);
        let (mut start, mut after, mut step) = (estimate, estimate, SEARCH_STEP);
        while start > 0 && self.low.get(start - 1) >= value {
            (start, after) = (start.saturating_sub(step), start - 1);
            step *= 2;
        }
        while after < self.rows && self.low.get(after) < value {
            (start, after) = (after + 1, self.rows.min(after + step));
            step *= 2;
        }
        while start < after {
            let middle = start.midpoint(after);
            if self.low.get(middle) < value {
                start = middle + 1;
            } else {
                after = middle;
            }
        }
        let equal = (start..self.rows).take_while(|row| self.low.get(*row) == value);
        start..start + equal.count()
    }

    #[inline]
    fn is_valid(&self, row: usize) -> bool {
        self.nulls.as_ref().is_none_or(|nulls| nulls.is_valid(row))
    }
}

/// For each row the position of its string, and the distinct strings.
fn dictionary(strings: &StringArray) -> (Vec<i64>, StringArray) {
    let (mut known, mut distinct) = (HashMap::new(), Vec::new());
    let (mut codes, mut last) = (Vec::with_capacity(strings.len()), None);
    for string in strings {
        let string = string.unwrap_or_default();
        let code = match last {
            Some((previous, code)) if previous == string => code,
            _ => *known.entry(string).or_insert_with(|| {
                distinct.push(string);
                distinct.len() as i64 - 1
            }),
        };
        last = Some((string, code));
        codes.push(code);
    }
    let bytes = distinct.iter().map(|string| string.len()).sum();
    let mut builder = StringBuilder::with_capacity(distinct.len(), bytes);
    distinct.iter().for_each(|one| builder.append_value(one));
    (codes, builder.finish())
}

/// The rows of `parts`, which were all packed from arrays of `data_type`, as one array.
pub(super) fn gather<'a>(
    data_type: &DataType,
    parts: impl Iterator<Item = (&'a PackedColumn, Range<usize>)> + Clone,
) -> Result<ArrayRef, ArrowError> {
    let cells = parts.flat_map(|(column, rows)| rows.map(move |row| (column, row)));
    let mut nulls = NullBufferBuilder::new(0);
    for (column, row) in cells.clone() {
        nulls.append(column.is_valid(row));
    }
    let nulls = nulls.finish();
    let ints = cells.clone().map(|(column, row)| column.low.get(row));
    Ok(match data_type {
        DataType::Boolean => Arc::new(BooleanArray::new(ints.map(|v| v != 0).collect(), nulls)),
        DataType::Int64 => Arc::new(Int64Array::new(ints.collect(), nulls)),
        DataType::Timestamp(TimeUnit::Microsecond, zone) => {
            let times = TimestampMicrosecondArray::new(ints.collect(), nulls);
            Arc::new(times.with_timezone_opt(zone.clone()))
        }
        DataType::Date32 => Arc::new(Date32Array::new(ints.map(|v| v as i32).collect(), nulls)),
        DataType::Float64 => {
            let floats = ints.map(|bits| f64::from_bits(bits.cast_unsigned()));
            Arc::new(Float64Array::new(floats.collect(), nulls))
        }
        DataType::Decimal128(..) => {
            let decimals = cells.map(|(column, row)| {
                let high = column.high.as_ref().map_or(0, |high| high.get(row));
                (i128::from(high) << 64).wrapping_add(column.low.get(row).into())
            });
            let decimals = Decimal128Array::new(decimals.collect(), nulls);
            Arc::new(decimals.with_data_type(data_type.clone()))
        }
        DataType::Utf8 => {
            let strings = cells.map(|(column, row)| {
                let (distinct, code) = column.strings.as_ref().zip(column.int(row))?;
                Some(distinct.value(code as usize))
            });
            Arc::new(StringArray::from_iter(Vec::from_iter(strings)))
        }
        DataType::Binary => {
            let values = cells.map(|(column, row)| {
                let (distinct, code) = column.strings.as_ref().zip(column.int(row))?;
                let characters = distinct.value(code as usize).chars();
                Some(Vec::from_iter(characters.map(|character| character as u8)))
            });
            Arc::new(BinaryArray::from_iter(Vec::from_iter(values)))
        }
        other => return Err(unsupported(other)),
    })
}

fn unsupported(data_type: &DataType) -> ArrowError {
    ArrowError::SchemaError(format!("a stored column has the unknown type {data_type}"))
}
