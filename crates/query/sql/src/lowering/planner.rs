//! Replaces the subtrees of a logical plan that run on blocks, and makes the physical plan.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::compute::SortOptions;
use arrow::datatypes::DataType;
use async_trait::async_trait;
use datafusion::catalog::Session;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::{DFSchemaRef, Result};
use datafusion::datasource::source_as_provider;
use datafusion::execution::{SessionState, SessionStateBuilder};
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::{
    Aggregate, Expr, ExprSchemable, Extension, LogicalPlan, UserDefinedLogicalNode,
    UserDefinedLogicalNodeCore,
};
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_planner::{DefaultPhysicalPlanner, ExtensionPlanner, PhysicalPlanner};
use tagma_blocks::Totals;
use tagma_core::schema::TableKind;

use super::exec::{BlockExec, BlockQuery};
use super::gathered::is_gathered;
use super::program::Lowering;
use crate::owners::{owners_of, unaliased};
use crate::session::Stop;
use crate::tables::ShardTable;

/// What the reader of a plan does with its rows.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Consumer {
    /// If the plan groups across people, it adds up the rows that have the same keys.
    pub(crate) adds_groups: bool,
    /// Their order cannot reach the result.
    pub(crate) ignores_order: bool,
    /// It also reads text as a dictionary, whatever the schema says.
    pub(crate) reads_codes: bool,
}

/// A subtree that runs on blocks.
#[derive(Debug, Clone)]
struct BlockNode(Arc<BlockExec>);

struct BlockPlanner;

/// The optimized `plan`, with a leaf in the place of each subtree that runs on blocks until `stop`.
pub(crate) fn with_blocks(
    plan: LogicalPlan,
    state: &SessionState,
    stop: &Stop,
    consumer: Consumer,
) -> Result<LogicalPlan> {
    if matches!(&plan, LogicalPlan::Aggregate(aggregate) if is_time_bounds(aggregate)) {
        return Ok(plan);
    }
    if let Some(query) = lowered(&plan, state, stop, consumer) {
        let node = Arc::new(BlockNode(Arc::new(BlockExec::new(query))));
        return Ok(LogicalPlan::Extension(Extension { node }));
    }
    let lower = |input| with_blocks(input, state, stop, Consumer::default()).map(Transformed::yes);
    Ok(plan.map_children(lower)?.data)
}

/// The physical plan of a result of [`with_blocks`].
pub(crate) async fn physical_plan(
    plan: &LogicalPlan,
    state: &SessionState,
) -> Result<Arc<dyn ExecutionPlan>> {
    let mut state = Cow::Borrowed(state);
    let mut planned = planned_once(plan, &state).await;
    // DataFusion moves a sort into the operands of a UNION, and then rejects its own plan if two
    // keys are equal in one of them, as in `SELECT a.id, b.id … ON a.id = b.id`.
    if planned
        .as_ref()
        .is_err_and(|error| error.to_string().contains("SanityCheckPlan"))
    {
        state
            .to_mut()
            .config_mut()
            .options_mut()
            .optimizer
            .repartition_sorts = false;
        planned = planned_once(plan, &state).await;
    }
    // This rule only saves work, and can confuse the columns of a join with a filter.
    const PUSHDOWN: &str = "ProjectionPushdown";
    if planned
        .as_ref()
        .is_err_and(|error| error.to_string().contains(PUSHDOWN))
    {
        let mut rules = state.physical_optimizers().to_vec();
        rules.retain(|rule| rule.name() != PUSHDOWN);
        let builder = SessionStateBuilder::new_from_existing(state.into_owned());
        state = Cow::Owned(builder.with_physical_optimizer_rules(rules).build());
        planned = planned_once(plan, &state).await;
    }
    planned
}

async fn planned_once(plan: &LogicalPlan, state: &SessionState) -> Result<Arc<dyn ExecutionPlan>> {
    let exec_of = |node: &LogicalPlan| match node {
        LogicalPlan::Extension(extension) => block_exec(extension.node.as_ref()),
        _ => None,
    };
    if let Some(whole) = exec_of(plan) {
        return Ok(whole);
    }
    if !plan.exists(|node| Ok(exec_of(node).is_some()))? {
        return state
            .query_planner()
            .create_physical_plan(plan, state)
            .await;
    }
    let planner = DefaultPhysicalPlanner::with_extension_planners(vec![Arc::new(BlockPlanner)]);
    planner.create_physical_plan(plan, state).await
}

fn block_exec(node: &dyn UserDefinedLogicalNode) -> Option<Arc<dyn ExecutionPlan>> {
    let node = node.as_any().downcast_ref::<BlockNode>()?;
    Some(Arc::clone(&node.0) as Arc<dyn ExecutionPlan>)
}

/// Whether it is only the first or the last time of an event table, for which a scan skips most
/// sections.
fn is_time_bounds(aggregate: &Aggregate) -> bool {
    let is_bound = |expr: &Expr| {
        let Expr::AggregateFunction(call) = unaliased(expr) else {
            return false;
        };
        let data_type = expr.get_type(aggregate.input.schema());
        matches!(call.func.name(), "min" | "max")
            && call.params.filter.is_none()
            && matches!(data_type, Ok(DataType::Timestamp(..) | DataType::Date32))
    };
    let is_events = |node: &LogicalPlan| {
        let LogicalPlan::TableScan(scan) = node else {
            return Ok(false);
        };
        let provider = source_as_provider(&scan.source)?;
        let table = provider.downcast_ref::<ShardTable>();
        Ok(table.is_some_and(|own| own.definition().kind == TableKind::Events))
    };
    aggregate.group_expr.is_empty()
        && aggregate.aggr_expr.iter().all(is_bound)
        && aggregate.input.exists(is_events).unwrap_or(true)
}

fn lowered(
    plan: &LogicalPlan,
    state: &SessionState,
    stop: &Stop,
    consumer: Consumer,
) -> Option<BlockQuery> {
    let mut lowering = Lowering::new(state);
    let needs_order = !consumer.ignores_order;
    let mut order = Vec::new();
    let mut totals = None;
    let rows = match (owners_of(plan), plan) {
        _ if is_gathered(plan) => lowering.rows(plan, true)?.plan,
        (Some(owners), _) if owners.people => {
            let lowered = lowering.rows(plan, needs_order)?;
            let ascending = SortOptions::new(false, false);
            if let Some(oneid) = owners.oneids().next() {
                order.extend([(oneid, ascending)].into_iter().chain(lowered.time));
            }
            lowered.plan
        }
        (None, LogicalPlan::Aggregate(aggregate)) if consumer.adds_groups => {
            let owners = owners_of(&aggregate.input).filter(|own| own.people)?;
            let (input, grouping, _) = lowering.grouping(aggregate, &owners, false, needs_order)?;
            totals = Some(Totals::new(grouping)?);
            input
        }
        _ => return None,
    };
    lowering.is_worthwhile.then(|| BlockQuery {
        program: lowering.finish(rows),
        totals,
        keeps_codes: consumer.reads_codes,
        order,
        plan: plan.clone(),
        state: state.clone(),
        stop: stop.clone(),
    })
}

#[async_trait]
impl ExtensionPlanner for BlockPlanner {
    async fn plan_extension(
        &self,
        _planner: &dyn PhysicalPlanner,
        node: &dyn UserDefinedLogicalNode,
        _logical_inputs: &[&LogicalPlan],
        _physical_inputs: &[Arc<dyn ExecutionPlan>],
        _session: &dyn Session,
        _context: &PhysicalPlanningContext,
    ) -> Result<Option<Arc<dyn ExecutionPlan>>> {
        Ok(block_exec(node))
    }
}

impl UserDefinedLogicalNodeCore for BlockNode {
    fn name(&self) -> &str {
        "Blocks"
    }

    fn inputs(&self) -> Vec<&LogicalPlan> {
        Vec::new()
    }

    fn schema(&self) -> &DFSchemaRef {
        self.0.query.plan.schema()
    }

    fn expressions(&self) -> Vec<Expr> {
        Vec::new()
    }

    fn fmt_for_explain(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Blocks")
    }

    fn with_exprs_and_inputs(&self, _: Vec<Expr>, _: Vec<LogicalPlan>) -> Result<Self> {
        Ok(self.clone())
    }
}

impl PartialEq for BlockNode {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for BlockNode {}

impl PartialOrd for BlockNode {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Arc::as_ptr(&self.0).partial_cmp(&Arc::as_ptr(&other.0))
    }
}

impl Hash for BlockNode {
    fn hash<H: Hasher>(&self, state: &mut H) {
        Arc::as_ptr(&self.0).hash(state);
    }
}
