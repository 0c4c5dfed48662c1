//! A date or timestamp plus or minus an INTERVAL: days, months and years step the local
//! calendar, hours and below are exact.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Date32Array, TimestampMicrosecondArray};
use arrow::compute::cast;
use arrow::datatypes::{
    DataType, Date32Type, IntervalMonthDayNanoType, IntervalUnit, TimestampMicrosecondType,
};
use datafusion::common::{DataFusionError, Result};
use datafusion::logical_expr::expr::ScalarFunction;
use datafusion::logical_expr::{
    ColumnarValue, Expr, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
};
use tagma_core::segment::Interval;
use tagma_core::time::{
    MICROS_PER_DAY, MICROS_PER_SECOND, TimeError, Zone, ZoneOffsets, shift as shift_instant,
    shift_date,
};

use crate::arrow_types::timestamp_type;

/// `at` moved by `interval`, back if `back`.
pub(in crate::session) fn shift(zone: Zone, back: bool, at: Expr, interval: Expr) -> Result<Expr> {
    let function = Shift {
        back,
        zone,
        signature: Signature::user_defined(Volatility::Immutable),
    };
    Ok(Expr::ScalarFunction(ScalarFunction::new_udf(
        Arc::new(ScalarUDF::new_from_impl(function)),
        vec![at, interval],
    )))
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Shift {
    back: bool,
    zone: Zone,
    signature: Signature,
}

impl Shift {
    fn interval(&self, parts: (i32, i32, i64)) -> Result<Interval> {
        let overflow = || DataFusionError::Execution("an INTERVAL is out of range".into());
        let sign = if self.back { -1 } else { 1 };
        let (months, days, nanos) = parts;
        if nanos % 1_000 != 0 {
            return Err(DataFusionError::Execution(
                "an INTERVAL must be a whole number of microseconds".into(),
            ));
        }
        Ok(Interval {
            months: months.checked_mul(sign).ok_or_else(overflow)?,
            days: days.checked_mul(sign).ok_or_else(overflow)?,
            micros: nanos / 1_000 * i64::from(sign),
        })
    }

    fn date(&self, day: i32, by: Interval) -> Result<i32> {
        if by.micros != 0 {
            return Err(DataFusionError::Execution(
                "an INTERVAL applied to a date must be whole days: CAST the date to TIMESTAMP"
                    .into(),
            ));
        }
        shift_date(day, by.months, by.days).map_err(out_of_range)
    }
}

/// `at` moved by an interval of days, if the clocks show the same offset near both ends.
fn by_whole_days(at: i64, by: Interval, offsets: &mut ZoneOffsets) -> Option<i64> {
    // The last moment of a day has a rule of its own.
    if by.months != 0 || by.micros != 0 || at.rem_euclid(MICROS_PER_SECOND) == MICROS_PER_SECOND - 1
    {
        return None;
    }
    let mut offset = |at: i64| Some(offsets.utc_to_local(at).ok()? - at);
    let moved = at.checked_add(i64::from(by.days).checked_mul(MICROS_PER_DAY)?)?;
    let own = offset(at)?;
    let mut near = [0, -MICROS_PER_DAY, MICROS_PER_DAY].into_iter();
    near.all(|distance| offset(moved + distance) == Some(own))
        .then_some(moved)
}

fn out_of_range(error: TimeError) -> DataFusionError {
    DataFusionError::Execution(error.to_string())
}

impl ScalarUDFImpl for Shift {
    fn name(&self) -> &str {
        if self.back { "before" } else { "after" }
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn coerce_types(&self, arg_types: &[DataType]) -> Result<Vec<DataType>> {
        let at = match arg_types.first() {
            Some(DataType::Date32) => DataType::Date32,
            _ => timestamp_type(self.zone.name()),
        };
        Ok(vec![at, DataType::Interval(IntervalUnit::MonthDayNano)])
    }

    fn return_type(&self, arg_types: &[DataType]) -> Result<DataType> {
        let at = arg_types.first().cloned();
        at.ok_or_else(|| {
            DataFusionError::Internal("interval arithmetic requires two arguments".into())
        })
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [at, by] = args.args.as_slice() else {
            return Err(DataFusionError::Internal(
                "interval arithmetic requires two arguments".into(),
            ));
        };
        let at = at.to_array(args.number_rows)?;
        let by = by.to_array(args.number_rows)?;
        let by = cast(&by, &DataType::Interval(IntervalUnit::MonthDayNano))?;
        let by = by.as_primitive::<IntervalMonthDayNanoType>();
        let interval = |row: usize| -> Result<Option<Interval>> {
            if at.is_null(row) || by.is_null(row) {
                return Ok(None);
            }
            let parts = IntervalMonthDayNanoType::to_parts(by.value(row));
            self.interval(parts).map(Some)
        };
        let moved: ArrayRef = match at.data_type() {
            DataType::Date32 => {
                let days = at.as_primitive::<Date32Type>();
                let moved = (0..at.len()).map(|row| {
                    let by = interval(row)?;
                    by.map(|by| self.date(days.value(row), by)).transpose()
                });
                Arc::new(moved.collect::<Result<Date32Array>>()?)
            }
            _ => {
                let instants = at.as_primitive::<TimestampMicrosecondType>();
                let mut offsets = ZoneOffsets::new(self.zone);
                let moved = (0..at.len()).map(|row| {
                    let moved = interval(row)?.map(|by| {
                        let at = instants.value(row);
                        let known = by_whole_days(at, by, &mut offsets);
                        known.map_or_else(|| shift_instant(at, by, self.zone), Ok)
                    });
                    moved.transpose().map_err(out_of_range)
                });
                let moved = moved.collect::<Result<TimestampMicrosecondArray>>()?;
                Arc::new(moved.with_timezone(self.zone.name()))
            }
        };
        Ok(ColumnarValue::Array(moved))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_world::{MARCH, zone};

    #[test]
    fn whole_days_move_as_any_interval_does() {
        let zone = zone("America/Havana");
        let mut offsets = ZoneOffsets::new(zone);
        let mut known = 0;
        for at in (0..20_000).map(|step| MARCH + step * MICROS_PER_DAY / 72) {
            for days in [-200, -1, 0, 3] {
                let by = Interval {
                    months: 0,
                    days,
                    micros: 0,
                };
                if let Some(moved) = by_whole_days(at, by, &mut offsets) {
                    assert_eq!(Ok(moved), shift_instant(at, by, zone));
                    known += 1;
                }
            }
        }
        assert!(known > 50_000, "{known}");
    }
}
