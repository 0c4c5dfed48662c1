//! `LocalTime`: the local date or hour of a column of instants.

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
    offsets: Mutex<ZoneOffsets>,
    /// `Date32` for the date, and an integer for the hour.
    data_type: DataType,
}

impl LocalTime {
    /// The local date of `instant` if `data_type` is `Date32`, and else its hour.
    pub(crate) fn call(zone: Zone, instant: blocks::Expr, data_type: DataType) -> blocks::Expr {
        let function = Self {
            offsets: Mutex::new(ZoneOffsets::new(zone)),
            data_type: data_type.clone(),
        };
        blocks::Expr::call(Box::new(function), None, vec![instant], data_type)
    }

    fn of(&self, instants: &Numbers) -> Result<Numbers, TimeError> {
        let mut offsets = self.offsets.lock().unwrap_or_else(PoisonError::into_inner);
        let (min, max) = instants.bounds();
        let offset = offsets.utc_to_local(max)? - max;
        let mut probes = (min..max).step_by(OFFSET_PERIOD as usize);
        let is_fixed = max.abs_diff(min) <= SEARCHED_MICROS_MAX
            && probes.all(|probe| offsets.utc_to_local(probe) == Ok(probe + offset));
        let mut shift = offset;
        let mut local = instants.clone();
        if !is_fixed {
            let mut values = instants.values().to_vec();
            for value in &mut values {
                *value = offsets.utc_to_local(*value)?;
            }
            shift = 0;
            local = Numbers::new(values);
        }
        let (min, max) = local.bounds();
        let first_day = (min + shift).div_euclid(MICROS_PER_DAY);
        let start = first_day * MICROS_PER_DAY - shift;
        let elapsed = |value: i64| value.wrapping_sub(start).cast_unsigned();
        if self.data_type != DataType::Date32 {
            let hour = |value| (elapsed(value) / MICROS_PER_HOUR.unsigned_abs() % 24).cast_signed();
            return Ok(Numbers::bounded(local.map(hour), 0, 23));
        }
        let day =
            |value| first_day + (elapsed(value) / MICROS_PER_DAY.unsigned_abs()).cast_signed();
        Ok(Numbers::bounded(local.map(day), first_day, day(max)))
    }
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
