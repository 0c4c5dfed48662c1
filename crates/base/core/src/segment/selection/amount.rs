//! How many people are chosen.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The size of a selection, as a count or a percentage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Amount {
    /// `n => 1000`: at most this many people. Must be at least 1.
    People(u64),
    /// `percent => 12.5`: a share, rounded up. In millionths of a percent, from 1 to 100,000,000.
    Percent(u32),
}

impl Amount {
    /// 100%, in the unit of [`Self::Percent`].
    pub const WHOLE: u32 = 100 * Self::UNITS;

    /// Digits after the point of a percentage.
    pub const DIGITS: u8 = 6;

    const UNITS: u32 = 10_u32.pow(Self::DIGITS as u32);

    /// Why the amount is invalid, if it is.
    pub fn problem(self) -> Option<&'static str> {
        match self {
            Self::People(0) => Some("`n` must be at least 1"),
            Self::Percent(0) => Some("`percent` must be greater than 0"),
            Self::Percent(percent) if percent > Self::WHOLE => {
                Some("`percent` must be at most 100")
            }
            _ => None,
        }
    }

    /// The number to select from a set of `people` people.
    pub fn of(self, people: u64) -> u64 {
        match self {
            Self::People(wanted) => wanted.min(people),
            Self::Percent(percent) => {
                let part = u128::from(people) * u128::from(percent);
                let wanted = part.div_ceil(u128::from(Self::WHOLE));
                u64::try_from(wanted).unwrap_or(people).min(people)
            }
        }
    }
}

/// As an argument: `n => 1000`, `percent => 12.5`.
impl fmt::Display for Amount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::People(people) => write!(f, "n => {people}"),
            Self::Percent(percent) => {
                let (whole, part) = (percent / Self::UNITS, percent % Self::UNITS);
                write!(f, "percent => {whole}")?;
                if part == 0 {
                    return Ok(());
                }
                let digits = format!("{part:06}");
                write!(f, ".{}", digits.trim_end_matches('0'))
            }
        }
    }
}
