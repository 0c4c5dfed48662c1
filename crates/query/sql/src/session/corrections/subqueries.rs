//! Subqueries with SQL's rules for NULL and for aggregates of no rows.
//!
//! DataFusion turns them into joins that only find matches. So `IN` is FALSE where it must be NULL,
//! and a correlated aggregate has no row for an outer row without a match. It also drops the
//! HAVING of a correlated scalar subquery whose value is NULL for no rows.

use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TreeNode, TreeNodeRecursion};
use datafusion::common::{DFSchema, DataFusionError, ExprSchema, JoinType, Result, ScalarValue};
use datafusion::execution::FunctionRegistry;
use datafusion::functions_aggregate::expr_fn::count;
use datafusion::logical_expr::expr::{Exists, InSubquery};
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::utils::{conjunction, merge_schema, split_conjunction};
use datafusion::logical_expr::{
    Distinct, Expr, ExprSchemable, FetchType, Limit, LogicalPlan, LogicalPlanBuilder, Operator,
    SkipType, col, exists, in_subquery, lit, scalar_subquery, when,
};

use super::input_order::order_aggregates;
use super::joins::{columns, correct_join};
use super::sorts::{correct_sort, sort_intervals};
use crate::session::whole_days::with_sought_day;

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
pub(crate) fn corrected(
    plan: LogicalPlan,
    functions: &dyn FunctionRegistry,
) -> Result<LogicalPlan> {
    let plan = plan.transform_up_with_subqueries(|node| {
        correct_join(node)?
            .transform_data(correct_sort)?
            .transform_data(|node| sort_intervals(node, functions))?
            .transform_data(order_aggregates)?
            .transform_data(correct_node)
    });
    Ok(plan?.data)
}

/// The names of outer columns that a subquery reads, although two of its own tables have them too.
/// If such a name is not qualified, DataFusion takes the outer column instead of rejecting it.
pub(crate) fn shadowed_outer_names(plan: &LogicalPlan) -> Result<Vec<String>> {
    let mut names = Vec::new();
    plan.apply_with_subqueries(|node| {
        let mut note = |part: &Expr| {
            if let Expr::OuterReferenceColumn(_, column) = part {
                let fields = node
                    .inputs()
                    .into_iter()
                    .flat_map(|own| own.schema().fields());
                let second = fields.filter(|field| *field.name() == column.name).nth(1);
                names.extend(second.map(|field| field.name().clone()));
            }
            Ok(TreeNodeRecursion::Continue)
        };
        node.apply_expressions(|expr| expr.apply(&mut note))
    })?;
    Ok(names)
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
    let is_projection = matches!(node, LogicalPlan::Projection(_));
    let node = node.map_expressions(|expr| {
        let name = names.save(&expr);
        let mut expr = correct(expr, exact, &schema)?;
        if is_projection {
            expr = expr.transform_data(|expr| expr.transform_up(|part| counted(part, &schema)))?;
        }
        Ok(expr.update_data(|expr| name.restore(expr)))
    })?;
    if node.transformed {
        check_size(&node.data)?;
    }
    Ok(node)
}

/// Rejects an operation past which DataFusion would wrongly move a condition on the outer row.
fn check_correlation(node: &LogicalPlan) -> Result<TreeNodeRecursion> {
    let is_set = |key: &Expr| matches!(key, Expr::GroupingSet(_));
    let selects_partitions = |call: &Expr| match call {
        Expr::WindowFunction(call) => selects_groups(node, &call.params.partition_by),
        _ => false,
    };
    let (what, input): (&str, &LogicalPlan) = match node {
        LogicalPlan::Window(own) if !own.window_expr.iter().all(selects_partitions) => {
            ("a window function or a set operation with ALL", node)
        }
        LogicalPlan::Distinct(Distinct::On(_)) => ("DISTINCT ON", node),
        LogicalPlan::Limit(limit) if skips_rows(limit) => ("OFFSET", node),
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

/// Whether the conditions on the outer row read only `keys`, and so keep or drop whole groups.
fn selects_groups(rows: &LogicalPlan, keys: &[Expr]) -> bool {
    let mut is_by_keys = !rows.contains_outer_reference();
    let input = match rows {
        LogicalPlan::Window(own) => &own.input,
        LogicalPlan::Aggregate(own) => &own.input,
        LogicalPlan::Filter(own) => {
            is_by_keys = split_conjunction(&own.predicate)
                .into_iter()
                .filter(|part| part.contains_outer())
                .flat_map(Expr::column_refs)
                .all(|column| keys.iter().any(|key| key.try_as_col() == Some(column)));
            &own.input
        }
        other => return !is_correlated(other),
    };
    is_by_keys && selects_groups(input, keys)
}

fn skips_rows(limit: &Limit) -> bool {
    !matches!(limit.get_skip_type(), Ok(SkipType::Literal(0)))
}

fn keeps_first_row(limit: &Limit) -> bool {
    !skips_rows(limit)
        && matches!(
            limit.get_fetch_type(),
            Ok(FetchType::Literal(None | Some(1..)))
        )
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
    let expr = expr.transform_data(with_sought_day)?;
    let (new, negated) = match &expr.data {
        Expr::Exists(Exists { subquery, negated }) => {
            let rows = subquery.subquery.as_ref();
            let new = match (SingleRow::of(rows)?, rows) {
                (Some(row), _) => Some(row.is_present()?),
                // A LIMIT gets a sort, with which the subquery could not become a join.
                (None, LogicalPlan::Limit(own)) if keeps_first_row(own) && is_correlated(rows) => {
                    Some(exists(Arc::clone(&own.input)))
                }
                _ => None,
            };
            (new, *negated)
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
        Expr::ScalarSubquery(own) => (with_having(&own.subquery)?, false),
        _ => (None, false),
    };
    Ok(match new {
        Some(new) if negated => Transformed::yes(Expr::Not(Box::new(new))),
        Some(new) => Transformed::yes(new),
        None => expr,
    })
}

/// Turns `EXISTS` and `IN` into counts, because DataFusion plans them only in conditions.
fn counted(expr: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let (rows, negated) = match expr {
        Expr::Exists(own) => (LogicalPlanBuilder::from(own.subquery.subquery), own.negated),
        Expr::InSubquery(own) if own.subquery.subquery.schema().fields().len() == 1 => {
            let equal = col(VALUE).eq(as_outer(*own.expr, schema)?);
            (values(&own.subquery.subquery)?.filter(equal)?, own.negated)
        }
        other => return Ok(Transformed::no(other)),
    };
    let found = has_rows(rows)?;
    Ok(Transformed::yes(if negated { !found } else { found }))
}

fn has_rows(rows: LogicalPlanBuilder) -> Result<Expr> {
    let counted = rows.aggregate(Vec::<Expr>::new(), [count(lit(1_i64))])?;
    Ok(scalar_subquery(Arc::new(counted.build()?)).gt(lit(0_i64)))
}

/// The only column of `rows`, named [`VALUE`].
fn values(rows: &Arc<LogicalPlan>) -> Result<LogicalPlanBuilder> {
    let named = columns(rows).into_iter().map(|output| output.alias(VALUE));
    LogicalPlanBuilder::from(Arc::clone(rows)).project(named)
}

/// A correlated aggregate without GROUP BY.
struct SingleRow<'a> {
    aggregate: &'a LogicalPlan,
    having: Option<Expr>,
    value: Expr,
}

impl<'a> SingleRow<'a> {
    fn of(rows: &'a LogicalPlan) -> Result<Option<Self>> {
        if !rows.exists(|node| Ok(is_single_row(node)))? {
            return Ok(None);
        }
        let nested = || unsupported("an aggregate without GROUP BY, followed by other operations,");
        let mut value = columns(rows).into_iter().next().ok_or_else(nested)?;
        let mut having: Option<Expr> = None;
        let mut aggregate = rows;
        while !is_single_row(aggregate) {
            let outputs = match aggregate {
                LogicalPlan::Projection(own) => own.expr.clone(),
                LogicalPlan::Filter(own) => {
                    having = conjunction(having.into_iter().chain([own.predicate.clone()]));
                    columns(&own.input)
                }
                LogicalPlan::Limit(own) if keeps_first_row(own) => columns(&own.input),
                LogicalPlan::SubqueryAlias(_)
                | LogicalPlan::Sort(_)
                | LogicalPlan::Distinct(Distinct::All(_)) => columns(aggregate.inputs()[0]),
                _ => return Err(nested()),
            };
            let inline = |expr| inlined(expr, aggregate.schema(), &outputs);
            value = inline(value)?;
            having = having.map(inline).transpose()?;
            aggregate = aggregate.inputs()[0];
        }
        Ok(Some(Self {
            aggregate,
            having,
            value,
        }))
    }

    fn select(&self, expr: &Expr) -> Result<Expr> {
        let plan = LogicalPlanBuilder::from(self.aggregate.clone());
        let plan = plan.project([expr.clone().alias(VALUE)])?;
        Ok(scalar_subquery(Arc::new(plan.build()?)))
    }

    fn is_present(&self) -> Result<Expr> {
        self.having.as_ref().map_or(Ok(lit(true)), |having| {
            self.select(having).map(Expr::is_true)
        })
    }
}

/// `expr` with the `outputs` that compute the columns of `schema` in their place.
fn inlined(expr: Expr, schema: &DFSchema, outputs: &[Expr]) -> Result<Expr> {
    let mut parts = 0;
    let expr = expr.transform_up(|part| {
        let Some(column) = part.try_as_col() else {
            return Ok(Transformed::no(part));
        };
        let output = &outputs[schema.index_of_column(column)?];
        let is_too_large = output.exists(|_| {
            parts += 1;
            Ok(parts > COPIED_NODES_MAX)
        })?;
        if is_too_large {
            return Err(unsupported("such large expressions"));
        }
        Ok(Transformed::yes(output.clone().unalias()))
    });
    Ok(expr?.data)
}

fn is_single_row(node: &LogicalPlan) -> bool {
    matches!(node, LogicalPlan::Aggregate(own) if own.group_expr.is_empty()) && is_correlated(node)
}

/// A scalar subquery whose HAVING is a part of its value; `None` if it needs no correction.
fn with_having(rows: &LogicalPlan) -> Result<Option<Expr>> {
    let mut input = rows;
    while let LogicalPlan::Projection(own) = input {
        input = &own.input;
    }
    if is_single_row(input) || rows.schema().fields().len() != 1 {
        return Ok(None);
    }
    let Some(row) = SingleRow::of(rows)? else {
        return Ok(None);
    };
    let having = row.having.clone().unwrap_or_else(|| lit(true));
    row.select(&when(having, row.value.clone()).end()?)
        .map(Some)
}

/// `needle IN (rows)`; `None` if DataFusion's own plan is exact enough.
fn membership(
    needle: &Expr,
    rows: &Arc<LogicalPlan>,
    exact: Exact,
    schema: &DFSchema,
) -> Result<Option<Expr>> {
    let outputs = rows.schema().columns();
    let [output] = outputs.as_slice() else {
        return Ok(None);
    };
    if let Some(row) = SingleRow::of(rows)? {
        let equal = needle.clone().eq(row.select(&row.value)?);
        return Ok(Some(row.is_present()?.and(equal)));
    }
    let values = values(rows)?;
    // Under OR, DataFusion selects a column that has no table twice, and rejects its own plan.
    // The same happens to a column that it casts, if the correlation reads that column too.
    let is_cast =
        is_correlated(rows) && needle.get_type(schema)? != *rows.schema().field(0).data_type();
    let renamed = match output.relation.as_ref().filter(|_| !is_cast) {
        None => Some(in_subquery(
            needle.clone(),
            Arc::new(values.clone().build()?),
        )),
        Some(_) => None,
    };
    let has_nulls = rows.schema().field(0).is_nullable() || needle.nullable(schema)?;
    if exact == Exact::True || !(has_nulls || is_correlated(rows)) {
        return Ok(renamed);
    }
    // The operand is copied too.
    if needle.exists(|part| Ok(matches!(part, Expr::InSubquery(_) | Expr::Exists(_))))? {
        let reason = "the left side of IN (SELECT …) cannot contain IN (SELECT …) or EXISTS";
        return Err(DataFusionError::Plan(reason.into()));
    }
    let value = col(VALUE);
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
        let found = renamed.unwrap_or_else(|| in_subquery(needle.clone(), Arc::clone(rows)));
        let has_null = has_rows(values.clone().filter(value.is_null())?)?;
        let seeks_null = needle.clone().is_null().and(has_rows(values)?);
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
