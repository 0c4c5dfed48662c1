//! Generated customers, and the weights of `docs/reference/lookalikes.md` computed from their plain
//! values.

use std::collections::{BTreeMap, BTreeSet};

/// A tag, and a value or the upper boundary of a range. The highest range has an empty boundary.
pub(super) type Feature = (String, String);

pub(super) struct Customer {
    pub(super) spend: i64,
    pub(super) visits: i64,
    pub(super) points: Option<i64>,
    pub(super) city: Option<String>,
    pub(super) app: bool,
    pub(super) hobbies: [String; 2],
}

impl Customer {
    /// All values depend a little on `spend`.
    pub(super) fn new(number: u64) -> Self {
        let mut state = number;
        let mut below = |end: i64| {
            for _ in 0..2 {
                state = ((state ^ (state >> 29)) + 1).wrapping_mul(0xd6e8_feb8_6659_fd93);
            }
            (state >> 33) as i64 % end
        };
        let spend = below(1_000);
        Self {
            spend,
            visits: below(6) + spend / 200,
            points: (below(4) > 0).then(|| below(9_000_000) + (spend - 900) * 4_000),
            city: (below(9) > 0).then(|| format!("c{}", below(30) + spend / 100)),
            app: below(1_500) < spend,
            hobbies: [below(7), below(2 + spend / 200)].map(|hobby| format!("h{hobby}")),
        }
    }

    pub(super) fn is_source(&self) -> bool {
        self.spend >= 800
    }

    fn numbers(&self) -> [(&'static str, Option<i64>); 2] {
        [("visits", Some(self.visits)), ("points", self.points)]
    }
}

pub(super) struct Reference {
    deciles: [Vec<i64>; 2],
    pub(super) weights: BTreeMap<Feature, i64>,
}

impl Reference {
    /// `held_out` has the numbers of the customers in the hold-out bucket.
    pub(super) fn train(customers: &[Customer], held_out: &BTreeSet<usize>) -> Self {
        let deciles = [0_usize, 1].map(|tag| {
            let rest = customers.iter().filter(|one| !one.is_source());
            let mut values: Vec<i64> = rest.filter_map(|one| one.numbers()[tag].1).collect();
            values.sort_unstable();
            Vec::from_iter(
                (1..10_usize).map(|tenth| values[(values.len() * tenth).div_ceil(10) - 1]),
            )
        });
        let mut model = Self {
            deciles,
            weights: BTreeMap::new(),
        };
        let mut counts: BTreeMap<Feature, [f64; 2]> = BTreeMap::new();
        let mut present: BTreeMap<String, [f64; 2]> = BTreeMap::new();
        for (number, customer) in customers.iter().enumerate() {
            let side = usize::from(!customer.is_source());
            let counted = f64::from(side == 1 || !held_out.contains(&number));
            let features = model.features(customer);
            for tag in BTreeSet::from_iter(features.iter().map(|(tag, _)| tag.clone())) {
                present.entry(tag).or_default()[side] += counted;
            }
            for feature in features {
                counts.entry(feature).or_default()[side] += counted;
            }
        }
        for (feature, own) in &counts {
            let values = counts.keys().filter(|(tag, _)| *tag == feature.0).count() as f64;
            let share = |side: usize| (own[side] + 1.0) / (present[&feature.0][side] + values);
            let weight = (65_536.0 * (share(0) / share(1)).ln()).round();
            model.weights.insert(feature.clone(), weight as i64);
        }
        model
    }

    fn features(&self, customer: &Customer) -> BTreeSet<Feature> {
        let mut found = vec![("app", customer.app.to_string())];
        found.extend(customer.city.clone().map(|city| ("city", city)));
        found.extend(customer.hobbies.clone().map(|hobby| ("hobbies", hobby)));
        for ((tag, value), deciles) in customer.numbers().into_iter().zip(&self.deciles) {
            let Some(value) = value else { continue };
            let end = deciles.iter().find(|end| value <= **end);
            found.push((tag, end.map_or(String::new(), i64::to_string)));
        }
        found
            .into_iter()
            .map(|(tag, value)| (tag.to_owned(), value))
            .collect()
    }

    pub(super) fn score(&self, customer: &Customer) -> i64 {
        self.features(customer)
            .iter()
            .map(|one| self.weights[one])
            .sum()
    }
}

/// The share of pairs in which the first score is higher, with ties counting half.
pub(super) fn auc(source: &[i64], rest: &[i64]) -> f64 {
    let wins = |own: &i64| {
        rest.iter()
            .map(|other| (own - other).signum() + 1)
            .sum::<i64>()
    };
    source.iter().map(wins).sum::<i64>() as f64 / (2 * source.len() * rest.len()) as f64
}
