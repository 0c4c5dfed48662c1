//! Errors of the [`LiveBitmap`](super::LiveBitmap).

use tagma_core::{ErrorKind, LogIndex};

/// An error in updating, reading or decoding the set of living people.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// A log entry is older than one that was already applied.
    #[error("entry {index} is out of order: entry {newest} was already applied")]
    OutOfOrder {
        /// The log index of the rejected entry.
        index: LogIndex,
        /// The newest log index that was applied.
        newest: LogIndex,
    },
    /// The index is below the floor, so its history has been dropped.
    #[error("index {index} is below the oldest readable index, {floor}")]
    Expired {
        /// The index asked for.
        index: LogIndex,
        /// The oldest index that can be read.
        floor: LogIndex,
    },
    /// The encoded bytes are corrupt.
    #[error("{object}: the set of live people is corrupt: {what}")]
    Corrupt {
        /// The name that the caller gave the bytes.
        object: String,
        /// What is wrong.
        what: &'static str,
    },
    /// The bytes are of another version of the format.
    #[error(
        "{object}: the set of live people has format version {found}, but this build supports \
         {supported}"
    )]
    Incompatible {
        /// The name that the caller gave the bytes.
        object: String,
        /// Version found.
        found: u16,
        /// Version that this build reads.
        supported: u16,
    },
}

impl Error {
    /// The error's category, which tells the caller how to react.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::OutOfOrder { .. } => ErrorKind::Internal,
            Self::Expired { .. } => ErrorKind::Expired,
            Self::Corrupt { .. } => ErrorKind::Corrupt,
            Self::Incompatible { .. } => ErrorKind::Incompatible,
        }
    }
}
