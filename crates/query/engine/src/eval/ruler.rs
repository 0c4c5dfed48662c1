//! Locates a constant among the raw values of a tag, so that comparisons become ranges.

use tagma_core::{Value, schema::TagKind};

use super::interval::IntervalSet;
use crate::section::TextDictionary;

/// How constants map to the raw values of a tag.
#[derive(Debug, Clone, Copy)]
pub(super) enum Ruler<'a> {
    /// An int, decimal, date or timestamp tag, whose raw values are the values themselves.
    Kind(TagKind),
    /// A text tag, whose raw values are the ranks of its sorted strings.
    Texts(&'a TextDictionary),
}

impl Ruler<'_> {
    /// The raw values nearest to a constant; `None` if its type does not match the tag's.
    pub(super) fn bound(self, value: &Value) -> Option<Bound> {
        match (self, value) {
            (Self::Kind(kind), value) => Bound::of(value, kind),
            (Self::Texts(texts), Value::Text(text)) => {
                let (place, is_there) = texts.place(text);
                let ceiling = i128::from(place);
                Some(Bound {
                    floor: ceiling - i128::from(!is_there),
                    ceiling,
                })
            }
            (Self::Texts(_), _) => None,
        }
    }

    /// The raw values of the strings with this prefix; `None` unless this is a text tag.
    pub(super) fn starting_with(self, start: &str) -> Option<IntervalSet> {
        let Self::Texts(texts) = self else {
            return None;
        };
        let codes = texts.starting_with(start);
        Some(IntervalSet::range(
            i128::from(codes.start),
            i128::from(codes.end) - 1,
        ))
    }
}

/// The raw values just below and above a constant, which are equal if it is a raw value itself. A
/// constant far outside Int64 is clamped to ±2¹⁰⁰, which compares the same.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Bound {
    /// The greatest raw value that is not above the constant.
    pub(super) floor: i128,
    /// The smallest raw value that is not below it.
    pub(super) ceiling: i128,
}

impl Bound {
    fn of(value: &Value, kind: TagKind) -> Option<Self> {
        let scale = match kind {
            TagKind::Decimal { scale, .. } => scale,
            _ => 0,
        };
        match (kind, value) {
            (TagKind::Int | TagKind::Decimal { .. }, Value::Int(value)) => {
                Some(Self::number(*value, 0, scale))
            }
            (
                TagKind::Int | TagKind::Decimal { .. },
                Value::Decimal {
                    unscaled,
                    scale: own,
                },
            ) => Some(Self::number(*unscaled, *own, scale)),
            (TagKind::Date, Value::Date(days)) => Some(Self::exactly(i128::from(*days))),
            (TagKind::Timestamp, Value::Timestamp(at)) => Some(Self::exactly(i128::from(*at))),
            _ => None,
        }
    }

    fn exactly(value: i128) -> Self {
        let value = value.clamp(-(1 << 100), 1 << 100);
        Self {
            floor: value,
            ceiling: value,
        }
    }

    /// `value × 10^-from` in units of `10^-to`.
    fn number(value: i128, from: u8, to: u8) -> Self {
        let power = 10_i128.checked_pow(u32::from(from.abs_diff(to)));
        if from <= to {
            let shifted = power.and_then(|power| value.checked_mul(power));
            return Self::exactly(shifted.unwrap_or(value.signum() << 100));
        }
        // If the divisor overflows, the quotient is between -1 and 1, and only its sign matters.
        let (floor, rest) = match power {
            Some(power) => (value.div_euclid(power), value.rem_euclid(power)),
            None => (value.signum().min(0), value),
        };
        let floor = floor.clamp(-(1 << 100), 1 << 100);
        Self {
            floor,
            ceiling: floor + i128::from(rest != 0),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bound(unscaled: i128, from: u8, to: u8) -> (i128, i128) {
        let bound = Bound::number(unscaled, from, to);
        (bound.floor, bound.ceiling)
    }

    #[test]
    fn constants_of_other_scales_are_rounded_both_ways() {
        assert_eq!(bound(245, 1, 0), (24, 25));
        assert_eq!(bound(-245, 1, 0), (-25, -24));
        assert_eq!(bound(250, 1, 0), (25, 25));
        assert_eq!(bound(25, 0, 2), (2_500, 2_500));
        assert_eq!(bound(-1, 38, 0), (-1, 0));
        assert_eq!(bound(1, 38, 18), (0, 1));
        assert_eq!(bound(0, 38, 0), (0, 0));
        let far = 10_i128.pow(37);
        assert_eq!(bound(far, 0, 18), (1 << 100, 1 << 100));
        assert_eq!(bound(-far, 0, 18), (-(1 << 100), -(1 << 100)));
    }
}
