//! Errors from decoding Raft's stored and transmitted bytes.

use tagma_core::{ErrorKind, catalog};

/// Result of decoding.
pub(crate) type Result<T> = std::result::Result<T, Error>;

/// Why bytes cannot be decoded.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The bytes are corrupt.
    #[error("corrupt data: {what}")]
    Damaged {
        /// The check that failed.
        what: String,
    },
    /// Written by a newer version.
    #[error("format version {found} is not supported: upgrade this node")]
    Format {
        /// The format byte found.
        found: u8,
    },
    /// The value inside the frame cannot be decoded.
    #[error("the value cannot be decoded")]
    Value(#[from] catalog::codec::Error),
}

impl Error {
    /// Creates an error for corrupt bytes.
    pub(crate) fn damaged(what: impl Into<String>) -> Self {
        Self::Damaged { what: what.into() }
    }

    /// Incompatible for a newer format, else Corrupt.
    pub(crate) fn kind(&self) -> ErrorKind {
        match self {
            Self::Damaged { .. } => ErrorKind::Corrupt,
            Self::Format { .. } => ErrorKind::Incompatible,
            Self::Value(error) => error.kind(),
        }
    }
}
