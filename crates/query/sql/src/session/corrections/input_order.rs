//! Gives Spark's `collect_list`, `first` and `last` the order of the subquery that they read.
//!
//! Spark passes rows on in the order of a sort or a window. Here that order becomes the aggregate's
//! ORDER BY, so the result does not depend on how the rows arrive.

use std::collections::BTreeSet;
use std::sync::Arc;

use arrow::datatypes::{DataType, Field};
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::{Result, plan_err};
use datafusion::logical_expr::expr_rewriter::normalize_sorts;
use datafusion::logical_expr::{
    Aggregate, Cast, Expr, LogicalPlan, LogicalPlanBuilder, Projection, SortExpr, Window, ident,
};

use super::joins::columns;
use crate::session::functions::order_window_input;

/// The name of the field of a cast that changes no type, and marks such an aggregate's argument.
const INPUT_ORDER: &str = "input_order";

/// Rows, and the sort keys among their columns.
type Ordered = (LogicalPlan, Vec<SortExpr>);

/// Marks the argument of an aggregate for [`order_aggregates`].
pub(in crate::session) fn in_input_order(value: Expr, data_type: DataType) -> Expr {
    let mark = Arc::new(Field::new(INPUT_ORDER, data_type, true));
    Expr::Cast(Cast::new_from_field(Box::new(value), mark))
}

fn marked_value(call: &Expr) -> Option<&Expr> {
    let args = match call {
        Expr::AggregateFunction(call) => &call.params.args,
        Expr::WindowFunction(call) => &call.params.args,
        _ => return None,
    };
    match args.first()? {
        Expr::Cast(mark) if mark.field.name() == INPUT_ORDER => Some(&mark.expr),
        _ => None,
    }
}

/// Replaces the marks in one node of a plan as it was written.
pub(super) fn order_aggregates(plan: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let is_marked = |call: &Expr| marked_value(call).is_some();
    let aggregate = match &plan {
        LogicalPlan::Aggregate(own) if own.aggr_expr.iter().any(is_marked) => own,
        LogicalPlan::Window(own) if own.window_expr.iter().any(is_marked) => {
            return ordered_window(own).map(Transformed::yes);
        }
        _ => return Ok(Transformed::no(plan)),
    };
    let ordered = with_keys(&aggregate.input, names(&plan.expressions()))?;
    let (input, keys) = ordered.unwrap_or_else(|| ((*aggregate.input).clone(), Vec::new()));
    let mut keys = normalize_sorts(keys, &input)?;
    let is_ordered = !keys.is_empty();
    let mut calls = aggregate.aggr_expr.clone();
    // All calls break ties alike, so that their lists have the same row at each position.
    let is_set = |call: &Expr| matches!(call, Expr::AggregateFunction(own) if own.params.distinct);
    let values = calls.iter().filter(|c| !is_set(c)).filter_map(marked_value);
    keys.extend(values.map(|value| value.clone().sort(true, false)));
    for whole in &mut calls {
        let name = whole.schema_name().to_string();
        if let Some(value) = marked_value(whole).cloned()
            && let Expr::AggregateFunction(call) = whole
        {
            if !is_ordered && call.func.name() != "collect_list" {
                return plan_err!("`{name}` needs an order: add ORDER BY to it or to its subquery");
            }
            call.params.args[0] = value;
            if is_ordered || (keys.len() > 1 && !call.params.distinct) {
                call.params.order_by.clone_from(&keys);
                *whole = whole.clone().alias(name);
            }
        }
    }
    let aggregate = Aggregate::try_new(Arc::new(input), aggregate.group_expr.clone(), calls)?;
    Ok(Transformed::yes(LogicalPlan::Aggregate(aggregate)))
}

/// `window` without marks, and with the order of its input if it has none of its own. All calls get
/// that order, because one node sorts its rows once. Their frames count rows, and so do not change.
fn ordered_window(window: &Window) -> Result<LogicalPlan> {
    let ordered = with_keys(&window.input, names(&columns(&window.input)))?;
    let (input, keys) = ordered.unwrap_or_else(|| ((*window.input).clone(), Vec::new()));
    let keys = normalize_sorts(keys, &input)?;
    let mut calls = window.window_expr.clone();
    for whole in &mut calls {
        let name = whole.schema_name().to_string();
        let value = marked_value(whole).cloned();
        if let Expr::WindowFunction(call) = whole {
            if let Some(value) = value {
                call.params.args[0] = value;
            }
            if call.params.order_by.is_empty() && !keys.is_empty() {
                call.params.order_by.clone_from(&keys);
                order_window_input(&mut call.fun, &mut call.params.args, &keys);
                *whole = whole.clone().alias(name);
            }
        }
    }
    let outputs = window.schema.columns().into_iter().map(Expr::Column);
    let rows = LogicalPlanBuilder::from(input).window(calls)?;
    rows.project(outputs)?.build()
}

fn names<'a>(exprs: impl IntoIterator<Item = &'a Expr>) -> Vec<String> {
    let sorted = |expr: &'a Expr| BTreeSet::from_iter(expr.column_refs());
    let columns = exprs.into_iter().flat_map(sorted);
    columns.map(|column| column.name.clone()).collect()
}

/// `plan` with columns for the order of its rows, if they have one. Spark omits the windows whose
/// columns are not `used`, and computes the others in their order. A join keeps its left order.
fn with_keys(plan: &LogicalPlan, mut used: Vec<String>) -> Result<Option<Ordered>> {
    use LogicalPlan::{Filter, Join, Limit, Sort, SubqueryAlias, Unnest, Window};
    if let Some(keys) = used.iter().rev().find_map(|name| window_keys(plan, name)) {
        return key_columns(plan, &keys).map(Some);
    }
    let input = match plan {
        Sort(sort) => Some(key_columns(&sort.input, &sort.expr)?),
        LogicalPlan::Projection(own) => {
            let selected = own.expr.iter().zip(own.schema.fields());
            let selected = selected.filter(|(_, field)| used.contains(field.name()));
            with_keys(&own.input, names(selected.map(|(expr, _)| expr)))?
        }
        Filter(_) | Join(_) | Limit(_) | SubqueryAlias(_) | Unnest(_) | Window(_) => {
            used.extend(names(&plan.expressions()));
            with_keys(plan.inputs()[0], used)?
        }
        _ => None,
    };
    let Some((input, keys)) = input else {
        return Ok(None);
    };
    let mut plan = plan.clone();
    if let LogicalPlan::Projection(own) = &mut plan {
        let passed = normalize_sorts(keys.clone(), &input)?.into_iter();
        own.expr.extend(passed.map(|key| key.expr));
    }
    let mut first = Some(input);
    let plan = plan.map_children(|old| Ok(Transformed::yes(first.take().unwrap_or(old))))?;
    Ok(Some((plan.data.recompute_schema()?, keys)))
}

/// The order of the window that computes the column `name`, if it has an ORDER BY.
fn window_keys(plan: &LogicalPlan, name: &str) -> Option<Vec<SortExpr>> {
    let LogicalPlan::Window(window) = plan else {
        return None;
    };
    let mut calls = window.window_expr.iter();
    let call = match calls.find(|call| call.schema_name().to_string() == name) {
        Some(Expr::WindowFunction(call)) if !call.params.order_by.is_empty() => call,
        _ => return window_keys(&window.input, name),
    };
    let partitions = call.params.partition_by.iter();
    let mut keys = Vec::from_iter(partitions.map(|key| key.clone().sort(true, true)));
    keys.extend(call.params.order_by.iter().cloned());
    keys.extend((call.fun.name() == "row_number").then(|| ident(name).sort(true, true)));
    Some(keys)
}

fn key_columns(rows: &LogicalPlan, keys: &[SortExpr]) -> Result<Ordered> {
    let mut selected = columns(rows);
    let mut named = Vec::new();
    for key in keys {
        // `rows` can already have the keys of another call.
        let name = format!("__order_{}", selected.len());
        selected.push(key.expr.clone().alias(&name));
        named.push(key.with_expr(ident(name)));
    }
    let rows = Projection::try_new(selected, Arc::new(rows.clone()))?;
    Ok((LogicalPlan::Projection(rows), named))
}
