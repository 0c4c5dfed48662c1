//! What one value looks like: the smallest type that holds it.

use tagma_cells::{NumericTime, Spelling, parse_compact_date};
use tagma_core::time::{parse_date, parse_timestamp};

/// The smallest type that holds a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Look {
    Bool,
    Int { digits: u32 },
    Decimal { digits: u32, scale: u32 },
    Float,
    Date,
    Timestamp,
    Text,
}

/// How values of a column are looked at.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct InferenceRules {
    /// In the declared time column.
    pub(crate) is_time: bool,
    /// How numbers and dates are written.
    pub(crate) spelling: Spelling,
}

impl Look {
    pub(super) fn is_number(self) -> bool {
        matches!(self, Self::Int { .. } | Self::Decimal { .. } | Self::Float)
    }

    pub(super) fn is_time(self) -> bool {
        matches!(self, Self::Date | Self::Timestamp)
    }
}

/// Whether a value starts as ordinary numbers, dates and booleans do.
pub(super) fn starts_plainly(value: &str) -> bool {
    let first = value.bytes().next();
    matches!(
        first,
        Some(b'0'..=b'9' | b'-' | b'.' | b',' | b't' | b'T' | b'f' | b'F')
    )
}

/// The look of a trimmed value.
pub(super) fn look(value: &str, rules: InferenceRules) -> Look {
    if rules.is_time {
        if parse_compact_date(value).is_some() {
            return Look::Date;
        }
        if let Some(number) = NumericTime::parse(value, false) {
            return if number.is_date {
                Look::Date
            } else {
                Look::Timestamp
            };
        }
    }
    if value.eq_ignore_ascii_case("true") || value.eq_ignore_ascii_case("false") {
        return Look::Bool;
    }
    let number = rules.spelling.number(value);
    if let Some(number) = number.and_then(|number| look_of_number(&number)) {
        return number;
    }
    if parse_date(value).is_ok() {
        return Look::Date;
    }
    if parse_timestamp(value).is_ok() {
        return Look::Timestamp;
    }
    look_of_time(value, rules)
}

/// Dates that are written otherwise. `2026.2.1` may as well be the version of a program.
fn look_of_time(value: &str, rules: InferenceRules) -> Look {
    let year = value.split_once('.').map(|(year, _)| year);
    let is_like_version = year.is_some_and(|year| year.len() == 4 && year.parse::<u16>().is_ok());
    let written = match rules.is_time {
        true => rules.spelling.event_time(value),
        false => rules.spelling.time(value).filter(|_| !is_like_version),
    };
    match written {
        Some(written) if parse_date(&written).is_ok() => Look::Date,
        Some(written) if parse_timestamp(&written).is_ok() => Look::Timestamp,
        _ => Look::Text,
    }
}

/// `None` for what is no number, `Text` for what is rather an identifier.
fn look_of_number(value: &str) -> Option<Look> {
    let unsigned = value.strip_prefix('-').unwrap_or(value);
    let (mantissa, has_exponent) = match unsigned.split_once(['e', 'E']) {
        Some((mantissa, exponent)) => {
            exponent.parse::<i16>().ok()?;
            (mantissa, true)
        }
        None => (unsigned, false),
    };
    let (whole, fraction) = match mantissa.split_once('.') {
        Some((whole, fraction)) => (whole, Some(fraction)),
        None => (mantissa, None),
    };
    let digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    if !digits(whole)
        || !digits(fraction.unwrap_or("0"))
        || mantissa == "."
        || whole.is_empty() && fraction.is_none()
    {
        return None;
    }
    if whole.len() > 1 && whole.starts_with('0') {
        return Some(Look::Text);
    }
    Some(match fraction {
        // 12e4 is rather a code than a number.
        None if has_exponent => Look::Text,
        None if value == "-0" || value.parse::<i64>().is_err() => Look::Text,
        None => Look::Int {
            digits: whole.len() as u32,
        },
        Some(_) if has_exponent => Look::Float,
        Some(fraction) => Look::Decimal {
            digits: whole.len() as u32,
            scale: fraction.len() as u32,
        },
    })
}
