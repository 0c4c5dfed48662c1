//! `IN` and `EXISTS` with SQL's rules for NULL and for aggregates of no rows.
//!
//! DataFusion turns them into joins that only find matches. So `IN` is FALSE where it must be NULL,
//! and a correlated aggregate has no row for an outer row without a match.

use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TreeNode, TreeNodeRecursion};
use datafusion::common::{
    Column, DFSchema, DataFusionError, ExprSchema, JoinType, Result, ScalarValue,
};
use datafusion::functions_aggregate::expr_fn::count;
use datafusion::logical_expr::expr::{Exists, InSubquery};
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::utils::merge_schema;
use datafusion::logical_expr::{
    Distinct, Expr, ExprSchemable, LogicalPlan, LogicalPlanBuilder, Operator, exists, in_subquery,
    lit, scalar_subquery,
};

use super::joins::{columns, correct_join};

/// Nodes of a plan in which subqueries were copied. Nested copies grow exponentially.
const COPIED_NODES_MAX: usize = 2_000;

/// The name of a rewritten subquery's column.
const VALUE: &str = "__value";

/// The result of a condition that must be exact. The other two may be confused with each other.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Exact {
    True,
    False,
    All,
}

/// The plan as it was written, with the meaning that SQL gives its subqueries and set operations.
pub(in crate::session) fn corrected(plan: LogicalPlan) -> Result<LogicalPlan> {
    let plan =
        plan.transform_up_with_subqueries(|node| correct_join(node)?.transform_data(correct_node));
    Ok(plan?.data)
}

fn correct_node(node: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let mut has_subquery = false;
    node.apply_subqueries(|subquery| {
        has_subquery = true;
        subquery.apply(check_correlation)
    })?;
    if !has_subquery {
        return Ok(Transformed::no(node));
    }
    let exact = match node {
        LogicalPlan::Filter(_) | LogicalPlan::Join(_) => Exact::True,
        _ => Exact::All,
    };
    let schema = merge_schema(&node.inputs());
    let names = NamePreserver::new(&node);
    let node = node.map_expressions(|expr| {
        let name = names.save(&expr);
        Ok(correct(expr, exact, &schema)?.update_data(|expr| name.restore(expr)))
    })?;
    if node.transformed {
        check_size(&node.data)?;
    }
    Ok(node)
}

/// Rejects an operation past which DataFusion would wrongly move a condition on the outer row.
fn check_correlation(node: &LogicalPlan) -> Result<TreeNodeRecursion> {
    let is_set = |key: &Expr| matches!(key, Expr::GroupingSet(_));
    let (what, input): (&str, &LogicalPlan) = match node {
        LogicalPlan::Window(_) => ("a window function or a set operation with ALL", node),
        LogicalPlan::Distinct(Distinct::On(_)) => ("DISTINCT ON", node),
        LogicalPlan::Limit(limit) if limit.skip.is_some() => ("OFFSET", node),
        LogicalPlan::Aggregate(own) if own.group_expr.iter().any(is_set) => ("grouping sets", node),
        LogicalPlan::Join(join) if join.join_type != JoinType::Inner => {
            let input = match join.join_type {
                JoinType::Left | JoinType::LeftSemi | JoinType::LeftAnti => join.right.as_ref(),
                JoinType::Right => join.left.as_ref(),
                _ => node,
            };
            ("an outer join or a set operation", input)
        }
        _ => return Ok(TreeNodeRecursion::Continue),
    };
    if is_correlated(input) {
        return Err(unsupported(what));
    }
    Ok(TreeNodeRecursion::Continue)
}

fn unsupported(what: &str) -> DataFusionError {
    DataFusionError::Plan(format!(
        "a subquery cannot apply {what} to rows that depend on the outer query: write it as a JOIN"
    ))
}

fn is_correlated(plan: &LogicalPlan) -> bool {
    plan.contains_outer_reference() || plan.inputs().into_iter().any(is_correlated)
}

fn correct(expr: Expr, exact: Exact, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let opposite = match exact {
        Exact::True => Exact::False,
        Exact::False => Exact::True,
        Exact::All => Exact::All,
    };
    let of_operands = match &expr {
        Expr::BinaryExpr(own) if matches!(own.op, Operator::And | Operator::Or) => exact,
        Expr::Not(_) => opposite,
        _ => Exact::All,
    };
    let expr = expr.map_children(|operand| correct(operand, of_operands, schema))?;
    let (new, negated) = match &expr.data {
        Expr::Exists(Exists { subquery, negated }) => {
            let row = aggregate_row(&subquery.subquery)?;
            (row.map(|(is_present, _)| is_present), *negated)
        }
        Expr::InSubquery(InSubquery {
            expr,
            subquery,
            negated,
        }) => {
            let exact = if *negated { opposite } else { exact };
            (
                membership(expr, &subquery.subquery, exact, schema)?,
                *negated,
            )
        }
        _ => (None, false),
    };
    Ok(match new {
        Some(new) if negated => Transformed::yes(Expr::Not(Box::new(new))),
        Some(new) => Transformed::yes(new),
        None => expr,
    })
}

/// For a correlated aggregate without GROUP BY: whether its row passes HAVING, and its value.
fn aggregate_row(rows: &LogicalPlan) -> Result<Option<(Expr, Expr)>> {
    let is_single = |node: &LogicalPlan| {
        matches!(node, LogicalPlan::Aggregate(own) if own.group_expr.is_empty())
            && is_correlated(node)
    };
    if !rows.exists(|node| Ok(is_single(node)))? {
        return Ok(None);
    }
    let nested = || unsupported("an aggregate without GROUP BY, followed by other operations,");
    let LogicalPlan::Projection(projection) = rows else {
        return Err(nested());
    };
    let (having, aggregate) = match projection.input.as_ref() {
        LogicalPlan::Filter(filter) => (Some(&filter.predicate), filter.input.as_ref()),
        input => (None, input),
    };
    let first = projection.expr.first().filter(|_| is_single(aggregate));
    let first = first.ok_or_else(nested)?;
    let value = |expr: &Expr| -> Result<Expr> {
        let plan = LogicalPlanBuilder::from(aggregate.clone());
        let plan = plan.project([expr.clone().unalias().alias(VALUE)])?;
        Ok(scalar_subquery(Arc::new(plan.build()?)))
    };
    let is_present = having
        .map(value)
        .transpose()?
        .map_or(lit(true), Expr::is_true);
    Ok(Some((is_present, value(first)?)))
}

/// `needle IN (rows)`; `None` if DataFusion's own plan is exact enough.
fn membership(
    needle: &Expr,
    rows: &Arc<LogicalPlan>,
    exact: Exact,
    schema: &DFSchema,
) -> Result<Option<Expr>> {
    if let Some((is_present, value)) = aggregate_row(rows)? {
        return Ok(Some(is_present.and(needle.clone().eq(value))));
    }
    let outputs = columns(rows);
    let [output] = outputs.as_slice() else {
        return Ok(None);
    };
    let has_nulls = rows.schema().field(0).is_nullable() || needle.nullable(schema)?;
    if exact == Exact::True || !(has_nulls || is_correlated(rows)) {
        return Ok(None);
    }
    // The operand is copied too.
    if needle.exists(|part| Ok(matches!(part, Expr::InSubquery(_) | Expr::Exists(_))))? {
        let reason = "the left side of IN (SELECT …) cannot contain IN (SELECT …) or EXISTS";
        return Err(DataFusionError::Plan(reason.into()));
    }
    let values =
        LogicalPlanBuilder::from(Arc::clone(rows)).project([output.clone().alias(VALUE)])?;
    let value = Expr::Column(Column::new_unqualified(VALUE));
    let (is_true, is_not_false) = if is_correlated(rows) {
        let any = |condition: Expr| -> Result<Expr> {
            Ok(exists(Arc::new(values.clone().filter(condition)?.build()?)))
        };
        let equal = value.eq(as_outer(needle.clone(), schema)?);
        if !has_nulls {
            return any(equal).map(Some);
        }
        (any(equal.clone())?, any(equal.is_not_false())?)
    } else {
        // Counts are computed once, so the only join is on equal values.
        let any = |rows: LogicalPlanBuilder| -> Result<Expr> {
            let counted = rows.aggregate(Vec::<Expr>::new(), [count(lit(1_i64))])?;
            Ok(scalar_subquery(Arc::new(counted.build()?)).gt(lit(0_i64)))
        };
        let found = in_subquery(needle.clone(), Arc::clone(rows));
        let has_null = any(values.clone().filter(value.is_null())?)?;
        let seeks_null = needle.clone().is_null().and(any(values)?);
        (found.clone(), found.or(has_null).or(seeks_null))
    };
    Ok(Some(match exact {
        Exact::All => is_true.or(is_not_false.and(lit(ScalarValue::Boolean(None)))),
        _ => is_not_false,
    }))
}

/// An expression over the outer row, for use inside a subquery.
fn as_outer(expr: Expr, schema: &DFSchema) -> Result<Expr> {
    let moved = expr.transform_up(|part| match part {
        Expr::Column(column) => {
            let field = Arc::clone(ExprSchema::field_from_column(schema, &column)?);
            Ok(Transformed::yes(Expr::OuterReferenceColumn(field, column)))
        }
        other => Ok(Transformed::no(other)),
    });
    Ok(moved?.data)
}

fn check_size(rows: &LogicalPlan) -> Result<()> {
    let mut nodes = 0;
    rows.apply_with_subqueries(|_| {
        nodes += 1;
        if nodes > COPIED_NODES_MAX {
            let reason = "the subqueries of NOT IN are too large: write NOT EXISTS or a JOIN";
            return Err(DataFusionError::Plan(reason.into()));
        }
        Ok(TreeNodeRecursion::Continue)
    })?;
    Ok(())
}
