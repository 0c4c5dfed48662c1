//! Errors of segment evaluation.

use tagma_core::{
    ErrorKind,
    schema::{Name, TagKind},
    segment::scalar::EvalError,
};

use crate::section;

/// An error of compiling or evaluating a segment over one shard.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// A tag section cannot be read.
    #[error("a tag section cannot be read")]
    Section(#[from] section::Error),
    /// Evaluating a condition failed for a person, for example with an overflow.
    #[error("a condition cannot be evaluated")]
    Condition(#[from] EvalError),
    /// A tag's kind in the plan differs from that of its section.
    #[error("the plan reads tag {tag} as {expected}, but its section is {found}")]
    KindMismatch {
        /// The tag.
        tag: Name,
        /// Kind in the plan.
        expected: TagKind,
        /// Kind of the section.
        found: TagKind,
    },
    /// The plan has row subqueries whose results were not provided.
    #[error("the plan queries rows that were not read")]
    Rows,
    /// The plan has a selection or a list that the caller must first resolve to people.
    #[error("the plan contains a selection or list that has not been resolved to people")]
    Undecided,
    /// The plan reads more tags than there are sections given.
    #[error("the plan reads tag number {slot}, but only {given} sections were provided")]
    NoSuchSlot {
        /// The slot that has no section.
        slot: usize,
        /// The number of sections provided.
        given: usize,
    },
}

impl Error {
    /// The error's category, which tells the caller how to react.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Section(error) => error.kind(),
            Self::Condition(error) => error.kind(),
            Self::KindMismatch { .. } | Self::NoSuchSlot { .. } | Self::Rows | Self::Undecided => {
                ErrorKind::Internal
            }
        }
    }
}
