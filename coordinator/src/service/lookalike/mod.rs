//! Lookalike audiences: training on counts from the shards, and scoring there.
//!
//! The mathematics is in `tagma_core::insight::lookalike`.

mod features;
mod query;
mod report;
mod score_tag;
mod training;

pub(crate) use self::query::{LookalikeQuery, LookalikeService, LookalikeSource};
pub(crate) use self::report::{Report, WeightedValue};
pub(super) use self::score_tag::{check_score_tag, scoring_plan};
