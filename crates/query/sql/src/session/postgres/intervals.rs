//! Groups, ranks and joins intervals by their length, so that `24 hours` equals `1 day`.
//!
//! Arrow compares months, days and time separately.

use std::mem::take;

use arrow::datatypes::DataType;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::{Result, plan_err};
use datafusion::execution::FunctionRegistry;
use datafusion::functions_aggregate::expr_fn::min;
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::utils::merge_schema;
use datafusion::logical_expr::{Aggregate, Distinct, Expr, ExprSchemable, LogicalPlan, Projection};

use super::calls::{call_of, is_in};
use super::subtypes::{Scope, Subtype::Elapsed};

/// Rewrites one node of a plan.
pub(crate) fn compare_by_length(
    node: &LogicalPlan,
    functions: &dyn FunctionRegistry,
) -> Result<LogicalPlan> {
    if matches!(node, LogicalPlan::Unnest(_)) || node.inputs().is_empty() {
        return Ok(node.clone());
    }
    let schema = merge_schema(&node.inputs());
    let needs_length = |key: &Expr| {
        let subtype = || Scope::new(node, false).ok()?.of(key).ok();
        matches!(key.get_type(&schema), Ok(DataType::Interval(_))) && subtype() != Some(Elapsed)
    };
    let micros = functions.udf("interval_micros")?;
    let by_length = |key: &mut Expr| {
        if needs_length(key) {
            *key = micros.call(vec![take(key)]);
        }
    };
    let rewrite = |mut expr: Expr| -> Result<Transformed<Expr>> {
        let (name, args) = call_of(&expr);
        let compares =
            is_in("max min mode percentile quantile", name) && args.iter().any(needs_length);
        match &mut expr {
            Expr::AggregateFunction(call) if compares && is_in("max min", call.func.name()) => {
                call.func = functions.udaf(&format!("{}_by", call.func.name()))?;
                call.params.args.push(micros.call(call.params.args.clone()));
            }
            _ if compares => return unsupported(),
            Expr::AggregateFunction(call) => {
                let counts = call.func.name() == "count";
                let keys = call.params.order_by.iter_mut().map(|own| &mut own.expr);
                keys.chain(call.params.args.iter_mut().filter(|_| counts))
                    .for_each(by_length);
                if call.params.distinct && call.params.args.iter().any(needs_length) {
                    return unsupported();
                }
            }
            Expr::WindowFunction(call) => {
                let keys = call.params.order_by.iter_mut().map(|own| &mut own.expr);
                keys.chain(&mut call.params.partition_by)
                    .for_each(by_length);
            }
            Expr::GroupingSet(sets) if sets.distinct_expr().into_iter().any(needs_length) => {
                return unsupported();
            }
            Expr::InSubquery(own) if needs_length(&own.expr) => return unsupported(),
            _ => {}
        }
        Ok(Transformed::yes(expr))
    };
    let names = NamePreserver::new(node);
    let rewritten = node.clone().map_expressions(|expr| {
        let name = names.save(&expr);
        let expr = expr.transform_up(rewrite)?.data;
        Ok(Transformed::yes(name.restore(expr)))
    });
    let rewritten = rewritten?.data;
    let columns = schema.columns().into_iter().map(Expr::Column);
    let joins_intervals = |(left, right): &(Expr, Expr)| needs_length(left) || needs_length(right);
    let (input, mut keys, mut aggregates) = match rewritten.clone() {
        LogicalPlan::Aggregate(own) => (own.input, own.group_expr, own.aggr_expr),
        LogicalPlan::Distinct(Distinct::All(input)) => (input, columns.collect(), Vec::new()),
        LogicalPlan::Distinct(Distinct::On(own)) if own.on_expr.iter().any(needs_length) => {
            return unsupported();
        }
        LogicalPlan::Join(own) if own.on.iter().any(joins_intervals) => {
            return unsupported();
        }
        _ => return Ok(rewritten),
    };
    if !keys.iter().any(needs_length) {
        return Ok(rewritten);
    }
    // As in PostgreSQL, a group is represented by one of its values.
    let mut positions = Vec::from_iter(0..node.schema().fields().len());
    let key_count = keys.len();
    for (key, position) in keys.iter_mut().zip(&mut positions) {
        if needs_length(key) {
            *position = key_count + aggregates.len();
            aggregates.push(min(key.clone()).alias(format!("__interval_{position}")));
            by_length(key);
        }
    }
    let grouped = LogicalPlan::Aggregate(Aggregate::try_new(input, keys, aggregates)?);
    let columns = grouped.schema().columns();
    let mut restored = Vec::new();
    for (name, position) in node.schema().columns().into_iter().zip(positions) {
        let Some(column) = columns.get(position) else {
            return unsupported();
        };
        restored.push(Expr::Column(column.clone()).alias_qualified(name.relation, name.name));
    }
    Projection::try_new(restored, grouped.into()).map(LogicalPlan::Projection)
}

fn unsupported<T>() -> Result<T> {
    plan_err!("these intervals cannot be compared here: use extract(epoch FROM x)")
}

/// An interval with each `HH:MM[:SS]` spelled out in units, which is all that Arrow parses.
pub(crate) fn interval_text(text: &str) -> String {
    if text.parse::<f64>().is_ok_and(f64::is_finite) {
        return format!("{text} seconds");
    }
    let mut words = Vec::new();
    for word in text.replace("- ", "-").split_whitespace() {
        if !word.contains(':') {
            words.push(word.trim_matches([',', '+']).to_owned());
            continue;
        }
        let sign = if word.starts_with('-') { "-" } else { "" };
        let parts = word.trim_start_matches(['-', '+']).splitn(3, ':');
        for (number, unit) in parts.zip(["hours", "minutes", "seconds"]) {
            words.push(format!("{sign}{number} {unit}"));
        }
    }
    words.join(" ")
}
