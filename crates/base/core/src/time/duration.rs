//! The grammar of durations in flags and documents: a whole number and a unit, or `0`.
//!
//! Each setting checks its own range.

use std::time::Duration;

/// Each unit with its length in milliseconds, longest first.
const UNITS: [(&str, u64); 6] = [
    ("w", 604_800_000),
    ("d", 86_400_000),
    ("h", 3_600_000),
    ("m", 60_000),
    ("s", 1_000),
    ("ms", 1),
];

/// Why a duration is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum DurationError {
    /// The text does not match the grammar.
    #[error("expected an integer with a unit, such as 500ms, 30s, 15m, 12h, 7d or 2w")]
    Syntax,
    /// Its milliseconds do not fit in 64 bits.
    #[error("the duration is too large")]
    TooLarge,
    /// The setting requires whole seconds: see [`whole_seconds`].
    #[error("the duration must be a whole number of seconds")]
    FractionalSeconds,
    /// The unit `m` in an age, where it could be mistaken for months: see [`parse_age`].
    #[error("`m` is ambiguous: write days or hours, such as 180d or 12h")]
    AmbiguousUnit,
}

/// Parses a duration such as `500ms` or `2w`. A day has 24 hours.
///
/// # Errors
/// `Syntax` or `TooLarge`.
pub fn parse_duration(text: &str) -> Result<Duration, DurationError> {
    if text == "0" {
        return Ok(Duration::ZERO);
    }
    let text = text.strip_prefix('+').unwrap_or(text);
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    let (number, suffix) = text.split_at(digits);
    let unit = UNITS.into_iter().find(|(name, _)| *name == suffix);
    let (_, unit_ms) = unit.filter(|_| digits > 0).ok_or(DurationError::Syntax)?;
    let number: u64 = number.parse().map_err(|_| DurationError::TooLarge)?;
    let total_ms = number.checked_mul(unit_ms).ok_or(DurationError::TooLarge)?;
    Ok(Duration::from_millis(total_ms))
}

/// Parses an age at which data is deleted.
///
/// # Errors
/// As [`parse_duration`], and `AmbiguousUnit` for `m`: minutes that were meant as months would
/// delete almost everything.
pub fn parse_age(text: &str) -> Result<Duration, DurationError> {
    if text.ends_with('m') {
        return Err(DurationError::AmbiguousUnit);
    }
    parse_duration(text)
}

/// The seconds of a duration, for a setting that is stored or sent in seconds.
///
/// # Errors
/// `FractionalSeconds`, instead of rounding.
pub fn whole_seconds(duration: Duration) -> Result<u64, DurationError> {
    match duration.subsec_nanos() {
        0 => Ok(duration.as_secs()),
        _ => Err(DurationError::FractionalSeconds),
    }
}

/// Prints seconds in the longest unit that divides them. It never prints weeks, because the text
/// is stored, and neither release 0.3.0 nor the console reads them.
pub fn print_duration(seconds: u64) -> String {
    print_in(seconds, &["d", "h", "m"])
}

/// As [`print_duration`], in a unit that [`parse_age`] accepts.
pub fn print_age(seconds: u64) -> String {
    print_in(seconds, &["d", "h"])
}

fn print_in(seconds: u64, units: &[&str]) -> String {
    for (name, unit_ms) in UNITS {
        let unit_seconds = unit_ms / 1_000;
        if units.contains(&name) && seconds > 0 && seconds.is_multiple_of(unit_seconds) {
            return format!("{}{name}", seconds / unit_seconds);
        }
    }
    format!("{seconds}s")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn released_spellings_keep_their_meaning() {
        for (text, expected) in [
            // Spellings used for timeouts and server settings.
            ("500ms", Duration::from_millis(500)),
            ("30s", Duration::from_secs(30)),
            ("2m", Duration::from_mins(2)),
            ("1h", Duration::from_hours(1)),
            ("30d", Duration::from_hours(30 * 24)),
            ("05s", Duration::from_secs(5)),
            ("18446744073709551615ms", Duration::from_millis(u64::MAX)),
            // Spellings used for delays that can be turned off.
            ("0", Duration::ZERO),
            ("0ms", Duration::ZERO),
            ("0d", Duration::ZERO),
            // A spelling used for funnels and paths.
            ("2w", Duration::from_hours(14 * 24)),
            // Spellings used for deliveries, connectors and maximum ages.
            ("+12h", Duration::from_hours(12)),
            ("4294967295s", Duration::from_secs(4_294_967_295)),
            ("65535d", Duration::from_hours(65_535 * 24)),
        ] {
            assert_eq!(parse_duration(text), Ok(expected), "{text}");
        }
    }

    #[test]
    fn an_error_names_the_broken_rule() {
        for text in [
            "", "30", "s", "+s", "++1s", "-1s", "1.5h", "1 d", "1h30m", "1M", "1y", "7天",
        ] {
            assert_eq!(parse_duration(text), Err(DurationError::Syntax), "{text}");
        }
        for text in ["99999999999999999999s", "99999999999999999w"] {
            assert_eq!(parse_duration(text), Err(DurationError::TooLarge), "{text}");
        }
        assert_eq!(parse_age("6m"), Err(DurationError::AmbiguousUnit));
        assert_eq!(parse_age("6ms"), Ok(Duration::from_millis(6)));
        let seconds = |text| parse_duration(text).and_then(whole_seconds);
        assert_eq!(seconds("2000ms"), Ok(2));
        assert_eq!(seconds("1500ms"), Err(DurationError::FractionalSeconds));
    }

    #[test]
    fn only_units_that_every_release_reads_are_printed() {
        let seconds = [0, 90, 120, 7_200, 1_209_600];
        assert_eq!(
            seconds.map(print_duration),
            ["0s", "90s", "2m", "2h", "14d"]
        );
        assert_eq!(seconds.map(print_age), ["0s", "90s", "120s", "2h", "14d"]);
    }
}
