//! Recognizes tags that can share a table scan, and splits their plans into parts.
//!
//! Such a plan is a chain: one table scan, filters, at most one `GROUP BY oneid`, and then filters
//! and projections. Column names are unique at every node, so qualifiers and aliases are dropped.
//! One projection below the grouping, such as the view of a business event, is substituted.
//! A view with lookups or several branches takes the place of the table: see `source`.
//!
//! A plan may instead group by `oneid` and one key, such as an order or a category, if it then
//! aggregates or ranks these subgroups by person.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::{DFSchema, Result};
use datafusion::logical_expr::expr::AggregateFunction;
use datafusion::logical_expr::{
    Aggregate, Expr, ExprSchemable, LogicalPlan, Projection, SortExpr, TableScan, Window, ident,
};
use tagma_core::schema::TableKind;

use super::source::{RowSource, declared_key};
use crate::arrow_types::ONEID;
use crate::dense::{is_compared_as_bytes, is_key_type};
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
    /// `None`: there is no `GROUP BY`.
    pub(super) grouping: Option<Grouping>,
    /// What follows, in order of evaluation. The first step of a plan without `GROUP BY` projects.
    pub(super) steps: Vec<LogicalStep>,
}

/// An aggregation by person.
pub(super) struct Grouping {
    /// A second key, with the name of its column.
    pub(super) key: Option<(String, Expr)>,
    /// The aggregates by the names of their columns.
    pub(super) aggregates: Vec<(String, AggregateFunction)>,
}

/// An operator that works row by row, or person by person.
pub(super) enum LogicalStep {
    Filter(Expr),
    /// Column names and their expressions.
    Project(Vec<(String, Expr)>),
    /// `GROUP BY oneid` over subgroups, with the aggregates by the names of their columns.
    Aggregate(Vec<(String, AggregateFunction)>),
    /// Adds a column of this name that numbers each person's subgroups in this order.
    RowNumber(String, Vec<SortExpr>),
}

impl LogicalStep {
    fn reads_subgroups(&self) -> bool {
        matches!(self, Self::Aggregate(_) | Self::RowNumber(..))
    }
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
                LogicalPlan::Window(window) => {
                    steps.push(row_number(window)?);
                    &window.input
                }
                LogicalPlan::Aggregate(aggregate) if has_subgroups(&aggregate.input) => {
                    let grouping = Grouping::of(aggregate)?;
                    if grouping.key.is_some() || !is_unordered(aggregate) {
                        return None;
                    }
                    steps.push(LogicalStep::Aggregate(grouping.aggregates));
                    &aggregate.input
                }
                LogicalPlan::Aggregate(aggregate) => return Self::grouped(aggregate, steps),
                _ => return None,
            };
        }
        if steps.iter().any(LogicalStep::reads_subgroups) {
            return None;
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
        if grouping.key.is_some() != steps.iter().any(LogicalStep::reads_subgroups) {
            return None;
        }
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

/// Whether the rows of `plan` come from an aggregation with two keys.
fn has_subgroups(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::Aggregate(aggregate) => aggregate.group_expr.len() == 2,
        LogicalPlan::SubqueryAlias(alias) => has_subgroups(&alias.input),
        LogicalPlan::Filter(filter) => has_subgroups(&filter.input),
        LogicalPlan::Projection(projection) => has_subgroups(&projection.input),
        LogicalPlan::Window(window) => has_subgroups(&window.input),
        _ => false,
    }
}

fn is_oneid(expr: &Expr) -> bool {
    matches!(expr, Expr::Column(column) if column.name == ONEID)
}

/// The step of `window`, if it is only `row_number() OVER (PARTITION BY oneid ORDER BY …)`.
fn row_number(window: &Window) -> Option<LogicalStep> {
    let [expr] = window.window_expr.as_slice() else {
        return None;
    };
    let Expr::WindowFunction(call) = unqualified(expr)? else {
        return None;
    };
    let field = window.schema.fields().last()?;
    let is_row_number = call.fun.name() == "row_number"
        && *field.data_type() == DataType::UInt64
        && matches!(call.params.partition_by.as_slice(), [key] if is_oneid(key))
        && !call.params.order_by.is_empty()
        && call.params.filter.is_none();
    let order = call.params.order_by.clone();
    is_row_number.then(|| LogicalStep::RowNumber(field.name().clone(), order))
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
        let key = match aggregate.group_expr.as_slice() {
            [person] if is_oneid(person) => None,
            [person, key] if is_oneid(person) && !matches!(key, Expr::GroupingSet(_)) => {
                let field = fields.get(1).filter(|own| is_key_type(own.data_type()))?;
                let key = unqualified(key).filter(|_| is_unordered(aggregate))?;
                Some((field.name().clone(), key))
            }
            _ => return None,
        };
        let schema = DFSchema::try_from(aggregate.input.schema().inner().clone()).ok()?;
        let fields = fields.iter().skip(aggregate.group_expr.len());
        let columns = fields.zip(&aggregate.aggr_expr).map(|(field, expr)| {
            let Expr::AggregateFunction(call) = unqualified(expr)? else {
                return None;
            };
            is_shared(&call, &schema).then(|| (field.name().clone(), call))
        });
        let aggregates = columns.collect::<Option<_>>()?;
        Some(Self { key, aggregates })
    }

    /// The same grouping over the table of `view`.
    fn over_view(self, view: &Projection) -> Option<Self> {
        if substituted(ident(ONEID), view)? != ident(ONEID) {
            return None;
        }
        let key = match self.key {
            Some((name, key)) => Some((name, substituted(key, view)?)),
            None => None,
        };
        let mut aggregates = Vec::with_capacity(self.aggregates.len());
        for (name, call) in self.aggregates {
            match substituted(Expr::AggregateFunction(call), view)? {
                Expr::AggregateFunction(call) => aggregates.push((name, call)),
                _ => return None,
            }
        }
        Some(Self { key, aggregates })
    }
}

/// Whether `aggregate` can be computed from rows in any order, which subgroups require.
fn is_unordered(aggregate: &Aggregate) -> bool {
    let is_key = |arg: &Expr| {
        let data_type = arg.get_type(aggregate.input.schema());
        data_type.is_ok_and(|own| is_key_type(&own))
    };
    let counts_keys = |expr: &Expr| match expr.clone().unalias() {
        Expr::AggregateFunction(call) if call.params.distinct => {
            call.params.args.iter().all(is_key)
        }
        _ => true,
    };
    let mut results = aggregate.schema.fields().iter();
    !results.any(|field| field.data_type().is_floating())
        && aggregate.aggr_expr.iter().all(counts_keys)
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
