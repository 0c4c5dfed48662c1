//! Reference insights: counts people one by one, and computes statistics by textbook formulas.
//!
//! From `tagma-core` it takes the type of a group, but no code that computes one.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{LogIndex, OneId, Value, insight::Group, schema::Name};

use super::World;

/// How the values of a tag are grouped.
#[derive(Debug, Clone, PartialEq)]
pub enum Groups {
    /// One group per value.
    Each,
    /// One group per value if there are at most 32 values, else ten quantile bins.
    FewOrTen,
    /// At most this many bins, each with about equally many people.
    Quantiles(usize),
    /// Bins `[a, b)` between these edges. The last bin includes its upper edge.
    Edges(Vec<Value>),
}

/// Three counts of one set: people with the value, people with any value of the tag, and all
/// people.
pub type Part = [u64; 3];

/// The statistics that compare how common one tag value is in a target set and in other people.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct Figures {
    /// Target group index.
    pub tgi: Option<f64>,
    /// The target group index with shares taken of all people, not only of those who have the tag.
    pub tgi_of_all: Option<f64>,
    /// The ratio of the target's share to the rest's, and the ends of its 95% confidence interval.
    pub ratio: Option<[f64; 3]>,
    /// The two-proportion test of target against rest: z and p.
    pub test: Option<[f64; 2]>,
}

impl World {
    /// Counts people by their value of a tag, or by each string of a set. NULLs are omitted.
    fn by_value(
        &self,
        tag: &Name,
        people: &BTreeSet<OneId>,
        index: LogIndex,
    ) -> BTreeMap<Value, u64> {
        let mut counts = BTreeMap::new();
        for person in people {
            let values = match self.value(tag, *person, index) {
                Value::Null => Vec::new(),
                Value::Set(texts) => texts.into_iter().map(Value::Text).collect(),
                value => vec![value],
            };
            for value in values {
                *counts.entry(value).or_default() += 1;
            }
        }
        counts
    }

    /// The groups of a tag's values, derived from the values that `people` have.
    pub fn groups(
        &self,
        tag: &Name,
        people: &BTreeSet<OneId>,
        index: LogIndex,
        by: &Groups,
    ) -> Vec<Group> {
        let values = self.by_value(tag, people, index);
        match by {
            Groups::Edges(edges) => bins(edges),
            Groups::Quantiles(count) => quantile_bins(&values, *count),
            Groups::FewOrTen if values.len() > 32 => quantile_bins(&values, 10),
            Groups::FewOrTen | Groups::Each => values.into_keys().map(Group::Value).collect(),
        }
    }

    /// The number of `people` whose value of `tag` is in `group`, or who have any value if it is
    /// `None`.
    pub fn people_in(
        &self,
        tag: &Name,
        people: &BTreeSet<OneId>,
        index: LogIndex,
        group: Option<&Group>,
    ) -> u64 {
        let Some(group) = group else {
            let has_value = |one: &&OneId| !self.value(tag, **one, index).is_null();
            return people.iter().filter(has_value).count() as u64;
        };
        let inside = |value: &Value| match group {
            Group::Value(only) => value == only,
            Group::Bin { low, high, closed } => {
                low <= value && (value < high || *closed && value == high)
            }
        };
        let counts = self.by_value(tag, people, index).into_iter();
        counts
            .filter(|(value, _)| inside(value))
            .map(|(_, count)| count)
            .sum()
    }
}

fn bins(edges: &[Value]) -> Vec<Group> {
    let pairs = edges.windows(2).enumerate();
    let bin = |(at, pair): (usize, &[Value])| Group::Bin {
        low: pair[0].clone(),
        high: pair[1].clone(),
        closed: at + 2 == edges.len(),
    };
    pairs.map(bin).collect()
}

/// Quantile bins, whose edges are the quantiles q = 0, 1/count … 1. A quantile is the smallest
/// value v with count(≤ v) ≥ max(1, ⌈q·n⌉).
fn quantile_bins(values: &BTreeMap<Value, u64>, count: usize) -> Vec<Group> {
    let all: u64 = values.values().sum();
    let quantile = |edge: usize| {
        let wanted = (edge as u64 * all).div_ceil(count as u64).max(1);
        let mut so_far = 0;
        let reached = values.iter().find(|(_, people)| {
            so_far += **people;
            so_far >= wanted
        });
        reached.map(|(value, _)| value.clone())
    };
    let mut edges: Vec<Value> = (0..=count).filter_map(quantile).collect();
    edges.dedup();
    match edges.len() {
        1 => edges.into_iter().map(Group::Value).collect(),
        _ => bins(&edges),
    }
}

/// Computes the statistics of one value from its counts.
pub fn figures(target: Part, baseline: Part, rest: Part) -> Figures {
    let index = |of: usize| {
        let defined = target[of] > 0 && baseline[of] > 0 && baseline[0] > 0;
        let share = |part: Part| part[0] as f64 / part[of] as f64;
        defined.then(|| 100.0 * share(target) / share(baseline))
    };
    let (tgi, tgi_of_all) = (index(1), index(2));
    let [a, n, r, m] = [target[0], target[1], rest[0], rest[1]].map(|count| count as f64);
    let mut figures = Figures {
        tgi,
        tgi_of_all,
        ..Figures::default()
    };
    if target[0] > 0 && rest[0] > 0 {
        let ratio = (a / n) / (r / m);
        let error = (1.0 / a - 1.0 / n + 1.0 / r - 1.0 / m).max(0.0).sqrt();
        let end = |sign: f64| (ratio.ln() + sign * 1.959_964 * error).exp();
        figures.ratio = Some([ratio, end(-1.0), end(1.0)]);
    }
    let pooled = (a + r) / (n + m);
    if n > 0.0 && m > 0.0 && pooled > 0.0 && pooled < 1.0 {
        let z = (a / n - r / m) / (pooled * (1.0 - pooled) * (1.0 / n + 1.0 / m)).sqrt();
        figures.test = Some([z, tails(z)]);
    }
    figures
}

/// The probability beyond ±z of the normal distribution: the complementary error function of z/√2.
fn tails(z: f64) -> f64 {
    let x = z.abs() / 2.0_f64.sqrt();
    let pi = std::f64::consts::PI;
    if x < 2.0 {
        let (mut term, mut sum) = (x, x);
        for n in 1..200 {
            let n = f64::from(n);
            term *= -x * x / n;
            sum += term / (2.0 * n + 1.0);
        }
        return 1.0 - 2.0 / pi.sqrt() * sum;
    }
    // Laplace's continued fraction, evaluated from the innermost term.
    let fraction = (1..400)
        .rev()
        .fold(x, |rest, n| x + f64::from(n) / 2.0 / rest);
    (-x * x).exp() / pi.sqrt() / fraction
}

/// The false discovery rate of each test, by definition: the minimum of `threshold · tests /
/// discoveries` over all p-values at or above its own, taken as thresholds.
pub fn discovery_rates(p: &[f64]) -> Vec<f64> {
    let rate = |own: &f64| {
        let thresholds = p.iter().filter(|threshold| *threshold >= own);
        let rates = thresholds.map(|threshold| {
            let found = p.iter().filter(|other| *other <= threshold).count();
            threshold * p.len() as f64 / found as f64
        });
        rates.fold(1.0, f64::min)
    };
    p.iter().map(rate).collect()
}
