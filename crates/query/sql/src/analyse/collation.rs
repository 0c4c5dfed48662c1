//! The warning about text that MySQL would match without case, and the `mysql` dialect does not.

use std::collections::BTreeSet;

use datafusion::common::DFSchema;
use datafusion::common::tree_node::{TreeNode, TreeNodeRecursion};
use datafusion::logical_expr::{Distinct, Expr, ExprSchemable, LogicalPlan, Operator};
use tagma_core::sql_text::SqlDialect;
use tagma_core::sql_views::split_views;

use super::lists::input_schema;
use crate::session::{Family, family};

/// Names the text columns that a query in the `mysql` dialect joins, groups or deduplicates.
pub(super) fn case_warning(sql: &str, plan: &LogicalPlan) -> Option<String> {
    let dialect = SqlDialect::split(split_views(sql).1).0;
    dialect.filter(|dialect| *dialect == SqlDialect::MySql)?;
    let mut names = BTreeSet::new();
    let walked = plan.apply_with_subqueries(|node| {
        if let LogicalPlan::Distinct(Distinct::All(input)) = node
            && let LogicalPlan::Projection(select) = input.as_ref()
        {
            let schema = select.input.schema();
            names.extend(
                select
                    .expr
                    .iter()
                    .filter_map(|key| text_column(key, schema)),
            );
        }
        let schema = input_schema(node)?;
        names.extend(
            keys(node)
                .into_iter()
                .filter_map(|key| text_column(key, &schema)),
        );
        node.apply_expressions(|expr| {
            expr.apply(|part| {
                names.extend(
                    matched(part)
                        .into_iter()
                        .filter_map(|key| text_column(key, &schema)),
                );
                Ok(TreeNodeRecursion::Continue)
            })
        })
    });
    walked.ok()?;
    let first = names.first()?;
    let listed = Vec::from_iter(names.iter().map(String::as_str)).join("`, `");
    Some(format!(
        "`{listed}`: joins, groups, DISTINCT and comparisons of columns distinguish upper and \
         lower case, but MySQL usually does not; to ignore case, write lower({first})"
    ))
}

/// The expressions by whose values a node matches rows.
fn keys(node: &LogicalPlan) -> Vec<&Expr> {
    match node {
        LogicalPlan::Aggregate(aggregate) => aggregate.group_expr.iter().collect(),
        LogicalPlan::Join(join) => join.on.iter().map(|(left, _)| left).collect(),
        _ => Vec::new(),
    }
}

/// The operands that an expression matches with the values of other columns or rows.
fn matched(expr: &Expr) -> Vec<&Expr> {
    let is_column = |side: &Expr| matches!(side, Expr::Column(_) | Expr::OuterReferenceColumn(..));
    match expr {
        Expr::BinaryExpr(own)
            if matches!(own.op, Operator::Eq | Operator::NotEq)
                && is_column(&own.left)
                && is_column(&own.right) =>
        {
            vec![own.left.as_ref(), own.right.as_ref()]
        }
        Expr::InSubquery(own) => vec![own.expr.as_ref()],
        Expr::GroupingSet(sets) => sets.distinct_expr(),
        Expr::AggregateFunction(call) if call.params.distinct => call.params.args.iter().collect(),
        Expr::WindowFunction(call) => call.params.partition_by.iter().collect(),
        _ => Vec::new(),
    }
}

fn text_column(expr: &Expr, schema: &DFSchema) -> Option<String> {
    if let Expr::Alias(alias) = expr {
        return text_column(&alias.expr, schema);
    }
    let column = expr.try_as_col()?;
    matches!(family(&expr.get_type(schema).ok()?), Family::Text).then(|| column.name.clone())
}
