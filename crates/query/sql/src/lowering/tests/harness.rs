//! Runs a query over one shard, on blocks or without them.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use arrow::array::RecordBatch;
use arrow::util::display::array_value_to_string;
use async_trait::async_trait;
use datafusion::catalog::Session;
use datafusion::common::Result;
use datafusion::common::tree_node::TreeNode;
use datafusion::execution::SessionStateBuilder;
use datafusion::execution::context::QueryPlanner;
use datafusion::logical_expr::{Aggregate, Expr, LogicalPlan, LogicalPlanBuilder};
use datafusion::physical_plan::{ExecutionPlan, collect};
use datafusion::physical_planner::{DefaultPhysicalPlanner, PhysicalPlanner};
use tagma_core::AsOf;

use crate::guard::read_query;
use crate::lowering::{Consumer, physical_plan, with_blocks};
use crate::owners::{owners_of, unaliased};
use crate::planning::written_plan;
use crate::runtime::on_deep_stack;
use crate::session::{SessionSpec, Stop, bounded, build_session, exact_sum};
use crate::test_world::{World, block_on, shard};

/// Blocks and frames then end after about 32 rows.
pub(super) const SMALL_BATCHES: usize = 8;

/// What has computed the rows of a query.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Engine {
    /// Blocks, for all scans, joins, groups and windows.
    Blocks,
    /// Blocks, and after a failure DataFusion's operators.
    Fallback,
    /// DataFusion's operators, for at least a part of the plan.
    DataFusion,
}

/// Counts the plans that are left to DataFusion.
#[derive(Debug, Default)]
struct CountingPlanner(AtomicUsize);

#[async_trait]
impl QueryPlanner for CountingPlanner {
    async fn create_physical_plan(
        &self,
        plan: &LogicalPlan,
        session: &dyn Session,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        self.0.fetch_add(1, Ordering::Relaxed);
        let planner = DefaultPhysicalPlanner::default();
        planner.create_physical_plan(plan, session).await
    }
}

/// The rows of `sql` as text, on blocks if `batch_rows` is set. Of groups across people, the rows
/// are the keys and the aggregates.
pub(super) fn run(
    world: &World,
    sql: &str,
    batch_rows: Option<usize>,
) -> (Engine, Result<Vec<Vec<String>>>) {
    let spec = SessionSpec {
        shard: shard(),
        as_of: AsOf(world.as_of),
        zone: world.zone,
        tables: world.tables.clone(),
        people: Arc::new(world.people.clone()),
    };
    let stop = Stop::after(Duration::MAX);
    let context = build_session(&world.runtime, &spec, &stop).expect("a session");
    let query = read_query(sql).expect(sql);
    let fallbacks = Arc::new(CountingPlanner::default());
    let planner = Arc::clone(&fallbacks);
    let running = async move {
        let mut state = context.state();
        let mut plan = state.optimize(&written_plan(&context, query).await?)?;
        let totals = groups_across_people(&plan).cloned();
        plan = totals.clone().map_or(plan, LogicalPlan::Aggregate);
        if let Some(rows) = batch_rows {
            let config = state.config().clone().with_batch_size(rows);
            let builder = SessionStateBuilder::new_from_existing(state).with_config(config);
            state = builder.with_query_planner(planner).build();
            let consumer = Consumer {
                adds_groups: true,
                ignores_order: totals.is_some(),
                ..Consumer::default()
            };
            plan = with_blocks(plan, &state, &stop, consumer)?;
        }
        let is_lowered = !plan.exists(|node| {
            use LogicalPlan::{Aggregate, Join, TableScan, Window};
            Ok(matches!(
                node,
                TableScan(_) | Join(_) | Aggregate(_) | Window(_)
            ))
        })?;
        if let Some(totals) = totals {
            plan = added_up(plan, &totals)?;
        }
        let plan = bounded(physical_plan(&plan, &state).await?, &stop)?;
        Result::<_>::Ok((is_lowered, collect(plan, state.task_ctx()).await))
    };
    let outcome = block_on(async { on_deep_stack(running).await }).expect(sql);
    let (is_lowered, batches) = outcome.unwrap_or_else(|error| (false, Err(error)));
    let engine = match (is_lowered, fallbacks.0.load(Ordering::Relaxed)) {
        (false, _) => Engine::DataFusion,
        (true, 0) => Engine::Blocks,
        (true, _) => Engine::Fallback,
    };
    let rows = batches.map(|batches| batches.iter().flat_map(texts).collect());
    assert_eq!(world.runtime.held_bytes().0, 0, "{sql}");
    (engine, rows)
}

fn groups_across_people(plan: &LogicalPlan) -> Option<&Aggregate> {
    match plan {
        LogicalPlan::Projection(projection) => groups_across_people(&projection.input),
        LogicalPlan::Aggregate(aggregate) if owners_of(plan).is_none() => Some(aggregate),
        _ => None,
    }
}

/// The second step of `totals`, over its `partial` results.
fn added_up(partial: LogicalPlan, totals: &Aggregate) -> Result<LogicalPlan> {
    let mut columns = partial.schema().columns().into_iter().map(Expr::Column);
    let keys = Vec::from_iter(columns.by_ref().take(totals.group_expr.len()));
    let calls = totals.aggr_expr.iter().zip(columns);
    let calls = calls.map(|(first, column)| match unaliased(first) {
        Expr::AggregateFunction(call) if call.func.name() != "count" => {
            call.func.call(vec![column])
        }
        _ => exact_sum().call(vec![column]),
    });
    let partial = LogicalPlanBuilder::from(partial);
    partial.aggregate(keys, calls)?.build()
}

fn texts(batch: &RecordBatch) -> Vec<Vec<String>> {
    let row = |row: usize| {
        let values = batch.columns().iter().map(|column| {
            let text = array_value_to_string(column, row).expect("shown");
            if column.is_null(row) {
                "NULL".into()
            } else {
                text
            }
        });
        values.collect()
    };
    (0..batch.num_rows()).map(row).collect()
}

/// Asserts that `engine` computes the rows that DataFusion does, and returns their number. With
/// `ORDER BY`, the first column must have the same order.
pub(super) fn assert_same(world: &World, sql: &str, engine: Engine) -> usize {
    let mut expected = run(world, sql, None).1.expect(sql);
    let (used, found) = run(world, sql, Some(SMALL_BATCHES));
    let mut found = found.expect(sql);
    if sql.ends_with("ORDER BY oneid") {
        assert!(found.is_sorted_by_key(|row| &row[0]), "{sql}");
    }
    expected.sort();
    found.sort();
    for (found, expected) in found.iter().zip(&expected) {
        assert_eq!(found, expected, "{sql}");
    }
    assert_eq!((found.len(), used), (expected.len(), engine), "{sql}");
    found.len()
}
