//! Limits scans of `people` to the people who pass the filter above them.

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::datasource::provider_as_source;
use datafusion::logical_expr::utils::{conjunction, split_conjunction};
use datafusion::logical_expr::{Expr, Filter, LogicalPlan, Operator};
use tagma_engine::OrdinalSet;
use tagma_engine::eval::Evaluator;

use super::condition::{compare_op, is_too_large, plain_pattern, predicate};
use super::execute::CHUNKS_PER_STEP;
use super::rows::PeopleRows;
use crate::session::{SessionSpec, Stop};
use crate::tables::PeopleError;

/// Evaluates the filters on scans of `people` that the engine supports, and returns a plan that
/// reads only the matching people.
///
/// Subquery expressions are left alone. DataFusion compares them by their plans, and two scans
/// with different sources compare equal.
pub(crate) fn with_filtered_scans(
    plan: LogicalPlan,
    shard: &SessionSpec,
    stop: &Stop,
) -> Result<LogicalPlan> {
    let rewritten = plan.transform_up(|node| {
        let filtered = match &node {
            LogicalPlan::Filter(filter) => filtered_scan(filter, shard, stop)?,
            _ => None,
        };
        Ok(filtered.map_or(Transformed::no(node), Transformed::yes))
    });
    Ok(rewritten?.data)
}

fn filtered_scan(filter: &Filter, shard: &SessionSpec, stop: &Stop) -> Result<Option<LogicalPlan>> {
    let (LogicalPlan::TableScan(scan), Some(people)) = (&*filter.input, shard.people.engine())
    else {
        return Ok(None);
    };
    let Some((mut rows, table)) = PeopleRows::of_scan(scan) else {
        return Ok(None);
    };
    let mut rest = Vec::new();
    for conjunct in split_conjunction(&filter.predicate) {
        match predicate(&rows, conjunct) {
            Some(pushed) => rows.filters.push(pushed),
            None => rest.push(conjunct.clone()),
        }
    }
    // Removing people first would hide an error that the rest has for one of them.
    let is_safe = rest.iter().all(|conjunct| cannot_fail(&rows, conjunct));
    if rows.filters.is_empty() || !is_safe || is_too_large(&filter.predicate) {
        return Ok(None);
    }
    let view = people.view(shard.shard, &rows.tags, &rows.filter())?;
    let (mut evaluator, mut matching) = (Evaluator::new(&view), OrdinalSet::new());
    for first in (0..view.chunks()).step_by(CHUNKS_PER_STEP as usize) {
        stop.check()?;
        let members = evaluator.members(first..first + CHUNKS_PER_STEP);
        matching.or(&members.map_err(PeopleError::from)?);
    }
    let people = people.clone().within(Some(matching));
    let mut scan = scan.clone();
    scan.source = provider_as_source(Arc::new(table.with_source(Arc::new(people))));
    let scan = LogicalPlan::TableScan(scan);
    Ok(Some(match conjunction(rest) {
        Some(rest) => LogicalPlan::Filter(Filter::try_new(rest, Arc::new(scan))?),
        None => scan,
    }))
}

/// Whether `expr` is known to have no error for any person.
fn cannot_fail(rows: &PeopleRows, expr: &Expr) -> bool {
    let may_fail = expr.exists(|part| {
        Ok(match part {
            Expr::Alias(_)
            | Expr::Column(_)
            | Expr::Literal(..)
            | Expr::Not(_)
            | Expr::IsNull(_)
            | Expr::IsNotNull(_)
            | Expr::InList(_) => false,
            Expr::BinaryExpr(binary) => {
                compare_op(binary.op).is_none()
                    && !matches!(binary.op, Operator::And | Operator::Or)
            }
            Expr::Like(like) => plain_pattern(like).is_none(),
            Expr::Cast(_) => rows.operand(part).is_none(),
            _ => true,
        })
    });
    matches!(may_fail, Ok(false))
}
