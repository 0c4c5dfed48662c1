//! The difference between the means of two groups, with its confidence interval.
//!
//! For a rate, the interval is Newcombe's hybrid score interval, built from the Wilson interval of
//! each rate. Unlike the normal approximation, it keeps its coverage for a small hold-out group and
//! for rates near zero.
//!
//! Revenue is counted in units of the *typical amount*, `Σy² / Σy`. It then has the variance of a
//! rate, and gets the same interval. A small group often lacks the rare large amounts, so it uses
//! the typical amount of both groups together unless its own is higher. Refunds are estimated
//! separately, and subtracted.
//!
//! A person whose group depends on several draws, as after a merge, is less likely to be held out,
//! and may convert at another rate. The baseline is therefore post-stratified by the number of
//! draws. Weights, and people who share a draw, reduce the effective size of a group.

use std::collections::BTreeMap;

use tagma_core::OneId;

/// The 97.5th percentile of the standard normal distribution.
pub(super) const Z_95: f64 = 1.959_963_984_540_054;

/// An estimate and its 95% confidence interval.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Estimate {
    /// The estimate.
    pub value: f64,
    /// Lower bound.
    pub low: f64,
    /// Upper bound.
    pub high: f64,
}

impl Estimate {
    /// The estimate of a positive multiple.
    #[must_use]
    pub fn times(self, factor: f64) -> Self {
        Self {
            value: self.value * factor,
            low: self.low * factor,
            high: self.high * factor,
        }
    }

    /// The difference from an independent estimate.
    pub(super) fn minus(self, other: Self) -> Self {
        let value = self.value - other.value;
        Self {
            value,
            low: value - (self.value - self.low).hypot(other.high - other.value),
            high: value + (self.high - self.value).hypot(other.value - other.low),
        }
    }

    /// The rate of `k` among `n` people, with its Wilson interval.
    pub(super) fn wilson(k: f64, n: f64, z: f64) -> Self {
        let (value, center) = (k / n, (k + z * z / 2.0) / (n + z * z));
        let radius = z * (k * (1.0 - value).max(0.0) + z * z / 4.0).sqrt() / (n + z * z);
        // Wilson's bound is too tight after a single success or failure. The Poisson bound,
        // `-ln(0.95) / n`, replaces it there (Brown, Cai and DasGupta, 2001).
        let poisson = |count: f64| (count > 0.0 && count < 1.5).then(|| 0.0513 * count / n);
        let low = center - radius;
        let high = center + radius;
        Self {
            value,
            low: poisson(k).map_or(low, |bound| low.min(bound)),
            high: poisson(n - k).map_or(high, |bound| high.max(1.0 - bound)),
        }
    }
}

/// What is measured for each person.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Metric {
    /// The sum of the goal's value.
    Revenue,
    /// Whether the person reached the goal.
    Conversion,
    /// Whether the person clicked a link.
    Clicks,
}

impl Metric {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }

    fn of(self, unit: &Unit) -> f64 {
        match self {
            Self::Revenue => unit.revenue,
            Self::Conversion => f64::from(u8::from(unit.converted)),
            Self::Clicks => f64::from(u8::from(unit.clicked)),
        }
    }
}

/// One person of a group.
#[derive(Debug, Clone, Copy)]
pub struct Unit {
    /// The number of draws that decided the group.
    pub draws: u32,
    /// Equal for people who share a draw.
    pub cluster: OneId,
    /// Whether the person reached the goal.
    pub converted: bool,
    /// Whether the person clicked.
    pub clicked: bool,
    /// The sum of the goal's value.
    pub revenue: f64,
}

/// The mean of the treated minus that of the held-out, with its 95% interval. `None` if either
/// group is empty, or if neither has any revenue.
pub fn added_per_person(treated: &[Unit], held_out: &[Unit], metric: Metric) -> Option<Estimate> {
    let baseline = Sample::new(held_out.to_vec());
    let difference = Sample::new(treated.to_vec()).minus(&baseline, metric, Z_95)?;
    Some(difference.estimate)
}

/// The people of one group.
#[derive(Debug, Clone, Default)]
pub(super) struct Sample {
    /// Sorted by cluster.
    units: Vec<Unit>,
    /// Whether each has one draw, which is shared with no other.
    is_independent: bool,
}

/// A group's mean minus that of a baseline.
pub(super) struct Difference {
    pub(super) estimate: Estimate,
    /// The baseline's weighted mean.
    pub(super) baseline: f64,
}

type PerUnit<'a> = &'a dyn Fn(&Unit) -> f64;

impl Sample {
    pub(super) fn new(mut units: Vec<Unit>) -> Self {
        units.sort_unstable_by_key(|unit| unit.cluster);
        let is_independent = units.iter().all(|unit| unit.draws == 1)
            && units.is_sorted_by(|a, b| a.cluster < b.cluster);
        Self {
            units,
            is_independent,
        }
    }

    /// The mean, or 0 without people.
    pub(super) fn mean(&self, metric: Metric) -> f64 {
        sum(&self.units, &|unit| metric.of(unit)) / self.units.len().max(1) as f64
    }

    /// The number of people whose value is not 0.
    pub(super) fn responders(&self, metric: Metric) -> usize {
        let values = self.units.iter().map(|unit| metric.of(unit));
        values.filter(|&value| value != 0.0).count()
    }

    /// Compares the group with a baseline, at `z` standard errors. `None` if either is empty, or
    /// if neither has any revenue to show how large amounts are.
    pub(super) fn minus(&self, baseline: &Self, metric: Metric, z: f64) -> Option<Difference> {
        if self.units.is_empty() || baseline.units.is_empty() {
            return None;
        }
        let is_plain = self.is_independent && baseline.is_independent;
        let weights = (!is_plain).then(|| stratum_weights(&self.units, &baseline.units));
        let weight = |unit: &Unit| weights.as_ref().map_or(1.0, |all| all[&unit.draws]);
        let means = |sign: f64| {
            let amount = |unit: &Unit| (sign * metric.of(unit)).max(0.0);
            let both = self.units.iter().chain(&baseline.units);
            let is_rate = metric != Metric::Revenue && sign > 0.0;
            let pooled = is_rate.then_some(1.0).or(typical_amount(both, &amount))?;
            let groups: [(&Self, PerUnit); 2] = [(self, &|_| 1.0), (baseline, &weight)];
            Some(groups.map(|(group, weight)| {
                let own = typical_amount(group.units.iter(), &amount);
                let typical = own.map_or(pooled, |own| own.max(pooled));
                let share = |unit: &Unit| amount(unit) / typical;
                let rate = if is_plain {
                    Estimate::wilson(sum(&group.units, &share), group.units.len() as f64, z)
                } else {
                    weighted_rate(&group.units, &share, weight, z)
                };
                rate.times(typical)
            }))
        };
        let [own, other] = match (means(1.0), means(-1.0)) {
            (Some(gains), Some(losses)) => [0, 1].map(|group| gains[group].minus(losses[group])),
            (gains, None) => gains?,
            (None, Some(losses)) => losses.map(|loss| Estimate {
                value: -loss.value,
                low: -loss.high,
                high: -loss.low,
            }),
        };
        Some(Difference {
            estimate: own.minus(other),
            baseline: other.value,
        })
    }
}

/// Starts from +0, which `Iterator::sum` does not.
fn sum(units: &[Unit], value: PerUnit) -> f64 {
    units.iter().fold(0.0, |sum, unit| sum + value(unit))
}

/// The mean of the amounts, weighted by themselves. `None`: all are 0.
fn typical_amount<'a>(units: impl Iterator<Item = &'a Unit>, amount: PerUnit) -> Option<f64> {
    let add = |(total, squares): (f64, f64), one: f64| (total + one, squares + one * one);
    let (total, squares) = units.map(amount).fold((0.0, 0.0), add);
    (total > 0.0).then(|| squares / total)
}

/// By number of draws: how many people of `group` one of `baseline` stands for. People without
/// such a counterpart go to the next lower number that has one, or else to the lowest.
fn stratum_weights(group: &[Unit], baseline: &[Unit]) -> BTreeMap<u32, f64> {
    let mut strata: BTreeMap<u32, (f64, f64)> = BTreeMap::new();
    for unit in baseline {
        strata.entry(unit.draws).or_default().1 += 1.0;
    }
    let lowest = strata.keys().next().copied().unwrap_or(0);
    for unit in group {
        if let Some((_, sizes)) = strata.range_mut(..=unit.draws.max(lowest)).next_back() {
            sizes.0 += 1.0;
        }
    }
    let weight = |(draws, (group, baseline)): (u32, (f64, f64))| (draws, group / baseline);
    strata.into_iter().map(weight).collect()
}

/// The weighted rate of people who are sorted by cluster. Its interval is that of the smaller
/// effective size: Kish's, or the one with the same variance as a jackknife over the clusters.
fn weighted_rate(units: &[Unit], share: PerUnit, weight: PerUnit, z: f64) -> Estimate {
    let weighted = |unit: &Unit| share(unit) * weight(unit);
    let total = sum(units, weight);
    let value = sum(units, &weighted) / total;
    let mut variance = 0.0;
    for cluster in units.chunk_by(|a, b| a.cluster == b.cluster) {
        let own = sum(cluster, weight);
        if own < total {
            variance += ((sum(cluster, &weighted) - value * own) / (total - own)).powi(2);
        }
    }
    let mut size = total * total / sum(units, &|unit| weight(unit).powi(2));
    if variance > 0.0 && value < 1.0 {
        size = size.min(value * (1.0 - value) / variance).max(f64::EPSILON);
    }
    Estimate::wilson(value * size, size, z)
}

#[cfg(test)]
pub(super) mod tests {
    use rand::{RngExt, SeedableRng, rngs::StdRng};
    use tagma_core::ShardId;

    use super::*;

    /// Independent people with these amounts. Those with an amount have converted.
    pub(in crate::report) fn sample(amounts: impl IntoIterator<Item = f64>) -> Sample {
        let unit = |(number, revenue): (u32, f64)| Unit {
            draws: 1,
            cluster: OneId::new(ShardId::new(1).unwrap(), number),
            converted: revenue != 0.0,
            clicked: false,
            revenue,
        };
        Sample::new((0..).zip(amounts).map(unit).collect())
    }

    /// People who buy at `rate`, for a log-normal amount with the mean `mean` and σ = 1.
    pub(in crate::report) fn buyers(
        random: &mut StdRng,
        people: u32,
        rate: f64,
        mean: f64,
    ) -> Vec<f64> {
        let amount = |_| {
            if !random.random_bool(rate) {
                return 0.0;
            }
            let radius = (-2.0 * (1.0 - random.random::<f64>()).ln()).sqrt();
            let normal = radius * (std::f64::consts::TAU * random.random::<f64>()).cos();
            mean * (normal - 0.5).exp()
        };
        (0..people).map(amount).collect()
    }

    fn revenue(group: &Sample, baseline: &Sample) -> Option<Estimate> {
        Some(group.minus(baseline, Metric::Revenue, Z_95)?.estimate)
    }

    #[test]
    fn equal_amounts_give_a_multiple_of_newcombes_interval() {
        for amount in [50.0, -50.0] {
            let of = |k: u32, n: u32| sample((0..n).map(|one| f64::from(one < k) * amount));
            let (more, fewer) = (of(56, 70), of(48, 80));
            let found = if amount > 0.0 {
                revenue(&more, &fewer)
            } else {
                revenue(&fewer, &more)
            };
            let Estimate { value, low, high } = found.unwrap();
            for (found, expected) in [(value, 10.0), (low, 2.62), (high, 16.695)] {
                assert!((found - expected).abs() < 0.01, "{found} for {expected}");
            }
        }
        assert_eq!(revenue(&sample([0.0]), &sample([0.0])), None);
        assert_eq!(revenue(&sample([5.0]), &sample([])), None);
    }

    #[test]
    fn a_baseline_without_revenue_is_not_taken_as_certain() {
        let group = sample((0..1_000).map(|one| f64::from(one < 20) * 100.0));
        let found = revenue(&group, &sample([0.0; 50])).unwrap();
        assert!(found.value == 2.0 && found.low < 0.0, "{found:?}");
    }

    #[test]
    fn one_order_in_a_small_holdout_shows_no_effect() {
        // Without an effect, the only buyer is held out in 7 of 62 cases.
        let held_out = sample((0..7).map(|one| f64::from(one == 0) * 239.0));
        for metric in [Metric::Conversion, Metric::Revenue] {
            let found = sample([0.0; 55]).minus(&held_out, metric, Z_95).unwrap();
            assert!(found.estimate.high > 0.0, "{:?}", found.estimate);
        }
    }

    #[test]
    fn skewed_amounts_are_covered_with_few_buyers_discounts_and_refunds() {
        // People, rate and mean amount of the treated and of the held-out; the rate of refunds.
        for (treated, held_out, refunds) in [
            ((1_800, 0.05, 100.0), (200, 0.03, 100.0), 0.0),
            ((1_000, 0.20, 70.0), (300, 0.10, 100.0), 0.0),
            ((600, 0.10, 150.0), (600, 0.10, 100.0), 0.0),
            ((1_000, 0.15, 100.0), (250, 0.10, 100.0), 0.03),
        ] {
            let (mut random, mut covered) = (StdRng::seed_from_u64(1), 0);
            let effect = treated.1 * treated.2 - held_out.1 * held_out.2;
            for _ in 0..400 {
                let [group, baseline] = [treated, held_out].map(|(people, rate, mean)| {
                    let paid = buyers(&mut random, people, rate, mean);
                    let refunded = buyers(&mut random, people, refunds, 100.0);
                    sample(paid.iter().zip(refunded).map(|(paid, back)| paid - back))
                });
                let found = revenue(&group, &baseline).unwrap();
                covered += u32::from((found.low..=found.high).contains(&effect));
            }
            assert!((370..=396).contains(&covered), "{treated:?}: {covered}");
        }
    }
}
