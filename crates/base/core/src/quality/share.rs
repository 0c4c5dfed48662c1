//! Shares of rows, compared exactly.

use std::fmt;

/// The fraction `part / of`, which is 0 if `of` is 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Share {
    /// The numerator.
    pub part: u64,
    /// The denominator.
    pub of: u64,
}

impl Share {
    /// `part` of `of`.
    pub fn new(part: u64, of: u64) -> Self {
        Self { part, of }
    }

    /// How many percentage points this exceeds `other` by, rounded toward zero; negative if it is
    /// less.
    pub fn points_above(self, other: Self) -> i128 {
        let (own, others) = (self.terms(), other.terms());
        let difference = own.0 * others.1 - others.0 * own.1;
        difference * 100 / (own.1 * others.1)
    }

    /// The numerator and denominator, or 0/1 if the denominator is 0.
    fn terms(self) -> (i128, i128) {
        match self.of {
            0 => (0, 1),
            of => (self.part.into(), of.into()),
        }
    }
}

/// Formats as `12.3%`, rounded half up, but never rounds a partial share to 0% or 100%.
impl fmt::Display for Share {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (part, of) = self.terms();
        let rounded = (part * 2_000 + of) / (of * 2);
        let tenths = match part {
            0 => 0,
            part if part >= of => rounded,
            _ => rounded.clamp(1, 999),
        };
        write!(f, "{}.{}%", tenths / 10, tenths % 10)
    }
}
