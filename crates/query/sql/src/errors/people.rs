//! What a source of people may fail with.

use datafusion::common::DataFusionError;
use tagma_core::ErrorKind;
use tagma_core::error::chain;
use tagma_engine::{eval, section};

/// Why people or their tags could not be read.
#[derive(Debug, Clone, thiserror::Error)]
#[error("people could not be read: {reason}")]
pub struct PeopleError {
    /// What the caller should do.
    pub kind: ErrorKind,
    /// What happened, naming the object where one is damaged.
    pub reason: String,
}

impl PeopleError {
    /// What the caller should do.
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }
}

impl From<section::Error> for PeopleError {
    fn from(error: section::Error) -> Self {
        Self {
            kind: error.kind(),
            reason: error.to_string(),
        }
    }
}

impl From<eval::Error> for PeopleError {
    fn from(error: eval::Error) -> Self {
        match error {
            eval::Error::Section(error) => error.into(),
            error => Self {
                kind: error.kind(),
                reason: chain(&error),
            },
        }
    }
}

impl From<PeopleError> for DataFusionError {
    fn from(error: PeopleError) -> Self {
        Self::External(Box::new(error))
    }
}
