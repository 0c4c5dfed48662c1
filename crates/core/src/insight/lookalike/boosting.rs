//! Gradient boosting of decision stumps with logistic loss.
//!
//! Each stump tests one tag, so their sum is again one weight per group. Unlike naive Bayes, it
//! does not count the evidence of correlated tags twice.

use std::ops::Range;

use super::model::{FeatureGroups, Model, weight};
use crate::value::Value;

const ROUNDS_MAX: usize = 300;

/// The search for the number of rounds ends after this many without a lower validation loss.
const STALLED_ROUNDS_MAX: usize = 30;

const LEARNING_RATE: f64 = 0.2;

/// The L2 penalty on the two values of a stump.
const PENALTY: f64 = 10.0;

/// One example in this many is used for validation while the number of rounds is chosen.
const VALIDATION_STEP: usize = 4;

/// People to train on. The groups of all features are numbered consecutively.
#[derive(Debug)]
pub struct Sample {
    model: Model,
    /// The number of each feature's first group, and then the number of groups.
    starts: Vec<usize>,
    examples: Vec<Example>,
}

#[derive(Debug)]
struct Example {
    /// In ascending order.
    groups: Vec<u32>,
    /// 1 in the source audience, otherwise 0.
    label: f64,
}

/// Derivatives of the log-likelihood, summed over some examples.
#[derive(Debug, Clone, Copy, Default)]
struct Derivatives {
    gradient: f64,
    curvature: f64,
}

impl Derivatives {
    fn include(&mut self, other: Self) {
        self.gradient += other.gradient;
        self.curvature += other.curvature;
    }

    fn without(self, part: Self) -> Self {
        Self {
            gradient: self.gradient - part.gradient,
            curvature: self.curvature - part.curvature,
        }
    }

    /// The shrunk Newton step.
    fn step(self) -> f64 {
        LEARNING_RATE * self.gradient / (self.curvature + PENALTY)
    }

    fn gain(self) -> f64 {
        self.gradient * self.step()
    }
}

impl Sample {
    /// An empty sample for the groups of `model`, whose weights will be replaced.
    pub fn new(model: Model) -> Self {
        let mut starts = vec![0];
        for feature in &model.features {
            starts.push(starts[starts.len() - 1] + feature.weights.len());
        }
        Self {
            model,
            starts,
            examples: Vec::new(),
        }
    }

    /// Adds a person with one value per feature.
    pub fn push(&mut self, values: &[Value], is_source: bool) {
        let mut groups = Vec::with_capacity(values.len());
        for ((feature, start), value) in self.model.features.iter().zip(&self.starts).zip(values) {
            let own = feature.groups.of(value).into_iter();
            groups.extend(own.map(|group| (start + group) as u32));
        }
        groups.sort_unstable();
        let label = f64::from(is_source);
        self.examples.push(Example { groups, label });
    }

    /// Chooses the number of rounds by validation, and then trains on all examples.
    pub fn fit(mut self) -> Model {
        let (_, rounds) = self.boost(ROUNDS_MAX, true);
        let (log_odds, _) = self.boost(rounds, false);
        let features = self.model.features.iter_mut();
        for (slot, value) in features.flat_map(|one| &mut one.weights).zip(log_odds) {
            *slot = weight(value);
        }
        self.model
    }

    /// The log odds of each group, and the round with the lowest validation loss.
    fn boost(&self, rounds: usize, validates: bool) -> (Vec<f64>, usize) {
        let sources: f64 = self.examples.iter().map(|example| example.label).sum();
        let others = self.examples.len() as f64 - sources;
        let mut scores = vec![libm::log((sources + 1.0) / (others + 1.0)); self.examples.len()];
        let mut log_odds = vec![0.0; self.starts[self.starts.len() - 1]];
        let (mut best_loss, mut best_round) = (f64::INFINITY, 1);
        for round in 0..rounds {
            let mut sums = vec![Derivatives::default(); log_odds.len()];
            let (mut total, mut loss) = (Derivatives::default(), 0.0);
            for (number, (example, score)) in self.examples.iter().zip(&scores).enumerate() {
                let probability = 1.0 / (1.0 + libm::exp(-score));
                let own = Derivatives {
                    gradient: example.label - probability,
                    curvature: probability * (1.0 - probability),
                };
                if validates && number % VALIDATION_STEP == 0 {
                    loss -= libm::log1p(-own.gradient.abs());
                    continue;
                }
                total.include(own);
                for group in &example.groups {
                    sums[*group as usize].include(own);
                }
            }
            if loss < best_loss {
                (best_loss, best_round) = (loss, round.max(1));
            } else if validates && round > best_round + STALLED_ROUNDS_MAX {
                break;
            }
            let (groups, inside) = self.best_stump(&sums, total);
            let (inside, outside) = (inside.step(), total.without(inside).step());
            for (example, score) in self.examples.iter().zip(&mut scores) {
                *score += if example.is_in(&groups) {
                    inside
                } else {
                    outside
                };
            }
            for value in &mut log_odds[groups] {
                *value += inside - outside;
            }
        }
        (log_odds, best_round)
    }

    /// The value, or the lowest or highest ranges of a tag, that reduces the loss most.
    fn best_stump(&self, sums: &[Derivatives], total: Derivatives) -> (Range<usize>, Derivatives) {
        let (mut best_gain, mut best) = (0.0, (0..0, Derivatives::default()));
        let mut consider = |groups: Range<usize>| {
            let mut inside = Derivatives::default();
            for sum in &sums[groups.clone()] {
                inside.include(*sum);
            }
            let gain = inside.gain() + total.without(inside).gain();
            if gain > best_gain {
                (best_gain, best) = (gain, (groups, inside));
            }
        };
        for (feature, ends) in self.model.features.iter().zip(self.starts.windows(2)) {
            for group in ends[0]..ends[1] {
                if matches!(feature.groups, FeatureGroups::Values(_)) {
                    consider(group..group + 1);
                } else {
                    consider(group..ends[1]);
                    consider(ends[0]..group + 1);
                }
            }
        }
        best
    }
}

impl Example {
    fn is_in(&self, groups: &Range<usize>) -> bool {
        let before = |end: usize| self.groups.partition_point(|own| (*own as usize) < end);
        before(groups.start) < before(groups.end)
    }
}
