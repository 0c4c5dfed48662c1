//! Errors of lookups in the map and of adding layers to it.

use tagma_core::{ErrorKind, LogIndex};

use crate::{file, forest, resolve};

/// A failed lookup or a rejected layer. The map is unchanged.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A map file could not be read.
    #[error("the identity checkpoint could not be read")]
    File(#[from] file::Error),
    /// A forest change in the layer is inconsistent with the map.
    #[error("a merge step in the layer is inconsistent with the identity map")]
    Forest(#[from] forest::Error),
    /// The layer's people do not continue the creation order.
    #[error("the people in the identity layer do not continue the creation order")]
    Order(#[source] Box<resolve::Error>),
    /// The map has not reached the index.
    #[error("the identity map is at index {at} and has not reached index {index} yet")]
    NotReached {
        /// The requested index.
        index: LogIndex,
        /// The map's index.
        at: LogIndex,
    },
    /// An index must exceed the map's index and fit in 40 bits.
    #[error("index {index} must be greater than the identity map's index {at} and fit in 40 bits")]
    OutOfOrder {
        /// The rejected index.
        index: LogIndex,
        /// The map's index.
        at: LogIndex,
    },
    /// A layer was pushed while others are staged, or committed while none is staged.
    #[error("the operation is not allowed while {staged} identity layers are staged")]
    Staged {
        /// Number of staged layers.
        staged: usize,
    },
    /// A checkpoint that cannot be the base of this map.
    #[error(
        "the checkpoint at index {checkpoint} cannot be the base of the identity map at index {at}"
    )]
    Checkpoint {
        /// Index of the checkpoint.
        checkpoint: LogIndex,
        /// The map's index.
        at: LogIndex,
    },
}

impl Error {
    /// The kind of error, which determines how the caller reacts.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::File(source) => source.kind(),
            Self::Forest(source) => source.kind(),
            Self::Order(source) => source.kind(),
            Self::NotReached { .. } => ErrorKind::Unavailable,
            Self::OutOfOrder { .. } | Self::Staged { .. } | Self::Checkpoint { .. } => {
                ErrorKind::Conflict
            }
        }
    }
}
