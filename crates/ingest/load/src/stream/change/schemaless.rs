//! The encoding of a Debezium value that comes without a schema, inferred from the type of its
//! destination column and from earlier values. A value with two plausible readings is rejected.

use std::ops::Range;

use tagma_core::{
    number::Decimal,
    schema::ColumnType,
    time::{self, MICROS_PER_DAY, TIMESTAMP_MAX},
};

use super::{
    encoding::{Encoding, TimeUnit, UNKNOWN_SCALE, base64, variable_decimal},
    event::text,
};

/// The years 1900 to 2199, in microseconds.
const PLAUSIBLE: Range<i64> = -25_567 * MICROS_PER_DAY..84_006 * MICROS_PER_DAY;
/// A smaller number is within 100 days of 1970 in every unit.
const MILLIS_MIN: i64 = 100 * MICROS_PER_DAY / 1_000;

const UNKNOWN_UNIT: &str = "is a time whose unit is unknown: in Debezium, set \
                            value.converter.schemas.enable=true";

/// What the earlier values of a column have shown.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct ColumnHistory {
    /// Whether its decimals are in Base64, which can consist of digits too.
    is_base64: bool,
    unit: Option<TimeUnit>,
}

impl ColumnHistory {
    /// The encoding of a value that is not null.
    ///
    /// # Errors
    /// What to configure, as the end of a sentence about the column.
    pub(super) fn encoding(
        &mut self,
        json: &str,
        target: Option<ColumnType>,
    ) -> Result<Encoding, &'static str> {
        use ColumnType::{Date, Decimal as Exact, Float, Int, Timestamp};
        if variable_decimal(json).is_some() {
            return Ok(Encoding::VariableDecimal);
        }
        let local = Encoding::Timestamp(TimeUnit::Micros);
        match (target, text(json), json.parse::<i64>()) {
            (Some(Exact { .. } | Float | Int), Some(string), _) => {
                let is_number = string.parse::<Decimal>().is_ok() || string.parse::<f64>().is_ok();
                self.is_base64 = base64(&string).is_some() && (self.is_base64 || !is_number);
                if self.is_base64 {
                    return Err(UNKNOWN_SCALE);
                }
                Ok(Encoding::Plain)
            }
            (Some(Timestamp), Some(_), _) => Ok(Encoding::Zoned),
            (Some(Timestamp), ..) if local.infinity(json).is_some() => Ok(local),
            (Some(Date), Some(_), _) => Ok(Encoding::LocalWithZ),
            // Eight digits are too many for days, and are read as YYYYMMDD in a time column.
            (Some(Date), _, Ok(..10_000_000)) => Ok(Encoding::Days),
            // Debezium never writes seconds, so an integer column of the source holds them.
            (Some(Timestamp), _, Ok(100_000_000..MILLIS_MIN)) if self.unit.is_none() => {
                Ok(Encoding::Plain)
            }
            (Some(Timestamp), _, Ok(number)) => self
                .unit_of(number)
                .map(Encoding::Timestamp)
                .ok_or(UNKNOWN_UNIT),
            _ => Ok(Encoding::Plain),
        }
    }

    fn unit_of(&mut self, number: i64) -> Option<TimeUnit> {
        match (evident_unit(number), self.unit) {
            (None, known) => known.or((number == 0).then_some(TimeUnit::Millis)),
            // Either a day in 1970, or the column's precision was changed.
            (Some(unit), Some(known)) if unit < known => None,
            (Some(unit), _) => Some(*self.unit.insert(unit)),
        }
    }
}

/// The coarsest unit in which a number is a time at all, if that time is a usual one.
fn evident_unit(number: i64) -> Option<TimeUnit> {
    let reading = |unit: TimeUnit| Some((unit, time::check_timestamp(unit.micros(number)?).ok()?));
    let units = [TimeUnit::Millis, TimeUnit::Micros, TimeUnit::Nanos];
    let (unit, micros) = units.into_iter().find_map(reading)?;
    // 9999-12-31 commonly stands for "no end".
    let is_usual = PLAUSIBLE.contains(&micros) || micros > TIMESTAMP_MAX - MICROS_PER_DAY;
    (is_usual && number.unsigned_abs() >= MILLIS_MIN.unsigned_abs()).then_some(unit)
}
