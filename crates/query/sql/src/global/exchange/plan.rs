//! The coordinator's side: plans the stages and starts them on the workers.

use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::{DataFusionError, Result, internal_err};
use datafusion::datasource::provider_as_source;
use datafusion::execution::{SendableRecordBatchStream, SessionState, SessionStateBuilder};
use datafusion::logical_expr::LogicalPlan;
use datafusion::physical_plan::{ExecutionPlan, execute_stream};
use datafusion::physical_planner::{DefaultPhysicalPlanner, PhysicalPlanner};
use datafusion_distributed::{
    DesiredTaskCountEvent, DesiredTaskCountEventResponse, DistributedExt, NetworkBoundaryExt,
    RouteTasksEvent, RouteTasksEventResponse, RouteTasksHandler, SessionStateBuilderExt,
    WorkerResolver,
};
use datafusion_proto::bytes::physical_plan_to_bytes_with_extension_codec;
use tagma_core::job::Workload;
use url::Url;

use super::eligible::{has_reversed_function, is_portable};
use super::headers;
use super::scan::{PARTITIONS, PartScan, ScanCodec};
use super::topology::Topology;
use crate::global::Question;
use crate::global::ordered::{is_sorted, sorted};
use crate::global::split::Part;
use crate::limits::stopping;
use crate::session::{Stop, bounded, register_operators};

/// Bytes that a task receives ahead of its consumer, per partition and sending worker.
const BUFFER_BYTES: usize = 1024 * 1024;

/// Starts `rest`, the plan above `parts`, on the workers. `None` if it cannot run there.
pub(in crate::global) async fn distribute(
    state: SessionState,
    question: &Question,
    rest: LogicalPlan,
    parts: &[Part],
    topology: &Topology,
    stop: &Stop,
) -> Result<Option<SendableRecordBatchStream>> {
    let state = distributed_state(state, question, topology, stop)?;
    if !is_portable(&rest, &state)? {
        return Ok(None);
    }
    // Partitions finish in any order, but a query must return the same rows in the same order.
    let rest = if is_sorted(&rest) {
        rest
    } else {
        sorted(rest)?
    };
    let rest = stopping(with_part_scans(rest, parts, topology)?, stop)?;
    // The library encodes tasks in the background, and reports a failure only after a timeout.
    let planner = DefaultPhysicalPlanner::default();
    let whole = planner.create_physical_plan(&rest, &state).await?;
    if has_reversed_function(whole.as_ref())
        || physical_plan_to_bytes_with_extension_codec(whole, &ScanCodec(None)).is_err()
    {
        return Ok(None);
    }
    let state = SessionStateBuilder::new_from_existing(state)
        .with_distributed_planner()
        .build();
    let plan = state
        .query_planner()
        .create_physical_plan(&rest, &state)
        .await?;
    if scans_on_coordinator(&plan) {
        return Ok(None);
    }
    execute_stream(bounded(plan, stop)?, state.task_ctx()).map(Some)
}

fn scans_on_coordinator(plan: &Arc<dyn ExecutionPlan>) -> bool {
    plan.is::<PartScan>()
        || (!plan.is_network_boundary() && plan.children().into_iter().any(scans_on_coordinator))
}

fn with_part_scans(rest: LogicalPlan, parts: &[Part], topology: &Topology) -> Result<LogicalPlan> {
    let replaced = rest.transform_up(|node| {
        let LogicalPlan::TableScan(mut scan) = node else {
            return Ok(Transformed::no(node));
        };
        let table = scan.table_name.table();
        let Some(part) = parts.iter().find(|part| part.name.table() == table) else {
            return internal_err!("the table {table} is not a part");
        };
        let mut workers = topology.workers.clone();
        if !part.name.of_people {
            workers = vec![workers.into_iter().flatten().take(1).collect()];
        }
        let request = (topology.encode)(part.name.clone())?;
        let part = PartScan::new(scan.source.schema(), request, workers);
        scan.source = provider_as_source(Arc::new(part));
        Ok(Transformed::yes(LogicalPlan::TableScan(scan)))
    });
    Ok(replaced?.data)
}

fn distributed_state(
    mut state: SessionState,
    question: &Question,
    topology: &Topology,
    stop: &Stop,
) -> Result<SessionState> {
    let addresses = topology.workers.iter().filter_map(|shards| shards.first());
    let urls: Result<Vec<Url>, _> = addresses.map(|shard| Url::parse(&shard.address)).collect();
    let workers = WorkerUrls(urls.map_err(|error| DataFusionError::External(Box::new(error)))?);
    let config = state.config_mut();
    let options = config.options_mut();
    options.execution.target_partitions = PARTITIONS;
    options.execution.skip_physical_aggregate_schema_check = true;
    // A task sees only its share of a join's keys, so filters derived from them would be wrong.
    options.set(
        "datafusion.optimizer.enable_dynamic_filter_pushdown",
        "false",
    )?;
    options.optimizer.hash_join_single_partition_threshold = 0;
    options.optimizer.hash_join_single_partition_threshold_rows = 0;
    config.set_extension(Arc::new(stop.clone()));
    config.set_distributed_worker_resolver(workers.clone());
    config.set_distributed_route_tasks_handler(workers);
    config.set_distributed_desired_task_count_handler(task_per_worker);
    config.set_distributed_channel_resolver(topology.peers.clone());
    config.set_distributed_user_codec(ScanCodec(None));
    config.set_distributed_broadcast_joins(false)?;
    config.set_distributed_children_isolator_unions(false)?;
    config.set_distributed_worker_connection_buffer_budget_bytes(BUFFER_BYTES)?;
    let workload = *config.get_extension::<Workload>().unwrap_or_default();
    config.set_distributed_passthrough_headers(headers::write(question, workload, stop)?)?;
    register_operators(&mut state, question.zone, stop)?;
    Ok(state)
}

/// The planner limits the count to the number of workers.
fn task_per_worker(
    event: DesiredTaskCountEvent<'_>,
) -> Option<Result<DesiredTaskCountEventResponse>> {
    let all = DesiredTaskCountEventResponse::desired(usize::MAX);
    event.plan.is::<PartScan>().then_some(Ok(all))
}

/// Task `i` of every stage runs on worker `i`.
#[derive(Clone)]
struct WorkerUrls(Vec<Url>);

impl WorkerResolver for WorkerUrls {
    fn get_urls(&self) -> Result<Vec<Url>> {
        Ok(self.0.clone())
    }
}

impl RouteTasksHandler for WorkerUrls {
    fn handle(&self, event: RouteTasksEvent) -> Option<Result<RouteTasksEventResponse>> {
        let urls = self.0.iter().cycle().take(event.task_count).cloned();
        Some(Ok(RouteTasksEventResponse::new(urls.collect())))
    }
}
