//! Errors of a re-resolution.

use tagma_core::ErrorKind;

use crate::{layer, map, resolve};

/// Why people could not be re-resolved. The map is unchanged.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The map could not be read, or rejected a change.
    #[error("the identity map could not be read")]
    Map(#[from] map::Error),
    /// A layer could not be built.
    #[error("an identity layer could not be built")]
    Layer(#[from] layer::Error),
    /// The rows could not be resolved.
    #[error("rows could not be re-resolved")]
    Resolve(#[from] resolve::Error),
}

impl Error {
    /// The kind of the underlying error.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Map(source) => source.kind(),
            Self::Layer(source) => source.kind(),
            Self::Resolve(source) => source.kind(),
        }
    }
}
