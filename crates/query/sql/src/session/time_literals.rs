//! Makes casts of strings and of dates to a time accept what comparisons accept.
//!
//! Arrow's cast rejects a time without seconds, and a local time that a change of the clocks skips
//! or repeats, which can be a midnight. This rule runs after type coercion, so it also sees the
//! casts that `IN`, `CASE` and function calls imply.

use arrow::datatypes::{DataType, TimeUnit};
use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::{Transformed, TreeNode, TreeNodeRecursion};
use datafusion::common::{DFSchema, Result};
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::utils::merge_schema;
use datafusion::logical_expr::{Cast, Expr, ExprSchemable, LogicalPlan, TryCast, lit};
use datafusion::optimizer::AnalyzerRule;
use tagma_core::time::{
    TimestampText, local_to_utc, parse_timestamp, print_local_timestamp, print_timestamp, zone,
};

use super::functions::instant_cast;

#[derive(Debug)]
pub(super) struct TimeLiterals;

impl AnalyzerRule for TimeLiterals {
    fn name(&self) -> &str {
        "time_literals"
    }

    fn analyze(&self, plan: LogicalPlan, _config: &ConfigOptions) -> Result<LogicalPlan> {
        let rewritten = plan.transform_up_with_subqueries(|node| {
            let mut has_casts = false;
            node.apply_expressions(|expr| {
                has_casts = has_casts || expr.exists(is_time_cast)?;
                Ok(TreeNodeRecursion::Continue)
            })?;
            if !has_casts {
                return Ok(Transformed::no(node));
            }
            let schema = merge_schema(&node.inputs());
            let names = NamePreserver::new(&node);
            node.map_expressions(|expr| {
                if !expr.exists(is_time_cast)? {
                    return Ok(Transformed::no(expr));
                }
                let name = names.save(&expr);
                let rewritten =
                    expr.transform_up(|part| match as_instant_cast(&part, &schema) {
                        Some(instant) => Ok(Transformed::yes(instant)),
                        None => Ok(with_castable_text(part)),
                    })?;
                Ok(rewritten.update_data(|expr| name.restore(expr)))
            })
        });
        Ok(rewritten?.data)
    }
}

fn is_time_cast(expr: &Expr) -> Result<bool> {
    Ok(
        matches!(expr, Expr::Cast(Cast { field, .. }) | Expr::TryCast(TryCast { field, .. })
        if matches!(field.data_type(), DataType::Date32 | DataType::Timestamp(..))),
    )
}

/// What replaces `whole`, if it casts a date or a computed string to a timestamp.
fn as_instant_cast(whole: &Expr, schema: &DFSchema) -> Option<Expr> {
    let (Expr::Cast(Cast { expr, field }) | Expr::TryCast(TryCast { expr, field })) = whole else {
        return None;
    };
    let DataType::Timestamp(TimeUnit::Microsecond, Some(label)) = field.data_type() else {
        return None;
    };
    let is_local = match expr.get_type(schema).ok()? {
        DataType::Date32 => true,
        DataType::Utf8 | DataType::Utf8View => expr.as_literal().is_none(),
        _ => false,
    };
    let zone = zone(label).ok().filter(|own| own.name() == &**label)?;
    let is_try = matches!(whole, Expr::TryCast(_));
    is_local.then(|| instant_cast(zone, Expr::clone(expr), is_try))
}

fn with_castable_text(mut whole: Expr) -> Transformed<Expr> {
    let Some(text) = castable_text(&whole) else {
        return Transformed::no(whole);
    };
    if let Expr::Cast(Cast { expr, .. }) | Expr::TryCast(TryCast { expr, .. }) = &mut whole {
        **expr = lit(text);
    }
    Transformed::yes(whole)
}

/// If `whole` casts a valid time that Arrow rejects: the same time in a spelling that it accepts.
fn castable_text(whole: &Expr) -> Option<String> {
    let (Expr::Cast(Cast { expr, field }) | Expr::TryCast(TryCast { expr, field })) = whole else {
        return None;
    };
    let (literal, target) = (expr.as_literal()?, field.data_type());
    let text = literal.try_as_str()??.trim();
    let castable = match (target, parse_timestamp(text).ok()?) {
        (DataType::Date32, _) => text.get(.."YYYY-MM-DD".len())?.to_owned(),
        (DataType::Timestamp(..), TimestampText::Instant(instant)) => print_timestamp(instant),
        (DataType::Timestamp(_, label), TimestampText::Local(local)) => {
            match label.as_deref().and_then(|name| zone(name).ok()) {
                Some(zone) => print_timestamp(local_to_utc(local, zone).ok()?),
                None => print_local_timestamp(local),
            }
        }
        _ => return None,
    };
    literal.cast_to(target).is_err().then_some(castable)
}
