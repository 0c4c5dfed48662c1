//! Why an operator's change is rejected.

use tagma_core::{Diagnostic, ErrorKind, Message, OneId, ToMessage};

use super::PEOPLE_PER_ERASURE;
use crate::key::IdentifierHash;
use crate::{layer, map};

/// The error of an identity operation.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The map could not be read.
    #[error("the identifier could not be looked up")]
    Map(#[from] map::Error),
    /// The layer could not be built.
    #[error("the identity layer for the change could not be built")]
    Layer(#[from] layer::Error),
    /// The OneID was never created, or is erased.
    #[error("person {0} does not exist")]
    UnknownPerson(OneId),
    /// The person was never merged into another one, or no longer is.
    #[error(
        "{0} is not merged into another person: `tagma identity explain` lists the merges. To \
         split accounts that were always one person, set `unique: true` on their identifier type \
         and run `tagma identity re-resolve`"
    )]
    NotMerged(OneId),
    /// A merge between the OneID and its current root has not landed.
    #[error("the merge of {loser} into {survivor} has not been applied yet: retry shortly")]
    Pending {
        /// The person whose rows have not moved yet.
        loser: OneId,
        /// The person to whom they will move.
        survivor: OneId,
    },
    /// The two are one person already.
    #[error("{0} and {1} are already the same person")]
    SamePerson(OneId, OneId),
    /// The two were separated.
    #[error("{0} and {1} were separated: remove the separation first")]
    Separated(OneId, OneId),
    /// There is no separation to lift.
    #[error("{0} and {1} are not separated")]
    NotSeparated(OneId, OneId),
    /// No person has this identifier.
    #[error("no person has this identifier")]
    UnknownIdentifier,
    /// The identifier is not in quarantine.
    #[error("identifier {0} is not in quarantine")]
    NotQuarantined(IdentifierHash),
    /// An erasure names too many people and identifiers.
    #[error("one erasure can name at most {PEOPLE_PER_ERASURE} people or identifiers, not {0}")]
    TooManyToErase(usize),
    /// A person is no longer the one that was previewed.
    #[error("person {0} was merged or split after the preview: nothing was erased, preview again")]
    PreviewOutdated(OneId),
    /// An identifier to block belongs to a person who is not being erased.
    #[error("an identifier to block belongs to person {0}: nothing was erased, preview again")]
    IdentifierInUse(OneId),
    /// One of the people to erase may be about to be split.
    #[error(
        "cannot erase people while an unmerge, an undo or a re-resolution could still split them: \
         try again when it has finished"
    )]
    SplitPending,
}

impl ToMessage for Error {
    fn to_message(&self) -> Message {
        let diagnostic = match self {
            Self::Map(_) | Self::Layer(_) => Diagnostic::default(),
            Self::UnknownPerson(_) | Self::UnknownIdentifier => Diagnostic::new("unknown_person"),
            Self::NotMerged(_) => Diagnostic::new("not_merged"),
            Self::Pending { .. } => Diagnostic::new("merge_pending"),
            Self::SamePerson(..) => Diagnostic::new("same_person"),
            Self::Separated(..) => Diagnostic::new("people_separated"),
            Self::NotSeparated(..) => Diagnostic::new("people_not_separated"),
            Self::NotQuarantined(_) => Diagnostic::new("not_quarantined"),
            Self::TooManyToErase(count) => Diagnostic::new("erasure_entry_too_large")
                .with("count", count)
                .with("limit", PEOPLE_PER_ERASURE),
            Self::PreviewOutdated(oneid) => {
                Diagnostic::new("erasure_preview_outdated").with("oneid", oneid)
            }
            Self::IdentifierInUse(oneid) => {
                Diagnostic::new("blocked_identifier_in_use").with("oneid", oneid)
            }
            Self::SplitPending => Diagnostic::new("erasure_waiting"),
        };
        Message::new(tagma_core::error::chain(self), diagnostic)
    }
}

impl Error {
    /// The kind of error. It is Unavailable for a pending merge or split: a later retry can
    /// succeed.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Map(source) => source.kind(),
            Self::Layer(source) => source.kind(),
            Self::UnknownPerson(_) | Self::UnknownIdentifier => ErrorKind::NotFound,
            Self::Pending { .. } | Self::SplitPending => ErrorKind::Unavailable,
            Self::TooManyToErase(_) => ErrorKind::Invalid,
            Self::NotMerged(_)
            | Self::SamePerson(..)
            | Self::Separated(..)
            | Self::NotSeparated(..)
            | Self::PreviewOutdated(_)
            | Self::IdentifierInUse(_)
            | Self::NotQuarantined(_) => ErrorKind::Conflict,
        }
    }
}
