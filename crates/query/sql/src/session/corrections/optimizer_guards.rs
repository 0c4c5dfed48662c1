//! Rules that run between DataFusion's, and hide the patterns that those get wrong.

use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TreeNode, TreeNodeRecursion};
use datafusion::common::{DFSchema, Result};
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::utils::merge_schema;
use datafusion::logical_expr::{Expr, LogicalPlan, Projection, SubqueryAlias};
use datafusion::optimizer::optimizer::ApplyOrder;
use datafusion::optimizer::{OptimizerConfig, OptimizerRule};

use super::joins::columns;
use super::simplifier_guards::safe_to_simplify;
use super::sort_keys::usable_sort_keys;
use crate::session::optimizer::Rule;
use crate::session::postgres::short_circuit;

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
                all.push(Arc::new(GuardRule("guard_simplifier", guard_simplifier)))
            }
            "push_down_filter" => {
                all.push(Arc::new(GuardedPushDown(rule)));
                all.push(Arc::new(GuardRule("short_circuit", short_circuit)));
                continue;
            }
            "optimize_projections" => all.push(Arc::new(GuardRule(
                "separate_projections",
                separate_projections,
            ))),
            _ => {}
        }
        all.push(rule);
    }
    all.push(Arc::new(GuardRule("usable_sort_keys", usable_sort_keys)));
    all
}

fn guard_simplifier(plan: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let is_test = |part: &Expr| Ok(matches!(part, Expr::BinaryExpr(_) | Expr::InList(_)));
    let mut has_test = false;
    plan.apply_expressions(|expr| {
        has_test = has_test || expr.exists(is_test)?;
        Ok(TreeNodeRecursion::Continue)
    })?;
    if !has_test {
        return Ok(Transformed::no(plan));
    }
    let schema = match &plan {
        LogicalPlan::TableScan(scan) => {
            DFSchema::try_from_qualified_schema(scan.table_name.clone(), &scan.source.schema())?
        }
        other => merge_schema(&other.inputs()),
    };
    let names = NamePreserver::new(&plan);
    plan.map_expressions(|expr| {
        if !expr.exists(is_test)? {
            return Ok(Transformed::no(expr));
        }
        let name = names.save(&expr);
        Ok(safe_to_simplify(expr, &schema)?.update_data(|expr| name.restore(expr)))
    })
}

/// DataFusion's `push_down_filter`, which would move a condition without columns below an aggregate
/// that returns a row even for no input. No other condition can move below such an aggregate.
#[derive(Debug)]
struct GuardedPushDown(Rule);

impl OptimizerRule for GuardedPushDown {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        self.0.apply_order()
    }

    fn rewrite(
        &self,
        plan: LogicalPlan,
        config: &dyn OptimizerConfig,
    ) -> Result<Transformed<LogicalPlan>> {
        let mut input = &plan;
        while let LogicalPlan::Filter(filter) = input {
            input = &filter.input;
        }
        if let LogicalPlan::Aggregate(own) = input
            && matches!(own.group_expr.as_slice(), [] | [Expr::GroupingSet(_), ..])
        {
            return Ok(Transformed::no(plan));
        }
        self.0.rewrite(plan, config)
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
