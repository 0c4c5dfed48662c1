//! Why a question is not answered.

use datafusion::common::DataFusionError;
use tagma_core::segment::nearest;
use tagma_core::{Diagnostic, ErrorKind};

use crate::errors::{exhaustion_cause, kind_of};
use crate::session::{
    BrokenOff, Late, Question, missing_table, planning_diagnostic, reason_of, reworded,
};
use crate::tables::PEOPLE;
use crate::{analyse, guard};

/// Why a question is not answered; rows that came before are no answer.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The text is not allowed.
    #[error("the SQL was rejected")]
    Refused(#[from] guard::Error),
    /// The plan mixes what must not be mixed, or computes no tag.
    #[error("the SQL is not supported")]
    Unfit(#[from] analyse::Error),
    /// It cannot be planned: an unknown table or column, a wrong type.
    #[error("the SQL cannot be planned: {reason}")]
    Plan {
        /// What the planner says.
        reason: String,
        /// What the caller should do.
        kind: ErrorKind,
    },
    /// It fails while it runs.
    #[error("the SQL failed")]
    Execute(#[source] DataFusionError),
    /// It would hold more than queries may.
    #[error(
        "the SQL exceeded its memory or disk limit: read fewer rows or columns, or increase \
         --sql-memory and --sql-spill"
    )]
    TooBig(#[source] DataFusionError),
    /// It took too long, or was evicted.
    #[error(transparent)]
    TimedOut(#[from] Late),
    /// A subquery in the place of a value has several.
    #[error("a scalar subquery returned more than one row: aggregate the rows or add LIMIT 1")]
    SeveralRows,
    /// Who asks plans the text in another way than who answers.
    #[error(
        "the shard runs a different version of Tagma: retry when all nodes run the same version"
    )]
    OtherVersion,
    /// A thread died.
    #[error("the SQL did not complete")]
    BrokenOff(#[from] BrokenOff),
}

impl Error {
    /// What the caller should do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Refused(source) => source.kind(),
            Self::Unfit(source) => source.kind(),
            Self::Plan { kind, .. } => *kind,
            Self::Execute(source) => kind_of(source),
            Self::TooBig(_) | Self::TimedOut(Late::Evicted) => ErrorKind::Exhausted,
            Self::TimedOut(_) => ErrorKind::Timeout,
            Self::SeveralRows => ErrorKind::Invalid,
            Self::OtherVersion => ErrorKind::Incompatible,
            Self::BrokenOff(_) => ErrorKind::Internal,
        }
    }

    /// The message for translation; without an ID for the rarer errors.
    pub fn diagnostic(&self) -> Diagnostic {
        match self {
            Self::Refused(source) => source.diagnostic(),
            Self::Unfit(source) => source.diagnostic(),
            Self::Plan { reason, .. } => planning_diagnostic(reason),
            Self::TooBig(_) | Self::TimedOut(Late::Evicted) => Diagnostic::new("sql_too_large"),
            Self::TimedOut(_) => Diagnostic::new("sql_timeout"),
            Self::SeveralRows => Diagnostic::new("sql_several_rows"),
            Self::Execute(_) | Self::OtherVersion | Self::BrokenOff(_) => Diagnostic::default(),
        }
    }

    /// That of planning.
    pub(super) fn planning(source: DataFusionError) -> Self {
        Self::Plan {
            reason: reason_of(&source),
            kind: kind_of(&source),
        }
    }

    /// Adds the most similar of the question's tables to an unknown one, worded as for a column.
    /// A tag's SQL gets none: it is planned over all tables, which its readers may not all see.
    pub(super) fn with_table_hint(mut self, question: &Question) -> Self {
        let tables = question.tables.iter().map(|table| table.name.as_str());
        if let Self::Plan { reason, .. } = &mut self
            && question.tag.is_none()
            && let Some(name) = missing_table(reason)
            && let Some(near) = nearest(name, tables.chain([PEOPLE]))
        {
            *reason = format!("{reason}. Did you mean '{near}'?");
        }
        self
    }

    /// That of running.
    pub(super) fn running(source: DataFusionError) -> Self {
        match kind_of(&source) {
            ErrorKind::Exhausted => Self::TooBig(exhaustion_cause(&source)),
            _ => Self::Execute(reworded(source)),
        }
    }
}
