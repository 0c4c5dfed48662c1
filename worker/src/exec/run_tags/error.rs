//! Why the tags of a shard cannot be computed.

use tagma_core::ErrorKind;
use tagma_core::limits::PACK_BYTES_MAX;
use tagma_core::schema::Name;
use tagma_core::time::TimeError;
use tagma_engine::section;
use tagma_sql::tag_run;

use crate::exec::snapshot::TableError;

/// Why tags cannot be computed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The worker does not know a time zone.
    #[error("the job uses an unknown time zone")]
    Zone(#[from] TimeError),
    /// A table cannot be read.
    #[error(transparent)]
    Table(#[from] TableError),
    /// A tag's SQL failed.
    #[error("tag `{tag}` cannot be computed")]
    Tag {
        /// The tag.
        tag: Name,
        /// What failed.
        #[source]
        source: Box<tag_run::Error>,
    },
    /// Values do not fit the tag.
    #[error("the values of tag `{tag}` are invalid")]
    Values {
        /// The tag.
        tag: Name,
        /// What does not fit.
        #[source]
        source: section::Error,
    },
    /// A rule's condition cannot be evaluated for some person.
    #[error("rule {rule} of tag `{tag}` cannot be evaluated")]
    Rule {
        /// The tag.
        tag: Name,
        /// The rule's number, starting at 1.
        rule: u16,
        /// The evaluation error.
        #[source]
        source: Box<tagma_engine::eval::Error>,
    },
    /// Tags of the run depend on each other in a cycle.
    #[error("tags have a circular dependency, {circle}: run one of them separately")]
    Circle {
        /// The tags.
        circle: String,
    },
    /// The executed SQL reads a tag that its outline did not list, or a table that the job lacks.
    #[error("tag `{tag}` reads tags that were not loaded")]
    NotLoaded {
        /// The tag.
        tag: Name,
    },
    /// The precomputed values of a global tag cannot be decoded.
    #[error("the precomputed values of global tag `{tag}` cannot be read")]
    Given {
        /// The tag.
        tag: Name,
        /// The decoding error.
        #[source]
        source: arrow::error::ArrowError,
    },
    /// The values of one tag are more than a pack may hold.
    #[error(
        "the values of tag `{tag}` exceed {PACK_BYTES_MAX} bytes in one shard: use a cluster with \
         more shards, so that each has fewer people"
    )]
    Full {
        /// The tag.
        tag: Name,
    },
    /// The pack cannot be stored.
    #[error("the pack cannot be stored")]
    Store(#[from] tagma_store::Error),
}

impl Error {
    /// The error of a tag's SQL, or of storing its values in a section.
    pub(in crate::exec) fn of_sql(tag: &Name, error: tag_run::Error) -> Self {
        let tag = tag.clone();
        if let tag_run::Error::Sink { source, .. } = &error
            && let Some(source) = source.downcast_ref::<section::Error>()
        {
            let source = source.clone();
            return Self::Values { tag, source };
        }
        let source = Box::new(error);
        Self::Tag { tag, source }
    }

    /// The error's category, which determines how the caller should react.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Zone(_) | Self::Circle { .. } => ErrorKind::Invalid,
            Self::Table(source) => source.kind(),
            Self::Tag { source, .. } => source.kind(),
            Self::Values { source, .. } => source.kind(),
            Self::Rule { source, .. } => source.kind(),
            Self::NotLoaded { .. } => ErrorKind::Internal,
            Self::Given { .. } => ErrorKind::Corrupt,
            Self::Full { .. } => ErrorKind::Exhausted,
            Self::Store(source) => source.kind(),
        }
    }
}
