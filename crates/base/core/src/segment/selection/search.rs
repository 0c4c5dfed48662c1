//! Finds the key at a given rank, using only counts of people per key range.

use crate::order_statistics::{Span, cuts_through};

/// Number of range boundaries per round.
const CUTS: usize = 8_192;

/// A bound on the magnitude of keys, since numbers have at most 38 digits.
const KEY_BOUND: i128 = 10_i128.pow(38);

/// Where the first n people end in key order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Border {
    /// They are exactly the people with a key below this one.
    Before(i128),
    /// They include only some of the people with `key`. `smaller` people have a smaller key, and
    /// `through` have this key or a smaller one.
    Among {
        key: i128,
        smaller: u64,
        through: u64,
    },
}

/// A search among keys, ascending.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Search {
    cuts: Vec<i128>,
}

impl Search {
    /// A search over keys of any size. Most are small, so the first boundaries are powers of two.
    pub(super) fn anywhere() -> Self {
        let powers = || (0..i128::BITS - 1).map(|power| 1_i128 << power);
        let below = powers().rev().map(|power| -power);
        Self {
            cuts: below.chain([0]).chain(powers()).collect(),
        }
    }

    /// A search over keys in `span`, with evenly spaced boundaries.
    pub(super) fn within(span: Span) -> Self {
        Self {
            cuts: cuts_through(&[span], CUTS),
        }
    }

    /// The boundaries to count by, ascending. The first group is below the first boundary.
    pub(super) fn cuts(&self) -> &[i128] {
        &self.cuts
    }

    /// Finds where the first `place` people end, given each group's count. `place` must be above 0
    /// and below the total. `None`: the range was narrowed, and needs another count.
    pub(super) fn take(&mut self, people: &[u64], place: u64) -> Option<Border> {
        let mut smaller = 0;
        for (group, count) in people.iter().enumerate() {
            let through = smaller + count;
            if through == place && group < self.cuts.len() {
                return Some(Border::Before(self.cuts[group]));
            }
            if through >= place {
                let low = group.checked_sub(1).map(|before| self.cuts[before]);
                let span = Span {
                    low: low.unwrap_or(-KEY_BOUND),
                    high: self.cuts.get(group).map_or(KEY_BOUND, |cut| cut - 1),
                };
                if let Some(key) = span.value() {
                    return Some(Border::Among {
                        key,
                        smaller,
                        through,
                    });
                }
                *self = Self::within(span);
                return None;
            }
            smaller = through;
        }
        // The total is below `place`, so these counts are inconsistent with the earlier rounds.
        Some(Border::Before(self.cuts.last().copied().unwrap_or(0)))
    }
}
