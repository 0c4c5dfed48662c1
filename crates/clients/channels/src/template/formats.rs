//! The filters `date`, `time`, `datetime` and `money`.

use std::fmt::Write;

use chrono::{DateTime, FixedOffset};
use minijinja::{Environment, Error, ErrorKind, Value, value::Kwargs};
use tagma_core::time::{
    self, MICROS_PER_DAY, MICROS_PER_SECOND, TimestampText, Zone, local_to_utc, utc_to_local,
};

/// The filters of this file. Each passes a missing value on, for `default` to replace.
pub(super) const FILTERS: [&str; 4] = ["date", "time", "datetime", "money"];

const MAX_ARGUMENT_BYTES: usize = 200;
const MAX_DECIMALS: usize = 38;

/// Adds the filters, or replaces them. `zone` is the cluster's time zone.
pub(super) fn add_to(engine: &mut Environment<'_>, zone: Zone) {
    for (name, default) in [
        ("date", "%Y-%m-%d"),
        ("time", "%H:%M"),
        ("datetime", "%Y-%m-%d %H:%M"),
    ] {
        let filter = move |value: &Value, format: Option<String>, options: Kwargs| {
            let format = argument(format, &options, "format", default)?;
            let shown_in = argument(None, &options, "zone", zone.name())?;
            let shown_in = time::zone(&shown_in).map_err(invalid)?;
            options.assert_all_used()?;
            if value.is_undefined() {
                return Ok(Value::UNDEFINED);
            }
            format_time(value, &format, zone, shown_in).map(Value::from)
        };
        engine.add_filter(name, filter);
    }
    engine.add_filter("money", money);
}

/// A value that the filter `name` accepts with any valid arguments.
pub(super) fn sample(name: &str) -> &'static str {
    match name {
        "money" => "0",
        _ => "'2026-01-01 00:00:00'",
    }
}

fn invalid(problem: impl ToString) -> Error {
    Error::new(ErrorKind::InvalidOperation, problem.to_string())
}

/// A string argument that is given by position or by name.
fn argument(
    positional: Option<String>,
    options: &Kwargs,
    name: &str,
    default: &str,
) -> Result<String, Error> {
    let text = match positional {
        Some(text) => Some(text),
        None => options.get::<Option<String>>(name)?,
    };
    let text = text.unwrap_or_else(|| default.to_owned());
    if text.len() > MAX_ARGUMENT_BYTES {
        let problem = format!("`{name}` can have at most {MAX_ARGUMENT_BYTES} bytes");
        return Err(invalid(problem));
    }
    Ok(text)
}

/// A timestamp without an offset is in the zone `cluster`. A date is the same in every zone.
fn format_time(
    value: &Value,
    format: &str,
    cluster: Zone,
    shown_in: Zone,
) -> Result<String, Error> {
    let not_a_time = || invalid("the value must be a date or a timestamp");
    let text = value.as_str().ok_or_else(not_a_time)?;
    let utc = |micros| DateTime::from_timestamp_micros(micros).ok_or_else(not_a_time);
    let mut output = String::new();
    if let Ok(days) = time::parse_date(text) {
        let date = utc(i64::from(days) * MICROS_PER_DAY)?.date_naive();
        let written = write!(output, "{}", date.format(format));
        written.map_err(|_| invalid("the format of a date cannot include a time of day"))?;
        return Ok(output);
    }
    let instant = match time::parse_timestamp(text).map_err(|_| not_a_time())? {
        TimestampText::Instant(instant) => instant,
        TimestampText::Local(local) => local_to_utc(local, cluster).map_err(|_| not_a_time())?,
    };
    let local = utc_to_local(instant, shown_in).map_err(|_| not_a_time())?;
    let offset = i32::try_from((local - instant) / MICROS_PER_SECOND).ok();
    let offset = offset.and_then(FixedOffset::east_opt);
    let time = utc(instant)?.with_timezone(&offset.ok_or_else(not_a_time)?);
    let written = write!(output, "{}", time.format(format));
    written.map_err(|_| invalid("the format has an unknown `%` code"))?;
    Ok(output)
}

fn money(value: &Value, symbol: Option<String>, options: Kwargs) -> Result<Value, Error> {
    let symbol = argument(symbol, &options, "symbol", "")?;
    let thousands = argument(None, &options, "thousands", ",")?;
    let point = argument(None, &options, "point", ".")?;
    let decimals = options.get::<Option<usize>>("decimals")?.unwrap_or(2);
    options.assert_all_used()?;
    if decimals > MAX_DECIMALS {
        return Err(invalid(format!("`decimals` can be at most {MAX_DECIMALS}")));
    }
    if thousands == point {
        return Err(invalid("`thousands` and `point` must differ"));
    }
    if value.is_undefined() {
        return Ok(Value::UNDEFINED);
    }
    let amount = decimal_text(value).and_then(|text| rounded(&text, decimals));
    let (is_negative, digits) = amount.ok_or_else(|| invalid("the value must be a number"))?;
    let (whole, fraction) = digits.split_at(digits.len() - decimals);
    let mut output = format!("{}{symbol}", if is_negative { "-" } else { "" });
    for (position, digit) in whole.char_indices() {
        if position > 0 && (whole.len() - position).is_multiple_of(3) {
            output += &thousands;
        }
        output.push(digit);
    }
    if decimals > 0 {
        output = output + &point + fraction;
    }
    Ok(output.into())
}

/// A number as digits. A computed one keeps the 15 digits that binary arithmetic gets right.
fn decimal_text(value: &Value) -> Option<String> {
    if value.is_integer() {
        return Some(value.to_string());
    }
    if value.is_number() {
        let number = f64::try_from(value.clone()).ok()?;
        return Some(format!("{number:.14e}").parse::<f64>().ok()?.to_string());
    }
    let text = value.as_str()?.trim();
    (text.len() <= MAX_ARGUMENT_BYTES).then(|| text.to_owned())
}

/// Rounds half away from zero. Returns whether the result is below zero, and its digits without
/// the point, of which at least one is before the point.
fn rounded(text: &str, decimals: usize) -> Option<(bool, String)> {
    let unsigned = text.strip_prefix('-').unwrap_or(text);
    let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
    let is_digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    if whole.is_empty() || !is_digits(whole) || !is_digits(fraction) {
        return None;
    }
    // The zero in front receives a carry.
    let mut digits = format!("0{whole}{fraction:0<decimals$.decimals$}").into_bytes();
    if fraction.as_bytes().get(decimals) >= Some(&b'5') {
        let position = digits.iter().rposition(|digit| *digit != b'9')?;
        digits[position] += 1;
        digits[position + 1..].fill(b'0');
    }
    let digits = String::from_utf8(digits).ok()?;
    let (significant, width) = (digits.trim_start_matches('0'), decimals + 1);
    let is_negative = text.starts_with('-') && !significant.is_empty();
    Some((is_negative, format!("{significant:0>width$}")))
}
