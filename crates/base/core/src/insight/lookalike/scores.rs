//! The scores that shards return, and what follows from them: AUC, the size curve, the top people.

use std::{cmp::Reverse, collections::BTreeMap};

use serde::{Deserialize, Serialize};

use super::model::Model;
use crate::id::{OneId, PeopleList};

/// Consecutive points of the size curve differ by at least one part in this many.
const CURVE_GROWTH_DIVISOR: u64 = 10;

/// A request to score the people of a plan's sets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScoreSpec {
    /// The weights.
    pub model: Model,
    /// `(low, high)`: also return the first set's people who score at least `low`. Scores above
    /// `high` are reported as `high`, because the order of those people does not matter.
    pub select: Option<(i64, i64)>,
}

/// Numbers of people by score, which is rounded down to nine significant bits.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Histogram(pub BTreeMap<i64, u64>);

/// The scores of some shards.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scores {
    /// The distribution of scores in each of the plan's sets except the last.
    pub histograms: Vec<Histogram>,
    /// The selected people by score, in any order.
    pub selected: Vec<(i64, PeopleList)>,
}

/// Exactly `size` people have at least the score `score`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CurvePoint {
    /// The number of people.
    pub size: u64,
    /// Their minimum score.
    pub score: i64,
}

impl Scores {
    /// Adds the scores of other people.
    pub fn merge(&mut self, other: Self) {
        let sets = self.histograms.len().max(other.histograms.len());
        self.histograms.resize_with(sets, Histogram::default);
        for (own, other) in self.histograms.iter_mut().zip(other.histograms) {
            for (score, people) in other.0 {
                *own.0.entry(score).or_default() += people;
            }
        }
        self.selected.extend(other.selected);
    }

    /// The `size` selected people with the highest scores. Ties go to the smaller OneID.
    pub fn top(mut self, size: usize) -> Vec<OneId> {
        // Lists with equal scores cover disjoint ranges of OneIDs.
        self.selected
            .sort_by_key(|(score, people)| (Reverse(*score), people.as_slice().first().copied()));
        let people = self.selected.iter().flat_map(|(_, people)| people.iter());
        people.take(size).collect()
    }
}

impl Histogram {
    /// The number of people who score at least `score`, which is a rounded score.
    pub fn at_least(&self, score: i64) -> u64 {
        self.0.range(score..).map(|(_, people)| people).sum()
    }

    /// The number of people.
    pub fn total(&self) -> u64 {
        self.0.values().sum()
    }

    /// The probability that one of these people outscores one of `others`, with ties counting
    /// half. `None` if either side is empty.
    pub fn auc(&self, others: &Self) -> Option<f64> {
        let (mut lower, mut below, mut wins) = (others.0.iter().peekable(), 0_u64, 0.0);
        for (score, people) in &self.0 {
            while let Some((_, count)) = lower.next_if(|(other, _)| *other < score) {
                below += count;
            }
            let tied = others.0.get(score).copied().unwrap_or(0);
            wins += *people as f64 * (below as f64 + tied as f64 / 2.0);
        }
        let pairs = self.total() as f64 * others.total() as f64;
        (pairs > 0.0).then(|| wins / pairs)
    }

    /// Points in ascending order of size. The last one has all people.
    pub fn curve(&self) -> Vec<CurvePoint> {
        let (mut points, mut size, mut next, total) = (Vec::new(), 0_u64, 1, self.total());
        for (&score, people) in self.0.iter().rev() {
            size += people;
            if size >= next || size == total {
                points.push(CurvePoint { size, score });
                next = size + size.div_ceil(CURVE_GROWTH_DIVISOR);
            }
        }
        points
    }

    /// The [`ScoreSpec::select`] that finds the top `size` people.
    pub fn selection(&self, size: u64) -> (i64, i64) {
        let (mut high, mut passed) = (i64::MAX, 0_u64);
        for (score, people) in self.0.iter().rev() {
            passed += people;
            if passed >= size {
                return (*score, high);
            }
            high = *score;
        }
        (high, high)
    }
}
