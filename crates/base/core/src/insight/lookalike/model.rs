//! The weights of a lookalike model, and the group that a tag value belongs to.

use serde::{Deserialize, Serialize};

use crate::{insight::raw, value::Value};

/// The maximum number of tags in a model, chosen so that a sum of one weight per tag fits an `i32`.
pub const FEATURES_MAX: usize = 1_000;

/// A weight is a natural logarithm of odds, multiplied by this.
const WEIGHT_SCALE: f64 = 65_536.0;

const LOG_ODDS_MAX: f64 = 32.0;

/// An additive model. A tag for which a person has no value adds 0.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Model {
    /// At most [`FEATURES_MAX`].
    pub features: Vec<Feature>,
}

/// The weights of one tag.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Feature {
    /// The tag's position among the plan's tags.
    pub slot: usize,
    /// How its values are grouped.
    pub groups: FeatureGroups,
    /// One weight per group of values.
    pub weights: Vec<i32>,
}

/// The groups of a tag's values.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum FeatureGroups {
    /// One group per value, in ascending order.
    Values(Vec<Value>),
    /// Ascending, inclusive upper boundaries as raw values. One more group has all higher values.
    Ranges(Vec<i64>),
}

impl FeatureGroups {
    /// The groups of a person's value: several for a set, and none for NULL.
    pub fn of(&self, value: &Value) -> Vec<usize> {
        match (self, value) {
            (Self::Values(known), Value::Set(texts)) => {
                let find = |text: &String| known.binary_search(&Value::Text(text.clone())).ok();
                texts.iter().filter_map(find).collect()
            }
            (Self::Values(known), _) => Vec::from_iter(known.binary_search(value).ok()),
            (Self::Ranges(ends), _) => {
                let group = |raw: i128| ends.partition_point(|end| i128::from(*end) < raw);
                Vec::from_iter(raw(value).map(group))
            }
        }
    }
}

/// The weight of a natural logarithm of odds.
pub fn weight(log_odds: f64) -> i32 {
    (log_odds.clamp(-LOG_ODDS_MAX, LOG_ODDS_MAX) * WEIGHT_SCALE).round() as i32
}
