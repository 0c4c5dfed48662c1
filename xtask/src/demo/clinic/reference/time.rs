//! Days and seconds of the clinic's calendar: China, eight hours ahead of UTC all year.

use anyhow::{Context, Result, ensure};

use crate::demo::independent::days;

/// The day that the figures speak of: the first that is not in the data.
pub(super) const TODAY: i64 = days(2026, 7, 1);
pub(super) const DAY: i64 = 86_400;
/// Its first second: what `now()` means.
pub(super) const NOW: i64 = TODAY * DAY;
const AHEAD: i64 = 8 * 3600;

/// A day as `2026-06-30`, counted from 1970-01-01.
pub(super) fn day(text: &str) -> Result<i64> {
    let part = |from: usize, to: usize| -> Result<i64> {
        let digits = text.get(from..to).context("the date is incomplete")?;
        Ok(digits.parse()?)
    };
    Ok(days(part(0, 4)?, part(5, 7)?, part(8, 10)?))
}

/// Local seconds of an instant in any of the sources' spellings.
pub(super) fn second(text: &str) -> Result<i64> {
    let clock = text.get(11..).context("the timestamp has no time of day")?;
    let part = |from: usize| -> Result<i64> {
        let digits = clock
            .get(from..from + 2)
            .context("the time is incomplete")?;
        Ok(digits.parse()?)
    };
    let seconds = match clock.as_bytes().get(5) {
        Some(b':') => part(6)?,
        _ => 0,
    };
    let written = day(text)? * DAY + part(0)? * 3600 + part(3)? * 60 + seconds;
    if clock.ends_with('Z') {
        return Ok(written + AHEAD);
    }
    let offset = clock.find('+').map(|at| &clock[at..]);
    ensure!(
        matches!(offset, None | Some("+08:00" | "+0800")),
        "`{text}` has an unsupported UTC offset: expected Z or +08:00"
    );
    Ok(written)
}

/// The day of a local second.
pub(super) fn day_of(second: i64) -> i64 {
    second.div_euclid(DAY)
}

/// `2026-06-30` (Hinnant, `civil_from_days`).
pub(super) fn print_day(day: i64) -> String {
    let shifted = day + 719_468;
    let era = shifted.div_euclid(146_097);
    let of_era = shifted.rem_euclid(146_097);
    let year = (of_era - of_era / 1460 + of_era / 36_524 - of_era / 146_096) / 365;
    let of_year = of_era - (365 * year + year / 4 - year / 100);
    let month = (5 * of_year + 2) / 153;
    let date = of_year - (153 * month + 2) / 5 + 1;
    let (month, year) = match month {
        0..10 => (month + 3, year + era * 400),
        _ => (month - 9, year + era * 400 + 1),
    };
    format!("{year:04}-{month:02}-{date:02}")
}

/// `2026-06-30T06:30:00Z` of a local second.
pub(super) fn print_instant(second: i64) -> String {
    let utc = second - AHEAD;
    let clock = utc.rem_euclid(DAY);
    let (hour, minute, second) = (clock / 3600, clock / 60 % 60, clock % 60);
    format!(
        "{}T{hour:02}:{minute:02}:{second:02}Z",
        print_day(day_of(utc))
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_spelling_is_the_same_second() {
        let expected = days(2026, 6, 30) * DAY + 14 * 3600 + 30 * 60;
        for text in [
            "2026-06-30 14:30",
            "2026-06-30 14:30:00",
            "2026-06-30T14:30:00+08:00",
            "2026-06-30T14:30:00+0800",
            "2026-06-30T06:30:00.000Z",
        ] {
            assert_eq!(second(text).expect(text), expected, "{text}");
        }
        assert_eq!(print_instant(expected), "2026-06-30T06:30:00Z");
        for wrong in ["", "2026-06-30", "2026-06-30T14:30:00+01:00", "soon"] {
            assert!(second(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn days_are_printed_as_they_are_read() {
        for number in (days(1950, 1, 1)..days(2101, 1, 1)).step_by(13) {
            assert_eq!(day(&print_day(number)).expect("a day"), number);
        }
    }
}
