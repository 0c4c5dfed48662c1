//! What a scan has found in one shard, or in several.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tagma_core::{catalog::codec, schema::Name};

use super::input::DISTINCT_VALUES_MAX;
use crate::{
    Error, Result,
    features::{ColumnRef, CommonValues, VALUE_PEOPLE_MIN},
    lifetime::Customer,
    model::{Examples, FeatureMatrix},
};

/// A table has no history if, for the people with either label, more than one in so many of the
/// rows that it has today are missing at the cutoffs.
const LATE_ROWS_ONE_IN: u64 = 10;

/// A person at a cutoff.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Example {
    /// The position of the period, or in an experiment 1 for the treated and 0 for the others.
    pub group: usize,
    /// See [`Examples::new`].
    pub key: u64,
    /// The outcome.
    pub label: bool,
    /// One per feature; NaN is missing.
    pub values: Vec<f32>,
}

/// The values of a tag for the people of one shard.
#[derive(Debug, Clone, Default)]
pub struct Scores {
    /// Ascending.
    pub ordinals: Vec<u32>,
    /// The unscaled decimal of each.
    pub values: Vec<i64>,
}

/// Of the people with one label: the rows that a table has today, and those missing at cutoffs.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct Coverage {
    pub(super) today: u64,
    pub(super) late: u64,
}

/// The result of a [`super::Task`]. It does not depend on how people are divided into shards.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct ScanResult {
    /// The first and the last day of a history; `None` without rows.
    pub days: Option<(i32, i32)>,
    /// The number of people in that history.
    pub people: u64,
    /// The numbers of people in the false and in the true class, added over the periods.
    pub classes: [u64; 2],
    /// Per column, the number of people with each value. `None`: it has too many values.
    pub(super) values: Vec<(ColumnRef, Option<BTreeMap<String, u64>>)>,
    /// Per table whose rows replace each other, for the false and the true label.
    pub(super) coverage: Vec<(Name, [Coverage; 2])>,
    /// In any order.
    pub examples: Vec<Example>,
    /// In any order: each today and, if they were one then, at the earlier cutoff.
    pub customers: Vec<(Customer, Option<Customer>)>,
    /// Always false. A coordinator of 0.5.0 trains a simpler model if a result lacks this field.
    has_old_shard: bool,
    /// They stay on their shard.
    #[serde(skip)]
    pub scores: Scores,
}

impl ScanResult {
    /// The bytes that a shard returns.
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }

    /// Adds the encoded result of another shard for the same scan.
    ///
    /// # Errors
    /// [`Error::Input`] if the bytes are not a result.
    pub fn add_shard(&mut self, bytes: &[u8]) -> Result<()> {
        let other = codec::decode::<Self>(bytes, "scan result");
        let other = other.map_err(|_| Error::Input("the result of a shard cannot be decoded"))?;
        self.add_days(other.days);
        self.people += other.people;
        self.classes = [0, 1].map(|class| self.classes[class] + other.classes[class]);
        for (position, (column, values)) in other.values.into_iter().enumerate() {
            match self.values.get_mut(position) {
                Some((_, own)) => *own = own.take().zip(values).and_then(add_counts),
                None => self.values.push((column, values)),
            }
        }
        self.coverage.extend(other.coverage);
        self.examples.extend(other.examples);
        self.customers.extend(other.customers);
        Ok(())
    }

    pub(super) fn add_days(&mut self, days: Option<(i32, i32)>) {
        let all = self.days.into_iter().chain(days);
        self.days = all.reduce(|one, other| (one.0.min(other.0), one.1.max(other.1)));
    }

    /// The values that a survey has found for many people.
    pub fn common_values(&self) -> CommonValues {
        let columns = self.values.iter().map(|(column, counts)| {
            let counts = counts.iter().flatten();
            let mut common = Vec::from_iter(counts.filter(|one| *one.1 >= VALUE_PEOPLE_MIN));
            common.sort_by_key(|one| std::cmp::Reverse(*one.1));
            let values = common.into_iter().map(|one| one.0.clone());
            (column.clone(), values.collect())
        });
        columns.collect()
    }

    /// Whether a survey has found that a table lacks many earlier versions of its rows.
    pub fn lacks_history(&self, table: &Name) -> bool {
        let own = || self.coverage.iter().filter(|one| one.0 == *table);
        (0..2).any(|label| {
            let late: u64 = own().map(|one| one.1[label].late).sum();
            late * LATE_ROWS_ONE_IN > own().map(|one| one.1[label].today).sum::<u64>()
        })
    }

    /// The examples of one group, which have this number of features.
    ///
    /// # Errors
    /// [`Error::Input`] for another number.
    pub fn examples_of(&self, group: usize, features: usize) -> Result<Examples> {
        let own = Vec::from_iter(self.examples.iter().filter(|one| one.group == group));
        if own.iter().any(|one| one.values.len() != features) {
            return Err(Error::Input("the examples have different features"));
        }
        let column = |feature: usize| own.iter().map(|one| one.values[feature]).collect();
        let matrix = FeatureMatrix::new((0..features).map(column).collect())?;
        let (keys, labels) = own.iter().map(|one| (one.key, one.label)).unzip();
        Examples::new(keys, matrix, labels)
    }
}

type Counts = BTreeMap<String, u64>;

fn add_counts((mut own, other): (Counts, Counts)) -> Option<Counts> {
    for (value, people) in other {
        *own.entry(value).or_default() += people;
    }
    (own.len() <= DISTINCT_VALUES_MAX).then_some(own)
}
