//! Why a model cannot be planned, trained or applied.

use tagma_core::{ErrorKind, schema::Name};

/// The result of this crate's functions.
pub type Result<T> = std::result::Result<T, Error>;

/// Why a model cannot be planned, trained or applied.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "each message describes its variant and fields")]
pub enum Error {
    #[error("the horizon must be 1 to {maximum} days")]
    Horizon { maximum: u32 },
    #[error("table `{table}` does not exist")]
    UnknownTable { table: Name },
    #[error("table `{table}` has no column `{column}`")]
    UnknownColumn { table: Name, column: Name },
    #[error(
        "column `{column}` of table `{table}` cannot be a feature: include neither columns of a \
         `reference` table nor the dates of events"
    )]
    UnusableColumn { table: Name, column: Name },
    #[error("column `{column}` of table `{table}` must be a number")]
    NotAnAmount { table: Name, column: Name },
    #[error(
        "table `{table}` does not record when things happened: use an `events` or `keyed` table \
         with a time column"
    )]
    UndatedTable { table: Name },
    #[error("table `{table}` has no event column: select its rows with a condition instead")]
    NoEventColumn { table: Name },
    #[error("the outcome cannot have a window of days: the horizon is its window")]
    OutcomeWindow,
    #[error("invalid condition on table `{table}`: {problem}")]
    Filter { table: Name, problem: String },
    #[error(
        "a horizon of {horizon} days needs {needed} days of history, but the event has only \
         {found}: shorten the horizon or load older rows"
    )]
    ShortHistory {
        horizon: u32,
        needed: u32,
        found: u32,
    },
    #[error(
        "the event last occurred {days} days ago, so a prediction would be outdated: load the \
         newer rows, or run as of an earlier date"
    )]
    StaleHistory { days: u32 },
    #[error(
        "training needs at least {minimum} examples with the outcome and as many without it, but \
         has {positive} and {negative}: change the horizon, or make more people eligible"
    )]
    FewTrainingExamples {
        minimum: usize,
        positive: usize,
        negative: usize,
    },
    #[error(
        "validation needs at least {minimum} people with the outcome in the latest period and as \
         many without it, but has {positive} and {negative}: change the horizon, or make more \
         people eligible"
    )]
    FewValidationExamples {
        minimum: usize,
        positive: usize,
        negative: usize,
    },
    #[error(
        "lifetime value needs at least {minimum} people who bought on more than one day, but there \
         are {found}: load more history"
    )]
    FewRepeatBuyers { minimum: u64, found: u64 },
    #[error(
        "expected spend needs at least {minimum} people with a positive amount after their first \
         purchase, but there are {found}: check the amount column"
    )]
    FewRepeatAmounts { minimum: u64, found: u64 },
    #[error("the model does not converge on these purchases: load more history")]
    NoConvergence,
    #[error(
        "the experiment is too small: each group needs at least {minimum} people who converted and \
         as many who did not, but the smallest count is {found}; use a larger audience or hold-out"
    )]
    SmallExperiment { minimum: usize, found: usize },
    #[error("the cost must be 0 or more, and the margin more than 0")]
    CostOrMargin,
    /// A fault of the caller, not of a user.
    #[error("inconsistent model input: {0}")]
    Input(&'static str),
    #[error("the stored model is corrupt")]
    CorruptModel,
}

impl Error {
    /// The class of the error.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::UnknownTable { .. } | Self::UnknownColumn { .. } => ErrorKind::NotFound,
            Self::Input(_) => ErrorKind::Internal,
            Self::CorruptModel => ErrorKind::Corrupt,
            _ => ErrorKind::Invalid,
        }
    }
}
