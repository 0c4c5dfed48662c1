//! Rules that run directly before two of DataFusion's, and hide the patterns that those get wrong.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::{Expr, LogicalPlan, Operator, Projection, SubqueryAlias, try_cast};
use datafusion::optimizer::optimizer::ApplyOrder;
use datafusion::optimizer::{OptimizerConfig, OptimizerRule};

use super::joins::columns;
use crate::session::planning::Rule;

type Rewrite = fn(LogicalPlan) -> Result<Transformed<LogicalPlan>>;

#[derive(Debug)]
struct GuardRule(&'static str, Rewrite);

impl OptimizerRule for GuardRule {
    fn name(&self) -> &str {
        self.0
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        Some(ApplyOrder::BottomUp)
    }

    fn rewrite(
        &self,
        plan: LogicalPlan,
        _: &dyn OptimizerConfig,
    ) -> Result<Transformed<LogicalPlan>> {
        (self.1)(plan)
    }
}

/// DataFusion's rules with the guards among them.
pub(in crate::session) fn with_guards(rules: Vec<Rule>) -> Vec<Rule> {
    let mut all: Vec<Rule> = Vec::new();
    for rule in rules {
        match rule.name() {
            "simplify_expressions" => {
                all.push(Arc::new(GuardRule("separate_lists", separate_lists)))
            }
            "optimize_projections" => all.push(Arc::new(GuardRule(
                "separate_projections",
                separate_projections,
            ))),
            _ => {}
        }
        all.push(rule);
    }
    all
}

/// DataFusion intersects and subtracts the `IN` lists of one value as sets of expressions, which is
/// wrong for NULL and for columns. A cast to the type that a list already has prevents that.
fn separate_lists(plan: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let names = NamePreserver::new(&plan);
    plan.map_expressions(|expr| {
        if !expr.exists(|part| Ok(combines_lists(part)))? {
            return Ok(Transformed::no(expr));
        }
        let name = names.save(&expr);
        Ok(with_separate_lists(expr)?.update_data(|expr| name.restore(expr)))
    })
}

/// The same for an expression that is simplified outside a plan.
pub(crate) fn with_separate_lists(expr: Expr) -> Result<Transformed<Expr>> {
    expr.transform_up(|part| match (combines_lists(&part), part) {
        (true, Expr::BinaryExpr(mut both)) => {
            *both.right = try_cast(std::mem::take(&mut *both.right), DataType::Boolean);
            Ok(Transformed::yes(Expr::BinaryExpr(both)))
        }
        (_, part) => Ok(Transformed::no(part)),
    })
}

/// Whether `expr` joins two lists of one value in another way than as their union.
fn combines_lists(expr: &Expr) -> bool {
    let Expr::BinaryExpr(both) = expr else {
        return false;
    };
    // Chains nest on the left, so the right side is the cheaper test.
    let Some((value, is_negated)) = list(&both.right) else {
        return false;
    };
    let is_logic = both.op == Operator::And || (both.op == Operator::Or && is_negated);
    is_logic && list(&both.left).is_some_and(|(other, _)| other == value)
}

/// The value of what is or becomes an `IN` list, and whether the list is negated.
fn list(expr: &Expr) -> Option<(&Expr, bool)> {
    match expr {
        Expr::InList(own) => Some((own.expr.as_ref(), own.negated)),
        Expr::Not(inner) => list(inner).map(|(value, is_negated)| (value, !is_negated)),
        Expr::BinaryExpr(any) if any.op == Operator::Or => {
            let value = listed_value(&any.right)?;
            (value == listed_value(&any.left)?).then_some((value, false))
        }
        _ => None,
    }
}

/// The value of an equality or a list that is not negated. DataFusion merges these under OR.
fn listed_value(expr: &Expr) -> Option<&Expr> {
    match expr {
        Expr::BinaryExpr(own) if own.op == Operator::Eq => [own.left.as_ref(), own.right.as_ref()]
            .into_iter()
            .find(|side| side.any_column_refs()),
        _ => list(expr).and_then(|(value, is_negated)| (!is_negated).then_some(value)),
    }
}

/// DataFusion drops one of two equal, consecutive projections, even of `x * 2 AS x`. A subquery
/// alias between them prevents that.
fn separate_projections(plan: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let mut upper = match plan {
        LogicalPlan::Projection(upper) if is_repeatable(&upper.input) => upper,
        other => return Ok(Transformed::no(other)),
    };
    let numbered = columns(&upper.input).into_iter().enumerate();
    let numbered = numbered.map(|(number, column)| column.alias(format!("__column_{number}")));
    let numbered = Projection::try_new(numbered.collect(), Arc::clone(&upper.input))?;
    let aliased = SubqueryAlias::try_new(Arc::new(LogicalPlan::Projection(numbered)), "subquery")?;
    let aliased = LogicalPlan::SubqueryAlias(aliased);
    let restored = columns(&aliased)
        .into_iter()
        .zip(upper.input.schema().columns());
    let restored = restored.map(|(column, name)| column.alias_qualified(name.relation, name.name));
    let restored = Projection::try_new(restored.collect(), Arc::new(aliased))?;
    upper.input = Arc::new(LogicalPlan::Projection(restored));
    Ok(Transformed::yes(LogicalPlan::Projection(upper)))
}

/// Whether `plan` is a projection that could read its own output, and would then change it.
fn is_repeatable(plan: &LogicalPlan) -> bool {
    let LogicalPlan::Projection(projection) = plan else {
        return false;
    };
    let outputs = projection.schema.columns();
    let read = Vec::from_iter(projection.expr.iter().flat_map(Expr::column_refs));
    read.iter().all(|column| outputs.contains(column))
        && projection.expr.iter().zip(&outputs).any(|(expr, output)| {
            expr.clone().unalias().try_as_col() != Some(output) && read.contains(&output)
        })
}
