//! Why a text is refused.

use std::fmt;

use sqlparser::ast::{Spanned, Statement};
use sqlparser::parser::ParserError;
use sqlparser::tokenizer::{Location, Span};
use tagma_core::{Diagnostic, ErrorKind};

/// A place in the text; shown only where it is known.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Place {
    /// From 1; 0: unknown.
    pub line: u64,
    /// From 1; 0: unknown.
    pub column: u64,
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => Ok(()),
            line => write!(f, " at line {line}, column {}", self.column),
        }
    }
}

impl From<Location> for Place {
    fn from(location: Location) -> Self {
        Self {
            line: location.line,
            column: location.column,
        }
    }
}

impl From<Span> for Place {
    fn from(span: Span) -> Self {
        span.start.into()
    }
}

/// Why a text is refused. All are [`ErrorKind::Invalid`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// Too many bytes.
    #[error("the SQL has {bytes} bytes, the maximum is {max}")]
    TooLong {
        /// Its bytes.
        bytes: usize,
        /// The limit.
        max: usize,
    },
    /// Too many words and signs.
    #[error("the SQL has {count} tokens, the maximum is {max}")]
    TooMany {
        /// How many.
        count: usize,
        /// The limit.
        max: usize,
    },
    /// Nested too deeply.
    #[error("the SQL is nested deeper than {max} levels{place}: split it with WITH")]
    TooDeep {
        /// The limit.
        max: usize,
        /// Where the limit is reached.
        place: Place,
    },
    /// It would grow too much while it is planned.
    #[error(
        "the SQL would grow to more than {max} parts while it is planned: nest COALESCE, CASE, \
         structs and subqueries less deeply"
    )]
    TooLarge {
        /// The limit.
        max: usize,
    },
    /// Too many tables.
    #[error(
        "the SQL reads more than {max} tables{place}, counting a WITH query each time it is \
         referenced: reference it once, or define it as a tag"
    )]
    TooManyTables {
        /// The limit.
        max: usize,
        /// The query that does.
        place: Place,
    },
    /// Not SQL.
    #[error("the SQL cannot be parsed: {reason}")]
    Syntax {
        /// What the parser says, with its place.
        reason: String,
    },
    /// No statement, apart from comments and `;`.
    #[error("the SQL is empty: write a SELECT query")]
    Empty,
    /// Several statements.
    #[error("the SQL must contain exactly one query, not several separated by `;`")]
    NotOneQuery,
    /// A statement that is no query.
    #[error("only SELECT is allowed, not {what}")]
    NotAQuery {
        /// Its first word.
        what: String,
    },
    /// A form that is not allowed.
    #[error("{what} is not allowed{place}: {instead}")]
    Refused {
        /// The form.
        what: String,
        /// Where it stands.
        place: Place,
        /// What to do instead.
        instead: String,
    },
    /// The parameters or their values are wrong.
    #[error("invalid parameters: {reason}")]
    Parameters {
        /// What is wrong.
        reason: String,
    },
    /// A function that does not exist here.
    #[error("unknown function `{name}`{place}{hint}")]
    UnknownFunction {
        /// Its name.
        name: String,
        /// Where it stands.
        place: Place,
        /// The nearest name, or what to write instead.
        hint: String,
    },
}

impl Error {
    /// What the caller should do: change the text.
    pub fn kind(&self) -> ErrorKind {
        ErrorKind::Invalid
    }

    /// The message for translation; without an ID for the rarer errors.
    pub fn diagnostic(&self) -> Diagnostic {
        match self {
            Self::Syntax { reason } => Diagnostic::new("sql_syntax_error").with("problem", reason),
            Self::Empty => Diagnostic::new("sql_empty"),
            Self::NotOneQuery | Self::NotAQuery { .. } => Diagnostic::new("sql_not_one_select"),
            Self::UnknownFunction { name, hint, .. } => {
                let hint = hint.trim_start_matches([';', ':', ' ']);
                Diagnostic::new("sql_unknown_function")
                    .with("name", name)
                    .with("hint", hint)
            }
            _ => Diagnostic::default(),
        }
    }
}

pub(super) fn refused(what: impl Into<String>, at: impl Into<Place>, instead: &str) -> Error {
    Error::Refused {
        what: what.into(),
        place: at.into(),
        instead: instead.into(),
    }
}

pub(super) fn syntax(error: ParserError) -> Error {
    let reason = match error {
        ParserError::TokenizerError(text) | ParserError::ParserError(text) => text,
        ParserError::RecursionLimitExceeded => "it is nested too deeply".into(),
    };
    Error::Syntax { reason }
}

pub(super) fn not_a_query(statement: &Statement) -> Error {
    let text = statement.to_string();
    let what = text.split_whitespace().next().unwrap_or("this");
    Error::NotAQuery {
        what: what.to_uppercase(),
    }
}

pub(super) fn place_of(node: &impl Spanned) -> Place {
    node.span().into()
}
