//! Values of tags, and how `tagma members` writes them.

use std::collections::BTreeSet;

use super::time::{print_day, print_instant};

/// A text of which there are few.
pub(super) type Word = &'static str;

/// A number with so many places, in units of the last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Decimal<const PLACES: u32>(pub(super) i64);

/// Days since 1970-01-01.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Day(pub(super) i64);

/// Local seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Instant(pub(super) i64);

impl<const PLACES: u32> Decimal<PLACES> {
    /// `of / by`, cut after nine places, then rounded half away from zero; none by 0.
    pub(super) fn ratio(of: i64, by: i64) -> Option<Self> {
        if by == 0 {
            return None;
        }
        let ninths = i128::from(of) * 1_000_000_000 / i128::from(by);
        let unit = 10i128.pow(9 - PLACES);
        let rounded = (ninths + unit / 2 * ninths.signum()) / unit;
        i64::try_from(rounded).ok().map(Self)
    }
}

/// As a field of CSV.
pub(super) trait Shown {
    fn shown(&self) -> String;
}

impl Shown for Word {
    fn shown(&self) -> String {
        (*self).to_owned()
    }
}

impl Shown for BTreeSet<Word> {
    fn shown(&self) -> String {
        self.iter().copied().collect::<Vec<_>>().join(";")
    }
}

impl Shown for bool {
    fn shown(&self) -> String {
        self.to_string()
    }
}

impl Shown for i64 {
    fn shown(&self) -> String {
        self.to_string()
    }
}

impl<const PLACES: u32> Shown for Decimal<PLACES> {
    fn shown(&self) -> String {
        let unit = 10u64.pow(PLACES);
        let (whole, rest) = (self.0.unsigned_abs() / unit, self.0.unsigned_abs() % unit);
        let sign = if self.0 < 0 { "-" } else { "" };
        format!("{sign}{whole}.{rest:0places$}", places = PLACES as usize)
    }
}

impl Shown for Day {
    fn shown(&self) -> String {
        print_day(self.0)
    }
}

impl Shown for Instant {
    fn shown(&self) -> String {
        print_instant(self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ratios_are_rounded_half_away_from_zero() {
        assert_eq!(Decimal::<2>::ratio(1, 3), Some(Decimal(33)));
        assert_eq!(Decimal::<2>::ratio(1, 200), Some(Decimal(1)));
        assert_eq!(Decimal::<2>::ratio(-1, 200), Some(Decimal(-1)));
        assert_eq!(Decimal::<4>::ratio(2, 3), Some(Decimal(6_667)));
        assert_eq!(Decimal::<4>::ratio(2, 0), None);
        assert_eq!(Decimal::<2>(-105).shown(), "-1.05");
        assert_eq!(Decimal::<4>(50).shown(), "0.0050");
    }
}
