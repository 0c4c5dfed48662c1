//! Bounds of a timestamp column from a condition on its local day. They hold in any time zone, and
//! so are a few days wider than the condition.

use arrow::datatypes::DataType;
use datafusion::common::ScalarValue;
use datafusion::logical_expr::{Expr, Operator};
use tagma_core::time::MICROS_PER_DAY;

use crate::run::Bounds;

/// The UTC day of an instant is at most one from its local day, for the column and for a constant.
const MARGIN_DAYS: i64 = 2;

/// The Gregorian calendar has so many days in 400 years.
const CYCLE_DAYS: i64 = 146_097;

/// What is tested for its local day, and its bounds wherever `call op literal` is true.
pub(super) fn day_bounds<'e>(
    call: &'e Expr,
    mut op: Operator,
    literal: &Expr,
) -> Option<(&'e Expr, Bounds)> {
    let (name, arguments) = match call {
        Expr::ScalarFunction(call) => (call.name(), call.args.as_slice()),
        Expr::Cast(cast) if *cast.field.data_type() == DataType::Date32 => {
            ("to_date", std::slice::from_ref(cast.expr.as_ref()))
        }
        _ => return None,
    };
    // The first of the days on which the call equals the literal, and the most that follow it.
    let (time, first, more) = match (name, arguments) {
        ("to_date", [time]) => (time, day(literal)?, 0),
        // A year begins less than two days from this estimate.
        ("year", [time]) => (time, (integer(literal)? - 1970) * CYCLE_DAYS / 400 - 2, 370),
        ("date_trunc", [unit, time]) => {
            let more = match unit.as_literal()?.try_as_str()?? {
                "day" => 1,
                "week" => 7,
                "month" => 31,
                "quarter" => 92,
                "year" => 366,
                _ => return None,
            };
            (time, day(literal)?, more)
        }
        ("datediff", [end, start]) | ("days_between", [start, end]) => {
            let days = integer(literal)?;
            if let Some(start) = day(start) {
                (end, start + days, 0)
            } else {
                op = op.swap()?;
                (start, day(end)? - days, 0)
            }
        }
        _ => return None,
    };
    let min = (first - MARGIN_DAYS).saturating_mul(MICROS_PER_DAY);
    let max = (first + more + 1 + MARGIN_DAYS).saturating_mul(MICROS_PER_DAY);
    let (min, max) = match op {
        Operator::Eq => (min, max),
        Operator::Lt | Operator::LtEq => (i64::MIN, max),
        Operator::Gt | Operator::GtEq => (min, i64::MAX),
        _ => return None,
    };
    Some((time, Bounds { min, max }))
}

/// The day of a constant date, or the UTC day of a constant instant.
fn day(literal: &Expr) -> Option<i64> {
    match literal.as_literal()? {
        ScalarValue::Date32(day) => day.map(i64::from),
        ScalarValue::TimestampMicrosecond(at, _) => at.map(|at| at.div_euclid(MICROS_PER_DAY)),
        _ => None,
    }
}

/// A constant integer that fits 32 bits.
fn integer(literal: &Expr) -> Option<i64> {
    match literal.as_literal()? {
        ScalarValue::Int32(number) => number.map(i64::from),
        ScalarValue::Int64(number) => i32::try_from((*number)?).ok().map(i64::from),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use datafusion::logical_expr::{cast, col, lit};

    use super::*;

    #[test]
    fn a_condition_on_the_date_bounds_the_instant() {
        let date = cast(col("ts"), DataType::Date32);
        let tenth = lit(ScalarValue::Date32(Some(10)));
        let (_, bounds) = day_bounds(&date, Operator::Eq, &tenth).expect("bounded");
        assert_eq!(
            [bounds.min, bounds.max].map(|at| at / MICROS_PER_DAY),
            [8, 13]
        );
        assert!(day_bounds(&date, Operator::NotEq, &tenth).is_none());
    }
}
