//! A scoring model's weights for one tag, indexed by one shard's raw values, as each shard has its
//! own dictionary.

use tagma_core::{
    Value,
    insight::lookalike::{Feature, FeatureGroups},
};

use crate::section::{Error, TagSection};

pub(super) enum RawWeights<'a> {
    /// Indexed by dictionary code, or by 0 and 1 for a bool.
    Codes(Vec<i32>),
    /// The inclusive upper ends of the ranges, and the ranges' weights. The last range has no end.
    Ranges(&'a [i64], &'a [i32]),
}

impl<'a> RawWeights<'a> {
    pub(super) fn new(feature: &'a Feature, section: &TagSection) -> Result<Self, Error> {
        let values = match &feature.groups {
            FeatureGroups::Ranges(ends) => return Ok(Self::Ranges(ends, &feature.weights)),
            FeatureGroups::Values(values) => values,
        };
        let dictionary = section.dictionary()?;
        let mut by_code = vec![0; dictionary.len().max(2)];
        for (value, weight) in values.iter().zip(&feature.weights) {
            let code = match value {
                Value::Bool(truth) => Some(u32::from(*truth)),
                Value::Text(text) => dictionary.code(text),
                _ => None,
            };
            if let Some(slot) = code.and_then(|code| by_code.get_mut(code as usize)) {
                *slot = *weight;
            }
        }
        Ok(Self::Codes(by_code))
    }

    #[inline]
    pub(super) fn of(&self, raw: i64) -> i32 {
        let weight = match self {
            Self::Codes(weights) => weights.get(raw.cast_unsigned() as usize),
            Self::Ranges(ends, weights) => weights.get(ends.partition_point(|end| *end < raw)),
        };
        weight.copied().unwrap_or(0)
    }
}
