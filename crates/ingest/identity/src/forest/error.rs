//! Why a change does not fit into a forest.

use tagma_core::{ErrorKind, LogIndex, OneId};

use crate::key::IdentifierHash;

/// A rejected change. The forest is unchanged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The loser is already merged: the change is based on an older state.
    #[error("{0} is already merged")]
    AlreadyMerged(OneId),
    /// The edge would create a cycle.
    #[error("merging {loser} into {survivor} would create a cycle")]
    Circle {
        /// The person who would be merged away.
        loser: OneId,
        /// The person who would remain.
        survivor: OneId,
    },
    /// The OneID has no merge to apply or to undo.
    #[error("{0} is not merged")]
    NotMerged(OneId),
    /// The merge has already been applied.
    #[error("the merge of {0} has already been applied")]
    AlreadyLanded(OneId),
    /// The two people are already separated, or are the same person.
    #[error("{loser} and {survivor} are already separated or are the same person")]
    AlreadySeparated {
        /// The loser named in the change.
        loser: OneId,
        /// The survivor named in the change.
        survivor: OneId,
    },
    /// There is no such separation to lift.
    #[error("{loser} and {survivor} are not separated")]
    NotSeparated {
        /// The loser named in the change.
        loser: OneId,
        /// The survivor named in the change.
        survivor: OneId,
    },
    /// An identifier to quarantine is already quarantined, or one to release is not.
    #[error("identifier {0} is already in the requested quarantine state")]
    Quarantine(IdentifierHash),
    /// Changes must be applied in log order.
    #[error("the change at index {index} is out of order: it follows a change at index {newest}")]
    OutOfOrder {
        /// Index of the change.
        index: LogIndex,
        /// Index of the edge's latest change.
        newest: LogIndex,
    },
    /// An erased OneID cannot take part in a merge.
    #[error("{0} was erased")]
    Erased(OneId),
    /// The encoded forest, or its state of sharing limits or erasures, is corrupt.
    #[error("the encoded merge forest is corrupt: {0}")]
    Damaged(&'static str),
}

impl Error {
    /// Corrupt for undecodable bytes; Conflict for a change that does not fit the current state.
    pub fn kind(self) -> ErrorKind {
        match self {
            Self::Damaged(_) => ErrorKind::Corrupt,
            _ => ErrorKind::Conflict,
        }
    }
}
