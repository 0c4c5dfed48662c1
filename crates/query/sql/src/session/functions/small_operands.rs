//! Exact arithmetic over whole columns whose unscaled numbers fit in 64 bits.
//!
//! Such a number times another one, or times a power of ten up to 10^18, has at most 38 digits. No
//! result can overflow, so the loops need no checks, and they also compute the rows that are NULL.

use arrow::array::{Array, ArrayRef, AsArray, Decimal128Array, Int64Array};
use arrow::buffer::{BooleanBuffer, NullBuffer, ScalarBuffer};
use arrow::datatypes::{Decimal128Type, Int64Type};
use tagma_core::number::division_scale;

use super::arithmetic::Op;
use super::numbers::divide;

/// A column of integers or decimals as unscaled 64-bit numbers.
pub(super) struct SmallOperand {
    values: ScalarBuffer<i64>,
    nulls: Option<NullBuffer>,
    scale: u8,
}

impl SmallOperand {
    /// `None` for floats, and if a number needs more than 64 bits.
    pub(super) fn new(array: &ArrayRef) -> Option<Self> {
        let nulls = array.nulls().cloned();
        if let Some(integers) = array.as_primitive_opt::<Int64Type>() {
            return Some(Self {
                values: integers.values().clone(),
                nulls,
                scale: 0,
            });
        }
        let decimals = array.as_primitive_opt::<Decimal128Type>()?;
        let mut all_fit = true;
        let narrowed = decimals.values().iter().map(|wide| {
            let narrow = *wide as i64;
            all_fit &= i128::from(narrow) == *wide;
            narrow
        });
        let values = Vec::from_iter(narrowed);
        all_fit.then(|| Self {
            values: values.into(),
            nulls,
            scale: decimals.scale().unsigned_abs(),
        })
    }

    /// The unscaled results of `self op right`, as `Decimal` computes them, and NULL for a zero
    /// divisor. `None` if an operand would have to be shifted by more than 18 digits.
    pub(super) fn apply(&self, op: Op, right: &Self) -> Option<Decimal128Array> {
        // The left operand is aligned to this scale.
        let right_scale = match op {
            Op::Add | Op::Subtract | Op::Modulo => right.scale,
            Op::Divide => right.scale + division_scale(),
            Op::Multiply => self.scale,
        };
        let factor = |from: u8, to: u8| 10_i64.checked_pow(to.saturating_sub(from).into());
        let left_factor = factor(self.scale, right_scale)?;
        let right_factor = factor(right_scale, self.scale)?;
        let aligned_left = |value| product(value, left_factor);
        let aligned_right = |value| product(value, right_factor);
        let divided = |l, r| match r {
            0 => (0, 0),
            _ => divide(aligned_left(l), aligned_right(r)),
        };
        let values = match op {
            Op::Add => self.zip(right, |l, r| aligned_left(l) + aligned_right(r)),
            Op::Subtract => self.zip(right, |l, r| aligned_left(l) - aligned_right(r)),
            Op::Multiply => self.zip(right, product),
            Op::Divide => self.zip(right, |l, r| divided(l, r).0),
            Op::Modulo => self.zip(right, |l, r| divided(l, r).1),
        };
        let mut nulls = NullBuffer::union(self.nulls.as_ref(), right.nulls.as_ref());
        if matches!(op, Op::Divide | Op::Modulo) {
            let divisors: &[i64] = &right.values;
            let not_zero = BooleanBuffer::collect_bool(divisors.len(), |row| divisors[row] != 0);
            nulls = NullBuffer::union(nulls.as_ref(), Some(&NullBuffer::new(not_zero)));
        }
        Some(Decimal128Array::new(values.into(), nulls))
    }

    /// The unscaled numbers at `scale`, rounded half away from zero. `None` if they would have to
    /// be shifted by more than 18 digits.
    pub(super) fn rescaled(self, scale: u8) -> Option<Decimal128Array> {
        let unit = 10_i64.checked_pow(scale.abs_diff(self.scale).into())?;
        let rounded = |value: &i64| {
            let rest = value % unit;
            i128::from(value / unit + i64::from(2 * rest.abs() >= unit) * rest.signum())
        };
        let values = self.values.iter();
        let values: Vec<i128> = if scale >= self.scale {
            values.map(|value| product(*value, unit)).collect()
        } else {
            values.map(rounded).collect()
        };
        Some(Decimal128Array::new(values.into(), self.nulls))
    }

    /// The digits before the decimal point. `None` for a scale of more than 18.
    pub(super) fn truncated(self) -> Option<Int64Array> {
        let unit = 10_i64.checked_pow(self.scale.into())?;
        let values = Int64Array::new(self.values, self.nulls);
        Some(match unit {
            1 => values,
            _ => values.unary(|value| value / unit),
        })
    }

    fn zip(&self, right: &Self, compute: impl Fn(i64, i64) -> i128) -> Vec<i128> {
        let pairs = self.values.iter().zip(right.values.iter());
        pairs.map(|(left, right)| compute(*left, *right)).collect()
    }
}

/// As [`SmallOperand::apply`], but in one pass. `None` unless `op` adds or subtracts decimals of
/// the same scale, all of which fit in 64 bits.
pub(super) fn aligned_sum(left: &ArrayRef, op: Op, right: &ArrayRef) -> Option<Decimal128Array> {
    let left = left.as_primitive_opt::<Decimal128Type>()?;
    let right = right.as_primitive_opt::<Decimal128Type>()?;
    if !matches!(op, Op::Add | Op::Subtract) || left.scale() != right.scale() {
        return None;
    }
    let subtracts = matches!(op, Op::Subtract);
    let mut all_fit = true;
    let pairs = left.values().iter().zip(right.values().iter());
    let values = Vec::from_iter(pairs.map(|(l, r)| {
        all_fit &= i128::from(*l as i64) == *l;
        all_fit &= i128::from(*r as i64) == *r;
        l.wrapping_add(if subtracts { r.wrapping_neg() } else { *r })
    }));
    let nulls = NullBuffer::union(left.nulls(), right.nulls());
    all_fit.then(|| Decimal128Array::new(values.into(), nulls))
}

#[inline]
fn product(left: i64, right: i64) -> i128 {
    i128::from(left).wrapping_mul(i128::from(right))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use tagma_core::number::Decimal;

    use super::*;

    const NUMBERS: [i64; 9] = [0, 1, -1, 7, -250, 999_999_999, 1 << 40, i64::MAX, i64::MIN];

    /// A slice of `values`, after a first row that is omitted.
    fn column(values: &[Option<i128>], scale: u8) -> ArrayRef {
        let array = Decimal128Array::from([&[None], values].concat());
        let array = array.with_precision_and_scale(38, scale.cast_signed());
        Arc::new(array.expect("a valid type").slice(1, values.len()))
    }

    fn operand(values: &[Option<i128>], scale: u8) -> Option<SmallOperand> {
        SmallOperand::new(&column(values, scale))
    }

    fn by_decimal(left: Decimal, op: Op, right: Decimal) -> Option<i128> {
        let scale = left.scale().max(right.scale());
        let aligned = |number: Decimal| number.rescale(scale).expect("fits").unscaled();
        let result = match op {
            Op::Add => left.add(right),
            Op::Subtract => left.sub(right),
            Op::Multiply => left.mul(right),
            Op::Divide => left.div(right).transpose()?,
            Op::Modulo => return aligned(left).checked_rem(aligned(right)),
        };
        Some(result.expect("fits").unscaled())
    }

    #[test]
    fn columns_have_the_results_of_single_decimals() {
        let numbers = NUMBERS.iter().map(|number| Some(i128::from(*number)));
        let numbers = Vec::from_iter(numbers.chain([None]));
        let left = numbers.repeat(numbers.len());
        let right = Vec::from_iter((0..left.len()).map(|row| numbers[row / numbers.len()]));
        for (left_scale, right_scale) in [(0, 0), (2, 2), (2, 0), (0, 9), (18, 0), (12, 1)] {
            let l = operand(&left, left_scale).expect("fits");
            let r = operand(&right, right_scale).expect("fits");
            for op in [Op::Add, Op::Subtract, Op::Multiply, Op::Divide, Op::Modulo] {
                let expected = left.iter().zip(&right).map(|(left, right)| {
                    let left = Decimal::new((*left)?, left_scale).expect("fits");
                    let right = Decimal::new((*right)?, right_scale).expect("fits");
                    by_decimal(left, op, right)
                });
                let found = l.apply(op, &r).expect("small shifts");
                let sum = aligned_sum(&column(&left, left_scale), op, &column(&right, right_scale));
                let is_aligned = left_scale == right_scale && matches!(op, Op::Add | Op::Subtract);
                assert_eq!(sum.as_ref(), is_aligned.then_some(&found));
                assert_eq!(
                    Vec::from_iter(found.iter()),
                    Vec::from_iter(expected),
                    "scale {left_scale} {op} scale {right_scale}"
                );
            }
        }
    }

    #[test]
    fn operands_that_could_overflow_are_not_accepted() {
        assert!(operand(&[Some(1), Some(i128::from(i64::MAX) + 1)], 2).is_none());
        assert!(operand(&[Some(i128::from(i64::MIN) - 1), Some(1)], 2).is_none());
        let large = column(&[Some(i128::from(i64::MAX) + 1)], 2);
        assert!(aligned_sum(&large, Op::Add, &column(&[Some(1)], 2)).is_none());
        assert!(aligned_sum(&column(&[Some(1)], 2), Op::Subtract, &large).is_none());
        let one = |scale| operand(&[Some(1)], scale).expect("fits");
        assert!(one(0).apply(Op::Add, &one(19)).is_none());
        assert!(one(0).apply(Op::Divide, &one(10)).is_none());
    }
}
