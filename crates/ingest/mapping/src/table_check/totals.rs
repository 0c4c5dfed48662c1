//! Sudden changes of a table's number of rows and of its amounts.

use super::ROWS_MIN;

/// A total that keeps less than this share has fallen.
const KEPT_SHARE_MIN: f64 = 0.7;

/// The factor by which a mean differs if the unit has changed.
const MEAN_FACTOR: f64 = 10.0;

/// The totals of some rows.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Totals {
    /// Their number.
    pub rows: u64,
    /// The number of those that have an amount.
    pub amounts: u64,
    /// The sum of the amounts.
    pub sum: f64,
}

impl Totals {
    fn mean(&self) -> Option<f64> {
        (self.amounts >= ROWS_MIN).then(|| self.sum / self.amounts as f64)
    }
}

/// Whether a positive total has fallen by over 30%.
pub fn has_fallen(before: f64, after: f64) -> bool {
    before > 0.0 && after < before * KEPT_SHARE_MIN
}

/// The mean amounts of the `earlier` and the `new` rows, if they differ tenfold. A negative mean
/// is that of refunds.
pub fn changed_mean(earlier: &Totals, new: &Totals) -> Option<(f64, f64)> {
    let before = earlier.mean().filter(|mean| *mean > 0.0)?;
    let after = new.mean().filter(|mean| *mean >= 0.0)?;
    (after >= before * MEAN_FACTOR || after * MEAN_FACTOR <= before).then_some((before, after))
}
