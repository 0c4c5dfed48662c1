//! Positions in a segment's text.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A position in a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// The line, counted from 1. Lines end with `\n`.
    pub line: u32,
    /// The column, counted from 1 in Unicode scalar values.
    pub column: u32,
    /// The byte offset from the start of the text.
    pub offset: usize,
}

impl Position {
    /// The position at byte `offset`, clamped to the text and rounded down to a character boundary.
    pub fn of(text: &str, offset: usize) -> Self {
        let mut end = offset.min(text.len());
        while !text.is_char_boundary(end) {
            end -= 1;
        }
        let before = &text[..end];
        let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
        let count = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
        Self {
            line: count(before.matches('\n').count() + 1),
            column: count(before[line_start..].chars().count() + 1),
            offset: end,
        }
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}, column {}", self.line, self.column)
    }
}
