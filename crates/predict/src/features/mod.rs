//! What a model learns from: periods, features from the rows before a cutoff, and labels.
//!
//! The cutoff of every query is the local midnight that starts the day of `now()`. The same SQL
//! therefore computes the features for training, as of a day in the past, and for scoring. Queries
//! about people group and join only by `oneid`, so each shard computes its part alone.
//!
//! 1. [`PredictionSpec::history_sql`] and [`Periods::choose`] give the cutoffs.
//! 2. [`PredictionSpec::value_queries`], at the latest training cutoff, find common categories.
//! 3. [`FeaturePlan::derive`] lists the features.
//! 4. [`FeaturePlan::counts_sql`], at the validation cutoff, gives the [`Sampling`].
//! 5. [`FeaturePlan::examples_sql`] runs at every cutoff, and [`FeaturePlan::scoring_sql`] today.

mod derivation;
mod measure;
mod periods;
mod plan;
mod reasons;
mod sampling;
mod spec;
mod sql;
#[cfg(test)]
mod tests;

pub(crate) use self::derivation::is_number;
pub use self::derivation::{CommonValues, ValueQuery};
pub use self::measure::Measure;
pub use self::periods::Periods;
pub use self::plan::{
    ColumnRef, Feature, FeaturePlan, Omission, RECENCY_FEATURE, RewoundTable, Source, SourceKind,
};
pub use self::reasons::Reason;
pub use self::sampling::Sampling;
pub use self::spec::PredictionSpec;
pub(crate) use self::spec::{TODAY, dated_table, row_conditions};
pub use self::sql::PERSON_KEYS_TABLE;
