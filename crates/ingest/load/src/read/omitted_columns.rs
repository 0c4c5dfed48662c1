//! Keeps the columns that a load or stream omits out of its dead letters. They may be
//! confidential, and no sensitivity protects them.

use tagma_cells::{Members, check_json};

/// The text of a dead letter whose row cannot be split into columns.
pub(crate) const NOT_STORED: &str = "(not stored, because the row may contain omitted columns)";

/// Deeper objects are kept whole or not at all.
const DEPTH_MAX: usize = 16;

/// A JSON object with only the paths of keys that have a column; [`NOT_STORED`] for other text.
pub(crate) fn only_columns(text: &str, has_column: &dyn Fn(&str) -> bool) -> String {
    if !text.trim_start().starts_with('{') || check_json(text).is_err() {
        return NOT_STORED.to_owned();
    }
    format!("{{{}}}", kept_members(text, "", 0, has_column))
}

fn kept_members(
    object: &str,
    prefix: &str,
    depth: usize,
    has_column: &dyn Fn(&str) -> bool,
) -> String {
    let mut kept = Vec::new();
    for (key, value) in Members::of(object) {
        let name: String = serde_json::from_str(key).unwrap_or_default();
        let path = format!("{prefix}{name}");
        let inner = if value.starts_with('{') && depth < DEPTH_MAX {
            kept_members(value, &format!("{path}."), depth + 1, has_column)
        } else {
            String::new()
        };
        if !inner.is_empty() {
            kept.push(format!("{key}:{{{inner}}}"));
        } else if has_column(&path) {
            kept.push(format!("{key}:{value}"));
        }
    }
    kept.join(",")
}
