//! A column of one block of rows, bit-packed so that any row can be read without its neighbours.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, BinaryArray, BooleanArray, Date32Array, Decimal128Array,
    Float64Array, Int64Array, StringArray, StringBuilder, TimestampMicrosecondArray,
};
use arrow::buffer::NullBuffer;
use arrow::datatypes::{
    DataType, Date32Type, Decimal128Type, Float64Type, Int64Type, TimeUnit,
    TimestampMicrosecondType,
};
use arrow::error::ArrowError;
use datafusion::common::HashMap;

/// Common factors that are tried: timestamps often have whole seconds or milliseconds.
const SECOND: u64 = 1_000_000;
const MILLISECOND: u64 = 1_000;

/// Once a block has this many distinct strings, the rest is no longer searched for repeats unless
/// [`REPEATS_MIN`] were found. Order numbers repeat only in adjacent rows.
const PROBED_STRINGS: usize = 1_024;
const REPEATS_MIN: usize = 16;

/// The rows by which a search first widens its range around an estimated position.
const SEARCH_STEP: usize = 32;

/// A search for one value takes about as long as testing this many rows against a bitmap.
const ROWS_PER_SEARCH: usize = 64;

/// A column of one block, and some of its rows.
pub(super) type BlockRows<'a> = (&'a PackedColumn, &'a [u32]);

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
        let mut min = values.first().copied().unwrap_or(0);
        let mut max = min;
        for value in values {
            min = min.min(*value);
            max = max.max(*value);
        }
        if min < max && are_multiples::<SECOND>(values, min) {
            Self::with_step::<SECOND>(values, min, max)
        } else if min < max && are_multiples::<MILLISECOND>(values, min) {
            Self::with_step::<MILLISECOND>(values, min, max)
        } else {
            Self::with_step::<1>(values, min, max)
        }
    }

    /// A constant step needs no division instruction.
    fn with_step<const STEP: u64>(values: &[i64], min: i64, max: i64) -> Self {
        let bits = u64::BITS - (max.abs_diff(min) / STEP).leading_zeros();
        let mut words = vec![0_u64; values.len() * bits as usize / 64 + 2];
        let mut position = 0;
        let mut word = 0_u64;
        let mut filled = 0_u32;
        for value in values {
            let steps = value.abs_diff(min) / STEP;
            word |= steps << filled;
            filled += bits;
            if filled >= u64::BITS {
                words[position] = word;
                position += 1;
                filled -= u64::BITS;
                // The `filled` highest bits did not fit.
                word = steps.checked_shr(bits - filled).unwrap_or(0);
            }
        }
        words[position] = word;
        Self {
            min,
            max,
            step: STEP,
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

/// Whether all `values` are a multiple of `STEP` above `min`.
fn are_multiples<const STEP: u64>(values: &[i64], min: i64) -> bool {
    let mut distances = values.iter().map(|value| value.abs_diff(min));
    distances.all(|distance| distance.is_multiple_of(STEP))
}

/// The values of one column in one block.
#[derive(Debug)]
pub(super) struct PackedColumn {
    rows: usize,
    /// The numbers, the bits of floats, or positions in `strings`. A NULL repeats another value.
    low: PackedInts,
    /// The multiples of 2^64 of decimals, if any is beyond 64 bits.
    high: Option<PackedInts>,
    /// The strings, with few repeats.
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

    /// The rows with one of `values`, which ascend, in an ascending column without NULLs.
    pub(super) fn rows_with(&self, values: &[i64]) -> Vec<u32> {
        let PackedInts { min, max, .. } = self.low;
        let words = max.abs_diff(min) / 64 + 1;
        if values.len() * ROWS_PER_SEARCH < self.rows || words > self.rows as u64 {
            let rows = values.iter().flat_map(|value| self.equal_range(*value));
            return rows.map(|row| row as u32).collect();
        }
        let mut marks = vec![0_u64; words as usize];
        for value in values.iter().filter(|value| (min..=max).contains(*value)) {
            let bit = value.abs_diff(min) as usize;
            marks[bit / 64] |= 1 << (bit % 64);
        }
        let mut rows = vec![0_u32; self.rows];
        let mut count = 0;
        for row in 0..self.rows {
            let bit = self.low.get(row).abs_diff(min) as usize;
            // Counting avoids a branch that cannot be predicted.
            rows[count] = row as u32;
            count += ((marks[bit / 64] >> (bit % 64)) & 1) as usize;
        }
        rows[..count].to_vec()
    }

    /// The rows with `value`.
    fn equal_range(&self, value: i64) -> Range<usize> {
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
    fn string(&self, row: usize) -> Option<&str> {
        Some(self.strings.as_ref()?.value(self.int(row)? as usize))
    }

    #[inline]
    fn is_valid(&self, row: usize) -> bool {
        self.nulls.as_ref().is_none_or(|nulls| nulls.is_valid(row))
    }
}

/// For each row the position of its string, and the strings, which are mostly distinct.
fn dictionary(strings: &StringArray) -> (Vec<i64>, StringArray) {
    let mut known: HashMap<&str, i64> = HashMap::default();
    let mut distinct: Vec<&str> = Vec::new();
    let mut codes = Vec::with_capacity(strings.len());
    let mut last = None;
    let mut repeats = 0;
    for string in strings {
        let string = string.unwrap_or_default();
        let next = distinct.len() as i64;
        let code = match last {
            Some((previous, code)) if previous == string => code,
            _ if distinct.len() >= PROBED_STRINGS && repeats < REPEATS_MIN => next,
            _ => {
                let code = *known.entry(string).or_insert(next);
                repeats += usize::from(code != next);
                code
            }
        };
        if code == next {
            distinct.push(string);
        }
        last = Some((string, code));
        codes.push(code);
    }
    let bytes = distinct.iter().map(|string| string.len()).sum();
    let mut builder = StringBuilder::with_capacity(distinct.len(), bytes);
    distinct.iter().for_each(|one| builder.append_value(one));
    (codes, builder.finish())
}

/// The result of `cell` for each row of `parts`.
fn cells<'a, T>(parts: &[BlockRows<'a>], cell: impl Fn(&'a PackedColumn, usize) -> T) -> Vec<T> {
    let mut all = Vec::with_capacity(parts.iter().map(|(_, rows)| rows.len()).sum());
    for &(column, rows) in parts {
        all.extend(rows.iter().map(|row| cell(column, *row as usize)));
    }
    all
}

/// The rows of `parts`, which were all packed from arrays of `data_type`, as one array.
pub(super) fn gather(
    data_type: &DataType,
    parts: &[BlockRows<'_>],
) -> Result<ArrayRef, ArrowError> {
    let nulls = || {
        let has_nulls = parts.iter().any(|(column, _)| column.nulls.is_some());
        let nulls = has_nulls.then(|| NullBuffer::from(cells(parts, PackedColumn::is_valid)));
        nulls.filter(|nulls| nulls.null_count() > 0)
    };
    let ints = || cells(parts, |column, row| column.low.get(row));
    Ok(match data_type {
        DataType::Boolean => {
            let values = cells(parts, |column, row| column.low.get(row) != 0);
            Arc::new(BooleanArray::new(values.into(), nulls()))
        }
        DataType::Int64 => Arc::new(Int64Array::new(ints().into(), nulls())),
        DataType::Timestamp(TimeUnit::Microsecond, zone) => {
            let times = TimestampMicrosecondArray::new(ints().into(), nulls());
            Arc::new(times.with_timezone_opt(zone.clone()))
        }
        DataType::Date32 => {
            let days = cells(parts, |column, row| column.low.get(row) as i32);
            Arc::new(Date32Array::new(days.into(), nulls()))
        }
        DataType::Float64 => {
            let floats = cells(parts, |column, row| {
                f64::from_bits(column.low.get(row).cast_unsigned())
            });
            Arc::new(Float64Array::new(floats.into(), nulls()))
        }
        DataType::Decimal128(..) => {
            let decimals = cells(parts, |column, row| {
                let high = column.high.as_ref().map_or(0, |high| high.get(row));
                (i128::from(high) << 64).wrapping_add(column.low.get(row).into())
            });
            let decimals = Decimal128Array::new(decimals.into(), nulls());
            Arc::new(decimals.with_data_type(data_type.clone()))
        }
        DataType::Utf8 => {
            let strings = cells(parts, PackedColumn::string);
            let bytes = strings.iter().flatten().map(|string| string.len()).sum();
            let mut builder = StringBuilder::with_capacity(strings.len(), bytes);
            builder.extend(strings);
            Arc::new(builder.finish())
        }
        DataType::Binary => {
            let values = cells(parts, |column, row| {
                let characters = column.string(row)?.chars();
                Some(Vec::from_iter(characters.map(|character| character as u8)))
            });
            Arc::new(BinaryArray::from_iter(values))
        }
        other => return Err(unsupported(other)),
    })
}

fn unsupported(data_type: &DataType) -> ArrowError {
    ArrowError::SchemaError(format!("a stored column has the unknown type {data_type}"))
}
