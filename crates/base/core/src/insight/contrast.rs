//! How much more often a value occurs in one set of people than in another.
//!
//! Computed from exact counts. Transcendental functions come from `libm`, which gives the same
//! results on every machine, so a repeated query agrees to the last digit.

/// The normal distribution's z-score for a two-sided 95 % interval.
const Z_95: f64 = 1.959_964;

/// The counts of one set of people for one value of a tag.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Part {
    /// The number of people who have the value.
    pub value: u64,
    /// The number of people who have any value of the tag.
    pub present: u64,
    /// All people in the set.
    pub all: u64,
}

/// The counts of one value in the target, the baseline, and the rest (the people of the baseline
/// who are not in the target).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Contrast {
    /// The audience being analyzed.
    pub target: Part,
    /// The comparison group of the target group index.
    pub baseline: Part,
    /// The comparison group of the confidence interval and the significance test.
    pub rest: Part,
}

/// How many times as frequent a value is in the target as in the rest.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Interval {
    /// The ratio of the two shares.
    pub ratio: f64,
    /// Lower end of its 95 % interval.
    pub low: f64,
    /// Upper end of its 95 % interval.
    pub high: f64,
}

/// The result of a pooled, two-sided z-test of whether two shares are equal.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Significance {
    /// Difference of the shares in standard errors.
    pub z: f64,
    /// The p-value: the probability of at least this difference by chance alone.
    pub p: f64,
}

impl Contrast {
    /// The target group index: 100 × the value's share among the target's people who have any
    /// value, divided by the same share in the baseline. `None` if that is undefined.
    pub fn tgi(&self) -> Option<f64> {
        index(self.target, self.baseline, |part| part.present)
    }

    /// As [`Self::tgi`], with shares of all people, including those without a value.
    pub fn tgi_of_all(&self) -> Option<f64> {
        index(self.target, self.baseline, |part| part.all)
    }

    /// The sample size: the people of the target and the rest who have the value.
    pub fn support(&self) -> u64 {
        self.target.value + self.rest.value
    }

    /// Ratio of the shares in target and rest with its 95 % interval (Katz and others, 1978);
    /// `None` if no person on one side has the value.
    pub fn interval(&self) -> Option<Interval> {
        let (a, n) = (self.target.value as f64, self.target.present as f64);
        let (r, m) = (self.rest.value as f64, self.rest.present as f64);
        if self.target.value == 0 || self.rest.value == 0 {
            return None;
        }
        let ratio = a * m / (n * r);
        // Rounding must not make a variance of 0 negative.
        let variance = (1.0 / a - 1.0 / n + 1.0 / r - 1.0 / m).max(0.0);
        let (middle, reach) = (libm::log(ratio), Z_95 * variance.sqrt());
        Some(Interval {
            ratio,
            low: libm::exp(middle - reach),
            high: libm::exp(middle + reach),
        })
    }

    /// Tests whether the target and the rest differ. `None` if one side has no values of the tag,
    /// or if all or none of the people with a value have this one.
    pub fn significance(&self) -> Option<Significance> {
        let (a, n) = (self.target.value, self.target.present);
        let (r, m) = (self.rest.value, self.rest.present);
        let (with, all) = (a + r, n + m);
        if n == 0 || m == 0 || with == 0 || with == all {
            return None;
        }
        let share = |part: u64, of: u64| part as f64 / of as f64;
        let pooled = share(with, all) * share(all - with, all);
        let error = (pooled * (1.0 / n as f64 + 1.0 / m as f64)).sqrt();
        let z = (share(a, n) - share(r, m)) / error;
        let p = libm::erfc(z.abs() * std::f64::consts::FRAC_1_SQRT_2);
        Some(Significance { z, p })
    }
}

fn index(target: Part, baseline: Part, of: fn(Part) -> u64) -> Option<f64> {
    let (people, others) = (of(target), of(baseline));
    if people == 0 || baseline.value == 0 {
        return None;
    }
    let above = target.value as f64 * others as f64;
    Some(100.0 * above / (people as f64 * baseline.value as f64))
}
