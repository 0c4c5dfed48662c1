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
use tagma_core::schema::TableKind;

use super::source::{RowSource, declared_key};
use crate::arrow_types::ONEID;
use crate::lowering::is_key_type;
use crate::tables::PEOPLE;

/// The aggregates that blocks compute by themselves. One other would slow down the whole scan.
const SHARED_AGGREGATES: [&str; 7] = ["count", "sum", "avg", "min", "max", "bool_and", "bool_or"];

/// The references to a view's columns that one expression may have.
const SUBSTITUTIONS_MAX: usize = 32;

/// The parts of a tag's plan.
pub(super) struct TagShape {
    pub(super) source: RowSource,
    /// The conditions on the source's rows.
    pub(super) conditions: Vec<Expr>,
    /// `None`: there is no `GROUP BY`.
    pub(super) grouping: Option<Grouping>,
    /// What follows, in order of evaluation. The first step of a plan without `GROUP BY` projects.
    pub(super) steps: Vec<LogicalStep>,
}

/// The aggregates of a grouping by person, by the names of their columns.
pub(super) struct Grouping(pub(super) Vec<(String, AggregateFunction)>);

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
                LogicalPlan::Aggregate(aggregate) => return Self::grouped(aggregate, steps),
                _ => return None,
            };
        }
        steps.reverse();
        let (source, conditions) = table_source(node)?;
        Some(Self {
            source,
            conditions,
            grouping: None,
            steps,
        })
    }

    /// The parts of a plan whose first aggregation is `aggregate`. `steps` has the last step first.
    fn grouped(aggregate: &Aggregate, mut steps: Vec<LogicalStep>) -> Option<Self> {
        let mut grouping = Grouping::of(aggregate)?;
        let mut view_conditions = Vec::new();
        let view = filtered_view(&aggregate.input, &mut view_conditions);
        let (source, conditions) = if is_filtered_scan(&aggregate.input) {
            table_source(&aggregate.input)?
        } else if let Some(view) = view.filter(|view| !is_of_keyed_table(view)) {
            grouping = grouping.over_view(view)?;
            let (source, conditions) = table_source(&view.input)?;
            (source, [conditions, view_conditions].concat())
        } else {
            let mut conditions = Vec::new();
            let source = RowSource::of_view(&aggregate.input, &mut conditions)?;
            (source, conditions)
        };
        steps.reverse();
        Some(Self {
            source,
            conditions,
            grouping: Some(grouping),
            steps,
        })
    }
}

fn table_source(plan: &LogicalPlan) -> Option<(RowSource, Vec<Expr>)> {
    let (scan, conditions) = filtered_scan(plan)?;
    let name = scan.table_name.table().to_owned();
    let scan = Arc::new(LogicalPlan::TableScan(scan.clone()));
    Some((RowSource::Table(name, scan), conditions))
}

/// Such a view is not substituted. A keyed table usually has one business event, whose tags then
/// share a scan whether or not they need its lookups. An event table may have many.
fn is_of_keyed_table(view: &Projection) -> bool {
    let scan = filtered_scan(&view.input);
    scan.is_some_and(|(scan, _)| declared_key(scan, TableKind::Keyed).is_some())
}

fn is_oneid(expr: &Expr) -> bool {
    matches!(expr, Expr::Column(column) if column.name == ONEID)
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

impl Grouping {
    fn of(aggregate: &Aggregate) -> Option<Self> {
        let fields = aggregate.schema.fields();
        matches!(aggregate.group_expr.as_slice(), [person] if is_oneid(person)).then_some(())?;
        let schema = DFSchema::try_from(aggregate.input.schema().inner().clone()).ok()?;
        let fields = fields.iter().skip(aggregate.group_expr.len());
        let columns = fields.zip(&aggregate.aggr_expr).map(|(field, expr)| {
            let Expr::AggregateFunction(call) = unqualified(expr)? else {
                return None;
            };
            is_shared(&call, &schema).then(|| (field.name().clone(), call))
        });
        columns.collect::<Option<_>>().map(Self)
    }

    /// The same grouping over the table of `view`.
    fn over_view(self, view: &Projection) -> Option<Self> {
        if substituted(ident(ONEID), view)? != ident(ONEID) {
            return None;
        }
        let mut aggregates = Vec::with_capacity(self.0.len());
        for (name, call) in self.0 {
            match substituted(Expr::AggregateFunction(call), view)? {
                Expr::AggregateFunction(call) => aggregates.push((name, call)),
                _ => return None,
            }
        }
        Some(Self(aggregates))
    }
}

fn is_shared(call: &AggregateFunction, schema: &DFSchema) -> bool {
    let (name, params) = (call.func.name(), &call.params);
    let is_primitive = |arg: &Expr| arg.get_type(schema).is_ok_and(|found| found.is_primitive());
    let is_counted = |arg: &Expr| arg.get_type(schema).is_ok_and(|own| is_key_type(&own));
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
