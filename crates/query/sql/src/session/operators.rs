//! What `+ - * / %` and comparisons mean.
//!
//! Owns the choice by operand types: exact arithmetic, calendar steps, comparisons within a
//! family. Text literals are read as the type that they meet, columns are never cast, and what
//! would be an accident of coercion is refused here, at planning.

use arrow::datatypes::DataType;
use datafusion::common::{DFSchema, DataFusionError, Result, ScalarValue};
use datafusion::logical_expr::planner::{ExprPlanner, PlannerResult, RawBinaryExpr};
use datafusion::logical_expr::{Expr, ExprSchemable, cast};
use sqlparser::ast::BinaryOperator;
use tagma_core::time::{TimestampText, Zone, local_to_utc, parse_date, parse_timestamp};

use super::allowance::Allowance;
use super::functions::{Op, arithmetic, call, joined, midnight, shift};

/// Plans operators in `zone`'s calendar.
#[derive(Debug)]
pub(super) struct Operators {
    pub(super) zone: Zone,
    pub(super) allowance: Allowance,
}

/// Types that compare with each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Family {
    Number,
    Float,
    Text,
    Bool,
    Date,
    Instant,
    Interval,
    /// The texts of a set tag.
    Set,
    Null,
    Other,
}

/// The family of a type.
pub(crate) fn family(data_type: &DataType) -> Family {
    match data_type {
        t if t.is_integer() => Family::Number,
        DataType::Decimal128(..) | DataType::Decimal256(..) => Family::Number,
        t if t.is_floating() => Family::Float,
        DataType::Utf8 | DataType::LargeUtf8 | DataType::Utf8View => Family::Text,
        DataType::Dictionary(_, values) => family(values),
        DataType::Boolean => Family::Bool,
        DataType::Date32 => Family::Date,
        DataType::Timestamp(..) => Family::Instant,
        DataType::Interval(_) => Family::Interval,
        DataType::List(item) if family(item.data_type()) == Family::Text => Family::Set,
        DataType::Null => Family::Null,
        _ => Family::Other,
    }
}

pub(super) type Planned = Result<PlannerResult<RawBinaryExpr>>;

impl ExprPlanner for Operators {
    fn plan_binary_op(&self, expr: RawBinaryExpr, schema: &DFSchema) -> Planned {
        let left = family(&expr.left.get_type(schema)?);
        let right = family(&expr.right.get_type(schema)?);
        let is_array = |side: &Expr| {
            let is_text = [left, right].contains(&Family::Text);
            side.get_type(schema)
                .map(|found| !is_text && matches!(found, DataType::List(_)))
        };
        match expr.op {
            BinaryOperator::Plus => self.arithmetic(Op::Add, expr, left, right),
            BinaryOperator::Minus => self.arithmetic(Op::Subtract, expr, left, right),
            BinaryOperator::Multiply => self.arithmetic(Op::Multiply, expr, left, right),
            BinaryOperator::Divide => self.arithmetic(Op::Divide, expr, left, right),
            BinaryOperator::Modulo => self.arithmetic(Op::Modulo, expr, left, right),
            BinaryOperator::Eq
            | BinaryOperator::NotEq
            | BinaryOperator::Lt
            | BinaryOperator::LtEq
            | BinaryOperator::Gt
            | BinaryOperator::GtEq => self.comparison(expr, left, right),
            BinaryOperator::StringConcat if is_array(&expr.left)? || is_array(&expr.right)? => {
                planned(self.call("array_concat", vec![expr.left, expr.right]))
            }
            BinaryOperator::StringConcat if [left, right].contains(&Family::Text) => {
                planned(Ok(joined(&self.allowance, expr.left, expr.right)))
            }
            BinaryOperator::And | BinaryOperator::Or | BinaryOperator::StringConcat => {
                Ok(PlannerResult::Original(expr))
            }
            ref other => plan_error(format!("the operator `{other}` is not supported")),
        }
    }
}

impl Operators {
    fn call(&self, name: &'static str, args: Vec<Expr>) -> Result<Expr> {
        call(name, args, self.zone, &self.allowance)
    }

    fn arithmetic(&self, op: Op, expr: RawBinaryExpr, left: Family, right: Family) -> Planned {
        use Family::{Date, Float, Instant, Interval, Null, Number};
        let RawBinaryExpr {
            left: l, right: r, ..
        } = &expr;
        match (left, op, right) {
            (Number | Null, _, Number) | (Number, _, Null) => planned(arithmetic(op, expr)),
            (Number | Float | Null, Op::Divide, Number | Float | Null) => {
                planned(arithmetic(op, expr))
            }
            (Number | Float | Null, _, Number | Float | Null) => Ok(PlannerResult::Original(expr)),
            (Date | Instant, Op::Add, Interval) => {
                planned(shift(self.zone, false, expr.left, expr.right))
            }
            (Interval, Op::Add, Date | Instant) => {
                planned(shift(self.zone, false, expr.right, expr.left))
            }
            (Date | Instant, Op::Subtract, Interval) => {
                planned(shift(self.zone, true, expr.left, expr.right))
            }
            (Interval, Op::Add | Op::Subtract, Interval) => Ok(PlannerResult::Original(expr)),
            (Date, Op::Add, Number) => planned(self.call("date_add", vec![expr.left, expr.right])),
            (Number, Op::Add, Date) => planned(self.call("date_add", vec![expr.right, expr.left])),
            (Date, Op::Subtract, Number) => {
                planned(self.call("date_sub", vec![expr.left, expr.right]))
            }
            (Date, Op::Subtract, Date | Family::Text) | (Family::Text, Op::Subtract, Date) => {
                planned(self.call("datediff", vec![expr.left, expr.right]))
            }
            (Date | Instant, Op::Subtract, Date | Instant) => {
                planned(self.call("interval_between", vec![expr.right, expr.left]))
            }
            (Interval, Op::Multiply, Number) => {
                planned(self.call("interval_times", vec![expr.left, expr.right]))
            }
            (Number, Op::Multiply, Interval) => {
                planned(self.call("interval_times", vec![expr.right, expr.left]))
            }
            (Date | Instant, _, _) | (_, _, Date | Instant) => plan_error(format!(
                "`{l} {op} {r}`: add or subtract an INTERVAL, as in ts + n * INTERVAL '1 day'; \
                 only a date also accepts a number of days"
            )),
            (Interval, _, _) | (_, _, Interval) => plan_error(format!(
                "`{l} {op} {r}`: convert the INTERVAL to seconds with extract(epoch FROM x)"
            )),
            _ => plan_error(format!("`{l} {op} {r}`: arithmetic requires numbers")),
        }
    }

    fn comparison(&self, mut expr: RawBinaryExpr, left: Family, right: Family) -> Planned {
        use Family::{Date, Float, Instant, Interval, Null, Number, Other, Set};
        match (left, right) {
            (Set, _) | (_, Set) => {
                let set = if left == Set { &expr.left } else { &expr.right };
                plan_error(format!(
                    "`{set}` is a set of strings: use has_any({set}, 'a') or has_all({set}, 'a')"
                ))
            }
            (Null | Other, _) | (_, Null | Other) => Ok(PlannerResult::Original(expr)),
            // DataFusion would cast the float to a decimal of 15 digits, which `exp` soon exceeds.
            (Float, Number) if is_call(&expr.left) => {
                expr.right = cast(expr.right, DataType::Float64);
                Ok(PlannerResult::Original(expr))
            }
            (Number, Float) if is_call(&expr.right) => {
                expr.left = cast(expr.left, DataType::Float64);
                Ok(PlannerResult::Original(expr))
            }
            (Number | Float, Number | Float) => Ok(PlannerResult::Original(expr)),
            // Arrow compares months, days and time separately: 1 day would exceed 50 hours.
            (Interval, Interval) => {
                expr.left = self.call("interval_micros", vec![expr.left])?;
                expr.right = self.call("interval_micros", vec![expr.right])?;
                Ok(PlannerResult::Original(expr))
            }
            (a, b) if a == b => Ok(PlannerResult::Original(expr)),
            (Date, Instant) => {
                expr.left = midnight(self.zone, expr.left);
                Ok(PlannerResult::Original(expr))
            }
            (Instant, Date) => {
                expr.right = midnight(self.zone, expr.right);
                Ok(PlannerResult::Original(expr))
            }
            _ => {
                if let Some(text) = literal_text(&expr.left) {
                    expr.left = typed(text, right, self.zone)?;
                } else if let Some(text) = literal_text(&expr.right) {
                    expr.right = typed(text, left, self.zone)?;
                } else {
                    return plan_error(format!(
                        "`{}` ({left}) cannot be compared with `{}` ({right}): CAST one of them",
                        expr.left, expr.right
                    ));
                }
                Ok(PlannerResult::Original(expr))
            }
        }
    }
}

/// The literal `text` as a value of `family`.
pub(super) fn typed(text: &str, family: Family, zone: Zone) -> Result<Expr> {
    let invalid = |reason: String| DataFusionError::Plan(reason);
    let value = match family {
        Family::Date => {
            let day = parse_date(text).map_err(|e| invalid(e.to_string()))?;
            ScalarValue::Date32(Some(day))
        }
        Family::Instant => {
            let instant = match parse_timestamp(text).map_err(|e| invalid(e.to_string()))? {
                TimestampText::Instant(instant) => instant,
                TimestampText::Local(local) => {
                    local_to_utc(local, zone).map_err(|e| invalid(e.to_string()))?
                }
            };
            ScalarValue::TimestampMicrosecond(Some(instant), Some(zone.name().into()))
        }
        Family::Bool if text.eq_ignore_ascii_case("true") => ScalarValue::from(true),
        Family::Bool if text.eq_ignore_ascii_case("false") => ScalarValue::from(false),
        Family::Number | Family::Float if text.parse::<i64>().is_ok() => {
            ScalarValue::Int64(text.parse().ok())
        }
        _ => {
            return Err(invalid(format!(
                "the string '{text}' cannot be compared with a {family}"
            )));
        }
    };
    Ok(Expr::Literal(value, None))
}

fn planned(expr: Result<Expr>) -> Planned {
    expr.map(PlannerResult::Planned)
}

fn plan_error<T>(reason: String) -> Result<T> {
    Err(DataFusionError::Plan(reason))
}

fn is_call(expr: &Expr) -> bool {
    matches!(expr, Expr::ScalarFunction(_) | Expr::AggregateFunction(_))
}

pub(super) fn literal_text(expr: &Expr) -> Option<&str> {
    match expr {
        Expr::Literal(value, _) => value.try_as_str().flatten(),
        _ => None,
    }
}

impl std::fmt::Display for Family {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Number | Self::Float => "number",
            Self::Text => "text",
            Self::Bool => "bool",
            Self::Date => "date",
            Self::Instant => "timestamp",
            Self::Interval => "interval",
            Self::Set => "set of strings",
            Self::Null => "null",
            Self::Other => "value of another type",
        })
    }
}
