//! Why a run of a tag fails.

use std::time::Duration;

use datafusion::common::DataFusionError;
use tagma_core::schema::Name;
use tagma_core::{Diagnostic, ErrorKind, OneId};

use crate::errors::{exhaustion_cause, kind_of};
use crate::limits::spelled;
use crate::session::{planning_diagnostic, reworded};
use crate::tables::PeopleError;
use crate::{analyse, guard};

/// Why a run of a tag fails; nothing of it is to be kept.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The text is not allowed.
    #[error("the SQL of tag `{tag}` was rejected")]
    Refused {
        /// The tag.
        tag: Name,
        /// Why.
        #[source]
        source: guard::Error,
    },
    /// The query does not compute a tag.
    #[error("the SQL of tag `{tag}` is not a valid tag query")]
    Unfit {
        /// The tag.
        tag: Name,
        /// Why.
        #[source]
        source: analyse::Error,
    },
    /// The query cannot be planned: an unknown table or column, a wrong type.
    #[error("the SQL of tag `{tag}` cannot be planned: {reason}")]
    Plan {
        /// The tag.
        tag: Name,
        /// What the planner says.
        reason: String,
        /// What the caller should do.
        kind: ErrorKind,
    },
    /// The query fails while it runs.
    #[error("the SQL of tag `{tag}` failed")]
    Execute {
        /// The tag.
        tag: Name,
        /// What failed.
        #[source]
        source: DataFusionError,
    },
    /// The query would hold more than queries may.
    #[error(
        "the SQL of tag `{tag}` exceeded its memory or disk limit: read fewer rows or columns, or \
         increase --sql-memory and --sql-spill"
    )]
    TooBig {
        /// The tag.
        tag: Name,
        /// What was exhausted.
        #[source]
        source: DataFusionError,
    },
    /// People have more than one value.
    #[error("tag `{tag}` has two values for one person: {}", examples.join("; "))]
    TwoValues {
        /// The tag.
        tag: Name,
        /// At most three.
        examples: Vec<String>,
    },
    /// A value is not one of the tag's.
    #[error("tag `{tag}` has an invalid value for person {person}: {reason}")]
    Value {
        /// The tag.
        tag: Name,
        /// Whose value it is.
        person: OneId,
        /// What does not fit, and what to write.
        reason: String,
    },
    /// A row belongs to nobody, or to another shard.
    #[error("the SQL of tag `{tag}` returned oneid {oneid}, which is not a person in this shard")]
    Stranger {
        /// The tag.
        tag: Name,
        /// As in the row.
        oneid: String,
    },
    /// The people of the shard could not be read.
    #[error("the people of the shard could not be read")]
    People(#[from] PeopleError),
    /// The sink refused a value.
    #[error("a value of tag `{tag}` could not be stored")]
    Sink {
        /// The tag.
        tag: Name,
        /// What the sink said.
        #[source]
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// It took too long.
    #[error("the SQL of tag `{tag}` ran longer than {}", spelled(*limit))]
    TimedOut {
        /// The tag.
        tag: Name,
        /// How long it might run.
        limit: Duration,
    },
    /// The planning thread died.
    #[error("the query planner crashed on the SQL of tag `{tag}`")]
    Planner {
        /// The tag.
        tag: Name,
    },
}

impl Error {
    /// That of a query that was running.
    pub(super) fn running(tag: &Name, source: DataFusionError) -> Self {
        let tag = tag.clone();
        match kind_of(&source) {
            ErrorKind::Exhausted => Self::TooBig {
                tag,
                source: exhaustion_cause(&source),
            },
            _ => Self::Execute {
                tag,
                source: reworded(source),
            },
        }
    }

    /// That of a run whose time is over.
    pub fn late(tag: &Name, limit: Duration) -> Self {
        Self::TimedOut {
            tag: tag.clone(),
            limit,
        }
    }

    /// The message for translation, for the errors that checking a tag finds.
    pub fn diagnostic(&self) -> Diagnostic {
        match self {
            Self::Refused { source, .. } => source.diagnostic(),
            Self::Unfit { source, .. } => source.diagnostic(),
            Self::Plan { reason, .. } => planning_diagnostic(reason),
            Self::Execute { tag, source } => Diagnostic::new("tag_sql_failed")
                .with("tag", tag)
                .with("problem", source),
            Self::TooBig { .. } => Diagnostic::new("sql_too_large"),
            Self::TimedOut { .. } => Diagnostic::new("sql_timeout"),
            Self::TwoValues { tag, examples } => Diagnostic::new("tag_two_values")
                .with("tag", tag)
                .with("examples", examples.join("; ")),
            Self::Value {
                tag,
                person,
                reason,
            } => Diagnostic::new("tag_invalid_value")
                .with("tag", tag)
                .with("person", person)
                .with("problem", reason),
            _ => Diagnostic::default(),
        }
    }

    /// What the caller should do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Refused { source, .. } => source.kind(),
            Self::Unfit { source, .. } => source.kind(),
            Self::Plan { kind, .. } => *kind,
            Self::Execute { source, .. } => kind_of(source),
            Self::TooBig { .. } => ErrorKind::Exhausted,
            Self::TwoValues { .. } | Self::Value { .. } => ErrorKind::Invalid,
            Self::People(source) => source.kind(),
            Self::TimedOut { .. } => ErrorKind::Timeout,
            Self::Stranger { .. } | Self::Sink { .. } | Self::Planner { .. } => ErrorKind::Internal,
        }
    }
}
