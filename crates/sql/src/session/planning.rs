//! From a query's syntax tree to a plan.

use std::future::Future;
use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TreeNode, TreeNodeRecursion};
use datafusion::common::{DataFusionError, Result};
use datafusion::execution::SessionState;
use datafusion::execution::context::SQLOptions;
use datafusion::logical_expr::{Expr, LogicalPlan};
use datafusion::optimizer::optimizer::{ApplyOrder, Optimizer};
use datafusion::optimizer::{OptimizerConfig, OptimizerRule};
use datafusion::prelude::SessionContext;
use datafusion::sql::parser::Statement as DfStatement;
use sqlparser::ast::{Query, Statement};
use tokio::runtime::Handle;
use tokio::task::JoinError;

use super::stop::Stop;
use super::unnest::unnest_joins;

/// Parts of a condition. On its way down a plan it doubles at each column that is computed from
/// another one twice.
const CONDITION_PARTS_MAX: usize = 20_000;

type Rule = Arc<dyn OptimizerRule + Send + Sync>;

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
        self.rule.rewrite(plan, config)
    }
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
    let rules = Optimizer::new().rules.into_iter();
    let until = |rule| -> Rule {
        let stop = stop.clone();
        Arc::new(Until { rule, stop })
    };
    rules.map(until).collect()
}

/// Runs `planning` on a blocking thread, whose stack the caller's tokio runtime makes large.
///
/// # Errors
/// Where it panicked.
pub(crate) async fn on_deep_stack<F>(planning: F) -> Result<F::Output, JoinError>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    let handle = Handle::current();
    tokio::task::spawn_blocking(move || handle.block_on(planning)).await
}

/// The plan of a query as it was written.
pub(crate) async fn written_plan(
    context: &SessionContext,
    query: Box<Query>,
) -> Result<LogicalPlan> {
    written_plan_in(&context.state(), query).await
}

/// [`written_plan`] for many queries, without copying the session's state for each.
pub(crate) async fn written_plan_in(
    state: &SessionState,
    query: Box<Query>,
) -> Result<LogicalPlan> {
    let statement = DfStatement::Statement(Box::new(Statement::Query(query)));
    let plan = state.statement_to_plan(statement).await?;
    // A second line behind the guard.
    let read_only = SQLOptions::new()
        .with_allow_ddl(false)
        .with_allow_dml(false)
        .with_allow_statements(false);
    read_only.verify_plan(&plan)?;
    unnest_joins(plan)
}
