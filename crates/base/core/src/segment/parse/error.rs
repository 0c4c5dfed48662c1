//! Syntax errors in a segment's text, with their position and a hint.

use std::fmt;

use crate::{Message, ToMessage, diagnostic::Diagnostic, error::ErrorKind, segment::Position};

/// The maximum number of characters of the text that an error quotes.
const NEAR: usize = 24;

/// An error in a segment's text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ParseError {
    /// The position of the error.
    pub position: Position,
    /// What is wrong.
    pub problem: String,
    /// A short excerpt that starts at the position; empty at the end of the text.
    pub near: String,
    /// What to do, where that is not obvious.
    pub hint: Option<String>,
}

impl ToMessage for ParseError {
    fn to_message(&self) -> Message {
        Message::new(self, self.diagnostic())
    }
}

impl ParseError {
    pub(super) fn new(text: &str, offset: usize, problem: Problem) -> Self {
        let position = Position::of(text, offset);
        let rest = &text[position.offset..];
        let line = rest.split('\n').next().unwrap_or_default();
        Self {
            position,
            problem: problem.what,
            near: line.chars().take(NEAR).collect(),
            hint: problem.hint,
        }
    }

    /// The error as a code with parameters, which clients can translate.
    pub fn diagnostic(&self) -> Diagnostic {
        let diagnostic = Diagnostic {
            offset_bytes: Some(self.position.offset),
            ..Diagnostic::new("syntax_error")
        };
        diagnostic
            .with("line", self.position.line)
            .with("column", self.position.column)
            .with("near", &self.near)
            .with("problem", &self.problem)
            .with_optional("hint", self.hint.as_ref())
    }

    /// Always `Invalid`: the text is at fault.
    pub fn kind(&self) -> ErrorKind {
        ErrorKind::Invalid
    }
}

impl fmt::Display for ParseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.position, self.problem)?;
        if self.near.is_empty() {
            f.write_str(" (at the end)")?;
        } else {
            write!(f, " (at `{}`)", self.near)?;
        }
        match &self.hint {
            Some(hint) => write!(f, "; {hint}"),
            None => Ok(()),
        }
    }
}

impl std::error::Error for ParseError {}

/// A syntax error without a position yet.
#[derive(Debug)]
pub(in crate::segment) struct Problem {
    what: String,
    hint: Option<String>,
}

impl Problem {
    pub(in crate::segment) fn new(what: impl Into<String>) -> Self {
        Self {
            what: what.into(),
            hint: None,
        }
    }

    pub(in crate::segment) fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hint = Some(hint.into());
        self
    }

    /// Sets the hint unless there is one already.
    pub(super) fn or_hint(mut self, hint: &str) -> Self {
        self.hint.get_or_insert_with(|| hint.to_owned());
        self
    }

    pub(in crate::segment) fn at(self, offset: usize) -> Box<Placed> {
        Box::new(Placed {
            offset,
            problem: self,
        })
    }
}

/// A problem at a byte offset; boxed, so that results stay small on the stack.
#[derive(Debug)]
pub(in crate::segment) struct Placed {
    pub(super) offset: usize,
    pub(super) problem: Problem,
}

pub(in crate::segment) type Parsed<T> = Result<T, Box<Placed>>;
