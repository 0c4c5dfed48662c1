//! BG/NBD and its modified form: how often customers buy, and whether they have left.
//!
//! A customer buys at a rate that is Gamma(r, α) among customers, and leaves after a purchase with
//! a probability that is Beta(a, b).

use std::{collections::BTreeSet, iter::repeat_n};

use libm::{exp, lgamma, log, log1p};
use serde::{Deserialize, Serialize};

use super::optimizer::{minimize, sum_of_logs};
use crate::{Error, Result, boosting::sigmoid};

/// The minimum number of people with a repeat purchase.
pub(super) const REPEAT_BUYERS_MIN: u64 = 100;

/// The search starts with this α, in days.
const ALPHA_START: f64 = 30.0;

/// The series of expected purchases ends at terms that are this small beside their sum.
const SERIES_TOLERANCE: f64 = 1e-15;

/// The terms of that series are divided by this before they can overflow.
const SERIES_RESCALE: f64 = 1e100;

/// When a customer can leave.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Dropout {
    /// BG/NBD. A person with one purchase counts as active forever.
    AfterRepeatPurchases,
    /// Modified BG/NBD. Use it for the probability of being active.
    AfterAnyPurchase,
}

/// A person's purchases, in days since the first one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PurchaseHistory {
    /// The number of later days with a purchase: `x` in the literature.
    pub repeats: u32,
    /// The day of the last purchase: `t_x`.
    pub last_day: u32,
    /// The last day that was observed: `T`.
    pub age_days: u32,
}

/// The parameters of a population of customers, all positive.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct PurchaseModel {
    /// The form of the model.
    pub dropout: Dropout,
    /// The shape of the purchase rate.
    pub r: f64,
    /// Its rate parameter, in days. `r / alpha` is the mean number of purchases per day.
    pub alpha: f64,
    /// `a / (a + b)` is the mean probability of leaving after a purchase.
    pub a: f64,
    /// See `a`.
    pub b: f64,
}

/// Histories in a form in which the likelihood computes each logarithm only once.
struct HistoryCounts {
    /// Every `last_day` and `age_days`, ascending.
    days: Vec<u32>,
    /// The distinct histories, ascending.
    counts: Vec<HistoryCount>,
}

struct HistoryCount {
    repeats: u32,
    /// The position of `last_day` in [`HistoryCounts::days`].
    last: usize,
    /// The position of `age_days` there.
    age: usize,
    people: usize,
}

impl PurchaseHistory {
    pub(super) fn check(self) -> Result<()> {
        let is_ordered = self.repeats <= self.last_day && self.last_day <= self.age_days;
        if is_ordered && (self.repeats > 0 || self.last_day == 0) {
            Ok(())
        } else {
            Err(Error::Input(
                "the days of a purchase history are impossible",
            ))
        }
    }
}

impl PurchaseModel {
    /// The maximum-likelihood parameters. They do not depend on the order of `histories`.
    ///
    /// # Errors
    /// [`Error::FewRepeatBuyers`], [`Error::NoConvergence`], [`Error::Input`].
    pub fn fit(histories: &[PurchaseHistory], dropout: Dropout) -> Result<Self> {
        histories.iter().try_for_each(|history| history.check())?;
        let found = histories.iter().filter(|one| one.repeats > 0).count() as u64;
        if found < REPEAT_BUYERS_MIN {
            let minimum = REPEAT_BUYERS_MIN;
            return Err(Error::FewRepeatBuyers { minimum, found });
        }
        let model = |[r, scale, a, b]: [f64; 4]| Self {
            dropout,
            r,
            alpha: scale * ALPHA_START,
            a,
            b,
        };
        let counts = count_equal(histories);
        let people = histories.len() as f64;
        minimize(&|point| -model(point).total_log_likelihood(&counts) / people).map(model)
    }

    /// The log-likelihood of these histories, with time in days.
    pub fn log_likelihood(&self, histories: &[PurchaseHistory]) -> f64 {
        self.total_log_likelihood(&count_equal(histories))
    }

    /// The probability that the person has not left.
    pub fn probability_active(&self, history: PurchaseHistory) -> f64 {
        sigmoid(-self.log_odds_of_leaving(history))
    }

    /// The expected number of days with a purchase among the next `days`.
    pub fn expected_purchases(&self, history: PurchaseHistory, days: u32) -> f64 {
        self.probability_active(history) * self.purchases_if_active(history, days)
    }

    /// Depends only on `repeats` and `age_days`.
    ///
    /// The number of purchases that the person would make without leaving is negative binomial.
    /// This sums, over that number, its probability times the purchases that are expected before
    /// leaving. It equals the usual formula with ₂F₁, but has only positive terms, no pole at
    /// `a = 1`, and no overflow for frequent buyers.
    pub(super) fn purchases_if_active(&self, history: PurchaseHistory, days: u32) -> f64 {
        let shape = self.r + f64::from(history.repeats);
        let b = self.b + self.chances_to_leave(history.repeats);
        let days = f64::from(days);
        let ratio = days / (self.alpha + f64::from(history.age_days) + days);
        // `weight` is proportional to the probability of `count` purchases.
        let (mut count, mut weight, mut weights, mut sum) = (0.0, 1.0, 1.0, 0.0);
        let (mut survival, mut before_leaving) = (1.0, 0.0);
        while weight > weights * SERIES_TOLERANCE {
            weight *= ratio * (shape + count) / (count + 1.0);
            before_leaving += survival;
            survival *= (b + count) / (self.a + b + count);
            count += 1.0;
            weights += weight;
            sum += weight * before_leaving;
            if weights > SERIES_RESCALE {
                [weight, weights, sum] = [weight, weights, sum].map(|one| one / SERIES_RESCALE);
            }
        }
        sum / weights
    }

    fn chances_to_leave(&self, repeats: u32) -> f64 {
        f64::from(repeats) + f64::from(self.dropout == Dropout::AfterAnyPurchase)
    }

    /// The log odds of leaving at the last of `repeats` purchases, before any silence is observed.
    fn log_odds_at_purchase(&self, repeats: u32) -> f64 {
        let chances = self.chances_to_leave(repeats);
        if chances == 0.0 {
            return f64::NEG_INFINITY;
        }
        log(self.a / (self.b + (chances - 1.0)))
    }

    /// The log odds that the person left after the last purchase.
    fn log_odds_of_leaving(&self, history: PurchaseHistory) -> f64 {
        let silence = f64::from(history.age_days.saturating_sub(history.last_day));
        let growth = log1p(silence / (self.alpha + f64::from(history.last_day)));
        self.log_odds_at_purchase(history.repeats) + (self.r + f64::from(history.repeats)) * growth
    }

    fn total_log_likelihood(&self, histories: &HistoryCounts) -> f64 {
        let Self { r, alpha, a, b, .. } = *self;
        let days = histories.days.iter();
        let logs = Vec::from_iter(days.map(|day| log1p(f64::from(*day) / alpha)));
        let mut total = 0.0;
        for group in histories
            .counts
            .chunk_by(|one, other| one.repeats == other.repeats)
        {
            let x = f64::from(group[0].repeats);
            let chances = self.chances_to_leave(group[0].repeats);
            let stays = lgamma(b + chances) - lgamma(b) + lgamma(a + b) - lgamma(a + b + chances);
            let shared = lgamma(r + x) - lgamma(r) - x * log(alpha) + stays;
            let odds_at_purchase = self.log_odds_at_purchase(group[0].repeats);
            let factors = group.iter().flat_map(|one| {
                let if_active = shared - (r + x) * logs[one.age];
                let odds = odds_at_purchase + (r + x) * (logs[one.age] - logs[one.last]);
                total += one.people as f64 * (if_active + odds.max(0.0));
                repeat_n(1.0 + exp(-odds.abs()), one.people)
            });
            let rest = sum_of_logs(factors);
            total += rest;
        }
        total
    }
}

fn count_equal(histories: &[PurchaseHistory]) -> HistoryCounts {
    let days = histories
        .iter()
        .flat_map(|one| [one.last_day, one.age_days]);
    let days = Vec::from_iter(BTreeSet::from_iter(days));
    let position = |day: u32| days.partition_point(|other| *other < day);
    let mut sorted = histories.to_vec();
    sorted.sort_unstable();
    let counts = sorted.chunk_by(PartialEq::eq).map(|equal| HistoryCount {
        repeats: equal[0].repeats,
        last: position(equal[0].last_day),
        age: position(equal[0].age_days),
        people: equal.len(),
    });
    let counts = counts.collect();
    HistoryCounts { days, counts }
}
