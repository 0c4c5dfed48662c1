//! `GatherError`: the failure of a query's part on another node.

use datafusion::common::DataFusionError;
use tagma_core::ErrorKind;

/// Why rows did not come.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct GatherError {
    /// What the caller should do.
    pub kind: ErrorKind,
    /// What happened.
    pub message: String,
}

impl From<GatherError> for DataFusionError {
    fn from(error: GatherError) -> Self {
        Self::External(Box::new(error))
    }
}
