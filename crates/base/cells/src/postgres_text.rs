//! Writes values in PostgreSQL's text format, with `DateStyle` ISO and `IntervalStyle` postgres.
//!
//! Most of the time of a large result is spent here, so the common types avoid `std::fmt`.

use std::{
    fmt::{Arguments, Display, LowerExp},
    io::Write,
};

use arrow::datatypes::IntervalMonthDayNano;
use tagma_core::time::{MICROS_PER_DAY, MICROS_PER_SECOND, Zone, utc_to_local};

fn formatted(out: &mut Vec<u8>, text: Arguments<'_>) {
    out.write_fmt(text).expect("writing to memory cannot fail");
}

/// With leading zeros up to `digits_min` digits, which is at most 20.
fn unsigned(out: &mut Vec<u8>, mut value: u64, digits_min: usize) {
    let (mut digits, mut start) = ([b'0'; 20], 20);
    while value > 0 {
        start -= 1;
        digits[start] = b'0' + (value % 10) as u8;
        value /= 10;
    }
    out.extend_from_slice(&digits[start.min(20 - digits_min)..]);
}

/// A separator and a number below 100.
fn two_digits(out: &mut Vec<u8>, separator: u8, value: u64) {
    out.extend_from_slice(&[
        separator,
        b'0' + (value / 10) as u8,
        b'0' + (value % 10) as u8,
    ]);
}

/// Decimal digits, after a sign if it is negative.
pub fn integer(out: &mut Vec<u8>, value: i64) {
    if value < 0 {
        out.push(b'-');
    }
    unsigned(out, value.unsigned_abs(), 1);
}

/// `value` divided by ten to the power of `scale`, with `scale` decimal places.
pub fn decimal(out: &mut Vec<u8>, value: i128, scale: usize) {
    if value < 0 {
        out.push(b'-');
    }
    let (magnitude, digits_min) = (value.unsigned_abs(), scale + 1);
    match u64::try_from(magnitude) {
        Ok(small) if digits_min <= 20 => unsigned(out, small, digits_min),
        _ => formatted(out, format_args!("{magnitude:0digits_min$}")),
    }
    if scale > 0 {
        out.insert(out.len() - scale, b'.');
    }
}

/// The shortest text that reads back as `value`, with an exponent from `plain_max` on.
pub fn float<F>(out: &mut Vec<u8>, value: F, plain_max: f64)
where
    F: Into<f64> + Display + LowerExp + Copy,
{
    let wide: f64 = value.into();
    if wide.is_infinite() {
        let sign = if wide < 0.0 { "-" } else { "" };
        formatted(out, format_args!("{sign}Infinity"));
    } else if wide == 0.0 || wide.is_nan() || (1e-4..plain_max).contains(&wide.abs()) {
        formatted(out, format_args!("{value}"));
    } else {
        let text = format!("{value:e}");
        let (digits, exponent) = text.split_once('e').unwrap_or((&text, "0"));
        let exponent: i32 = exponent.parse().unwrap_or_default();
        formatted(out, format_args!("{digits}e{exponent:+03}"));
    }
}

/// `\x` and hexadecimal digits.
pub fn bytes(out: &mut Vec<u8>, value: &[u8]) {
    out.extend_from_slice(b"\\x");
    for byte in value {
        formatted(out, format_args!("{byte:02x}"));
    }
}

/// `days` since 1970-01-01.
pub fn date(out: &mut Vec<u8>, days: i32) {
    let era = calendar_day(out, days.into());
    out.extend_from_slice(era);
}

/// `micros` since 1970-01-01; with a `zone`, as its local time with the offset.
pub fn timestamp(out: &mut Vec<u8>, micros: i64, zone: Option<Zone>) {
    // Outside years 1 to 9999 no offset is known, and the instant is written in UTC.
    let local = match zone {
        None | Some(Zone::UTC) => micros,
        Some(zone) => utc_to_local(micros, zone).unwrap_or(micros),
    };
    let era = calendar_day(out, local.div_euclid(MICROS_PER_DAY));
    out.push(b' ');
    time(out, local.rem_euclid(MICROS_PER_DAY).unsigned_abs());
    if zone.is_some() {
        let seconds = ((local - micros) / MICROS_PER_SECOND).unsigned_abs();
        two_digits(
            out,
            if local < micros { b'-' } else { b'+' },
            seconds / 3600,
        );
        if !seconds.is_multiple_of(3600) {
            two_digits(out, b':', seconds / 60 % 60);
        }
        if !seconds.is_multiple_of(60) {
            two_digits(out, b':', seconds % 60);
        }
    }
    out.extend_from_slice(era);
}

/// `HH:MM:SS`, and a fraction without trailing zeros.
pub fn time(out: &mut Vec<u8>, micros: u64) {
    let (seconds, fraction) = (micros / 1_000_000, micros % 1_000_000);
    unsigned(out, seconds / 3600, 2);
    two_digits(out, b':', seconds / 60 % 60);
    two_digits(out, b':', seconds % 60);
    if fraction > 0 {
        out.push(b'.');
        unsigned(out, fraction, 6);
        while out.pop_if(|digit| *digit == b'0').is_some() {}
    }
}

/// As in `1 year 2 mons 3 days 04:05:06`.
pub fn interval(out: &mut Vec<u8>, value: IntervalMonthDayNano) {
    let (start, mut follows_negative) = (out.len(), false);
    let (years, months) = (value.months / 12, value.months % 12);
    for (count, unit) in [(years, "year"), (months, "mon"), (value.days, "day")] {
        if count != 0 {
            let sign = if follows_negative && count > 0 {
                "+"
            } else {
                ""
            };
            let plural = if count == 1 { "" } else { "s" };
            formatted(out, format_args!("{sign}{count} {unit}{plural} "));
            follows_negative = count < 0;
        }
    }
    let micros = value.nanoseconds / 1000;
    if micros == 0 && out.len() > start {
        out.pop();
        return;
    }
    if micros < 0 || follows_negative {
        out.push(if micros < 0 { b'-' } else { b'+' });
    }
    time(out, micros.unsigned_abs());
}

/// Quotes the array element that was written from `start` on, if it needs that.
pub fn quote_element(out: &mut Vec<u8>, start: usize) {
    let element = &out[start..];
    let is_special = |byte: &u8| b"{},\"\\\x0b".contains(byte) || byte.is_ascii_whitespace();
    if element.is_empty() || element.eq_ignore_ascii_case(b"NULL") || element.iter().any(is_special)
    {
        let element = out.split_off(start);
        out.push(b'"');
        for byte in element {
            out.extend(matches!(byte, b'"' | b'\\').then_some(b'\\'));
            out.push(byte);
        }
        out.push(b'"');
    }
}

/// Writes `YYYY-MM-DD`, and returns the suffix that ends the whole value.
///
/// This is Howard Hinnant's `civil_from_days`, in which a year starts on 1 March.
fn calendar_day(out: &mut Vec<u8>, days: i64) -> &'static [u8] {
    let shifted = days + 719_468;
    let (cycle, day) = (shifted.div_euclid(146_097), shifted.rem_euclid(146_097));
    let year = (day - day / 1460 + day / 36_524 - day / 146_096) / 365;
    let day = day - (365 * year + year / 4 - year / 100);
    let month = (5 * day + 2) / 153;
    let year = cycle * 400 + year + i64::from(month >= 10);
    let (year, era): (_, &[u8]) = match year {
        1.. => (year, b""),
        _ => (1 - year, b" BC"),
    };
    unsigned(out, year.unsigned_abs(), 4);
    two_digits(out, b'-', ((month + 2) % 12 + 1).unsigned_abs());
    two_digits(out, b'-', (day - (153 * month + 2) / 5 + 1).unsigned_abs());
    era
}
