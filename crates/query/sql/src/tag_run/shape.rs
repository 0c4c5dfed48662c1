//! Recognizes tags that can share a table scan, and splits their plans into parts.
//!
//! Such a plan is a chain: one table scan, filters, at most one `GROUP BY oneid`, and then filters
//! and projections. Column names are unique at every node, so qualifiers and aliases are dropped.
//! One projection below the grouping, such as the view of a business event, is substituted.
//! A view with lookups or several branches takes the place of the table: see `source`.

use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::{DFSchema, Result};
use datafusion::logical_expr::expr::AggregateFunction;
use datafusion::logical_expr::{
    Aggregate, Expr, ExprSchemable, LogicalPlan, Projection, TableScan, ident,
};

use super::source::RowSource;
use crate::arrow_types::ONEID;
use crate::dense::is_compared_as_bytes;
use crate::tables::PEOPLE;

/// The aggregates that the dense operator computes. One other would slow down the whole scan.
const SHARED_AGGREGATES: [&str; 7] = ["count", "sum", "avg", "min", "max", "bool_and", "bool_or"];

/// The references to a view's columns that one expression may have.
const SUBSTITUTIONS_MAX: usize = 32;

/// The parts of a tag's plan.
pub(super) struct TagShape {
    pub(super) source: RowSource,
    /// The conditions on the source's rows.
    pub(super) conditions: Vec<Expr>,
    /// The aggregates by the names of their columns; `None`: there is no `GROUP BY`.
    pub(super) aggregates: Option<Vec<(String, AggregateFunction)>>,
    /// What follows, in order of evaluation. The first step of a plan without `GROUP BY` projects.
    pub(super) steps: Vec<LogicalStep>,
}

/// An operator that works row by row.
pub(super) enum LogicalStep {
    Filter(Expr),
    /// Column names and their expressions.
    Project(Vec<(String, Expr)>),
}

impl TagShape {
    /// The parts of a shard-local plan that is not optimized; `None`: it has another shape.
    pub(super) fn of(plan: &LogicalPlan) -> Option<Self> {
        let (mut steps, mut node) = (Vec::new(), plan);
        let mut aggregates = None;
        let mut view_conditions = Vec::new();
        while !is_filtered_scan(node) {
            node = match node {
                LogicalPlan::SubqueryAlias(alias) => &alias.input,
                LogicalPlan::Filter(filter) => {
                    steps.push(LogicalStep::Filter(unqualified(&filter.predicate)?));
                    &filter.input
                }
                LogicalPlan::Projection(projection) => {
                    let columns = projection.schema.fields().iter().zip(&projection.expr);
                    let columns = columns
                        .map(|(field, expr)| Some((field.name().clone(), unqualified(expr)?)));
                    steps.push(LogicalStep::Project(columns.collect::<Option<_>>()?));
                    &projection.input
                }
                LogicalPlan::Aggregate(aggregate) if is_filtered_scan(&aggregate.input) => {
                    aggregates = Some(per_person_aggregates(aggregate)?);
                    &aggregate.input
                }
                LogicalPlan::Aggregate(aggregate) => {
                    let Some(view) = filtered_view(&aggregate.input, &mut view_conditions) else {
                        return Self::over_view(aggregate, steps);
                    };
                    aggregates = Some(aggregates_over_view(aggregate, view)?);
                    &view.input
                }
                _ => return None,
            };
        }
        steps.reverse();
        let (scan, mut conditions) = filtered_scan(node)?;
        conditions.extend(view_conditions);
        Some(Self {
            source: RowSource::Table(
                scan.table_name.table().to_owned(),
                Arc::new(LogicalPlan::TableScan(scan.clone())),
            ),
            conditions,
            aggregates,
            steps,
        })
    }

    /// The parts of an aggregation of a [`RowSource::View`]. `steps` has the last step first.
    fn over_view(aggregate: &Aggregate, mut steps: Vec<LogicalStep>) -> Option<Self> {
        let mut conditions = Vec::new();
        let source = RowSource::of_view(&aggregate.input, &mut conditions)?;
        steps.reverse();
        Some(Self {
            source,
            conditions,
            aggregates: Some(per_person_aggregates(aggregate)?),
            steps,
        })
    }
}

fn is_filtered_scan(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::TableScan(_) => true,
        LogicalPlan::Filter(filter) => is_filtered_scan(&filter.input),
        LogicalPlan::SubqueryAlias(alias) => is_filtered_scan(&alias.input),
        _ => false,
    }
}

/// The table scan that `plan` filters, and the conditions.
pub(super) fn filtered_scan(plan: &LogicalPlan) -> Option<(&TableScan, Vec<Expr>)> {
    match plan {
        LogicalPlan::TableScan(scan) => {
            let is_whole = scan.filters.is_empty() && scan.fetch.is_none();
            (is_whole && scan.table_name.table() != PEOPLE).then(|| (scan, Vec::new()))
        }
        LogicalPlan::Filter(filter) => {
            let (scan, mut conditions) = filtered_scan(&filter.input)?;
            conditions.push(unqualified(&filter.predicate)?);
            Some((scan, conditions))
        }
        LogicalPlan::SubqueryAlias(alias) => filtered_scan(&alias.input),
        _ => None,
    }
}

/// The projection of a filtered scan that `plan` filters. Adds those filters to `conditions`.
fn filtered_view<'a>(plan: &'a LogicalPlan, conditions: &mut Vec<Expr>) -> Option<&'a Projection> {
    match plan {
        LogicalPlan::Projection(view) => is_filtered_scan(&view.input).then_some(view),
        LogicalPlan::SubqueryAlias(alias) => filtered_view(&alias.input, conditions),
        LogicalPlan::Filter(filter) => {
            let view = filtered_view(&filter.input, conditions)?;
            conditions.push(substituted(filter.predicate.clone(), view)?);
            Some(view)
        }
        _ => None,
    }
}

fn aggregates_over_view(
    aggregate: &Aggregate,
    view: &Projection,
) -> Option<Vec<(String, AggregateFunction)>> {
    if substituted(ident(ONEID), view)? != ident(ONEID) {
        return None;
    }
    let calls = per_person_aggregates(aggregate)?.into_iter();
    let calls = calls.map(
        |(name, call)| match substituted(Expr::AggregateFunction(call), view)? {
            Expr::AggregateFunction(call) => Some((name, call)),
            _ => None,
        },
    );
    calls.collect()
}

/// An expression over the columns of `view` as one over the columns of its table; `None` also if
/// the copies would make it too large.
fn substituted(expr: Expr, view: &Projection) -> Option<Expr> {
    let mut copies = 0;
    let replaced: Result<Transformed<Expr>> = expr.transform_up(|part| {
        let Expr::Column(column) = &part else {
            return Ok(Transformed::no(part));
        };
        copies += 1;
        if copies > SUBSTITUTIONS_MAX {
            return Ok(Transformed::no(part));
        }
        let position = view.schema.as_arrow().index_of(&column.name)?;
        Ok(Transformed::yes(view.expr[position].clone()))
    });
    unqualified(&replaced.ok().filter(|_| copies <= SUBSTITUTIONS_MAX)?.data)
}

fn per_person_aggregates(aggregate: &Aggregate) -> Option<Vec<(String, AggregateFunction)>> {
    if !matches!(aggregate.group_expr.as_slice(), [Expr::Column(key)] if key.name == ONEID) {
        return None;
    }
    let schema = DFSchema::try_from(aggregate.input.schema().inner().clone()).ok()?;
    let fields = aggregate.schema.fields().iter().skip(1);
    let columns = fields.zip(&aggregate.aggr_expr).map(|(field, expr)| {
        let Expr::AggregateFunction(call) = unqualified(expr)? else {
            return None;
        };
        is_shared(&call, &schema).then(|| (field.name().clone(), call))
    });
    columns.collect()
}

fn is_shared(call: &AggregateFunction, schema: &DFSchema) -> bool {
    let (name, params) = (call.func.name(), &call.params);
    let is_primitive = |arg: &Expr| arg.get_type(schema).is_ok_and(|found| found.is_primitive());
    let is_counted = |arg: &Expr| {
        arg.get_type(schema)
            .is_ok_and(|own| is_compared_as_bytes(&own))
    };
    SHARED_AGGREGATES.contains(&name)
        && (!params.distinct || (name == "count" && params.args.iter().all(is_counted)))
        && params.order_by.is_empty()
        && params.null_treatment.is_none()
        && params.args.len() == 1
        && (!matches!(name, "min" | "max") || params.args.iter().all(is_primitive))
}

/// The expression without aliases and qualifiers; `None` if it needs more than the current row.
pub(super) fn unqualified(expr: &Expr) -> Option<Expr> {
    let mut is_supported = true;
    let rewritten: Result<Transformed<Expr>> = expr.clone().transform_up(|part| {
        Ok(match part {
            Expr::Alias(alias) => Transformed::yes(*alias.expr),
            Expr::Column(column) => Transformed::yes(ident(column.name)),
            Expr::Exists(_)
            | Expr::InSubquery(_)
            | Expr::SetComparison(_)
            | Expr::ScalarSubquery(_)
            | Expr::OuterReferenceColumn(..)
            | Expr::Unnest(_)
            | Expr::HigherOrderFunction(_) => {
                is_supported = false;
                Transformed::no(part)
            }
            other => Transformed::no(other),
        })
    });
    rewritten
        .ok()
        .filter(|_| is_supported)
        .map(|done| done.data)
}
