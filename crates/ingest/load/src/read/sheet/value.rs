//! What a cell says, as the text that `guess` takes for its type.

use std::borrow::Cow;

use calamine::{DataRef, ExcelDateTime, ExcelDateTimeType};

use super::number_format::NumberFormat;

/// Numbers have no digits after the 15th: Excel neither keeps nor shows them, and sums that it has
/// stored have others there.
const DIGITS: usize = 15;

/// The least number with more digits than that before the point.
pub(super) const LONG_MIN: f64 = 1e15;

/// Whole numbers below this are what the cell holds, digit by digit, whoever wrote it.
const EXACT_MAX: f64 = 9_007_199_254_740_992.0;

/// The day after the last one of the year 9999: beyond it a number is no date, whatever its format.
const DAYS_END: f64 = 2_958_466.0;

const DAY_MS: f64 = 86_400_000.0;

/// The text of a value; `None` for an empty cell.
pub(super) fn text<'v>(value: &'v DataRef<'_>) -> Option<Cow<'v, str>> {
    Some(match value {
        DataRef::Empty => return None,
        DataRef::Int(value) => value.to_string().into(),
        DataRef::Float(value) => number(*value).into(),
        DataRef::String(text) | DataRef::DateTimeIso(text) | DataRef::DurationIso(text) => {
            Cow::Borrowed(text)
        }
        DataRef::SharedString(text) => Cow::Borrowed(text),
        DataRef::Bool(value) => value.to_string().into(),
        DataRef::DateTime(value) => moment(value).into(),
        DataRef::Error(error) => error.to_string().into(),
    })
}

/// The text of a number in a format that calamine does not recognize; `None` if the format does
/// not apply to it.
pub(super) fn formatted(value: f64, format: &NumberFormat, is_1904: bool) -> Option<String> {
    match format {
        NumberFormat::Date => Some(date(value, is_1904)),
        NumberFormat::Padded { prefix, digits } => {
            let is_code = (0.0..LONG_MIN).contains(&value) && value.fract() == 0.0;
            is_code.then(|| format!("{prefix}{:0digits$}", value as u64))
        }
    }
}

/// The text of a date in the given date system. A time that rounds to 24:00 is the next day.
pub(super) fn date(days: f64, is_1904: bool) -> String {
    let is_midnight = days >= 1.0 && (days.fract() * DAY_MS).round() >= DAY_MS;
    let days = if is_midnight { days.round() } else { days };
    moment(&ExcelDateTime::new(
        days,
        ExcelDateTimeType::DateTime,
        is_1904,
    ))
}

/// The text of a length of time.
pub(super) fn duration(days: f64) -> String {
    moment(&ExcelDateTime::new(
        days,
        ExcelDateTimeType::TimeDelta,
        false,
    ))
}

/// Whether a stored number is written as an integer.
pub(super) fn is_integer(stored: &str) -> bool {
    let digits = stored.strip_prefix('-').unwrap_or(stored);
    !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit())
}

/// Whether a stored integer has digits that no float is printed with. Its writer then kept all
/// digits, as libraries do and spreadsheet programs do not.
pub(super) fn is_beyond_float(stored: &str) -> bool {
    let is_long = stored.len() > DIGITS && is_integer(stored) && !stored.ends_with('0');
    is_long
        && stored
            .parse::<f64>()
            .is_ok_and(|float| stored != float.to_string() && stored != format!("{float:.0}"))
}

fn number(value: f64) -> String {
    if value.abs() >= LONG_MIN {
        // So that a cell whose last digits Excel has dropped is not taken for an identifier. With
        // 16 digits it is still the same number to columns of numbers: `Spelling::number`.
        let is_exact = value.abs() < EXACT_MAX;
        let decimals = if is_exact { DIGITS } else { DIGITS - 1 };
        return format!("{value:.decimals$E}").replace('E', "E+");
    }
    if value.fract() == 0.0 {
        return (value as i64).to_string();
    }
    let rounded = format!("{value:.*e}", DIGITS - 1);
    rounded.parse().unwrap_or(value).to_string()
}

/// `YYYY-MM-DD`, with the time where there is one; a time of day alone, or a length of time, as
/// `HH:MM:SS`.
fn moment(value: &ExcelDateTime) -> String {
    let days = value.as_f64();
    if value.is_duration() || (0.0..1.0).contains(&days) {
        let ms = (days * DAY_MS).round() as i64;
        let (sign, ms) = (if ms < 0 { "-" } else { "" }, ms.unsigned_abs());
        let (hours, minutes, seconds) = (ms / 3_600_000, ms / 60_000 % 60, ms / 1_000 % 60);
        return format!(
            "{sign}{hours:02}:{minutes:02}:{seconds:02}{}",
            fraction(ms % 1_000)
        );
    }
    if !(0.0..DAYS_END).contains(&days) {
        return number(days);
    }
    let (year, month, day, hour, minute, second, ms) = value.to_ymd_hms_milli();
    let date = format!("{year:04}-{month:02}-{day:02}");
    match (hour, minute, second, ms) {
        (0, 0, 0, 0) => date,
        _ => format!(
            "{date} {hour:02}:{minute:02}:{second:02}{}",
            fraction(ms.into())
        ),
    }
}

fn fraction(ms: u64) -> String {
    match ms {
        0 => String::new(),
        ms => format!(".{ms:03}"),
    }
}

#[cfg(test)]
mod tests {
    use calamine::CellErrorType;
    use tagma_cells::{Spelling, identifier};

    use super::*;

    #[test]
    fn numbers_are_what_excel_shows() {
        let cases = [
            (7.0, "7"),
            (-0.5, "-0.5"),
            (13_800_138_000.0, "13800138000"),
            (999_999_999_999_999.0, "999999999999999"),
            (9_007_199_254_740_991.0, "9.007199254740991E+15"),
            (0.1 + 0.2, "0.3"),
            (59.97, "59.97"),
            (1e-7, "0.0000001"),
            (110_101_199_001_011_000.0, "1.10101199001011E+17"),
        ];
        for (value, expected) in cases {
            assert_eq!(text(&DataRef::Float(value)).as_deref(), Some(expected));
        }
    }

    /// Whoever types the 16 digits of a bank card has the last one replaced by 0.
    #[test]
    fn a_number_longer_than_excel_keeps_is_a_number_and_identifies_nobody() {
        let rounded = DataRef::Float(6_222_021_234_567_890.0);
        let long = text(&rounded).expect("a value");
        let refused = identifier(&long).expect_err("others may share it");
        assert!(refused.contains("make the column text"), "{refused}");
        let number = Spelling::default().number(&long);
        assert_eq!(number.as_deref(), Some("6222021234567890"));
        let entered_as_text = DataRef::String("6222021234567894".to_owned());
        let card = text(&entered_as_text).expect("a value");
        assert_eq!(identifier(&card).as_deref(), Ok("6222021234567894"));
    }

    #[test]
    fn dates_and_times_are_written_as_the_guesser_reads_them() {
        let shown = |days, kind| {
            let value = DataRef::DateTime(ExcelDateTime::new(days, kind, false));
            text(&value).map(Cow::into_owned).unwrap_or_default()
        };
        let at = |days| shown(days, ExcelDateTimeType::DateTime);
        assert_eq!(at(45_943.0), "2025-10-13");
        assert_eq!(at(45_943.541), "2025-10-13 12:59:02.400");
        assert_eq!(at(0.5), "12:00:00");
        assert_eq!(shown(1.25, ExcelDateTimeType::TimeDelta), "30:00:00");
    }

    #[test]
    fn an_error_is_told_and_nothing_is_none() {
        let error = DataRef::Error(CellErrorType::NA);
        assert_eq!(text(&error).as_deref(), Some("#N/A"));
        assert_eq!(text(&DataRef::Empty), None);
        assert_eq!(text(&DataRef::Bool(true)).as_deref(), Some("true"));
    }
}
