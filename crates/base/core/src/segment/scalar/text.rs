//! Operations on text.

use super::error::EvalError;
use crate::{segment::like::LikePattern, value::Value};

fn on_text(value: &Value, test: impl FnOnce(&str) -> bool) -> Result<Value, EvalError> {
    match value {
        Value::Text(text) => Ok(Value::Bool(test(text))),
        Value::Null => Ok(Value::Null),
        _ => Err(EvalError::Malformed("operand of a text operation")),
    }
}

pub(super) fn like(value: &Value, pattern: &str) -> Result<Value, EvalError> {
    on_text(value, |text| LikePattern::new(pattern).matches(text))
}

pub(super) fn prefix(value: &Value, start: &str) -> Result<Value, EvalError> {
    on_text(value, |text| text.starts_with(start))
}

pub(super) fn contains(value: &Value, part: &str) -> Result<Value, EvalError> {
    on_text(value, |text| text.contains(part))
}

/// Whether a set contains any of the strings, or all of them if `all` is set.
pub(super) fn has(value: &Value, texts: &[String], all: bool) -> Result<Value, EvalError> {
    let held = |own: &[String]| {
        let mut found = texts.iter().map(|text| own.binary_search(text).is_ok());
        match all {
            true => found.all(|found| found),
            false => found.any(|found| found),
        }
    };
    match value {
        Value::Set(own) => Ok(Value::Bool(held(own))),
        Value::Null => Ok(Value::Null),
        _ => Err(EvalError::Malformed("operand of has_any or has_all")),
    }
}

pub(super) fn lower(value: Value) -> Result<Value, EvalError> {
    match value {
        Value::Text(text) => Ok(Value::Text(text.to_lowercase())),
        Value::Null => Ok(Value::Null),
        _ => Err(EvalError::Malformed("operand of lower")),
    }
}
