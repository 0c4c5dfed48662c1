//! Booleans as users type them: `true`, `yes` and `on`, or their opposites, in any letter case.

use serde::{Deserialize, Deserializer, de::Error};
use serde_json::Value;

use super::yaml::boolean;

/// The meaning of a JSON value as a flag, if it has one.
pub fn flag_value(value: &Value) -> Option<bool> {
    value.as_bool().or_else(|| boolean(value.as_str()?))
}

/// Reads a flag, for `#[serde(deserialize_with)]`.
///
/// # Errors
/// The value is not a flag.
pub fn flag<'de, D: Deserializer<'de>>(deserializer: D) -> Result<bool, D::Error> {
    let value = Value::deserialize(deserializer)?;
    flag_value(&value).map_or_else(|| bool::deserialize(&value).map_err(Error::custom), Ok)
}
