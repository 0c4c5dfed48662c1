//! The value of a parameter as SQL. Only strings are copied as they are, and always quoted.

use serde_json::Value;
use tagma_core::sql_text::{SqlDialect, string_literal};
use tagma_core::time::{TimestampText, parse_date, parse_timestamp, print_timestamp};

use super::types::{ParameterType, ScalarType};
use crate::guard::variables::PLACEHOLDER;
use crate::session::postgres::interval_text;

/// The SQL of a value; `None` if the text is not a value of the type.
pub(super) fn literal(
    of_type: ParameterType,
    value: Option<&str>,
    dialect: Option<SqlDialect>,
) -> Option<String> {
    if !of_type.is_array {
        return scalar(of_type.scalar, value, dialect);
    }
    let name = cast_name(of_type.scalar);
    let Some(value) = value else {
        return Some(format!("CAST(NULL AS {name}[])"));
    };
    let mut elements = Vec::new();
    for element in array_elements(value)? {
        elements.push(scalar(of_type.scalar, element.as_deref(), dialect)?);
    }
    if elements.is_empty() {
        return Some(format!("CAST(ARRAY[] AS {name}[])"));
    }
    Some(format!("ARRAY[{}]", elements.join(", ")))
}

/// The SQL of some value of a type, with which a statement can be planned.
pub(super) fn sample(of_type: ParameterType, text: &str) -> String {
    let value = match of_type.scalar {
        ScalarType::Boolean => "TRUE",
        ScalarType::BigInt | ScalarType::Integer | ScalarType::Oid => "1",
        ScalarType::LocalTimestamp => "TIMESTAMP '2000-01-01 12:00:00'",
        ScalarType::Time => "TIME '12:00:00'",
        ScalarType::Decimal => "1.0",
        ScalarType::Double => "CAST(1 AS DOUBLE)",
        ScalarType::Text => text,
        ScalarType::Date => "DATE '2000-01-01'",
        ScalarType::Timestamp => "TIMESTAMPTZ '2000-01-01T12:00:00Z'",
        ScalarType::Interval => "(INTERVAL '1 day')",
    };
    if of_type.is_array {
        format!("ARRAY[{value}]")
    } else {
        value.to_owned()
    }
}

fn cast_name(scalar: ScalarType) -> &'static str {
    match scalar {
        ScalarType::Oid => "BIGINT",
        ScalarType::Timestamp => "TIMESTAMPTZ",
        ScalarType::Decimal => "DECIMAL(38, 9)",
        other => other.name(),
    }
}

fn scalar(of_type: ScalarType, value: Option<&str>, dialect: Option<SqlDialect>) -> Option<String> {
    let Some(text) = value else {
        return Some(match of_type {
            ScalarType::Interval => "(CAST(NULL AS BIGINT) * INTERVAL '1 day')".to_owned(),
            other => format!("CAST(NULL AS {})", cast_name(other)),
        });
    };
    let trimmed = text.trim();
    Some(match of_type {
        ScalarType::Text => quoted(text, dialect),
        ScalarType::Boolean => match trimmed.to_ascii_lowercase().as_str() {
            "t" | "true" | "y" | "yes" | "on" | "1" => "TRUE".to_owned(),
            "f" | "false" | "n" | "no" | "off" | "0" => "FALSE".to_owned(),
            _ => return None,
        },
        ScalarType::BigInt | ScalarType::Integer | ScalarType::Oid => {
            signed(&trimmed.parse::<i64>().ok()?.to_string())
        }
        ScalarType::Decimal if !is_decimal(trimmed) => return None,
        ScalarType::Decimal if trimmed.contains(['.', 'e', 'E']) => signed(trimmed),
        ScalarType::Decimal => format!("CAST({trimmed} AS DECIMAL({}, 0))", trimmed.len().min(38)),
        ScalarType::Double => format!("CAST('{:?}' AS DOUBLE)", trimmed.parse::<f64>().ok()?),
        ScalarType::Date => format!("DATE '{}'", leading_date(trimmed)?),
        ScalarType::Timestamp => format!("TIMESTAMPTZ '{}'", timestamp_text(trimmed)?),
        ScalarType::LocalTimestamp => format!("TIMESTAMP '{}'", clock_text(trimmed)?),
        ScalarType::Time => format!("TIME {}", quoted(trimmed, dialect)),
        ScalarType::Interval => format!("(INTERVAL {})", quoted(&interval_text(trimmed), dialect)),
    })
}

/// Spark and MySQL read a backslash as an escape. `N` keeps a value from being read as a variable.
fn quoted(text: &str, dialect: Option<SqlDialect>) -> String {
    let mark = if PLACEHOLDER.is_match(text) { "N" } else { "" };
    match dialect {
        None => format!("{mark}{}", string_literal(text)),
        Some(_) => format!(
            "{mark}'{}'",
            text.replace('\\', "\\\\").replace('\'', "\\'")
        ),
    }
}

/// Parentheses keep the sign with its number, also before `::` and `^`.
fn signed(number: &str) -> String {
    if number.starts_with('-') {
        format!("({number})")
    } else {
        number.trim_start_matches('+').to_owned()
    }
}

/// Whether the text is a number in decimal digits, with an optional sign and exponent.
fn is_decimal(text: &str) -> bool {
    text.parse::<f64>().is_ok_and(f64::is_finite)
}

/// The date at the start of the text. JDBC appends an offset, and other drivers a time.
fn leading_date(text: &str) -> Option<&str> {
    let (day, rest) = text.split_at_checked("YYYY-MM-DD".len())?;
    parse_date(day).ok()?;
    let is_valid = rest.is_empty()
        || parse_timestamp(text).is_ok()
        || parse_timestamp(&format!("{day} 00:00{rest}")).is_ok();
    is_valid.then_some(day)
}

fn timestamp_text(text: &str) -> Option<String> {
    Some(match parse_timestamp(text) {
        Ok(TimestampText::Instant(micros)) => print_timestamp(micros),
        Ok(TimestampText::Local(micros)) => print_timestamp(micros).replace('Z', ""),
        Err(_) => format!("{}T00:00:00", leading_date(text)?),
    })
}

/// As [`timestamp_text`], without the offset.
fn clock_text(text: &str) -> Option<String> {
    let date = leading_date(text)?;
    let time = text[date.len()..].split(['Z', 'z', '+', '-']).next()?;
    timestamp_text(&format!("{date}{}", time.trim_end()))
}

/// The elements of `["a", null]` or of PostgreSQL's `{a,NULL}`; `None` for any other text.
pub(in crate::guard) fn array_elements(text: &str) -> Option<Vec<Option<String>>> {
    let text = text.trim();
    if let Some(inner) = text.strip_prefix('{') {
        return braced_elements(inner.strip_suffix('}')?.trim());
    }
    let Value::Array(elements) = serde_json::from_str(text).ok()? else {
        return None;
    };
    let elements = elements.into_iter().map(|element| match element {
        Value::Null => Some(None),
        Value::String(text) => Some(Some(text)),
        Value::Array(_) | Value::Object(_) => None,
        other => Some(Some(other.to_string())),
    });
    elements.collect()
}

fn braced_elements(mut rest: &str) -> Option<Vec<Option<String>>> {
    let mut elements = Vec::new();
    while !rest.is_empty() {
        if !elements.is_empty() {
            rest = rest.strip_prefix(',')?.trim_start();
        }
        let (element, after) = match rest.strip_prefix('"') {
            Some(quoted) => quoted_element(quoted)?,
            None => plain_element(rest)?,
        };
        elements.push(element);
        rest = after.trim_start();
    }
    Some(elements)
}

/// An element after its opening quote, and the text after its closing quote.
fn quoted_element(text: &str) -> Option<(Option<String>, &str)> {
    let (mut element, mut letters) = (String::new(), text.chars());
    loop {
        match letters.next()? {
            '"' => return Some((Some(element), letters.as_str())),
            '\\' => element.push(letters.next()?),
            letter => element.push(letter),
        }
    }
}

fn plain_element(text: &str) -> Option<(Option<String>, &str)> {
    let (element, rest) = text.split_at(text.find(',').unwrap_or(text.len()));
    let element = element.trim_end();
    if element.is_empty() || element.contains(['{', '}', '"', '\\']) {
        return None;
    }
    let is_null = element.eq_ignore_ascii_case("null");
    Some(((!is_null).then(|| element.to_owned()), rest))
}
