//! Physical plans of the parts of a cached query, shared by shards and repetitions.
//!
//! Only plans that filter, project, unite and group the rows of tables are cached: their operators
//! have no state, and no statistics have shaped them. A cached plan scans empty tables. Each use
//! copies its operators with their known properties, and scans the tables of its own session.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use datafusion::common::Result;
use datafusion::execution::SendableRecordBatchStream;
use datafusion::physical_plan::aggregates::AggregateExec;
use datafusion::physical_plan::coalesce_partitions::CoalescePartitionsExec;
use datafusion::physical_plan::coop::CooperativeExec;
use datafusion::physical_plan::filter::FilterExec;
use datafusion::physical_plan::projection::ProjectionExec;
use datafusion::physical_plan::union::UnionExec;
use datafusion::physical_plan::{
    ChildrenPropertiesMode, ExecutionPlan, ReplaceChildrenOptions, execute_stream,
};

use super::coded_groups::CodedAggregateExec;
use super::gather::PartRef;
use super::query::Question;
use crate::session::{SessionSpec, SqlRuntime, Stop, bounded, running_context, without_stop};
use crate::tables::ShardScanExec;

type Plan = Arc<dyn ExecutionPlan>;

/// The maximum number of plans for one query.
const PARTS_MAX: usize = 8;

/// The fields of a [`PartRef`] that determine its plan.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct PartKey {
    query: u32,
    number: u32,
    checksum: u32,
}

impl PartKey {
    /// `None` if the plan contains results of subqueries, which differ between executions.
    fn of(part: &PartRef) -> Option<Self> {
        part.scalars.is_none().then_some(Self {
            query: part.query,
            number: part.number,
            checksum: part.checksum,
        })
    }
}

#[derive(Clone)]
struct PartPlan {
    plan: Plan,
    batch_rows: usize,
}

/// The plans of one query's parts.
#[derive(Default)]
pub(super) struct PartPlans(Mutex<BTreeMap<PartKey, PartPlan>>);

impl PartPlans {
    fn plans(&self) -> MutexGuard<'_, BTreeMap<PartKey, PartPlan>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    #[cfg(test)]
    pub(super) fn count(&self) -> usize {
        self.plans().len()
    }

    /// Caches a copy of `plan`, which one shard has made for `part`, if any shard can run it.
    pub(super) fn add(
        &self,
        part: &PartRef,
        plan: &Plan,
        batch_rows: usize,
        question: &Question,
    ) -> Result<()> {
        if let Some(key) = PartKey::of(part)
            && let Some(plan) = over(plan, &question.of_nobody())?
        {
            let mut plans = self.plans();
            if plans.len() < PARTS_MAX {
                plans.insert(key, PartPlan { plan, batch_rows });
            }
        }
        Ok(())
    }

    /// The rows of `part` over the tables of `session`, until `stop`; `None` if it must be planned.
    pub(super) fn execute(
        &self,
        part: &PartRef,
        runtime: &SqlRuntime,
        session: &SessionSpec,
        stop: &Stop,
    ) -> Result<Option<SendableRecordBatchStream>> {
        let cached = PartKey::of(part).and_then(|key| self.plans().get(&key).cloned());
        let Some(cached) = cached else {
            return Ok(None);
        };
        let Some(plan) = over(&cached.plan, session)? else {
            return Ok(None);
        };
        let context = running_context(runtime, cached.batch_rows, stop);
        execute_stream(bounded(plan, stop)?, Arc::new(context)).map(Some)
    }
}

/// A copy of `plan` that scans the tables of `session` and has no [`Stop`], if there can be one.
fn over(plan: &Plan, session: &SessionSpec) -> Result<Option<Plan>> {
    let plan = without_stop(plan);
    if let Some(scan) = plan.downcast_ref::<ShardScanExec>() {
        let mut tables = session.tables.iter();
        let Some(table) = tables.find(|table| table.schema.name.as_str() == scan.table()) else {
            return Ok(None);
        };
        let scan = scan.over(&session.shard_table(table))?;
        return Ok(scan.map(|scan| Arc::new(scan) as Plan));
    }
    if !is_stateless(plan) {
        return Ok(None);
    }
    let mut inputs = Vec::new();
    for input in plan.children() {
        let Some(input) = over(input, session)? else {
            return Ok(None);
        };
        inputs.push(input);
    }
    let options = ReplaceChildrenOptions::new(ChildrenPropertiesMode::Keep);
    Arc::clone(plan).replace_children(inputs, options).map(Some)
}

fn is_stateless(plan: &Plan) -> bool {
    if let Some(aggregate) = plan.downcast_ref::<AggregateExec>() {
        // Without groups, `min` and `max` update a dynamic filter.
        return !aggregate.group_expr().expr().is_empty();
    }
    plan.is::<CodedAggregateExec>()
        || plan.is::<ProjectionExec>()
        || plan.is::<FilterExec>()
        || plan.is::<CooperativeExec>()
        || plan.is::<UnionExec>()
        || plan.is::<CoalescePartitionsExec>()
}
