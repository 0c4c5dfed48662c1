//! Errors of reading rows, and of evaluating conditions on them.

use arrow::error::ArrowError;
use datafusion::common::DataFusionError;
use tagma_core::ErrorKind;
use tagma_core::schema::Name;
use tagma_core::segment::scalar::EvalError;
use tagma_engine::eval;

use crate::errors::kind_of;
use crate::run;

/// Why a query about rows failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Rows cannot be read.
    #[error("rows cannot be read")]
    Read(#[from] DataFusionError),
    /// The plan asks about a table that was not given.
    #[error("table `{0}` was not provided")]
    NoTable(Name),
    /// The requested rows of a person exceed this many MiB.
    #[error("the rows exceed {0} MiB: request fewer at a time")]
    TooLarge(usize),
    /// Rows are not as the plan says.
    #[error("rows do not match the plan: {0}")]
    Shape(&'static str),
    /// A condition has no value for somebody.
    #[error("a row condition cannot be evaluated")]
    Evaluate(#[from] eval::Error),
    /// A step of a path has no value for a person.
    #[error("a path cannot be evaluated")]
    Path(#[source] EvalError),
    /// A condition or a number of an event analysis has no value for a row.
    #[error("a row cannot be evaluated")]
    Row(#[source] EvalError),
}

impl From<ArrowError> for Error {
    fn from(source: ArrowError) -> Self {
        Self::Read(source.into())
    }
}

impl From<run::Error> for Error {
    fn from(source: run::Error) -> Self {
        Self::Read(DataFusionError::External(Box::new(source)))
    }
}

impl Error {
    /// What the caller should do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Read(source) => kind_of(source),
            Self::NoTable(_) | Self::Shape(_) => ErrorKind::Internal,
            Self::TooLarge(_) => ErrorKind::Invalid,
            Self::Evaluate(source) => source.kind(),
            Self::Path(source) | Self::Row(source) => source.kind(),
        }
    }
}
