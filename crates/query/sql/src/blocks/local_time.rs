//! The local date or hour of a column of instants, and the same local time on another day.

use std::sync::{Mutex, PoisonError};

use arrow::array::ArrayRef;
use arrow::datatypes::DataType;
use arrow::error::ArrowError;
use tagma_blocks::{self as blocks, Column, Function, Numbers, Values};
use tagma_core::time::{MICROS_PER_DAY, TimeError, Zone, ZoneOffsets};

const MICROS_PER_HOUR: i64 = MICROS_PER_DAY / 24;

/// No zone changes its offset and changes it back within this time.
const OFFSET_PERIOD: i64 = 3 * MICROS_PER_DAY;

/// The longest time in which an unchanged offset is looked for.
const SEARCHED_MICROS_MAX: u64 = 20 * 366 * MICROS_PER_DAY.unsigned_abs();

/// The local date or hour of an instant.
#[derive(Debug)]
pub(crate) struct LocalTime {
    offsets: Mutex<Offsets>,
    /// `Date32` for the date, and an integer for the hour.
    data_type: DataType,
}

/// An instant, moved by whole days on the local calendar.
#[derive(Debug)]
pub(crate) struct ShiftedTime {
    offsets: Mutex<Offsets>,
    /// The distance, where days have 24 hours.
    micros: i64,
    /// For instants near which the clocks change.
    general: Box<dyn Function>,
}

#[derive(Debug)]
struct Offsets {
    zone: Zone,
    /// It is made at its first use, because many expressions never get a row.
    cache: Option<ZoneOffsets>,
    /// The bounds and the result of the last search. A block's frames share its bounds.
    last: Option<([i64; 2], Option<i64>)>,
}

impl Offsets {
    fn new(zone: Zone) -> Self {
        Self {
            zone,
            cache: None,
            last: None,
        }
    }

    fn cache(&mut self) -> &mut ZoneOffsets {
        self.cache
            .get_or_insert_with(|| ZoneOffsets::new(self.zone))
    }

    /// The zone's offset, if it is the same from `min` to `max`.
    fn fixed(&mut self, min: i64, max: i64) -> Option<i64> {
        match self.last {
            Some(([first, last], Some(offset))) if first <= min && max <= last => Some(offset),
            Some((bounds, None)) if bounds == [min, max] => None,
            _ => {
                let offset = fixed_offset(self.cache(), min, max);
                self.last = Some(([min, max], offset));
                offset
            }
        }
    }
}

impl LocalTime {
    /// The local date of `instant` if `data_type` is `Date32`, and else its hour.
    pub(crate) fn call(zone: Zone, instant: blocks::Expr, data_type: DataType) -> blocks::Expr {
        let function = Self {
            offsets: Mutex::new(Offsets::new(zone)),
            data_type: data_type.clone(),
        };
        blocks::Expr::call(Box::new(function), None, vec![instant], data_type)
    }

    fn of(&self, instants: &Numbers) -> Result<Numbers, TimeError> {
        let mut offsets = self.offsets.lock().unwrap_or_else(PoisonError::into_inner);
        let (min, max) = instants.bounds();
        let offset = offsets.fixed(min, max);
        let shift = offset.unwrap_or(0);
        let mut local = instants.clone();
        if offset.is_none() {
            let mut values = instants.values().to_vec();
            let cache = offsets.cache();
            for value in &mut values {
                *value = cache.utc_to_local(*value)?;
            }
            local = Numbers::new(values);
        }
        let (min, max) = local.bounds();
        let first_day = (min + shift).div_euclid(MICROS_PER_DAY);
        let start = first_day * MICROS_PER_DAY - shift;
        if self.data_type != DataType::Date32 {
            let hours = local.map(|value| whole_units(value - start, MICROS_PER_HOUR) % 24);
            return Ok(Numbers::of_codes(hours, 24));
        }
        let days = local.map(|value| whole_units(value - start, MICROS_PER_DAY));
        let days = Numbers::of_codes(days, ((max - start) / MICROS_PER_DAY) as usize + 1);
        days.shifted(first_day).ok_or(TimeError::OutOfRange)
    }
}

fn fixed_offset(offsets: &mut ZoneOffsets, min: i64, max: i64) -> Option<i64> {
    let offset = offsets.utc_to_local(max).ok()? - max;
    let mut probes = (min..max).step_by(OFFSET_PERIOD as usize);
    let is_fixed = max.abs_diff(min) <= SEARCHED_MICROS_MAX
        && probes.all(|probe| offsets.utc_to_local(probe) == Ok(probe + offset));
    is_fixed.then_some(offset)
}

/// The whole hours or days in `micros`, which are at most 10,000 years. Vectors cannot divide
/// integers, but a float holds these exactly, and its error is below the half that is added.
#[inline(always)]
fn whole_units(micros: i64, unit: i64) -> u32 {
    /// From here on, the last bit of a float is worth 1.
    const INTEGERS: f64 = (3_u64 << 51) as f64;
    // Both units are multiples of 1,024.
    let dividend = f64::from_bits(INTEGERS.to_bits() | (micros >> 10).cast_unsigned()) - INTEGERS;
    let quotient = (dividend + 0.5) * (1.0 / (unit >> 10) as f64);
    (quotient - 0.5 + INTEGERS).to_bits() as u32
}

impl Function for LocalTime {
    fn call(&self, arguments: Vec<ArrayRef>, _rows: usize) -> blocks::Result<ArrayRef> {
        let column = self.of_columns(&[Column::from_arrow(&arguments[0])?]);
        let failed = || ArrowError::ComputeError("an instant is out of range".into());
        column.ok_or_else(failed)?.to_arrow()
    }

    fn of_columns(&self, arguments: &[Column]) -> Option<Column> {
        let instants = arguments.first()?;
        let values = Values::Numbers(self.of(instants.numbers()?).ok()?);
        Some(Column::new(
            self.data_type.clone(),
            values,
            instants.nulls.clone(),
        ))
    }
}

impl ShiftedTime {
    pub(crate) fn new(zone: Zone, micros: i64, general: Box<dyn Function>) -> Self {
        let offsets = Mutex::new(Offsets::new(zone));
        Self {
            offsets,
            micros,
            general,
        }
    }
}

impl Function for ShiftedTime {
    fn call(&self, arguments: Vec<ArrayRef>, rows: usize) -> blocks::Result<ArrayRef> {
        self.general.call(arguments, rows)
    }

    fn of_columns(&self, arguments: &[Column]) -> Option<Column> {
        let [instants] = arguments else { return None };
        let numbers = instants.numbers()?;
        let moved = numbers.shifted(self.micros)?;
        let first = numbers.bounds().0.min(moved.bounds().0);
        let last = numbers.bounds().1.max(moved.bounds().1);
        let mut offsets = self.offsets.lock().unwrap_or_else(PoisonError::into_inner);
        let first = first.checked_sub(OFFSET_PERIOD)?;
        offsets.fixed(first, last.checked_add(OFFSET_PERIOD)?)?;
        Some(Column {
            values: Values::Numbers(moved),
            ..instants.clone()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whole_units_are_exact_on_both_sides_of_a_unit_for_ten_thousand_years() {
        for unit in [MICROS_PER_HOUR, MICROS_PER_DAY] {
            let most = 3_660_000 * MICROS_PER_DAY / unit;
            for count in (1..=most).step_by(9_973).chain([most]) {
                let near = [-1, 0, 1].map(|more| i64::from(whole_units(count * unit + more, unit)));
                assert_eq!(near, [count - 1, count, count]);
            }
            assert_eq!(whole_units(0, unit), 0);
        }
    }
}
