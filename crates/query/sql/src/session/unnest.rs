//! Turns the lateral subquery of a generator in FROM into an unnest of the join's left side.
//!
//! The guard writes `UNNEST(a)` and `LATERAL VIEW` as `LATERAL (SELECT unnest_element(a) AS x)`.
//! DataFusion resolves the names and types of that form, but cannot run it.

use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::{
    Column, DFSchema, DataFusionError, JoinType, NullHandling, Result, UnnestOptions,
};
use datafusion::logical_expr::{Expr, Join, LogicalPlan, LogicalPlanBuilder, Projection, lit};

/// The placeholder for an element of its argument, an array.
pub(crate) const UNNEST_ELEMENT: &str = "unnest_element";

/// `plan` with every join with a generator replaced.
pub(crate) fn unnest_joins(plan: LogicalPlan) -> Result<LogicalPlan> {
    let replaced = plan.transform_up_with_subqueries(|node| {
        if let LogicalPlan::Join(join) = &node
            && let Some(arrays) = arrays_of(&join.right)
        {
            return unnest(join, arrays).map(Transformed::yes);
        }
        Ok(Transformed::no(node))
    });
    Ok(replaced?.data)
}

fn arrays_of(plan: &LogicalPlan) -> Option<Vec<Expr>> {
    let array = |column: &Expr| match column.clone().unalias() {
        Expr::ScalarFunction(mut call) if call.name() == UNNEST_ELEMENT => call.args.pop(),
        _ => None,
    };
    match plan {
        LogicalPlan::SubqueryAlias(alias) => arrays_of(&alias.input),
        LogicalPlan::Subquery(subquery) => arrays_of(&subquery.subquery),
        LogicalPlan::Projection(Projection { expr, input, .. })
            if !expr.is_empty() && matches!(**input, LogicalPlan::EmptyRelation(_)) =>
        {
            expr.iter().map(array).collect()
        }
        _ => None,
    }
}

/// `array` as an expression over the rows that have the columns `schema`.
fn over(array: Expr, schema: &DFSchema) -> Result<Expr> {
    let resolved = array.transform_up(|part| match part {
        Expr::OuterReferenceColumn(_, column) if schema.has_column(&column) => {
            Ok(Transformed::yes(Expr::Column(column)))
        }
        other => Ok(Transformed::no(other)),
    });
    Ok(resolved?.data)
}

fn unnest(join: &Join, arrays: Vec<Expr>) -> Result<LogicalPlan> {
    let condition = join
        .filter
        .clone()
        .filter(|condition| *condition != lit(true));
    let nulls = match (join.join_type, &condition) {
        (JoinType::Inner, _) if join.on.is_empty() => NullHandling::Drop,
        (JoinType::Left, None) if join.on.is_empty() => NullHandling::PreserveAndExpandEmpty,
        _ => {
            let reason =
                "UNNEST over columns supports CROSS JOIN, JOIN … ON, and LEFT JOIN … ON TRUE";
            return Err(DataFusionError::Plan(reason.into()));
        }
    };
    let left = join.left.schema();
    let mut inputs: Vec<Expr> = left.columns().into_iter().map(Expr::Column).collect();
    let (mut outputs, mut unnested) = (inputs.clone(), Vec::new());
    for (array, (table, field)) in arrays.into_iter().zip(join.right.schema().iter()) {
        let column = Column::new_unqualified(format!("__element_{}", inputs.len()));
        inputs.push(over(array, left)?.alias(column.name()));
        outputs.push(Expr::Column(column.clone()).alias_qualified(table.cloned(), field.name()));
        unnested.push(column);
    }
    let arrays = Projection::try_new(inputs, Arc::clone(&join.left))?;
    let rows = LogicalPlanBuilder::from(LogicalPlan::Projection(arrays))
        .unnest_columns_with_options(unnested, UnnestOptions::new().with_null_handling(nulls))?
        .project(outputs)?;
    match condition {
        Some(condition) => rows.filter(condition)?.build(),
        None => rows.build(),
    }
}
