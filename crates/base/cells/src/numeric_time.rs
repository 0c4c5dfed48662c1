//! Times that are written as numbers. The number of digits identifies the unit.
//!
//! | digits | meaning |
//! | --- | --- |
//! | 5 | Excel serial date from 1927 to 2099; the fraction is the time of day |
//! | 9, 10 | Unix time in seconds, or `YYYYMMDDhh` if the column is known to hold that |
//! | 12, 14 | `YYYYMMDDhhmm[ss]`, if that is a time from 1900 to 2099 |
//! | 12, 13 | Unix time in milliseconds |
//! | 15, 16 | Unix time in microseconds |
//! | 18, 19 | Unix time in nanoseconds |

use tagma_core::time::{self, MICROS_PER_DAY, TimestampText};

/// The serial number of 1970-01-01 in the 1900 date system.
const UNIX_EPOCH_SERIAL: i64 = 25_569;
const SERIAL_MAX: i64 = 73_050;
const MICROS_PER_SECOND: i64 = 1_000_000;

/// A time that was written as a number.
#[derive(Debug, Clone, Copy)]
pub struct NumericTime {
    /// The name of the notation, for messages.
    pub notation: &'static str,
    /// The time.
    pub time: TimestampText,
    /// Whether it is a day without a time of day.
    pub is_date: bool,
}

impl NumericTime {
    /// Reads `text`. With `compact_hours`, ten digits are `YYYYMMDDhh` and not Unix time.
    pub fn parse(text: &str, compact_hours: bool) -> Option<Self> {
        let (whole, rest) = text.split_at(text.bytes().take_while(u8::is_ascii_digit).count());
        let decimals = rest.strip_prefix('.').or(rest.is_empty().then_some("0"))?;
        if !decimals.bytes().all(|byte| byte.is_ascii_digit()) || whole.starts_with('0') {
            return None;
        }
        let number: i64 = whole.parse().ok()?;
        let fraction: f64 = format!("0.{decimals}").parse().ok()?;
        let unix = |notation, micros_per_unit: i64| {
            let part = (fraction * micros_per_unit as f64).round() as i64;
            Some(Self::instant(notation, number * micros_per_unit + part))
        };
        match whole.len() {
            5 if number <= SERIAL_MAX => Some(Self::serial(number, fraction)),
            10 if compact_hours => Self::compact(text),
            9 | 10 => unix("Unix time in seconds", MICROS_PER_SECOND),
            12 => Self::compact(text).or_else(|| unix("Unix time in milliseconds", 1_000)),
            13 => unix("Unix time in milliseconds", 1_000),
            14 => Self::compact(text),
            15 | 16 => unix("Unix time in microseconds", 1),
            18 | 19 => Some(Self::instant("Unix time in nanoseconds", number / 1_000)),
            _ => None,
        }
    }

    fn instant(notation: &'static str, micros: i64) -> Self {
        Self {
            notation,
            time: TimestampText::Instant(micros),
            is_date: false,
        }
    }

    /// Rounds to seconds, because the fraction of a day is not exact.
    fn serial(number: i64, fraction: f64) -> Self {
        let seconds = (fraction * 86_400.0).round() as i64;
        let midnight = (number - UNIX_EPOCH_SERIAL) * MICROS_PER_DAY;
        Self {
            notation: "Excel serial dates",
            time: TimestampText::Local(midnight + seconds * MICROS_PER_SECOND),
            is_date: seconds == 0,
        }
    }

    fn compact(text: &str) -> Option<Self> {
        if !(text.starts_with("19") || text.starts_with("20")) || text.contains('.') {
            return None;
        }
        let pair = |at: usize| text.get(at..at + 2).unwrap_or("00");
        let [month, day, hour, minute, second] = [4, 6, 8, 10, 12].map(pair);
        let written = format!("{}-{month}-{day} {hour}:{minute}:{second}", &text[..4]);
        Some(Self {
            notation: "dates and times without separators",
            time: time::parse_timestamp(&written).ok()?,
            is_date: false,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str, compact_hours: bool) -> Option<String> {
        Some(match NumericTime::parse(text, compact_hours)?.time {
            TimestampText::Instant(micros) => time::print_timestamp(micros),
            TimestampText::Local(micros) => time::print_local_timestamp(micros),
        })
    }

    #[test]
    fn the_number_of_digits_identifies_the_unit() {
        let cases = [
            ("1772330400", "2026-03-01T02:00:00Z"),
            ("1772330400.25", "2026-03-01T02:00:00.25Z"),
            ("1772330400001", "2026-03-01T02:00:00.001Z"),
            ("1772330400000001", "2026-03-01T02:00:00.000001Z"),
            ("1772330400000000000", "2026-03-01T02:00:00Z"),
            ("20260301020304", "2026-03-01 02:03:04"),
            ("202603010203", "2026-03-01 02:03:00"),
            ("46035", "2026-01-13 00:00:00"),
            ("46035.354166666664", "2026-01-13 08:30:00"),
        ];
        for (text, expected) in cases {
            assert_eq!(read(text, false).as_deref(), Some(expected), "{text}");
        }
        let hour = read("2026030102", true);
        assert_eq!(hour.as_deref(), Some("2026-03-01 02:00:00"));
        for text in [
            "",
            "0",
            "2026",
            "99999",
            "13800138000",
            "-1772330400",
            "1e9",
        ] {
            assert_eq!(read(text, false), None, "{text}");
        }
    }
}
