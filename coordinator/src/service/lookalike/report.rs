//! What a caller learns about a model: its quality, its features and single scores.

use std::{cmp::Reverse, collections::BTreeMap};

use tagma_core::{
    AsOf, LogIndex, OneId, Value,
    id::PeopleList,
    insight::{
        decile_value,
        lookalike::{CurvePoint, FeatureGroups, Omission, ScoreSpec},
    },
    schema::{LookalikeModel, Name},
    segment::Predicate,
};

use super::training::{TrainedModel, held_out};
use crate::{error::Result, service::CountedTag};

/// Naive Bayes has counted the held-out people of the rest, which inflates the AUC if the rest is
/// small. Up to this size, the AUC is that of a model without them.
const RETRAINED_REST_MAX: u64 = 1_000_000;

/// A trained and evaluated model.
pub(crate) struct Report {
    pub(crate) source: u64,
    pub(crate) held_out: u64,
    pub(crate) candidates: u64,
    pub(crate) includes_source: bool,
    pub(crate) auc: Option<f64>,
    pub(crate) tags: Vec<CountedTag>,
    pub(crate) features: Vec<WeightedValue>,
    /// With the share of the held-out source who reach each score.
    pub(crate) curve: Vec<(CurvePoint, Option<f64>)>,
    pub(crate) left_out: BTreeMap<Name, Omission>,
    /// A person, and the terms of that person's score.
    pub(crate) explanation: Option<(OneId, Vec<WeightedValue>)>,
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
}

/// A tag value or a range of values, with its weight.
pub(crate) struct WeightedValue {
    pub(crate) tag: Name,
    pub(crate) value: Option<Value>,
    pub(crate) above: Option<Value>,
    pub(crate) at_most: Option<Value>,
    pub(crate) weight: i32,
    pub(crate) source_share: f64,
    pub(crate) rest_share: f64,
}

impl WeightedValue {
    /// Its part of the information value. The weight alone would rank rare values first.
    fn strength(&self) -> f64 {
        (f64::from(self.weight) * (self.source_share - self.rest_share)).abs()
    }
}

impl TrainedModel {
    /// Scores all people, and reports the `limit` strongest features.
    pub(super) async fn report(&self, limit: usize) -> Result<Report> {
        let sets = vec![
            self.candidates(),
            held_out(self.source()),
            held_out(self.rest()),
        ];
        let scores = self.score(sets, self.score_spec(None)).await?.histograms;
        let (candidates, source) = (&scores[0], &scores[1]);
        let mut auc = source.auc(&scores[2]);
        if self.spec.method == LookalikeModel::NaiveBayes && self.rest_size <= RETRAINED_REST_MAX {
            let model = self.validation_model().await?;
            let spec = ScoreSpec {
                model,
                select: None,
            };
            let sets = vec![held_out(self.source()), held_out(self.rest())];
            let held = self.score(sets, spec).await?.histograms;
            auc = held[0].auc(&held[1]);
        }
        let held = source.total();
        let shows_recall = held > 0 && self.spec.min_group_size.is_none();
        let curve = candidates.curve().into_iter().map(|point| {
            let recall = shows_recall.then(|| source.at_least(point.score) as f64 / held as f64);
            (point, recall)
        });
        Ok(Report {
            source: self.source_size,
            held_out: held,
            candidates: candidates.total(),
            includes_source: self.spec.include_source,
            auc,
            tags: self.counts.iter().map(|one| self.tag(one.slot)).collect(),
            features: self.strongest(limit),
            curve: curve.collect(),
            left_out: self.left_out.clone(),
            explanation: None,
            index: self.point.index,
            as_of: self.point.as_of,
        })
    }

    /// The terms of one person's score.
    pub(super) async fn explain(&self, person: OneId) -> Result<Vec<WeightedValue>> {
        let mut terms: Vec<WeightedValue> = Vec::new();
        let mut add = |values: &[Value]| {
            for (number, (feature, value)) in self.model.features.iter().zip(values).enumerate() {
                let groups = feature.groups.of(value).into_iter();
                terms.extend(groups.filter_map(|group| self.described(number, group)));
            }
        };
        let people = Predicate::People(PeopleList::new([person]));
        self.read_values(people, &mut add).await?;
        terms.sort_by_key(|term| Reverse(term.weight.abs()));
        Ok(terms)
    }

    fn strongest(&self, limit: usize) -> Vec<WeightedValue> {
        let mut all: Vec<WeightedValue> = Vec::new();
        for (number, feature) in self.model.features.iter().enumerate() {
            let groups = 0..feature.weights.len();
            all.extend(groups.filter_map(|group| self.described(number, group)));
        }
        all.sort_by(|a, b| b.strength().total_cmp(&a.strength()));
        all.truncate(limit);
        all
    }

    /// `None` if the weight is 0, which also hides the shares of withheld groups.
    fn described(&self, feature: usize, group: usize) -> Option<WeightedValue> {
        let (counts, weight) = (
            &self.counts[feature],
            self.model.features[feature].weights[group],
        );
        let tag = &self.spec.bound.tags[counts.slot];
        let (value, above, at_most) = match &counts.groups {
            FeatureGroups::Values(values) => (values.get(group).cloned(), None, None),
            FeatureGroups::Ranges(ends) => {
                let end = |group: usize| ends.get(group).map(|raw| decile_value(tag.kind, *raw));
                (None, group.checked_sub(1).and_then(end), end(group))
            }
        };
        let (source, rest) = counts.people[group];
        (weight != 0).then(|| WeightedValue {
            tag: tag.name.clone(),
            value,
            above,
            at_most,
            weight,
            source_share: source as f64 / counts.present.0 as f64,
            rest_share: rest as f64 / counts.present.1 as f64,
        })
    }

    fn tag(&self, slot: usize) -> CountedTag {
        let (slot, point) = (self.spec.bound.tags[slot].clone(), &self.point);
        let definition = point.catalog.tag_at(slot.name.as_str(), point.index);
        let display = definition
            .map(|tag| tag.display.clone())
            .unwrap_or_default();
        CountedTag { slot, display }
    }
}
