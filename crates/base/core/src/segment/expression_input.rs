//! A segment expression as a client sends it, before it is parsed or validated.

use super::{Expr, parse};
use crate::error::ServiceError;

/// A segment expression that has not been validated yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ExpressionInput {
    /// As text.
    Text(String),
    /// As a tree.
    Tree(Expr),
}

impl ExpressionInput {
    /// The normalized tree, within all limits.
    ///
    /// # Errors
    /// Kind `Invalid` if the expression is malformed or too large. For text, the error has the
    /// position.
    pub fn read(self) -> Result<Expr, ServiceError> {
        match self {
            Self::Text(text) => parse(&text).map_err(|error| {
                ServiceError::new(error.kind(), error.to_string())
                    .with_diagnostic(error.diagnostic())
            }),
            Self::Tree(tree) => tree.admitted().map_err(|error| {
                ServiceError::new(error.kind(), error.to_string())
                    .with_diagnostic(error.diagnostic())
            }),
        }
    }
}
