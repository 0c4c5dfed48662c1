//! Why a value could not be computed.

use crate::{error::ErrorKind, number::NumberError, time::TimeError};

/// Evaluation errors. An overflow names the operation and its operand values.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EvalError {
    /// A numeric result cannot be represented exactly.
    #[error("`{operation}` cannot be computed exactly")]
    Number {
        /// The operation with its values.
        operation: String,
        /// The underlying error.
        #[source]
        source: NumberError,
    },
    /// A date or timestamp is out of range.
    #[error("`{operation}` cannot be computed")]
    Time {
        /// The operation with its values.
        operation: String,
        /// The underlying error.
        #[source]
        source: TimeError,
    },
    /// The plan is invalid: the binder would not produce it.
    #[error("the plan is malformed: unexpected {0}")]
    Malformed(&'static str),
}

impl EvalError {
    /// The error's category: invalid input for an overflow, internal for a malformed plan.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Number { .. } | Self::Time { .. } => ErrorKind::Invalid,
            Self::Malformed(_) => ErrorKind::Internal,
        }
    }
}
