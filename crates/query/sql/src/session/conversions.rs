//! The conversions of a dialect that depend on the type of a value.
//!
//! The guard does not know types, so it marks a value as `value <conversion> NULL`, with an
//! operator that SQL text cannot contain. Planning replaces the mark.

use arrow::datatypes::DataType;
use datafusion::common::{DFSchema, DataFusionError, Result};
use datafusion::logical_expr::planner::{ExprPlanner, PlannerResult, RawBinaryExpr};
use datafusion::logical_expr::{Expr, ExprSchemable, cast, lit};
use sqlparser::ast::BinaryOperator;
use tagma_core::time::Zone;

use super::allowance::Allowance;
use super::corrections::in_input_order;
use super::functions::{Op, arithmetic, call};
use super::operators::{Family, Planned, family};
use super::whole_days::sought_day;

/// What a dialect does with a value where it expects a certain type.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::VariantArray)]
pub(crate) enum Conversion {
    SparkText,
    SparkNumber,
    SparkDate,
    SparkTimestamp,
    /// Text to a double.
    SparkDouble,
    /// Applies to the operands of the value, which is an `IN`, a `CASE` or the like.
    SparkOperands,
    /// No conversion: the aggregate of this value follows the order of its subquery.
    InputOrder,
    MySqlText,
    MySqlNumber,
    MySqlInteger,
    /// To a date or a timestamp.
    MySqlTime,
    /// Replaces `+`, and converts both operands.
    MySqlPlus,
    /// Replaces `-`, and converts both operands.
    MySqlMinus,
    /// A timestamp to its local date, in the default dialect.
    Day,
    /// The same, or the reverse, for the left side of `IN (SELECT …)` and its rows.
    SoughtDay,
}

impl Conversion {
    const ALL: &[Self] = strum::VariantArray::VARIANTS;

    /// The operator that marks it.
    pub(crate) fn operator(self) -> BinaryOperator {
        BinaryOperator::Custom(format!("{self:?}"))
    }

    /// The conversion that `op` marks.
    pub(crate) fn of(op: &BinaryOperator) -> Option<Self> {
        let BinaryOperator::Custom(_) = op else {
            return None;
        };
        Self::ALL.iter().copied().find(|own| own.operator() == *op)
    }
}

/// Plans the marks. It must precede the planners of placeholders and operators.
#[derive(Debug)]
pub(super) struct ConversionPlanner {
    pub(super) zone: Zone,
    pub(super) allowance: Allowance,
}

impl ExprPlanner for ConversionPlanner {
    fn plan_binary_op(&self, mut expr: RawBinaryExpr, schema: &DFSchema) -> Planned {
        let op = match Conversion::of(&expr.op) {
            None => return self.spark_operation(expr, schema),
            Some(Conversion::SparkOperands) => {
                self.spark_operands(&mut expr.left, schema)?;
                return Ok(PlannerResult::Planned(expr.left));
            }
            Some(Conversion::MySqlPlus) => BinaryOperator::Plus,
            Some(Conversion::MySqlMinus) => BinaryOperator::Minus,
            Some(Conversion::SoughtDay) => {
                return Ok(PlannerResult::Planned(sought_day(expr.left, schema)));
            }
            Some(other) => {
                return self
                    .convert(expr.left, other, schema)
                    .map(PlannerResult::Planned);
            }
        };
        let RawBinaryExpr { left, right, .. } = expr;
        let families = [&left, &right].map(|side| side.get_type(schema).map(|t| family(&t)).ok());
        if families.contains(&Some(Family::Interval)) {
            return Ok(PlannerResult::Original(RawBinaryExpr { op, left, right }));
        }
        let left = self.convert(left, Conversion::MySqlNumber, schema)?;
        let right = self.convert(right, Conversion::MySqlNumber, schema)?;
        Ok(PlannerResult::Original(RawBinaryExpr { op, left, right }))
    }
}

impl ConversionPlanner {
    pub(super) fn call(&self, name: &'static str, args: Vec<Expr>) -> Result<Expr> {
        call(name, args, self.zone, &self.allowance)
    }

    pub(super) fn convert(&self, value: Expr, to: Conversion, schema: &DFSchema) -> Result<Expr> {
        use Conversion::*;
        use Family::{Bool, Date, Float, Instant, Number, Text};
        let data_type = value.get_type(schema)?;
        let text = |value| cast(value, DataType::Utf8);
        let instead = match (to, family(&data_type)) {
            (SparkText | MySqlText, Instant) => return self.call("timestamp_text", vec![value]),
            (SparkDouble, Text) => return self.call("spark_double", vec![value]),
            (InputOrder, _) => return Ok(in_input_order(value, data_type)),
            (MySqlText, Bool) => return Ok(text(cast(value, DataType::Int64))),
            (MySqlText, Float) => {
                return self.call("regexp_replace", vec![text(value), lit(r"\.0$"), lit("")]);
            }
            (SparkText | MySqlText, Bool | Date | Float | Number) => return Ok(text(value)),
            (SparkNumber, Instant) => {
                let (left, right) = (self.call("unix_micros", vec![value])?, lit(1_000_000_i64));
                let op = BinaryOperator::Divide;
                return arithmetic(Op::Divide, RawBinaryExpr { op, left, right });
            }
            (SparkTimestamp, Float | Number) => return self.call("to_timestamp", vec![value]),
            (MySqlNumber | MySqlInteger, Bool) => return Ok(cast(value, DataType::Int64)),
            // Unlike a cast to BIGINT, this one rounds.
            (MySqlInteger, Float | Number) if !data_type.is_integer() => {
                return Ok(cast(value, DataType::Decimal128(38, 0)));
            }
            (MySqlTime, Number) => return self.call("to_date", vec![text(value), lit("yyyyMMdd")]),
            (Day, Instant) => return Ok(cast(value, DataType::Date32)),
            (SparkNumber, Date) => "Spark does not cast a date to a number: use unix_date(d)",
            (SparkDate, Float | Number) => {
                "Spark does not cast a number to a date: use to_date(n, 'yyyyMMdd')"
            }
            (MySqlTime, Float) => "cast the number to SIGNED first",
            (MySqlNumber | MySqlInteger, Date | Instant) => {
                "MySQL would calculate with its digits, as in 20260301: use an INTERVAL, datediff, \
                 timestampdiff or date_format"
            }
            _ => return Ok(value),
        };
        Err(DataFusionError::Plan(format!("`{value}`: {instead}")))
    }
}
