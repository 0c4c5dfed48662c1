//! Errors from executing a query on a worker.

use tagma_core::ErrorKind;
use tagma_core::catalog::codec;
use tagma_core::schema::Name;
use tagma_core::time::TimeError;
use tagma_engine::{alive, eval};
use tagma_sql::{BrokenOff, Late, global, person_rows};

use super::run_tags;
use super::snapshot::TableError;
use super::stored_rows;
use crate::tags;

/// Result of a computation.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// An error from executing a query.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The encoded plan has another version or is corrupt.
    #[error("the plan cannot be decoded")]
    Plan(#[from] codec::Error),
    /// The request is inconsistent.
    #[error("invalid request: {0}")]
    Request(&'static str),
    /// A lookup's results exceed `LOOKUP_BYTES_MAX`.
    #[error("the results exceed {0} MiB: request fewer people or tags at a time")]
    LookupTooLarge(usize),
    /// The index is below the oldest readable one.
    #[error("the set of people at the requested index cannot be read")]
    Alive(#[from] alive::Error),
    /// A tag version cannot be read.
    #[error("a tag version cannot be read")]
    Tag(#[source] Box<tags::Error>),
    /// The segment cannot be evaluated.
    #[error("the segment cannot be evaluated")]
    Eval(#[from] eval::Error),
    /// Stored rows cannot be read.
    #[error("stored rows cannot be read")]
    Rows(#[from] stored_rows::Error),
    /// Tags cannot be computed.
    #[error("the tags cannot be computed")]
    RunTags(#[from] run_tags::Error),
    /// A live tag cannot be computed from some person's rows.
    #[error(
        "live tag `{0}` cannot be computed from the current rows: `tagma tag run {0}` shows the \
         cause"
    )]
    Live(Name),
    /// A subquery over people's rows failed.
    #[error("the rows of people cannot be queried")]
    PersonRows(#[from] person_rows::Error),
    /// This shard's part of a global SQL query failed.
    #[error("the shard cannot execute the SQL")]
    Everybody(#[from] global::Error),
    /// The worker does not know a time zone.
    #[error("unknown time zone")]
    Zone(#[from] TimeError),
    /// A table cannot be read.
    #[error(transparent)]
    Table(#[from] TableError),
    /// The result cannot be encoded as Arrow.
    #[error("the result cannot be encoded")]
    Arrow(#[from] arrow::error::ArrowError),
    /// A tag's values do not have the tag's kind.
    #[error("the values of a tag cannot be encoded")]
    Values(#[from] tagma_sql::tables::PeopleError),
    /// A model does not fit the tables.
    #[error("the model cannot be applied")]
    Model(#[from] tagma_ml::Error),
    /// The computation panicked.
    #[error("the query did not complete")]
    BrokenOff(#[from] BrokenOff),
}

impl From<tags::Error> for Error {
    fn from(source: tags::Error) -> Self {
        Self::Tag(Box::new(source))
    }
}

impl From<Late> for Error {
    fn from(late: Late) -> Self {
        Self::Everybody(late.into())
    }
}

impl Error {
    /// Converts an error from a live tag for the client that read it. The cause is omitted if it
    /// could quote the OneID or the values of a person whom the client may not see.
    pub(super) fn of_live_tag(self, tag: Name) -> Self {
        use run_tags::Error::{Rule, Tag, Values};
        let can_quote = matches!(
            self,
            Self::RunTags(Tag { .. } | Values { .. } | Rule { .. }) | Self::PersonRows(_)
        );
        if can_quote && self.kind() == ErrorKind::Invalid {
            Self::Live(tag)
        } else {
            self
        }
    }

    /// The error's category, which determines how the caller should react.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Plan(source) => match source.kind() {
                ErrorKind::Corrupt => ErrorKind::Invalid,
                kind => kind,
            },
            Self::Request(_) | Self::LookupTooLarge(_) | Self::Live(_) => ErrorKind::Invalid,
            Self::Alive(source) => source.kind(),
            Self::Tag(source) => source.kind(),
            Self::Eval(source) => source.kind(),
            Self::Rows(source) => source.kind(),
            Self::RunTags(source) => source.kind(),
            Self::Values(source) => source.kind(),
            Self::PersonRows(source) => source.kind(),
            Self::Everybody(source) => source.kind(),
            Self::Table(source) => source.kind(),
            Self::Model(source) => source.kind(),
            Self::Zone(_) => ErrorKind::Invalid,
            Self::Arrow(_) | Self::BrokenOff(_) => ErrorKind::Internal,
        }
    }
}
