//! `Numbers`: integers with known bounds, stored in as few bytes as those allow.
//!
//! The bounds include the arbitrary values of NULLs. Arithmetic can thus exclude an overflow before
//! it starts, and a key can index an array.

use arrow::buffer::{BooleanBuffer, ScalarBuffer};

use crate::bits::gather;
use crate::selection::Selection;
use crate::simd::{bounds_of, mapped, mask_neighbours, mask_where};

/// Instants in microseconds need only 32 bits if they are whole seconds.
const SECOND: i64 = 1_000_000;

/// A column of integers without NULLs.
#[derive(Debug, Clone)]
pub struct Numbers {
    storage: Storage,
    min: i64,
    max: i64,
    /// A packed value is `min + offset * step`.
    step: i64,
}

#[derive(Debug, Clone)]
enum Storage {
    /// So many times `min`.
    Constant(usize),
    U8(ScalarBuffer<u8>),
    U16(ScalarBuffer<u16>),
    U32(ScalarBuffer<u32>),
    Plain(ScalarBuffer<i64>),
}

/// Matches on a [`Storage`], with one arm for the offsets of any width.
macro_rules! by_storage {
    ($storage:expr, $($other:pat => $result:expr,)+ @ $offsets:ident => $packed:expr) => {
        match $storage {
            $($other => $result,)+
            Storage::U8($offsets) => $packed,
            Storage::U16($offsets) => $packed,
            Storage::U32($offsets) => $packed,
        }
    };
}

/// An unsigned integer that stores offsets.
trait Offset: arrow::datatypes::ArrowNativeType + Into<u32> {
    fn storage(offsets: ScalarBuffer<Self>) -> Storage;

    /// Whether each is from `low` to `high`, which fit the type.
    fn between(offsets: &[Self], low: u32, high: u32) -> BooleanBuffer;
}

macro_rules! offset {
    ($type:ty, $variant:ident) => {
        impl Offset for $type {
            fn storage(offsets: ScalarBuffer<Self>) -> Storage {
                Storage::$variant(offsets)
            }

            fn between(offsets: &[Self], low: u32, high: u32) -> BooleanBuffer {
                let width = (high - low) as Self;
                mask_where(offsets, |offset| offset.wrapping_sub(low as Self) <= width)
            }
        }
    };
}

offset!(u8, U8);
offset!(u16, U16);
offset!(u32, U32);

fn widened<T: Offset>(offset: T) -> u32 {
    offset.into()
}

impl Numbers {
    /// These values.
    pub fn new(values: impl Into<ScalarBuffer<i64>>) -> Self {
        let values = values.into();
        let (min, max) = bounds_of(&values);
        Self::bounded(values, min, max)
    }

    /// Values that are all from `min` to `max`.
    pub fn bounded(values: impl Into<ScalarBuffer<i64>>, min: i64, max: i64) -> Self {
        Self {
            storage: Storage::Plain(values.into()),
            min,
            max,
            step: 1,
        }
    }

    /// Codes that are all below `count`.
    pub fn of_codes(codes: Vec<u32>, count: usize) -> Self {
        Self::of_distances(codes, 0, count.saturating_sub(1) as i64)
    }

    /// Values up to `max`, at these distances from `min`.
    pub(crate) fn of_distances(distances: Vec<u32>, min: i64, max: i64) -> Self {
        Self {
            storage: Storage::U32(distances.into()),
            min,
            max,
            step: 1,
        }
    }

    /// Whether a value has fewer than 64 bits.
    pub(crate) fn is_packed(&self) -> bool {
        !matches!(self.storage, Storage::Plain(_))
    }

    /// `rows` times `value`.
    pub fn constant(value: i64, rows: usize) -> Self {
        Self {
            storage: Storage::Constant(rows),
            min: value,
            max: value,
            step: 1,
        }
    }

    /// The number of rows.
    pub fn rows(&self) -> usize {
        by_storage!(&self.storage,
            Storage::Constant(rows) => *rows,
            Storage::Plain(values) => values.len(),
            @ offsets => offsets.len())
    }

    /// No value is outside these, which both count.
    pub fn bounds(&self) -> (i64, i64) {
        (self.min, self.max)
    }

    /// The value of one row.
    #[inline]
    pub fn value(&self, row: usize) -> i64 {
        by_storage!(&self.storage,
            Storage::Constant(_) => self.min,
            Storage::Plain(values) => values[row],
            @ offsets => self.unpacked(widened(offsets[row])))
    }

    #[inline]
    fn unpacked(&self, offset: u32) -> i64 {
        let distance = i64::from(offset).wrapping_mul(self.step);
        self.min.wrapping_add(distance)
    }

    /// `convert` of each value.
    #[inline]
    pub fn map<T: Copy + Default>(&self, convert: impl Fn(i64) -> T) -> Vec<T> {
        let Self { min, step, .. } = *self;
        by_storage!(&self.storage,
        Storage::Constant(rows) => vec![convert(min); *rows],
        Storage::Plain(values) => mapped(values, convert),
        @ offsets => if step == 1 {
            mapped(offsets, |offset| convert(min.wrapping_add(offset.into())))
        } else {
            let value = |offset| min.wrapping_add(i64::from(offset).wrapping_mul(step));
            mapped(offsets, |offset| convert(value(offset)))
        })
    }

    /// For each value, the entry of `table` at its distance from `first`.
    pub(crate) fn looked_up<T: Copy>(&self, table: &[T], first: i64) -> Vec<T> {
        let skipped = table.get(self.min.abs_diff(first) as usize..);
        let skipped = skipped.filter(|_| self.step == 1 && self.min >= first);
        match (skipped, &self.storage) {
            (Some(table), Storage::U8(offsets)) => gather(table, offsets),
            (Some(table), Storage::U16(offsets)) => gather(table, offsets),
            (Some(table), Storage::U32(offsets)) => gather(table, offsets),
            _ => gather(table, &self.distances(first)),
        }
    }

    /// For each row but the last, whether the next has another value.
    pub(crate) fn changes(&self) -> BooleanBuffer {
        self.neighbours(|is_less, is_greater| is_less | is_greater)
    }

    /// For each row but the last, whether the next has a lower value.
    pub(crate) fn descents(&self) -> BooleanBuffer {
        self.neighbours(|_, is_greater| is_greater)
    }

    /// `holds` of whether a value is less than the next, and of whether it is greater.
    #[inline]
    fn neighbours(&self, holds: impl Fn(bool, bool) -> bool) -> BooleanBuffer {
        by_storage!(&self.storage,
            Storage::Constant(rows) => BooleanBuffer::new_unset(rows.saturating_sub(1)),
            Storage::Plain(values) => mask_neighbours(values, |a, b| holds(a < b, a > b)),
            @ offsets => mask_neighbours(offsets, |a, b| holds(a < b, a > b)))
    }

    /// All values with 64 bits.
    pub fn values(&self) -> ScalarBuffer<i64> {
        match &self.storage {
            Storage::Plain(values) => values.clone(),
            _ => self.map(|value| value).into(),
        }
    }

    /// The distance of each value from `first`, which must fit 32 bits.
    pub fn distances(&self, first: i64) -> ScalarBuffer<u32> {
        match &self.storage {
            Storage::U32(offsets) if self.min == first && self.step == 1 => offsets.clone(),
            _ => self.map(|value| value.wrapping_sub(first) as u32).into(),
        }
    }

    /// Numbers from 0 that have the same order, and their upper bound.
    pub(crate) fn ordinals(&self) -> (Vec<u64>, u64) {
        let greatest = self.max.abs_diff(self.min) / self.step.unsigned_abs();
        let ordinals = by_storage!(&self.storage,
            Storage::Constant(_) | Storage::Plain(_) => self.map(|own| own.abs_diff(self.min)),
            @ offsets => mapped(offsets, u64::from));
        (ordinals, greatest)
    }

    /// Whether each value is from `low` to `high`.
    pub fn within(&self, low: i64, high: i64) -> BooleanBuffer {
        if low <= self.min && self.max <= high {
            return BooleanBuffer::new_set(self.rows());
        }
        let low = low.max(self.min);
        let high = high.min(self.max);
        let step = self.step.unsigned_abs();
        let first = low.abs_diff(self.min).div_ceil(step);
        let last = high.abs_diff(self.min) / step;
        if low > high || first > last {
            return BooleanBuffer::new_unset(self.rows());
        }
        let width = high.abs_diff(low);
        by_storage!(&self.storage,
            Storage::Constant(rows) => BooleanBuffer::new_set(*rows),
            Storage::Plain(values) => {
                mask_where(values, |value| value.wrapping_sub(low).cast_unsigned() <= width)
            },
            @ offsets => Offset::between(offsets, first as u32, last as u32))
    }

    /// The number of leading values below `bound`, if they ascend.
    pub fn rows_below(&self, bound: i64) -> usize {
        by_storage!(&self.storage,
            Storage::Constant(rows) => if self.min < bound { *rows } else { 0 },
            Storage::Plain(values) => values.partition_point(|value| *value < bound),
            @ offsets => offsets.partition_point(|own| self.unpacked(widened(*own)) < bound))
    }

    /// The rows that have one of `wanted`. Both ascend, and may repeat.
    pub fn rows_with(&self, wanted: &[i64]) -> Vec<u32> {
        let mut rows = Vec::with_capacity(wanted.len());
        let end = self.rows();
        // The searches do not depend on each other, so their loads overlap.
        let distinct = wanted.chunk_by(i64::eq).map(|equal| equal[0]);
        let starts = Vec::from_iter(distinct.map(|value| (value, self.rows_below(value))));
        for (value, start) in starts {
            let own = (start..end).take_while(|row| self.value(*row) == value);
            rows.extend(own.map(|row| row as u32));
        }
        rows
    }

    /// Some consecutive rows, without a copy.
    #[must_use]
    pub fn slice(&self, start: usize, rows: usize) -> Self {
        let storage = by_storage!(&self.storage,
            Storage::Constant(_) => Storage::Constant(rows),
            Storage::Plain(values) => Storage::Plain(values.slice(start, rows)),
            @ offsets => Offset::storage(offsets.slice(start, rows)));
        Self { storage, ..*self }
    }

    /// The values at `rows`.
    #[must_use]
    pub fn take(&self, rows: &[u32]) -> Self {
        let storage = by_storage!(&self.storage,
            Storage::Constant(_) => Storage::Constant(rows.len()),
            Storage::Plain(values) => Storage::Plain(gather(values, rows).into()),
            @ offsets => Offset::storage(gather(offsets, rows).into()));
        Self { storage, ..*self }
    }

    pub(crate) fn selected(&self, rows: &Selection) -> Self {
        let storage = by_storage!(&self.storage,
            Storage::Constant(_) => Storage::Constant(rows.count()),
            Storage::Plain(values) => Storage::Plain(rows.values(values).into()),
            @ offsets => Offset::storage(rows.values(offsets).into()));
        Self { storage, ..*self }
    }

    /// The values at the distances of `positions` from `first`.
    pub(crate) fn at(&self, positions: &Self, first: i64) -> Self {
        let storage = by_storage!(&self.storage,
            Storage::Constant(_) => Storage::Constant(positions.rows()),
            Storage::Plain(values) => Storage::Plain(positions.looked_up(values, first).into()),
            @ offsets => Offset::storage(positions.looked_up(offsets, first).into()));
        Self { storage, ..*self }
    }

    /// Each value times a positive `factor`; `None` if that may overflow.
    pub(crate) fn scaled(&self, factor: i64) -> Option<Self> {
        let min = self.min.checked_mul(factor)?;
        let max = self.max.checked_mul(factor)?;
        if factor != 1 && matches!(self.storage, Storage::Plain(_)) {
            let values = self.map(|value| value.wrapping_mul(factor));
            return Some(Self::bounded(values, min, max));
        }
        Some(Self {
            storage: self.storage.clone(),
            min,
            max,
            step: self.step.checked_mul(factor)?,
        })
    }

    /// Each value plus `amount`; `None` if that may overflow.
    pub fn shifted(&self, amount: i64) -> Option<Self> {
        let min = self.min.checked_add(amount)?;
        let max = self.max.checked_add(amount)?;
        if amount != 0 && matches!(self.storage, Storage::Plain(_)) {
            let values = self.map(|value| value.wrapping_add(amount));
            return Some(Self::bounded(values, min, max));
        }
        let storage = self.storage.clone();
        Some(Self {
            storage,
            min,
            max,
            ..*self
        })
    }

    /// The same values in the fewest bytes, with exact bounds.
    #[must_use]
    pub fn packed(&self) -> Self {
        let values = self.values();
        let (min, max) = bounds_of(&values);
        let range = max.abs_diff(min);
        let second = SECOND.unsigned_abs();
        let distance = |value: i64| value.wrapping_sub(min).cast_unsigned();
        let is_whole = |value: &i64| distance(*value) % second == 0;
        let mut step = 1;
        let storage = if range == 0 {
            Storage::Constant(values.len())
        } else if range <= u8::MAX.into() {
            Storage::U8(mapped(&values, |own| distance(own) as u8).into())
        } else if range <= u16::MAX.into() {
            Storage::U16(mapped(&values, |own| distance(own) as u16).into())
        } else if range <= u32::MAX.into() {
            Storage::U32(mapped(&values, |own| distance(own) as u32).into())
        } else if range / second <= u32::MAX.into() && values.iter().all(is_whole) {
            step = SECOND;
            Storage::U32(mapped(&values, |own| (distance(own) / second) as u32).into())
        } else {
            // A slice would keep all of its buffer.
            Storage::Plain(values.to_vec().into())
        };
        Self {
            storage,
            min,
            max,
            step,
        }
    }

    /// The rows of all `parts`, in turn.
    pub(crate) fn concat(parts: &[&Self]) -> Self {
        let mut values = Vec::with_capacity(parts.iter().map(|part| part.rows()).sum());
        let mut min = i64::MAX;
        let mut max = i64::MIN;
        for part in parts.iter().filter(|part| part.rows() > 0) {
            values.extend_from_slice(&part.values());
            min = min.min(part.min);
            max = max.max(part.max);
        }
        Self::bounded(values, min.min(max), max)
    }

    /// Its rows and then those of `later`, in its own packed form; `None` if they do not fit that.
    pub(crate) fn appended(&self, later: &Self) -> Option<Self> {
        let step = self.step.unsigned_abs();
        let offset = |value: &i64| {
            let distance = u64::try_from(value.checked_sub(self.min)?).ok()?;
            distance.is_multiple_of(step).then_some(distance / step)
        };
        let values = later.values();
        let storage = by_storage!(&self.storage,
        Storage::Constant(_) | Storage::Plain(_) => return None,
        @ offsets => {
            let mut all = Vec::with_capacity(offsets.len() + values.len());
            all.extend_from_slice(offsets);
            for value in &values {
                all.push(offset(value)?.try_into().ok()?);
            }
            Offset::storage(all.into())
        });
        let max = values.iter().copied().fold(self.max, i64::max);
        Some(Self {
            storage,
            max,
            ..*self
        })
    }

    /// The memory of its rows.
    pub fn bytes(&self) -> usize {
        by_storage!(&self.storage,
            Storage::Constant(_) => 0,
            Storage::Plain(values) => size_of_val(&values[..]),
            @ offsets => size_of_val(&offsets[..]))
    }
}
