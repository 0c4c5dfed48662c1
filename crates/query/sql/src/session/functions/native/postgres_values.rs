//! PostgreSQL's floating-point functions, and its conversions to `numeric` and `text`.

use std::collections::BTreeMap;

use arrow::array::{Array, AsArray};
use arrow::datatypes::{
    DataType, Float32Type, Float64Type, IntervalMonthDayNanoType, IntervalUnit,
    Time64MicrosecondType, TimeUnit, TimestampMicrosecondType,
};
use arrow::util::display::array_value_to_string;
use regex_automata::{Anchored, Input, MatchKind, meta};
use serde::de::IgnoredAny;
use tagma_cells::postgres_text;
use tagma_core::time::Zone;

use super::form::{Form, form};
use super::json_path::{children, unquoted, valid};
use super::row::{Failure, Outcome, Row, Value, out_of_range, text};
use crate::session::postgres::{NUMERIC_SCALE, SIGNIFICANT_DIGITS_MIN};

/// Limits the nesting of a `jsonb`, and the exponents of its numbers.
const JSONB_LIMIT: usize = 400;

pub(super) const FORMS: &[Form] = &[
    form(
        "postgres_math(name text, x float[, y float]) -> float",
        "PostgreSQL's `floor`, `ln`, `power` and so on.",
        math,
    ),
    form(
        "postgres_numeric(x float[, digits int]) -> numeric",
        "A decimal with 20 places, and at most that many significant digits.",
        numeric,
    ),
    form(
        "postgres_substring(s text, regex text) -> text",
        "PostgreSQL's `substring(s FROM regex)`.",
        |row| {
            let regex = row.regex(1)?;
            let group = usize::from(regex.captures_len() > 1);
            let found = regex
                .captures(row.text(0))
                .and_then(|found| found.get(group));
            Ok(text(found.map(|found| found.as_str())))
        },
    ),
    form(
        "postgres_text(x any) -> text",
        "The value as PostgreSQL prints it.",
        |row| {
            let (column, number) = row.cell(0);
            let mut out = Vec::new();
            print(&mut out, column.as_ref(), number, row.zone)?;
            Ok(Value::Text(String::from_utf8_lossy(&out).into_owned()))
        },
    ),
    form(
        "postgres_json(s text) -> text",
        "The string, which must be JSON.",
        |row| match serde_json::from_str::<IgnoredAny>(row.text(0)) {
            Ok(_) => Ok(text(Some(row.text(0)))),
            Err(error) => Err(Failure(format!("the string is not JSON: {error}"))),
        },
    ),
    form(
        "postgres_jsonb(s text) -> text",
        "The JSON as PostgreSQL prints a `jsonb`.",
        |row| {
            let json = valid(row.text(0)).and_then(|json| jsonb(json, 0));
            json.map(Value::Text)
                .ok_or_else(|| Failure("the string is not a valid jsonb".into()))
        },
    ),
    form(
        "postgres_matched(s text, regex text, all int, shortest int) -> text",
        "The string, if its first match or all matches are those of PostgreSQL.",
        matched,
    ),
    form(
        "postgres_uuid(s text) -> text",
        "A UUID in its standard form.",
        uuid,
    ),
];

fn matched(row: &Row) -> Outcome {
    let whole = row.text(0);
    let regex = row.regex(1)?;
    let cached = row.longest.take().filter(|own| own.0 == regex.as_str());
    let (source, longest) = match cached {
        Some(cached) => cached,
        None => {
            let config = meta::Config::new().match_kind(MatchKind::All);
            let built = meta::Builder::new().configure(config).build(regex.as_str());
            (
                regex.to_string(),
                built.map_err(|error| Failure(error.to_string()))?,
            )
        }
    };
    let count = if row.int(2) == 0 { 1 } else { usize::MAX };
    for found in regex.find_iter(whole).take(count) {
        let input = Input::new(whole).range(found.start()..);
        let input = input.anchored(Anchored::Yes).earliest(row.int(3) != 0);
        if longest.search_half(&input).map(|end| end.offset()) != Some(found.end()) {
            let reason = "the regular expression is ambiguous for a value: put its longest \
                          alternative first, and do not mix greedy and non-greedy quantifiers";
            return Err(Failure(reason.into()));
        }
    }
    row.longest.replace(Some((source, longest)));
    Ok(text(Some(whole)))
}

/// Valid JSON with standard spacing. Keys are unique, and sorted by length and then by bytes.
fn jsonb(json: &str, depth: usize) -> Option<String> {
    let nested = |own: &str| jsonb(own, depth + 1);
    Some(match json.bytes().next().filter(|_| depth < JSONB_LIMIT)? {
        b'[' => {
            let items: Option<Vec<String>> = children(json).into_iter().map(nested).collect();
            format!("[{}]", items?.join(", "))
        }
        b'{' => {
            let mut members = BTreeMap::new();
            for [key, value] in children(json).as_chunks::<2>().0 {
                let name = unquoted(key)?.into_owned();
                let member = format!("{}: {}", nested(key)?, nested(value)?);
                members.insert((name.len(), name), member);
            }
            format!("{{{}}}", Vec::from_iter(members.into_values()).join(", "))
        }
        b'"' => serde_json::to_string(&unquoted(json)?).ok()?,
        b'-' | b'0'..=b'9' => without_exponent(json)?,
        _ => json.to_owned(),
    })
}

fn without_exponent(number: &str) -> Option<String> {
    let (mantissa, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
    let exponent = exponent.parse::<isize>().ok();
    let exponent = exponent.filter(|own| own.unsigned_abs() <= JSONB_LIMIT)?;
    let places = mantissa.split_once('.').map_or(0, |own| own.1.len()) as isize - exponent;
    let digits = mantissa.replace(['-', '.'], "") + &"0".repeat(places.min(0).unsigned_abs());
    let digits = digits.trim_start_matches('0');
    let places = places.max(0).unsigned_abs();
    let mut plain = "0".repeat((places + 1).saturating_sub(digits.len())) + digits;
    if places > 0 {
        plain.insert(plain.len() - places, '.');
    }
    if number.starts_with('-') && !digits.is_empty() {
        plain.insert(0, '-');
    }
    Some(plain)
}

fn uuid(row: &Row) -> Outcome {
    let mut digits = row.text(0).trim_matches(['{', '}']).replace('-', "");
    if digits.len() != 32 || !digits.bytes().all(|own| own.is_ascii_hexdigit()) {
        return Err(Failure("a UUID must have 32 hexadecimal digits".into()));
    }
    for position in [20, 16, 12, 8] {
        digits.insert(position, '-');
    }
    Ok(Value::Text(digits.to_ascii_lowercase()))
}

fn math(row: &Row) -> Outcome {
    let name = row.text(0);
    let x = row.float(1);
    let result = match (name, row.has(2)) {
        ("abs", false) => x.abs(),
        ("acos", false) => x.acos(),
        ("asin", false) => x.asin(),
        ("sum", true) => return checked_sum(x, row.float(2)),
        ("ceil", false) => x.ceil(),
        ("floor", false) => x.floor(),
        ("round", false) => x.round_ties_even(),
        ("trunc", false) => x.trunc(),
        ("exp", false) => x.exp(),
        ("ln", false) => x.ln(),
        ("log" | "log10", false) => x.log10(),
        ("sqrt", false) => x.sqrt(),
        ("log", true) if x > 0.0 => row.float(2).log(x),
        ("power", true) => x.powf(row.float(2)),
        _ => f64::NAN,
    };
    if result.is_finite() || !x.is_finite() {
        Ok(Value::Float(result))
    } else {
        Err(Failure(format!("{name:.10} has no finite result for {x}")))
    }
}

/// Fails if even the largest value has lost too many digits as a decimal.
fn checked_sum(sum: f64, largest: f64) -> Outcome {
    let exponent = i32::from(SIGNIFICANT_DIGITS_MIN) - i32::from(NUMERIC_SCALE) - 1;
    if largest > 0.0 && largest < 10_f64.powi(exponent) {
        return Err(Failure(format!(
            "all values of a sum are below 1e{exponent}: multiply them by a power of ten first"
        )));
    }
    Ok(Value::Float(sum))
}

/// Reads the digits of the shortest text, so that 19.99 stays 19.99.
fn numeric(row: &Row) -> Outcome {
    let x = row.float(0);
    let text = match usize::try_from(row.int_or(1, 0)) {
        Ok(digits @ 1..=17) => format!("{x:.*e}", digits - 1),
        _ => format!("{x:e}"),
    };
    unscaled(&text).map(Value::Decimal).ok_or_else(out_of_range)
}

fn unscaled(scientific: &str) -> Option<i128> {
    let (mantissa, exponent) = scientific.split_once('e')?;
    let places = mantissa
        .split_once('.')
        .map_or(0, |(_, places)| places.len());
    let digits: i128 = mantissa.replace('.', "").parse().ok()?;
    let zeros = exponent.parse::<i32>().ok()? + i32::from(NUMERIC_SCALE) - places as i32;
    let unit = 10_i128.checked_pow(zeros.unsigned_abs());
    if zeros < 0 {
        return Some(unit.map_or(0, |unit| (digits + digits.signum() * (unit / 2)) / unit));
    }
    digits
        .checked_mul(unit?)
        .filter(|value| value.unsigned_abs() < 10_u128.pow(38))
}

fn print(out: &mut Vec<u8>, column: &dyn Array, row: usize, zone: Zone) -> Result<(), Failure> {
    match column.data_type() {
        DataType::Boolean => out.push(if column.as_boolean().value(row) {
            b't'
        } else {
            b'f'
        }),
        DataType::Float32 => {
            postgres_text::float(out, column.as_primitive::<Float32Type>().value(row), 1e6)
        }
        DataType::Float64 => {
            postgres_text::float(out, column.as_primitive::<Float64Type>().value(row), 1e15)
        }
        DataType::Timestamp(TimeUnit::Microsecond, label) => {
            let micros = column.as_primitive::<TimestampMicrosecondType>().value(row);
            postgres_text::timestamp(out, micros, label.as_ref().map(|_| zone));
        }
        DataType::Time64(TimeUnit::Microsecond) => {
            let micros = column.as_primitive::<Time64MicrosecondType>().value(row);
            postgres_text::time(out, micros.unsigned_abs());
        }
        DataType::Interval(IntervalUnit::MonthDayNano) => {
            postgres_text::interval(
                out,
                column.as_primitive::<IntervalMonthDayNanoType>().value(row),
            );
        }
        DataType::List(_) => print_array(out, column.as_list::<i32>().value(row).as_ref(), zone)?,
        _ => {
            let text = array_value_to_string(column, row);
            out.extend(text.map_err(|error| Failure(error.to_string()))?.bytes());
        }
    }
    Ok(())
}

fn print_array(out: &mut Vec<u8>, elements: &dyn Array, zone: Zone) -> Result<(), Failure> {
    out.push(b'{');
    for row in 0..elements.len() {
        out.extend((row > 0).then_some(b','));
        if elements.is_null(row) || elements.data_type().is_null() {
            out.extend(b"NULL");
            continue;
        }
        let start = out.len();
        print(out, elements, row, zone)?;
        if !matches!(elements.data_type(), DataType::List(_)) {
            postgres_text::quote_element(out, start);
        }
    }
    out.push(b'}');
    Ok(())
}
