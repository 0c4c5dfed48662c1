//! Comparisons of a timestamp with a date that stands for its whole local day.
//!
//! The guard does not know types, so it marks the comparisons of the default dialect. A mark is a
//! custom operator that is spelled like the standard one, so names and messages do not show it.

use std::sync::Arc;

use arrow::datatypes::{DataType, Field};
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::{DFSchema, Result, ScalarValue};
use datafusion::logical_expr::planner::{ExprPlanner, PlannerResult, RawBinaryExpr};
use datafusion::logical_expr::{Cast, Expr, ExprSchemable, LogicalPlanBuilder, cast, lit};
use sqlparser::ast::BinaryOperator::{self, Custom, Eq, Gt, GtEq, Lt, LtEq, NotEq};
use tagma_core::time::{DATE_MAX, Zone, parse_date};

use super::functions::{TODAY_NAMES, midnight, shift};
use super::operators::{Family, family};

/// The name of the field of a cast that changes no type, and marks the left side of an `IN`.
const SOUGHT_DAY: &str = "sought_day";

/// The mark of a comparison in which a date is its whole day.
pub(crate) fn whole_day_mark(comparison: &BinaryOperator) -> BinaryOperator {
    Custom(comparison.to_string())
}

/// The comparison that `op` is the [`whole_day_mark`] of.
pub(crate) fn marked_comparison(op: &BinaryOperator) -> Option<BinaryOperator> {
    let Custom(_) = op else {
        return None;
    };
    let mut comparisons = [Eq, NotEq, Lt, LtEq, Gt, GtEq].into_iter();
    comparisons.find(|own| whole_day_mark(own) == *op)
}

/// Plans the marks. It must precede the planners of placeholders and operators.
#[derive(Debug)]
pub(super) struct WholeDayPlanner {
    pub(super) zone: Zone,
}

type Planned = Result<PlannerResult<RawBinaryExpr>>;

impl ExprPlanner for WholeDayPlanner {
    fn plan_binary_op(&self, mut expr: RawBinaryExpr, schema: &DFSchema) -> Planned {
        let Some(op) = marked_comparison(&expr.op) else {
            return Ok(PlannerResult::Original(expr));
        };
        expr.op = op;
        let is =
            |side: &Expr, expected| side.get_type(schema).is_ok_and(|t| family(&t) == expected);
        let meet = |time: &Expr, day: &Expr| {
            is(time, Family::Instant) && (is(day, Family::Date) || literal_day(day).is_some())
        };
        // With the other operators, the day's midnight is already the right bound.
        match &expr.op {
            Eq | NotEq | LtEq | Gt if meet(&expr.left, &expr.right) => {
                self.compare(expr.left, expr.op, expr.right)
            }
            Eq | NotEq if meet(&expr.right, &expr.left) => {
                self.compare(expr.right, expr.op, expr.left)
            }
            GtEq if meet(&expr.right, &expr.left) => self.compare(expr.right, LtEq, expr.left),
            Lt if meet(&expr.right, &expr.left) => self.compare(expr.right, Gt, expr.left),
            _ => Ok(PlannerResult::Original(expr)),
        }
    }
}

impl WholeDayPlanner {
    /// `time op day`. A column is compared with constants if possible, so that scans can skip rows.
    fn compare(&self, time: Expr, op: BinaryOperator, day: Expr) -> Planned {
        let date = |days| lit(ScalarValue::Date32(Some(days)));
        // Any other date may be the last one, which has no next day.
        let (day, next) = match literal_day(&day) {
            Some(days) => (date(days), (days < DATE_MAX).then(|| date(days + 1))),
            None if is_relative_to_today(&day)? => {
                let one_day = lit(ScalarValue::new_interval_mdn(0, 1, 0));
                let next = shift(self.zone, false, day.clone(), one_day)?;
                (day, Some(next))
            }
            None => (day, None),
        };
        let (Expr::Column(_), Some(next)) = (&time, next) else {
            let left = cast(time, DataType::Date32);
            return Ok(PlannerResult::Original(RawBinaryExpr {
                op,
                left,
                right: day,
            }));
        };
        let start = midnight(self.zone, day);
        let end = midnight(self.zone, next);
        Ok(PlannerResult::Planned(match op {
            LtEq => time.lt(end),
            Gt => time.gt_eq(end),
            Eq => time.clone().gt_eq(start).and(time.lt(end)),
            _ => time.clone().lt(start).or(time.gt_eq(end)),
        }))
    }
}

/// Marks the left side of `IN (SELECT …)` if it is a time. The type of the rows is known only
/// later, to [`with_sought_day`].
pub(super) fn sought_day(value: Expr, schema: &DFSchema) -> Expr {
    match value.get_type(schema) {
        Ok(own) if is_day(&value, &own) || family(&own) == Family::Instant => {
            let mark = Arc::new(Field::new(SOUGHT_DAY, own, true));
            Expr::Cast(Cast::new_from_field(Box::new(value), mark))
        }
        _ => value,
    }
}

/// If `expr` is a marked `IN (SELECT …)` in which a date meets a timestamp, compares their days.
pub(super) fn with_sought_day(mut expr: Expr) -> Result<Transformed<Expr>> {
    let Expr::InSubquery(test) = &mut expr else {
        return Ok(Transformed::no(expr));
    };
    let (value, own) = match test.expr.as_ref() {
        Expr::Cast(mark) if mark.field.name() == SOUGHT_DAY => {
            (Expr::clone(&mark.expr), mark.field.data_type().clone())
        }
        _ => return Ok(Transformed::no(expr)),
    };
    let rows = &mut test.subquery.subquery;
    let listed = rows
        .schema()
        .fields()
        .iter()
        .map(|one| family(one.data_type()));
    *test.expr = match Vec::from_iter(listed)[..] {
        [Family::Date] if family(&own) == Family::Instant => cast(value, DataType::Date32),
        [Family::Instant] if is_day(&value, &own) => {
            let times = rows.schema().columns().into_iter().map(Expr::Column);
            let days = times.map(|time| cast(time, DataType::Date32).alias("__day"));
            *rows = Arc::new(
                LogicalPlanBuilder::from(Arc::clone(rows))
                    .project(days)?
                    .build()?,
            );
            cast(value, DataType::Date32)
        }
        _ => value,
    };
    Ok(Transformed::yes(expr))
}

fn is_day(value: &Expr, data_type: &DataType) -> bool {
    family(data_type) == Family::Date || literal_day(value).is_some()
}

/// The days since 1970 of `'2026-03-31'` or `DATE '2026-03-31'`.
fn literal_day(expr: &Expr) -> Option<i32> {
    let text = match expr {
        Expr::Cast(cast) if *cast.field.data_type() == DataType::Date32 => &*cast.expr,
        other => other,
    };
    parse_date(text.as_literal()?.try_as_str()??).ok()
}

fn is_relative_to_today(day: &Expr) -> Result<bool> {
    let reads_today = day.exists(|part| {
        Ok(matches!(part, Expr::ScalarFunction(call) if TODAY_NAMES.contains(&call.name())))
    })?;
    Ok(reads_today && !day.any_column_refs())
}
