//! The optimizer's rules, with the limits of a query.

use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TreeNode, TreeNodeRecursion};
use datafusion::common::{DataFusionError, Result};
use datafusion::logical_expr::{Expr, LogicalPlan};
use datafusion::optimizer::optimizer::{ApplyOrder, Optimizer};
use datafusion::optimizer::{OptimizerConfig, OptimizerRule};

use super::corrections::with_guards;
use crate::limits::Stop;
use crate::owners::{owners_of, unaliased};

/// Parts of a condition. On its way down a plan it doubles at each column that is computed from
/// another one twice.
const CONDITION_PARTS_MAX: usize = 20_000;

/// The rule that turns a lone `DISTINCT` aggregate into two groupings.
const DISTINCT_AS_GROUPS: &str = "single_distinct_aggregation_to_group_by";

pub(super) type Rule = Arc<dyn OptimizerRule + Send + Sync>;

/// A rule of the optimiser that is applied until the query is to end.
#[derive(Debug)]
struct Until {
    rule: Rule,
    stop: Stop,
}

impl OptimizerRule for Until {
    fn name(&self) -> &str {
        self.rule.name()
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        self.rule.apply_order()
    }

    fn rewrite(
        &self,
        plan: LogicalPlan,
        config: &dyn OptimizerConfig,
    ) -> Result<Transformed<LogicalPlan>> {
        self.stop.check()?;
        if let LogicalPlan::Filter(filter) = &plan
            && parts(&filter.predicate)? > CONDITION_PARTS_MAX
        {
            let reason = "a condition is too large after its computed columns are expanded";
            return Err(DataFusionError::ResourcesExhausted(reason.into()));
        }
        if self.rule.name() == DISTINCT_AS_GROUPS && counts_within_people(&plan) {
            return Ok(Transformed::no(plan));
        }
        self.rule.rewrite(plan, config)
    }
}

/// Whether `plan` is an aggregation whose distinct values each have one owner. Blocks count those
/// where they are, and groups of them could have to leave their shard.
fn counts_within_people(plan: &LogicalPlan) -> bool {
    let LogicalPlan::Aggregate(aggregate) = plan else {
        return false;
    };
    let schema = aggregate.input.schema();
    let calls = aggregate
        .aggr_expr
        .iter()
        .filter_map(|expr| match unaliased(expr) {
            Expr::AggregateFunction(call) if call.params.distinct => Some(call),
            _ => None,
        });
    let calls = Vec::from_iter(calls);
    !calls.is_empty()
        && owners_of(&aggregate.input).is_some_and(|rows| {
            (rows.people && rows.are_separate(&aggregate.group_expr, schema))
                || calls.iter().all(|call| rows.counts_owners(call, schema))
        })
}

fn parts(condition: &Expr) -> Result<usize> {
    let mut parts = 0;
    condition.apply(|_| {
        parts += 1;
        Ok(match parts > CONDITION_PARTS_MAX {
            true => TreeNodeRecursion::Stop,
            false => TreeNodeRecursion::Continue,
        })
    })?;
    Ok(parts)
}

/// DataFusion's rules, until `stop`.
pub(super) fn optimiser_rules(stop: &Stop) -> Vec<Rule> {
    let rules = with_guards(Optimizer::new().rules).into_iter();
    let until = |rule| -> Rule {
        let stop = stop.clone();
        Arc::new(Until { rule, stop })
    };
    rules.map(until).collect()
}
