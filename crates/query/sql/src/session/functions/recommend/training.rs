//! Trains a [`Model`]: for each item, a ridge regression with an intercept on all other features.
//!
//! One matrix inverse solves all regressions, as in EASE (Steck, 2019). The matrix is built from
//! integer counts in a fixed order, so the model does not depend on the order of rows.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};

use datafusion::common::Result;

use super::model::{FeatureWeights, InputWeights, Model};
use crate::limits::Stop;

const PEOPLE_MAX: usize = 100_000;
const ITEMS_MAX: usize = 1_000;
const TAG_VALUES_MAX: usize = 200;

/// Rarer items and tag values can be personal data, such as an engraving, and stay out of a model.
const FEATURE_PEOPLE_MIN: u32 = 5;

/// The longest value that can be a feature: that of a category.
const VALUE_BYTES_MAX: usize = tagma_core::limits::CATEGORY_BYTES_MAX;

/// The ridge penalty is the number of features, but at least this.
const PENALTY_MIN: usize = 100;

/// A reason needs this many people with both features, and this z-score of their correlation.
const REASON_PEOPLE_MIN: f64 = 5.0;
const REASON_Z_MIN: f64 = 3.0;

/// The buyers with the smallest hashes.
#[derive(Debug, Default)]
pub(super) struct Sample {
    /// Feature numbers by the person's hash.
    people: BTreeMap<u64, Vec<u32>>,
    /// The input and the value of each feature.
    features: Vec<(usize, String)>,
    /// By input: feature numbers by value.
    numbers: Vec<HashMap<String, u32>>,
    pub(super) bytes: usize,
}

/// Estimated memory per entry of a map, without its contents.
const ENTRY_BYTES: usize = 64;

impl Sample {
    /// Adds a person with distinct values of each input. Returns false if the sample has them.
    pub(super) fn add(&mut self, hash: u64, inputs: &[Vec<&str>]) -> bool {
        let is_last = self
            .people
            .keys()
            .next_back()
            .is_some_and(|last| hash > *last);
        if (is_last && self.people.len() == PEOPLE_MAX) || inputs.first().is_none_or(Vec::is_empty)
        {
            return true;
        }
        self.numbers.resize_with(inputs.len(), HashMap::new);
        let mut own = Vec::with_capacity(inputs.iter().map(Vec::len).sum());
        for (input, values) in inputs.iter().enumerate() {
            let values = values.iter().filter(|value| value.len() <= VALUE_BYTES_MAX);
            own.extend(values.map(|value| self.number(input, value)));
        }
        self.bytes += ENTRY_BYTES + size_of_val(&own[..]);
        let is_new = self.people.insert(hash, own).is_none();
        if self.people.len() > PEOPLE_MAX
            && let Some((_, dropped)) = self.people.pop_last()
        {
            self.bytes -= ENTRY_BYTES + size_of_val(&dropped[..]);
        }
        is_new
    }

    fn number(&mut self, input: usize, value: &str) -> u32 {
        if let Some(number) = self.numbers[input].get(value) {
            return *number;
        }
        let number = self.features.len() as u32;
        self.features.push((input, value.to_owned()));
        self.numbers[input].insert(value.to_owned(), number);
        self.bytes += 2 * (ENTRY_BYTES + value.len());
        number
    }

    /// The people as they were added.
    pub(super) fn people(&self) -> Vec<(u64, Vec<Vec<&str>>)> {
        let mut people = Vec::with_capacity(self.people.len());
        for (hash, own) in &self.people {
            let mut inputs = vec![Vec::new(); self.numbers.len()];
            for (input, value) in own.iter().map(|number| &self.features[*number as usize]) {
                inputs[*input].push(value.as_str());
            }
            people.push((*hash, inputs));
        }
        people
    }

    /// The numbers of the most common items, and those of the most common tag values.
    fn common_features(&self) -> (Vec<usize>, Vec<usize>) {
        let mut counts = vec![0_u32; self.features.len()];
        for number in self.people.values().flatten() {
            counts[*number as usize] += 1;
        }
        let mut all: Vec<usize> = (0..counts.len())
            .filter(|at| counts[*at] >= FEATURE_PEOPLE_MIN)
            .collect();
        all.sort_unstable_by_key(|at| (Reverse(counts[*at]), &self.features[*at]));
        let (mut items, mut values): (Vec<usize>, Vec<usize>) =
            all.into_iter().partition(|at| self.features[*at].0 == 0);
        items.truncate(ITEMS_MAX);
        values.truncate(TAG_VALUES_MAX);
        (items, values)
    }

    fn pair_counts(&self, chosen: &[usize], stop: &Stop) -> Result<PairCounts> {
        let mut positions = vec![None; self.features.len()];
        for (position, number) in chosen.iter().enumerate() {
            positions[*number] = Some(position);
        }
        let mut lower: Vec<Vec<u32>> = (1..=chosen.len()).map(|size| vec![0; size]).collect();
        for own in self.people.values() {
            stop.check()?;
            let mut own: Vec<usize> = own
                .iter()
                .filter_map(|at| positions[*at as usize])
                .collect();
            own.sort_unstable();
            for (at, first) in own.iter().enumerate() {
                let row = &mut lower[*first];
                own[..=at].iter().for_each(|second| row[*second] += 1);
            }
        }
        Ok(PairCounts {
            lower,
            people: self.people.len() as f64,
        })
    }

    pub(super) fn train(&self, stop: &Stop) -> Result<Model> {
        let (mut chosen, tag_values) = self.common_features();
        let items = chosen.len();
        chosen.extend(tag_values);
        let counts = self.pair_counts(&chosen, stop)?;
        let inverse = inverted(counts.penalized_scatter(), stop)?;
        let mut model = Model::default();
        model
            .inputs
            .resize_with(self.numbers.len(), InputWeights::default);
        for (position, number) in chosen.into_iter().enumerate() {
            let (input, value) = &self.features[number];
            let share = counts.both(position, position) / counts.people;
            let (input, mut weights) = (&mut model.inputs[*input], vec![0; items]);
            input.means.resize(items, 0);
            for item in (0..items).filter(|item| *item != position) {
                let weight = -inverse[position][item] / inverse[item][item];
                weights[item] = millionths(weight);
                input.means[item] += millionths(weight * share);
            }
            let related = (0..items)
                .filter(|item| counts.are_related(position, *item))
                .collect();
            input.features.insert(
                value.clone(),
                FeatureWeights {
                    position,
                    weights,
                    related,
                },
            );
            if position < items {
                model.items.push((value.clone(), millionths(share)));
            }
        }
        Ok(model)
    }
}

/// How many people have each pair of features.
struct PairCounts {
    /// The lower triangle, with the diagonal.
    lower: Vec<Vec<u32>>,
    people: f64,
}

impl PairCounts {
    fn both(&self, a: usize, b: usize) -> f64 {
        f64::from(self.lower[a.max(b)][a.min(b)])
    }

    /// The covariance times the number of people.
    fn scatter(&self, a: usize, b: usize) -> f64 {
        self.both(a, b) - self.both(a, a) * self.both(b, b) / self.people
    }

    fn penalized_scatter(&self) -> Vec<Vec<f64>> {
        let size = self.lower.len();
        let rows = (0..size).map(|a| {
            let mut row: Vec<f64> = (0..size).map(|b| self.scatter(a, b)).collect();
            row[a] += size.max(PENALTY_MIN) as f64;
            row
        });
        rows.collect()
    }

    fn are_related(&self, a: usize, b: usize) -> bool {
        let error = (self.scatter(a, a) * self.scatter(b, b) / self.people).sqrt();
        self.both(a, b) >= REASON_PEOPLE_MIN && self.scatter(a, b) > REASON_Z_MIN * error
    }
}

fn millionths(value: f64) -> i32 {
    (value * 1e6).round() as i32
}

/// Gauss-Jordan elimination in place. A positive definite matrix needs no pivoting.
fn inverted(mut rows: Vec<Vec<f64>>, stop: &Stop) -> Result<Vec<Vec<f64>>> {
    for at in 0..rows.len() {
        stop.check()?;
        let mut pivot_row = std::mem::take(&mut rows[at]);
        let pivot = std::mem::replace(&mut pivot_row[at], 1.0);
        pivot_row.iter_mut().for_each(|cell| *cell /= pivot);
        for row in rows.iter_mut().filter(|row| !row.is_empty()) {
            let factor = std::mem::take(&mut row[at]);
            for (cell, other) in row.iter_mut().zip(&pivot_row) {
                *cell -= factor * other;
            }
        }
        rows[at] = pivot_row;
    }
    Ok(rows)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn trained(hashes: impl Iterator<Item = u64>, items: fn(u64) -> &'static str) -> Model {
        let mut sample = Sample::default();
        for hash in hashes {
            assert!(sample.add(hash, &[items(hash).split(' ').collect()]));
        }
        sample
            .train(&Stop::after(Duration::MAX))
            .expect("no deadline")
    }

    #[test]
    fn a_weight_is_the_slope_of_a_ridge_regression() {
        // `all` is constant. Sxy = 100 - 200 · 100 / 400 = 50, and Sxx is 100 for a and 75 for b.
        let model = trained(0..400, |n| {
            ["a all b", "a all", "all", "all"][n as usize % 4]
        });
        let features = &model.inputs[0].features;
        assert_eq!(features["a"].weights, [0, 0, 250_000]);
        assert_eq!(features["b"].weights, [0, 285_714, 0]);
        assert_eq!(model.inputs[0].means, [0, 71_429, 125_000]);
        assert!(features["a"].related.contains(&2));
        assert!(features["all"].related.is_empty());
    }

    #[test]
    fn a_value_of_fewer_than_five_people_is_not_in_the_model() {
        let model = trained(0..9, |n| if n < 4 { "engraved" } else { "plain" });
        assert_eq!(Vec::from_iter(model.inputs[0].features.keys()), ["plain"]);
        assert_eq!(model.items.len(), 1);
    }

    #[test]
    fn the_sample_is_bounded_and_independent_of_the_order_of_rows() {
        const LIMIT: u64 = PEOPLE_MAX as u64;
        let items = |hash: u64| match hash {
            LIMIT.. => "dropped",
            _ => ["a b", "b", "c"][hash as usize % 3],
        };
        let model = trained(0..LIMIT + 500, items);
        assert_eq!(model, trained((0..LIMIT + 500).rev(), items));
        assert_eq!(model.items.len(), 3);
    }
}
