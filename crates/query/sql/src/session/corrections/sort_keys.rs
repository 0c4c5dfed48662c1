//! Sort keys of windows and aggregates that DataFusion's operators cannot use as they are.

use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::{DFSchema, Result};
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::{
    Cast, Expr, ExprSchemable, LogicalPlan, LogicalPlanBuilder, TryCast, Window, col,
};

use super::joins::columns;

/// It must follow the optimizer's rules, which can produce such keys.
pub(super) fn usable_sort_keys(plan: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let schema = match &plan {
        LogicalPlan::Window(window) => {
            return Ok(with_computed_keys(window)?.map_or(Transformed::no(plan), Transformed::yes));
        }
        LogicalPlan::Aggregate(aggregate) => Arc::clone(aggregate.input.schema()),
        _ => return Ok(Transformed::no(plan)),
    };
    let names = NamePreserver::new(&plan);
    plan.map_expressions(|expr| {
        let has_keys = |part: &Expr| {
            Ok(matches!(part, Expr::AggregateFunction(call) if call.params.order_by.len() > 1))
        };
        if !expr.exists(has_keys)? {
            return Ok(Transformed::no(expr));
        }
        let name = names.save(&expr);
        let expr = expr.transform_down(|part| without_repeated_keys(part, &schema))?;
        Ok(expr.update_data(|expr| name.restore(expr)))
    })
}

/// DataFusion drops a repeated key from an aggregate's order, but still passes its values.
fn without_repeated_keys(mut expr: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let Expr::AggregateFunction(call) = &mut expr else {
        return Ok(Transformed::no(expr));
    };
    let count = call.params.order_by.len();
    let mut known = Vec::new();
    for key in std::mem::take(&mut call.params.order_by) {
        let evaluated = as_evaluated(key.expr.clone(), schema)?;
        if !known.contains(&evaluated) {
            known.push(evaluated);
            call.params.order_by.push(key);
        }
    }
    Ok(Transformed::new_transformed(expr, known.len() < count))
}

/// `expr` without what physical planning omits: aliases, and casts that change no type.
fn as_evaluated(expr: Expr, schema: &DFSchema) -> Result<Expr> {
    let plain = expr.transform_up(|part| match part {
        Expr::Cast(Cast { expr, field }) | Expr::TryCast(TryCast { expr, field })
            if expr.get_type(schema)? == *field.data_type() =>
        {
            Ok(Transformed::yes(*expr))
        }
        other => Ok(Transformed::yes(other.unalias())),
    });
    Ok(plain?.data)
}

/// `window` over a projection of its keys that have operators; `None` if it has no such key.
/// DataFusion derives the order of an operator's result from the ranges of its operands. That fails
/// for the result of a function, and it then does not recognize its own sort.
fn with_computed_keys(window: &Window) -> Result<Option<LogicalPlan>> {
    let width = window.input.schema().fields().len();
    let name_of = |position: usize| format!("__window_key_{}", width + position);
    let mut keys: Vec<Expr> = Vec::new();
    let mut calls = Vec::new();
    for (call, field) in window
        .window_expr
        .iter()
        .zip(&window.schema.fields()[width..])
    {
        let Expr::WindowFunction(mut call) = call.clone().unalias_nested().data else {
            return Ok(None);
        };
        let params = &mut call.params;
        let order = params.order_by.iter_mut().map(|key| &mut key.expr);
        for key in params.partition_by.iter_mut().chain(order) {
            if key.exists(|part| Ok(matches!(part, Expr::BinaryExpr(_))))? {
                let position = keys.iter().position(|known| known == key);
                let column = col(name_of(position.unwrap_or(keys.len())));
                let computed = std::mem::replace(key, column);
                keys.extend(position.is_none().then_some(computed));
            }
        }
        calls.push(Expr::WindowFunction(call).alias(field.name()));
    }
    if keys.is_empty() {
        return Ok(None);
    }
    let keys = keys.into_iter().enumerate();
    let mut inputs = columns(&window.input);
    inputs.extend(keys.map(|(position, key)| key.alias(name_of(position))));
    let outputs = window.schema.columns().into_iter().map(Expr::Column);
    let rows = LogicalPlanBuilder::from(Arc::clone(&window.input)).project(inputs)?;
    rows.window(calls)?.project(outputs)?.build().map(Some)
}
