//! Scalar subqueries that aggregate the same grouped rows, combined into one query.
//!
//! The three thresholds of an RFM tag are such subqueries. They are found in the written plan,
//! because the optimizer gives each its own input, and are later recognized by their column names.

use std::collections::BTreeMap;
use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::tree_node::{TreeNode, TreeNodeRecursion};
use datafusion::logical_expr::{Aggregate, Expr, LogicalPlan, Projection, Subquery};

/// The [`super::PartRef::query`] of the first combined query. No query has this many subqueries, so
/// a worker that does not combine them rejects the part.
pub(super) const FIRST_COMBINED_QUERY: u32 = 1 << 24;

/// Subqueries with the same input.
struct Combination {
    input: Arc<LogicalPlan>,
    aggregates: Vec<Expr>,
    /// One for each subquery.
    columns: Vec<Expr>,
}

/// Plans of one row, with a column for each of several subqueries of `written`. No other scalar
/// subquery has a column of that name.
pub(super) fn combined_subqueries(written: &LogicalPlan) -> Result<Vec<LogicalPlan>> {
    let mut combinations: Vec<Combination> = Vec::new();
    for subquery in by_column_name(written)?.into_values().flatten() {
        let Some((column, aggregate)) = total_of_groups(&subquery) else {
            continue;
        };
        let known = combinations
            .iter()
            .position(|own| own.input == aggregate.input);
        let position = known.unwrap_or(combinations.len());
        if known.is_none() {
            combinations.push(Combination {
                input: Arc::clone(&aggregate.input),
                aggregates: Vec::new(),
                columns: Vec::new(),
            });
        }
        let combination = &mut combinations[position];
        combination.columns.push(column.clone());
        for call in &aggregate.aggr_expr {
            if !combination.aggregates.contains(call) {
                combination.aggregates.push(call.clone());
            }
        }
    }
    combinations.retain(|own| own.columns.len() > 1);
    Ok(combinations
        .into_iter()
        .filter_map(Combination::plan)
        .collect())
}

impl Combination {
    /// `None` if different aggregates have the same name.
    fn plan(self) -> Option<LogicalPlan> {
        let aggregate = Aggregate::try_new(self.input, Vec::new(), self.aggregates).ok()?;
        let input = Arc::new(LogicalPlan::Aggregate(aggregate));
        let projection = Projection::try_new(self.columns, input).ok()?;
        Some(LogicalPlan::Projection(projection))
    }
}

/// The position of the value of `subquery` in the row of `combined`. Both are optimized.
pub(super) fn position_in(combined: &LogicalPlan, subquery: &Subquery) -> Option<usize> {
    let wanted = subquery.subquery.schema().fields().first()?;
    let mut fields = combined.schema().fields().iter();
    fields.position(|own| own.name() == wanted.name() && own.data_type() == wanted.data_type())
}

/// The scalar subqueries at any depth; `None` for a name that different ones have.
fn by_column_name(written: &LogicalPlan) -> Result<BTreeMap<String, Option<Subquery>>> {
    let mut found: BTreeMap<String, Option<Subquery>> = BTreeMap::new();
    let mut add = |part: &Expr| -> Result<TreeNodeRecursion> {
        if let Expr::ScalarSubquery(subquery) = part
            && let Some(field) = subquery.subquery.schema().fields().first()
        {
            let entry = found.entry(field.name().clone());
            let known = entry.or_insert_with(|| Some(subquery.clone()));
            if known.as_ref() != Some(subquery) {
                *known = None;
            }
        }
        Ok(TreeNodeRecursion::Continue)
    };
    written.apply_with_subqueries(|node| node.apply_expressions(|expr| expr.apply(&mut add)))?;
    Ok(found)
}

/// The column and the aggregation of a subquery that aggregates the result of another aggregation.
/// Other inputs are cheap to read again, and may have faster plans alone. So may `DISTINCT`.
fn total_of_groups(subquery: &Subquery) -> Option<(&Expr, &Aggregate)> {
    let LogicalPlan::Projection(projection) = subquery.subquery.as_ref() else {
        return None;
    };
    let LogicalPlan::Aggregate(aggregate) = projection.input.as_ref() else {
        return None;
    };
    let is_plain = |call: &Expr| matches!(call, Expr::AggregateFunction(f) if !f.params.distinct);
    let input: &LogicalPlan = &aggregate.input;
    let has_groups = input.exists(|node| Ok(matches!(node, LogicalPlan::Aggregate(_))));
    let is_total = subquery.outer_ref_columns.is_empty()
        && aggregate.group_expr.is_empty()
        && aggregate.aggr_expr.iter().all(is_plain)
        && has_groups.unwrap_or(false);
    is_total.then_some((projection.expr.first()?, aggregate))
}
