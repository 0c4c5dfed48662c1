//! The difference between two conversion rates, with its confidence interval.
//!
//! The interval is Newcombe's hybrid score interval, built from the Wilson interval of each rate.
//! Unlike the normal approximation, it keeps its coverage for a small hold-out group and for rates
//! near zero.

/// The 97.5th percentile of the standard normal distribution.
const Z: f64 = 1.959_963_984_540_054;

/// A group's conversion rate minus that of its hold-out group.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Uplift {
    /// The difference, from -1 to 1.
    pub difference: f64,
    /// Lower bound of the 95% confidence interval.
    pub low: f64,
    /// Upper bound of the 95% confidence interval.
    pub high: f64,
    /// Conversion rate of the hold-out group.
    pub holdout_rate: f64,
}

impl Uplift {
    /// Compares two groups, each given as (converted, people). `None` if either is empty.
    pub fn between(treated: (u64, u64), held_out: (u64, u64)) -> Option<Self> {
        let (treated, held_out) = (Rate::wilson(treated)?, Rate::wilson(held_out)?);
        let difference = treated.value - held_out.value;
        Some(Self {
            difference,
            low: difference - treated.below.hypot(held_out.above),
            high: difference + treated.above.hypot(held_out.below),
            holdout_rate: held_out.value,
        })
    }
}

/// A rate, and the distances to the bounds of its interval.
struct Rate {
    value: f64,
    below: f64,
    above: f64,
}

impl Rate {
    fn wilson((converted, people): (u64, u64)) -> Option<Self> {
        let (k, n) = (converted as f64, people as f64);
        let value = (people > 0).then(|| k / n)?;
        let center = (k + Z * Z / 2.0) / (n + Z * Z);
        let radius = Z * (k * (1.0 - value) + Z * Z / 4.0).sqrt() / (n + Z * Z);
        Some(Self {
            value,
            below: value - (center - radius),
            above: center + radius - value,
        })
    }
}
