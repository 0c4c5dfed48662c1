//! Lookalike models: one integer weight per tag value, whose sum is a person's score.
//!
//! [`Trainer`] counts the source audience and the rest by tag value. Naive Bayes weights follow
//! from those counts, and `tagma-lookalike` fits boosted ones. Shards evaluate a [`Model`] and
//! return [`Scores`]. `docs/reference/lookalikes.md` defines the results.

mod model;
mod scores;
#[cfg(test)]
mod tests;
mod trainer;

pub use self::model::{FEATURES_MAX, Feature, FeatureGroups, Model, weight};
pub use self::scores::{CurvePoint, Histogram, ScoreSpec, Scores};
pub use self::trainer::{FeatureCounts, Omission, Trainer};
