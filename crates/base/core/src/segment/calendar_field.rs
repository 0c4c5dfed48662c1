//! Numbers derived from a local date or time: date parts, and the days until an anniversary.
//!
//! They exist for every valid date and timestamp, so they never cause an evaluation error.

use chrono::{DateTime, Datelike, NaiveDate, NaiveDateTime, Timelike};
use serde::{Deserialize, Serialize};

use crate::time::Zone;

/// A component of a local date or time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum DatePart {
    /// 1 to 9999. The local year of a timestamp at either end of that range can be 0 or 10000.
    Year,
    /// 1 to 4.
    Quarter,
    /// 1 to 12.
    Month,
    /// The day of the month, 1 to 31.
    Day,
    /// The ISO day of the week, from Monday (1) to Sunday (7).
    DayOfWeek,
    /// PostgreSQL's day of the week, from Sunday (0) to Saturday (6).
    Dow,
    /// 0 to 23.
    Hour,
}

impl DatePart {
    /// The names that `date_part` and `extract` accept.
    pub(super) const NAMES: [(&str, Self); 8] = [
        ("year", Self::Year),
        ("quarter", Self::Quarter),
        ("month", Self::Month),
        ("day", Self::Day),
        ("day_of_week", Self::DayOfWeek),
        ("isodow", Self::DayOfWeek),
        ("dow", Self::Dow),
        ("hour", Self::Hour),
    ];

    /// The function that returns this part, if there is one besides `date_part`.
    pub(super) fn function(self) -> Option<&'static str> {
        (self != Self::Dow).then(|| self.name())
    }

    /// The part that the function of this name returns.
    pub(super) fn of_function(name: &str) -> Option<Self> {
        let mut parts = Self::NAMES.into_iter().map(|(_, part)| part);
        parts.find(|part| part.function() == Some(name))
    }

    /// The canonical name.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Year => "year",
            Self::Quarter => "quarter",
            Self::Month => "month",
            Self::Day => "day",
            Self::DayOfWeek => "day_of_week",
            Self::Dow => "dow",
            Self::Hour => "hour",
        }
    }

    fn of(self, local: NaiveDateTime) -> u32 {
        match self {
            Self::Year => local.year().unsigned_abs(),
            Self::Quarter => local.month0() / 3 + 1,
            Self::Month => local.month(),
            Self::Day => local.day(),
            Self::DayOfWeek => local.weekday().number_from_monday(),
            Self::Dow => local.weekday().num_days_from_sunday(),
            Self::Hour => local.hour(),
        }
    }
}

/// A function from a date or timestamp to a small number, as it appears in a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum CalendarField {
    /// A date part.
    Part(DatePart),
    /// Days from `today` to the next date with the value's month and day, 0 to 365. In a year
    /// without 29 February, the anniversary of that day is 28 February.
    DaysUntilAnniversary {
        /// Days since 1970-01-01.
        today: i32,
    },
}

impl CalendarField {
    /// The maximum result for a valid date or timestamp.
    pub const MAX: u32 = 10_000;

    /// The field of a date in days since 1970-01-01; `None` only far outside years 1 to 9999.
    pub fn of_date(self, days: i32) -> Option<u32> {
        self.of(NaiveDate::from_epoch_days(days)?.into())
    }

    /// The field of an instant in `zone`; `None` only far outside years 1 to 9999.
    pub fn of_timestamp(self, micros: i64, zone: Zone) -> Option<u32> {
        let instant = DateTime::from_timestamp_micros(micros)?.with_timezone(&zone.tz());
        let offset = *instant.fixed_offset().offset();
        self.of(instant.naive_utc().checked_add_offset(offset)?)
    }

    fn of(self, local: NaiveDateTime) -> Option<u32> {
        match self {
            Self::Part(part) => Some(part.of(local)),
            Self::DaysUntilAnniversary { today } => {
                let year = NaiveDate::from_epoch_days(today)?.year();
                let days_until = |year| {
                    let day = anniversary(local.date(), year)?.to_epoch_days();
                    u32::try_from(day - today).ok()
                };
                days_until(year).or_else(|| days_until(year + 1))
            }
        }
    }
}

fn anniversary(date: NaiveDate, year: i32) -> Option<NaiveDate> {
    // Only 29 February is missing from some years.
    date.with_year(year)
        .or_else(|| NaiveDate::from_ymd_opt(year, 2, 28))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::{TIMESTAMP_MAX, TIMESTAMP_MIN, parse_date, zone};

    fn day(text: &str) -> i32 {
        parse_date(text).expect("a date")
    }

    #[test]
    fn parts_of_dates() {
        use DatePart::{Day, DayOfWeek, Dow, Month, Quarter, Year};
        for (date, expected) in [
            ("0001-01-01", [1, 1, 1, 1, 1, 1]),
            ("1969-12-31", [1969, 4, 12, 31, 3, 3]),
            ("2024-02-29", [2024, 1, 2, 29, 4, 4]),
            ("2026-04-05", [2026, 2, 4, 5, 7, 0]),
            ("9999-12-31", [9999, 4, 12, 31, 5, 5]),
        ] {
            let parts = [Year, Quarter, Month, Day, DayOfWeek, Dow];
            let found = parts.map(|part| CalendarField::Part(part).of_date(day(date)));
            assert_eq!(found, expected.map(Some), "{date}");
        }
    }

    #[test]
    fn the_first_and_last_timestamps_have_parts_in_every_zone() {
        let parts = |micros, name| {
            let zone = zone(name).expect("a zone");
            [DatePart::Year, DatePart::Month, DatePart::Hour]
                .map(|part| CalendarField::Part(part).of_timestamp(micros, zone))
        };
        assert_eq!(parts(TIMESTAMP_MAX, "UTC"), [9999, 12, 23].map(Some));
        let shanghai = parts(TIMESTAMP_MAX, "Asia/Shanghai");
        assert_eq!(shanghai, [10_000, 1, 7].map(Some));
        let new_york = parts(TIMESTAMP_MIN, "America/New_York");
        assert_eq!(new_york, [0, 12, 19].map(Some));
    }

    #[test]
    fn anniversaries_cross_new_year_and_leap_days() {
        for (date, today, expected) in [
            ("1985-03-15", "2026-03-15", 0),
            ("1985-03-14", "2026-03-15", 364),
            ("1985-03-14", "2027-03-15", 365),
            ("1990-01-02", "2026-12-30", 3),
            ("1988-02-29", "2026-02-28", 0),
            ("1988-02-29", "2026-03-01", 364),
            ("1988-02-29", "2027-03-01", 365),
            ("1988-02-29", "2028-02-28", 1),
            ("1988-02-29", "2028-02-29", 0),
            ("1988-02-29", "2100-02-28", 0),
            ("1987-02-28", "2028-02-29", 365),
            ("1987-03-01", "2028-02-28", 2),
            ("9999-12-31", "0001-01-01", 364),
            ("0001-01-01", "9999-12-31", 1),
        ] {
            let field = CalendarField::DaysUntilAnniversary { today: day(today) };
            let found = field.of_date(day(date));
            assert_eq!(found, Some(expected), "{date} on {today}");
        }
    }
}
