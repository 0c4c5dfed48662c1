//! Patterns of `sequence`: `(?1).*(?t<=86400)(?2)`.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{asked::CONDITIONS_MAX, rule::SECONDS_MAX};
use crate::segment::tree::CompareOp;

/// Maximum number of items in a pattern: the matcher uses one bit of a `u64` for each.
const PATTERN_ITEMS_MAX: usize = 64;

/// A pattern that is matched against one person's rows, in order of time and arrival.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SequencePattern {
    items: Vec<PatternItem>,
}

/// One item of a sequence pattern.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum PatternItem {
    /// `(?N)`: a row that satisfies condition N, counting from 1.
    Row(u8),
    /// `.`: any one row.
    Any,
    /// `.*`: any number of rows.
    Run,
    /// `(?t op s)`: any number of rows, where the seconds from the previous `(?N)` to the next
    /// `(?N)` must satisfy `op s`. The operator is never `<>`.
    After(CompareOp, i64),
}

/// A syntax error in a pattern, with its position.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{problem}")]
pub struct InvalidPattern {
    /// The byte offset in the pattern.
    pub offset: usize,
    /// What is wrong.
    pub problem: String,
}

const FORMS: &str = "(?1), ., .* or (?t<=60)";

impl SequencePattern {
    /// Reads a pattern.
    ///
    /// # Errors
    /// [`InvalidPattern`].
    pub fn parse(text: &str) -> Result<Self, InvalidPattern> {
        let mut items = Vec::new();
        let mut rest = text;
        while !rest.is_empty() {
            let offset = text.len() - rest.len();
            let wrong = |problem: String| InvalidPattern { offset, problem };
            if items.len() == PATTERN_ITEMS_MAX {
                let problem = format!("a pattern can have at most {PATTERN_ITEMS_MAX} items");
                return Err(wrong(problem));
            }
            let (item, behind) = item(rest).map_err(wrong)?;
            items.push(item);
            rest = behind;
        }
        let pattern = Self { items };
        match pattern.problem() {
            Some(problem) => Err(InvalidPattern {
                offset: 0,
                problem: problem.to_owned(),
            }),
            None => Ok(pattern),
        }
    }

    /// The items, in order.
    pub fn items(&self) -> &[PatternItem] {
        &self.items
    }

    fn problem(&self) -> Option<&'static str> {
        if self.items.is_empty() {
            return Some(
                "the pattern is empty: for example, (?1)(?2) matches one row followed by another",
            );
        }
        let is_row = |item: &PatternItem| matches!(item, PatternItem::Row(_));
        if !self.items.iter().any(is_row) {
            return Some("a pattern must refer to at least one condition, such as (?1)");
        }
        let is_time = |item: &PatternItem| matches!(item, PatternItem::After(..));
        let first_time = self.items.iter().position(is_time)?;
        let last_time = self.items.iter().rposition(is_time)?;
        let stands_between = self.items[..first_time].iter().any(is_row)
            && self.items[last_time..].iter().any(is_row);
        (!stands_between)
            .then_some("a time constraint must be between two conditions, as in (?1)(?t<=60)(?2)")
    }

    /// The highest condition number that the pattern uses; 0 if none.
    pub fn conditions(&self) -> usize {
        let named = self.items.iter().map(|item| match item {
            PatternItem::Row(number) => usize::from(*number),
            _ => 0,
        });
        named.max().unwrap_or(0)
    }
}

/// The item at the start of a text, and what follows it.
fn item(text: &str) -> Result<(PatternItem, &str), String> {
    if let Some(rest) = text.strip_prefix(".*") {
        return Ok((PatternItem::Run, rest));
    }
    if let Some(rest) = text.strip_prefix('.') {
        return Ok((PatternItem::Any, rest));
    }
    let shown: String = text.chars().take(12).collect();
    let unknown = || format!("`{shown}` is not a valid pattern item: expected {FORMS}");
    let inside = text.strip_prefix("(?").ok_or_else(unknown)?;
    let (inside, rest) = inside.split_once(')').ok_or_else(unknown)?;
    let Some(time) = inside.strip_prefix('t') else {
        let number = inside.parse::<u8>().ok().filter(|_| is_digits(inside));
        let number = number.filter(|number| (1..=CONDITIONS_MAX as u8).contains(number));
        let number = number.ok_or_else(unknown)?;
        return Ok((PatternItem::Row(number), rest));
    };
    let operators = [
        ("<=", CompareOp::LtEq),
        (">=", CompareOp::GtEq),
        ("==", CompareOp::Eq),
        ("<", CompareOp::Lt),
        (">", CompareOp::Gt),
    ];
    let found = operators
        .iter()
        .find_map(|(sign, op)| Some((*op, time.strip_prefix(sign)?)));
    let (op, seconds) = found.ok_or_else(unknown)?;
    let number = seconds.parse::<i64>().ok().filter(|_| is_digits(seconds));
    match number.filter(|seconds| *seconds <= SECONDS_MAX) {
        Some(seconds) => Ok((PatternItem::After(op, seconds), rest)),
        None => Err(format!("`{seconds}` is not a valid number of seconds")),
    }
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

impl fmt::Display for SequencePattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for item in &self.items {
            match item {
                PatternItem::Row(number) => write!(f, "(?{number})")?,
                PatternItem::Any => f.write_str(".")?,
                PatternItem::Run => f.write_str(".*")?,
                PatternItem::After(op, seconds) => {
                    let sign = match op {
                        CompareOp::LtEq => "<=",
                        CompareOp::Lt => "<",
                        CompareOp::GtEq => ">=",
                        CompareOp::Gt => ">",
                        CompareOp::Eq | CompareOp::NotEq => "==",
                    };
                    write!(f, "(?t{sign}{seconds})")?;
                }
            }
        }
        Ok(())
    }
}
