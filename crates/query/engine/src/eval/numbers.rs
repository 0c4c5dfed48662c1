//! A column of nullable Int64 values, and its arithmetic and three-valued logic.
//!
//! No loop branches on a value or on NULL, because neither can be predicted. An operation returns
//! `None` if a result does not fit.

use std::cmp::Ordering::{Equal, Greater, Less};
use std::hint::select_unpredictable;

use tagma_core::{
    number::division_scale,
    segment::{ArithmeticOp, CompareOp},
};

use crate::kernel::vectorized;

/// A column of nullable Int64: integers, unscaled decimals, days, microseconds, or bools as 0 and
/// 1.
#[derive(Debug, Clone)]
pub(super) struct Numbers {
    /// 0 where the value is NULL, so that a NULL does not overflow.
    pub(super) values: Vec<i64>,
    valid: Vec<bool>,
    /// Digits after the point.
    scale: u8,
}

/// One value of a column.
#[derive(Clone, Copy)]
struct Slot {
    value: i64,
    is_valid: bool,
}

impl Numbers {
    pub(super) fn new(values: &[Option<i64>], scale: u8) -> Self {
        Self {
            values: values.iter().map(|value| value.unwrap_or(0)).collect(),
            valid: values.iter().map(Option::is_some).collect(),
            scale,
        }
    }

    pub(super) fn without_nulls(values: Vec<i64>, scale: u8) -> Self {
        Self {
            valid: vec![true; values.len()],
            values,
            scale,
        }
    }

    pub(super) fn constant(value: Option<i64>, scale: u8, len: usize) -> Self {
        Self {
            values: vec![value.unwrap_or(0); len],
            valid: vec![value.is_some(); len],
            scale,
        }
    }

    /// Combines each value with that of `other` in place. `of` returns the result and its validity.
    #[inline]
    fn with(mut self, other: &Self, mut of: impl FnMut(Slot, Slot) -> (i64, bool)) -> Self {
        let slot = |value, is_valid| Slot { value, is_valid };
        let own = self.values.iter_mut().zip(&mut self.valid);
        let pairs = own.zip(other.values.iter().zip(&other.valid));
        vectorized(
            #[inline(always)]
            move || {
                for ((value, valid), other) in pairs {
                    let (result, is_valid) = of(slot(*value, *valid), slot(*other.0, *other.1));
                    (*value, *valid) = (select_unpredictable(is_valid, result, 0), is_valid);
                }
            },
        );
        self
    }

    /// Applies `of`, which also returns whether it overflowed. A NULL operand gives NULL.
    #[inline]
    fn checked(self, other: &Self, of: impl Fn(i64, i64) -> (i64, bool)) -> Option<Self> {
        let mut has_overflow = false;
        let result = self.with(other, |left, right| {
            let (value, overflows) = of(left.value, right.value);
            has_overflow |= overflows;
            (value, left.is_valid & right.is_valid)
        });
        (!has_overflow).then_some(result)
    }

    /// Rescales to `scale`; `None` if that is lower than the current scale or a value overflows.
    pub(super) fn at_scale(mut self, scale: u8) -> Option<Self> {
        let factor = 10_i64.checked_pow(scale.checked_sub(self.scale)?.into())?;
        if factor > 1 {
            for value in &mut self.values {
                *value = value.checked_mul(factor)?;
            }
        }
        Some(Self { scale, ..self })
    }

    /// Rescales both columns to the greater of their scales; `None` on overflow.
    fn aligned(self, other: Self) -> Option<(Self, Self)> {
        let scale = self.scale.max(other.scale);
        Some((self.at_scale(scale)?, other.at_scale(scale)?))
    }

    pub(super) fn compared(self, op: CompareOp, other: Self) -> Option<Self> {
        let [less, equal, greater] = [Less, Equal, Greater].map(|order| op.holds(order));
        let (left, right) = self.aligned(other)?;
        let truths = left.with(&right, move |left, right| {
            let (a, b) = (left.value, right.value);
            let holds = ((a < b) & less) | ((a == b) & equal) | ((a > b) & greater);
            (i64::from(holds), left.is_valid & right.is_valid)
        });
        Some(Self { scale: 0, ..truths })
    }

    /// `IS NULL`.
    pub(super) fn nulls(mut self) -> Self {
        for (value, valid) in self.values.iter_mut().zip(&mut self.valid) {
            (*value, *valid) = (i64::from(!*valid), true);
        }
        Self { scale: 0, ..self }
    }

    /// Three-valued OR if `decisive` is true, else AND. An operand equal to `decisive` decides the
    /// result; otherwise a NULL operand gives NULL.
    pub(super) fn decided_by(self, decisive: bool, other: &Self) -> Self {
        let decides = |slot: Slot| slot.is_valid & (slot.value == i64::from(decisive));
        self.with(other, |left, right| {
            let is_decided = decides(left) | decides(right);
            let is_valid = is_decided | (left.is_valid & right.is_valid);
            (i64::from(is_decided == decisive), is_valid)
        })
    }

    pub(super) fn negated_if(mut self, negated: bool) -> Self {
        for (value, valid) in self.values.iter_mut().zip(&self.valid) {
            *value ^= i64::from(negated & valid);
        }
        self
    }

    /// COALESCE: replaces each NULL with the value in `other`, which has the same scale.
    pub(super) fn coalesced(self, other: &Self) -> Self {
        self.with(other, |left, right| {
            let value = select_unpredictable(left.is_valid, left.value, right.value);
            (value, left.is_valid | right.is_valid)
        })
    }

    /// Takes the values of `other`, which has the same scale, where `condition` is TRUE.
    pub(super) fn replace_where(&mut self, condition: &Self, other: &Self) {
        fn blend<T: Copy>(own: &mut [T], truths: &[i64], others: &[T]) {
            vectorized(
                #[inline(always)]
                move || {
                    for (own, (truth, other)) in own.iter_mut().zip(truths.iter().zip(others)) {
                        *own = select_unpredictable(*truth == 1, *other, *own);
                    }
                },
            );
        }
        blend(&mut self.values, &condition.values, &other.values);
        blend(&mut self.valid, &condition.values, &other.valid);
    }

    pub(super) fn computed(self, op: ArithmeticOp, other: Self) -> Option<Self> {
        match op {
            ArithmeticOp::Add => {
                let (left, right) = self.aligned(other)?;
                left.checked(&right, i64::overflowing_add)
            }
            ArithmeticOp::Sub => {
                let (left, right) = self.aligned(other)?;
                left.checked(&right, i64::overflowing_sub)
            }
            ArithmeticOp::Mul => Some(Self {
                scale: self.scale.checked_add(other.scale)?,
                ..self.checked(&other, i64::overflowing_mul)?
            }),
            ArithmeticOp::Div => self.divided(other),
        }
    }

    /// Divides, truncating toward zero. Division by 0 gives NULL.
    fn divided(self, divisors: Self) -> Option<Self> {
        let (dividends, divisors) = self.aligned(divisors)?;
        let (scale, mut fits) = (division_scale(), true);
        let factor = 10_i64.checked_pow(scale.into())?;
        let quotients = dividends.with(&divisors, |dividend, divisor| {
            let is_zero = divisor.value == 0;
            let divisor = select_unpredictable(is_zero, factor, divisor.value);
            let quotient = quotient(dividend.value, factor, divisor);
            fits &= quotient.is_some();
            (quotient.unwrap_or(0), dividend.is_valid & !is_zero)
        });
        fits.then_some(Self { scale, ..quotients })
    }
}

/// `dividend × factor / divisor`, truncated toward zero. The divisor is not 0.
///
/// Many CPUs divide floats far faster than integers. Below 2⁵³ that is exact: a fractional quotient
/// is at least `1 / divisor` from any integer, which is more than its rounding error. A divisor
/// that is too large for a float gives a quotient below 1 either way.
#[inline]
fn quotient(dividend: i64, factor: i64, divisor: i64) -> Option<i64> {
    match dividend.checked_mul(factor) {
        Some(scaled) if scaled.unsigned_abs() < 1 << f64::MANTISSA_DIGITS => {
            Some((scaled as f64 / divisor as f64) as i64)
        }
        _ => i64::try_from(i128::from(dividend) * i128::from(factor) / i128::from(divisor)).ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::for_seeds;

    #[test]
    fn quotients_are_exact_beside_every_multiple_of_the_divisor() {
        for_seeds(20_000, |random| {
            let divisor = (random.next().cast_signed() >> random.below(64)) | 1;
            let near = random.next().cast_signed() >> random.between(7, 13);
            let multiple = near / divisor * divisor;
            for dividend in [multiple - 1, multiple, multiple + 1, near, (1 << 53) - 1] {
                assert_eq!(quotient(dividend, 1, divisor), Some(dividend / divisor));
            }
        });
        assert_eq!(quotient((1 << 53) - 1, 1, 1 << 53), Some(0));
        assert_eq!(quotient(i64::MAX, 10, 20), Some(i64::MAX / 2));
        assert_eq!(quotient(i64::MIN, 1, -1), None);
    }

    #[test]
    fn logic_has_three_values() {
        let (yes, no) = (Some(1), Some(0));
        let left = Numbers::new(&[yes, yes, yes, no, no, no, None, None, None], 0);
        let right = Numbers::new(&[yes, no, None].repeat(3), 0);
        let check = |found: Numbers, expected: [Option<i64>; 9]| {
            let expected = Numbers::new(&expected, 0);
            assert_eq!(
                (found.values, found.valid),
                (expected.values, expected.valid)
            );
        };
        let and = left.clone().decided_by(false, &right);
        check(and, [yes, no, None, no, no, no, None, no, None]);
        let nor = left.clone().decided_by(true, &right).negated_if(true);
        check(nor, [no, no, no, no, yes, None, no, None, None]);
        let first = left.coalesced(&right);
        check(first, [yes, yes, yes, no, no, no, yes, no, None]);
    }
}
