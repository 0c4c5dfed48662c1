//! Parses the names of tag kinds and column types.

use super::fields::Fields;
use crate::{
    schema::{ColumnType, TagKind},
    segment::nearest,
};

/// The maximum precision of a decimal tag: an Int64 holds any 18 digits.
const TAG_DIGITS: u8 = 18;
const COLUMN_DIGITS: u8 = 38;

const TAG_KINDS: [&str; 8] = [
    "bool",
    "category",
    "set",
    "int",
    "decimal(p,s)",
    "date",
    "timestamp",
    "text",
];
const COLUMN_TYPES: [&str; 7] = [
    "bool",
    "int",
    "float",
    "decimal(p,s)",
    "text",
    "date",
    "timestamp",
];

fn folded(text: &str) -> String {
    text.to_ascii_lowercase().replace(" (", "(")
}

impl Fields<'_> {
    /// Reads a tag's `kind`. A missing key is an error.
    pub(super) fn tag_kind(&mut self) -> Option<TagKind> {
        let (text, line) = self.required_text("kind")?;
        let text = folded(&text);
        match text.as_str() {
            "bool" => return Some(TagKind::Bool),
            "category" => return Some(TagKind::Category),
            "int" => return Some(TagKind::Int),
            "date" => return Some(TagKind::Date),
            "timestamp" => return Some(TagKind::Timestamp),
            "set" => return Some(TagKind::Set),
            "text" => return Some(TagKind::Text),
            _ => {}
        }
        if text.starts_with("decimal") {
            let (precision, scale) = self.decimal(&text, line, TAG_DIGITS)?;
            return Some(TagKind::Decimal { precision, scale });
        }
        self.unknown_type("kind", &text, line, &TAG_KINDS);
        None
    }

    /// Parses the name of a column type, or records an error.
    pub(super) fn column_type(&mut self, text: &str, line: u32) -> Option<ColumnType> {
        let folded = folded(text);
        let text = folded.as_str();
        Some(match text {
            "bool" => ColumnType::Bool,
            "int" => ColumnType::Int,
            "float" => ColumnType::Float,
            "text" => ColumnType::Text,
            "date" => ColumnType::Date,
            "timestamp" => ColumnType::Timestamp,
            _ if text.starts_with("decimal") => {
                let (precision, scale) = self.decimal(text, line, COLUMN_DIGITS)?;
                ColumnType::Decimal { precision, scale }
            }
            _ => {
                self.unknown_type("column type", text, line, &COLUMN_TYPES);
                return None;
            }
        })
    }

    fn unknown_type(&mut self, what: &str, text: &str, line: u32, known: &[&str]) {
        let hint = match nearest(text, known.iter().copied()) {
            Some(near) => format!("did you mean `{near}`?"),
            None => format!("expected one of {}", known.join(", ")),
        };
        self.fault(line, format!("unknown {what} `{text}`"), &hint);
    }

    /// Parses `decimal(p,s)` into a precision of at most `digits` and a scale, or records an error.
    fn decimal(&mut self, text: &str, line: u32, digits: u8) -> Option<(u8, u8)> {
        let inside = text
            .strip_prefix("decimal(")
            .and_then(|rest| rest.strip_suffix(')'));
        let parts = inside.and_then(|inside| inside.split_once(','));
        let numbers = parts.and_then(|(p, s)| {
            let precision: u8 = p.trim().parse().ok()?;
            let scale: u8 = s.trim().parse().ok()?;
            Some((precision, scale))
        });
        match numbers {
            Some((precision, scale)) if (1..=digits).contains(&precision) && scale <= precision => {
                Some((precision, scale))
            }
            _ => {
                let hint = format!(
                    "expected decimal(p,s) with precision p from 1 to {digits} and scale s from 0 \
                     to p"
                );
                self.fault(line, format!("invalid decimal type `{text}`"), &hint);
                None
            }
        }
    }
}
