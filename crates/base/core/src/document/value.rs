//! Parses tag values as they are written in documents.

use super::yaml::boolean;
use crate::{
    limits::{CATEGORY_BYTES_MAX, TEXT_BYTES_MAX},
    number::{Decimal, power_of_ten},
    schema::TagKind,
    time::{TimestampText, parse_date, parse_timestamp},
    value::Value,
};

/// Parses `text` as a value of `kind`, or as one element for a set. The error is a hint.
pub(super) fn value_of(kind: TagKind, text: &str) -> Result<Value, String> {
    match kind {
        TagKind::Bool => boolean(text)
            .map(Value::Bool)
            .ok_or_else(|| "expected true or false".to_owned()),
        TagKind::Category | TagKind::Set => short(text, CATEGORY_BYTES_MAX),
        TagKind::Text => short(text, TEXT_BYTES_MAX),
        TagKind::Int => {
            let number = text.parse::<i64>();
            let number = number.map_err(|_| "expected a 64-bit integer".to_owned())?;
            Ok(Value::Int(number.into()))
        }
        TagKind::Decimal { precision, scale } => {
            let number = text.parse::<Decimal>().ok();
            let exact = number.and_then(|number| number.rescale_exact(scale));
            let bound = power_of_ten(precision.into()).unwrap_or(i128::MAX);
            match exact.filter(|exact| exact.unscaled().abs() < bound) {
                Some(exact) => Ok(Value::Decimal {
                    unscaled: exact.unscaled(),
                    scale,
                }),
                None => Err(format!("expected a number that fits {kind}")),
            }
        }
        TagKind::Date => parse_date(text)
            .map(Value::Date)
            .map_err(|error| error.to_string()),
        TagKind::Timestamp => match parse_timestamp(text) {
            Ok(TimestampText::Instant(at)) => Ok(Value::Timestamp(at)),
            Ok(TimestampText::Local(_)) => {
                Err("include a UTC offset, as in 2026-01-31T08:00:00Z".to_owned())
            }
            Err(error) => Err(error.to_string()),
        },
    }
}

fn short(text: &str, limit: usize) -> Result<Value, String> {
    match text.len() <= limit {
        true => Ok(Value::Text(text.to_owned())),
        false => Err(format!(
            "the value has {} bytes, the limit is {limit}",
            text.len()
        )),
    }
}
