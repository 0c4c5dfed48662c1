//! The gamma-gamma model: the mean value of a customer's future purchases.
//!
//! A purchase's value is Gamma(p, ν), and ν is Gamma(q, γ) among customers.

use libm::{lgamma, pow};
use serde::{Deserialize, Serialize};

use super::{
    forecast::Customer,
    optimizer::{minimize, sum_of_logs},
    purchases::REPEAT_BUYERS_MIN,
};
use crate::{Error, Result};

/// A measured weight replaces the fitted one if it is higher by this many standard errors.
const STANDARD_ERRORS: f64 = 3.0;

/// A weight of 1 would need an infinite `p`.
const WEIGHT_MAX: f64 = 0.999;

/// The parameters of a population of customers, all positive.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct SpendModel {
    /// The shape of one customer's values.
    pub p: f64,
    /// The shape of their rate among customers. It is more than 1, so that the mean exists.
    pub q: f64,
    /// The scale, in the unit of the amounts.
    pub gamma: f64,
    /// The expected value, before refunds, for a person whose amounts are unknown.
    pub population_mean: f64,
}

impl SpendModel {
    /// The maximum-likelihood parameters, from the customers whose repeat purchases have a positive
    /// value. They do not depend on the order of `customers`.
    ///
    /// # Errors
    /// [`Error::FewRepeatAmounts`], [`Error::NoConvergence`].
    pub fn fit(customers: &[Customer]) -> Result<Self> {
        let mut buyers = Vec::from_iter(customers.iter().filter_map(repeats_and_mean));
        let (minimum, found) = (REPEAT_BUYERS_MIN, buyers.len() as u64);
        if found < minimum {
            return Err(Error::FewRepeatAmounts { minimum, found });
        }
        buyers.sort_unstable_by(|a, b| a.0.total_cmp(&b.0).then(a.1.total_cmp(&b.1)));
        let people = buyers.len() as f64;
        let observed = buyers.iter().map(|(_, mean)| mean).sum::<f64>() / people;
        let parameters = |[p, excess, scale]: [f64; 3]| [p, 1.0 + excess, scale * observed];
        let best = minimize(&|point| -log_likelihood(parameters(point), &buyers) / people)?;
        let [p, q, gamma] = parameters(best);
        // Below 2, the variance is infinite and the model's mean can be far above any real value.
        let population_mean = if q > 2.0 {
            p * gamma / (q - 1.0)
        } else {
            observed
        };
        let fitted = Self {
            p,
            q,
            gamma,
            population_mean,
        };
        Ok(fitted.corrected(customers).unwrap_or(fitted))
    }

    /// The likelihood tells differences between customers from chance mainly by the skew of their
    /// means, so it misses levels that are spread evenly. The regression of the repeat purchases on
    /// the first one measures the weight of a purchase directly. If that is clearly higher, this
    /// returns the parameters with those moments. A lower one may only reflect introductory offers.
    fn corrected(&self, customers: &[Customer]) -> Option<Self> {
        let pair = |one: &Customer| Some((one.first_spend?, repeats_and_mean(one)?.1));
        let mut pairs = Vec::from_iter(customers.iter().filter_map(pair));
        pairs.sort_unstable_by(|a, b| a.0.total_cmp(&b.0).then(a.1.total_cmp(&b.1)));
        let people = pairs.len() as f64;
        let mean = |of: &dyn Fn(f64, f64) -> f64| {
            pairs.iter().map(|one| of(one.0, one.1)).sum::<f64>() / people
        };
        let first = mean(&|x, _| x);
        let later = mean(&|_, y| y);
        let variance = mean(&|x, _| (x - first) * (x - first));
        let covariance = mean(&|x, y| (x - first) * (y - later));
        let slope = covariance / variance;
        // White's standard error, because larger amounts vary more.
        let squares = mean(&|x, y| pow((x - first) * (y - later - slope * (x - first)), 2.0));
        let error = (squares / people).sqrt() / variance;
        let weight = (slope * first / later).min(WEIGHT_MAX);
        let lowest = weight * (1.0 - STANDARD_ERRORS * error / slope);
        let q = 2.0 + first * later / covariance;
        let p = (q - 1.0) * weight / (1.0 - weight);
        let varies = covariance > f64::EPSILON * first * later;
        (varies && lowest > self.p / (self.p + self.q - 1.0)).then_some(Self {
            p,
            q,
            gamma: later * (q - 1.0) / p,
            population_mean: later,
        })
    }

    /// The expected value of one purchase: a weighted mean of the person's and the population's,
    /// times the share of their spend that the person has kept.
    pub fn expected_value(&self, customer: &Customer) -> f64 {
        let known = count_and_mean(customer.valued_purchases(), customer.gross_spend());
        known.map_or(self.population_mean, |(count, mean)| {
            let own = self.p * count / (self.p * count + (self.q - 1.0));
            let kept = (customer.net_spend() / customer.gross_spend()).max(0.0);
            (own * mean + (1.0 - own) * self.population_mean) * kept
        })
    }
}

fn repeats_and_mean(customer: &Customer) -> Option<(f64, f64)> {
    count_and_mean(customer.history.repeats, customer.repeat_spend)
}

fn count_and_mean(purchases: u32, spend: f64) -> Option<(f64, f64)> {
    let count = f64::from(purchases);
    let mean = spend / count;
    (mean.is_finite() && mean > 0.0).then_some((count, mean))
}

/// Without the term that is the same for all parameters. `buyers` are sorted.
fn log_likelihood([p, q, gamma]: [f64; 3], buyers: &[(f64, f64)]) -> f64 {
    let mut total = 0.0;
    for group in buyers.chunk_by(|a, b| a.0 == b.0) {
        let shape = p * group[0].0;
        let shared = lgamma(shape + q) - lgamma(shape) - lgamma(q);
        let ratios = group.iter().map(|(repeats, mean)| repeats * mean / gamma);
        total += shared * group.len() as f64
            + shape * sum_of_logs(ratios.clone().map(|ratio| ratio / (1.0 + ratio)))
            - q * sum_of_logs(ratios.map(|ratio| 1.0 + ratio));
    }
    total
}
