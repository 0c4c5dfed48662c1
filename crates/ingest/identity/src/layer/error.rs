//! Errors in decoding or building a layer.

use tagma_core::{ErrorKind, OneId};

/// Why a layer is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The bytes are not an identity section.
    #[error("the identity section is corrupt: {0}")]
    Damaged(&'static str),
    /// The section was written in an unsupported format.
    #[error("unsupported identity section: version {version}, section kind {kind}")]
    Version {
        /// Version in the header.
        version: u16,
        /// The first unknown section kind; 0 if the version itself is unsupported.
        kind: u16,
    },
    /// A layer attaches or unbinds the same identifier twice.
    #[error("an identifier is attached to both {0} and another person")]
    Twice(OneId),
    /// More than 2³² − 1 identifiers, people or forest changes.
    #[error("an identity layer can contain at most 2^32 - 1 identifiers and people")]
    TooLarge,
}

impl Error {
    /// Corrupt or Incompatible for bad bytes, Internal for a duplicate, Exhausted for too many.
    pub fn kind(self) -> ErrorKind {
        match self {
            Self::Damaged(_) => ErrorKind::Corrupt,
            Self::Version { .. } => ErrorKind::Incompatible,
            Self::Twice(_) => ErrorKind::Internal,
            Self::TooLarge => ErrorKind::Exhausted,
        }
    }
}
