//! A comparison with a constant as a range of a column's own numbers, exact at any scale.

use tagma_core::number::DIGITS_MAX;
use tagma_core::segment::CompareOp;
use tagma_core::{Value, ValueType};

/// The numbers from `low` to `high`, or with `outside` all others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Span {
    pub(super) low: i128,
    pub(super) high: i128,
    pub(super) outside: bool,
}

impl Span {
    /// The numbers of a column of `value_type` for which `number op constant` is TRUE; `None` where
    /// the two are of different families.
    pub(super) fn of(op: CompareOp, constant: &Value, value_type: ValueType) -> Option<Self> {
        let (floor, ceiling) = bounds(constant, value_type)?;
        let span = |low, high| Self {
            low,
            high,
            outside: false,
        };
        let equal = span(ceiling, floor);
        Some(match op {
            CompareOp::Eq => equal,
            CompareOp::NotEq => Self {
                outside: true,
                ..equal
            },
            CompareOp::Lt => span(i128::MIN, ceiling.saturating_sub(1)),
            CompareOp::LtEq => span(i128::MIN, floor),
            CompareOp::Gt => span(floor.saturating_add(1), i128::MAX),
            CompareOp::GtEq => span(ceiling, i128::MAX),
        })
    }
}

/// The constant in units of the column's last digit, rounded down and up; what is beyond any number
/// of the column is cut to the ends of Int128, which no number reaches.
fn bounds(constant: &Value, value_type: ValueType) -> Option<(i128, i128)> {
    let exactly = |number: i128| Some((number, number));
    match (constant, value_type) {
        (Value::Bool(value), ValueType::Bool) => exactly((*value).into()),
        (Value::Date(days), ValueType::Date) => exactly((*days).into()),
        (Value::Timestamp(micros), ValueType::Timestamp) => exactly((*micros).into()),
        (Value::Int(number), ValueType::Int) => exactly(*number),
        (Value::Int(number), ValueType::Decimal(scale)) => Some(number_at(*number, 0, scale)),
        (Value::Decimal { unscaled, scale }, ValueType::Int) => {
            Some(number_at(*unscaled, *scale, 0))
        }
        (Value::Decimal { unscaled, scale }, ValueType::Decimal(own)) => {
            Some(number_at(*unscaled, *scale, own))
        }
        _ => None,
    }
}

fn number_at(unscaled: i128, from: u8, to: u8) -> (i128, i128) {
    // Scales are 0 to 38, and 10^38 is an Int128.
    let power = 10_i128.pow(u32::from(from.abs_diff(to)).min(DIGITS_MAX));
    if from <= to {
        let end = if unscaled < 0 { i128::MIN } else { i128::MAX };
        let exact = unscaled.checked_mul(power).unwrap_or(end);
        return (exact, exact);
    }
    let floor = unscaled.div_euclid(power);
    (floor, floor + i128::from(unscaled.rem_euclid(power) != 0))
}

#[cfg(test)]
mod tests {
    use tagma_core::segment::scalar::compare_values;

    use super::*;

    #[test]
    fn spans_agree_with_comparisons_of_values() {
        let scales = [0_u8, 1, 2, 9, 38];
        let greatest = 10_i128.pow(38) - 1;
        let numbers = [0, 1, -1, 9, 10, 11, -19, 150, greatest, -greatest];
        for (own, other) in scales.iter().flat_map(|a| scales.map(|b| (*a, b))) {
            for (number, constant) in numbers.iter().flat_map(|a| numbers.map(|b| (*a, b))) {
                let decimal = |unscaled, scale| Value::Decimal { unscaled, scale };
                let order = compare_values(&decimal(number, own), &decimal(constant, other));
                let order = order.expect("numbers").expect("not null");
                for (op, expected) in [
                    (CompareOp::Eq, order.is_eq()),
                    (CompareOp::NotEq, order.is_ne()),
                    (CompareOp::Lt, order.is_lt()),
                    (CompareOp::LtEq, order.is_le()),
                    (CompareOp::Gt, order.is_gt()),
                    (CompareOp::GtEq, order.is_ge()),
                ] {
                    let constant = decimal(constant, other);
                    let span = Span::of(op, &constant, ValueType::Decimal(own));
                    let span = span.expect("numbers");
                    let holds = (span.low..=span.high).contains(&number) != span.outside;
                    assert_eq!(holds, expected, "{number}e-{own} {op:?} {constant:?}");
                }
            }
        }
    }
}
