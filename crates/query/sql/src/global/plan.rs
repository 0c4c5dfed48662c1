//! From a question to its optimised plan: the same for everybody who is asked.

use std::sync::Arc;

use arrow::datatypes::SchemaRef;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{DataFusionError, Result as DataFusionResult};
use datafusion::logical_expr::{LogicalPlan, LogicalPlanBuilder, col};
use datafusion::physical_plan::ExecutionPlan;
use datafusion::prelude::SessionContext;

use super::columns::columns_of;
use super::combined::combined_subqueries;
use super::error::Error;
use super::ordered::ordered;
use super::plan_cache::reads_instant;
use crate::analyse::{check_lists, check_times, reach, warnings};
use crate::arrow_types::ONEID;
use crate::guard::{Today, read_ad_hoc_query, read_query_on};
use crate::limits::stopping;
use crate::lowering::{Consumer, physical_plan, with_blocks};
use crate::planning::written_plan;
use crate::session::postgres::{compare_by_length, subtypes};
use crate::session::{Question, Stop, bounded, table_columns};

/// The plan of the question, not yet taken apart.
pub(super) async fn optimised(
    context: &SessionContext,
    question: &Question,
) -> Result<LogicalPlan, Error> {
    Ok(planned(context, question).await?.plan)
}

/// An optimised plan, and what a client learns about it before the rows.
pub(super) struct PlannedQuery {
    pub(super) plan: LogicalPlan,
    /// The optimized plans that each compute several of its scalar subqueries.
    pub(super) combined: Vec<LogicalPlan>,
    pub(super) columns: SchemaRef,
    pub(super) warnings: Vec<String>,
    /// Whether the plans depend on `as_of`, and not only on its date.
    pub(super) reads_instant: bool,
}

/// As [`optimised`], with the columns of the result and the warnings about the SQL.
pub(super) async fn planned(
    context: &SessionContext,
    question: &Question,
) -> Result<PlannedQuery, Error> {
    let today = Today::at(question.as_of, question.zone);
    let (query, mut postgres_types) = match question.tag {
        Some(_) => (read_query_on(&question.sql, today)?, None),
        None => {
            let read = read_ad_hoc_query(&question.sql, &|| table_columns(question), today)?;
            (read.query, read.postgres_types)
        }
    };
    let written = written_plan(context, query).await;
    let mut written = written.map_err(|error| Error::planning(error).with_table_hint(question))?;
    match question.tag {
        Some(_) => reach(&written).map(|_| ())?,
        None => check_lists(&written)?,
    }
    let warnings = warnings(&question.sql, &written);
    if let Some(types) = &mut postgres_types {
        written = as_postgres(context, written, types).map_err(Error::planning)?;
    }
    let reads_instant = reads_instant(&written).map_err(Error::planning)?;
    let combined = combined_subqueries(&written).map_err(Error::planning)?;
    let optimised = optimise(context, written, question.tag.is_some());
    let optimised = optimised.map_err(Error::planning)?;
    check_times(&optimised)?;
    let combined = combined
        .into_iter()
        .filter_map(|plan| optimise(context, plan, false).ok());
    Ok(PlannedQuery {
        columns: columns_of(&optimised, &postgres_types.unwrap_or_default()),
        plan: optimised,
        combined: combined.collect(),
        warnings,
        reads_instant,
    })
}

/// Applies the rules of the dialect `postgres` that need the whole plan, and adds to its `types`.
fn as_postgres(
    context: &SessionContext,
    plan: LogicalPlan,
    types: &mut Vec<(String, u32)>,
) -> DataFusionResult<LogicalPlan> {
    for (field, subtype) in plan.schema().fields().iter().zip(subtypes(&plan, false)?) {
        let oid = subtype.oid(field.data_type());
        types.extend(oid.map(|oid| (field.name().clone(), oid)));
    }
    let rewrite = |node| compare_by_length(&node, context).map(Transformed::yes);
    Ok(plan.transform_up_with_subqueries(rewrite)?.data)
}

fn optimise(
    context: &SessionContext,
    written: LogicalPlan,
    by_person: bool,
) -> DataFusionResult<LogicalPlan> {
    let mut plan = ordered(written)?;
    if by_person {
        let by_person = [col(ONEID).sort(true, false)];
        plan = LogicalPlanBuilder::from(plan).sort(by_person)?.build()?;
    }
    context
        .state()
        .optimize(&plan)
        .map_err(|error| with_join_advice(error, &plan))
}

/// The names in `plan` are resolved. If the optimizer loses one, a subquery that it could not turn
/// into a join is the known cause.
fn with_join_advice(error: DataFusionError, plan: &LogicalPlan) -> DataFusionError {
    let mut is_correlated = false;
    let walked = plan.apply_with_subqueries(|node| {
        is_correlated |= node.contains_outer_reference();
        Ok(TreeNodeRecursion::Continue)
    });
    if walked.is_ok()
        && is_correlated
        && matches!(error.find_root(), DataFusionError::SchemaError(..))
    {
        return DataFusionError::Plan(
            "this subquery is not supported here: write it as a JOIN".into(),
        );
    }
    error
}

/// An optimised plan as it runs, until `stop`.
pub(super) async fn physical(
    context: &SessionContext,
    plan: LogicalPlan,
    stop: &Stop,
) -> DataFusionResult<Arc<dyn ExecutionPlan>> {
    physical_for(context, plan, stop, Consumer::default()).await
}

/// As [`physical`], if more is known about what reads its rows.
pub(super) async fn physical_for(
    context: &SessionContext,
    plan: LogicalPlan,
    stop: &Stop,
    consumer: Consumer,
) -> DataFusionResult<Arc<dyn ExecutionPlan>> {
    limit_batch_size(context, plan.schema().fields().len());
    let state = context.state();
    let plan = with_blocks(stopping(plan, stop)?, &state, stop, consumer)?;
    bounded(physical_plan(&plan, &state).await?, stop)
}

/// Shortens the batches of a result with many columns. Several batches per shard are in transit,
/// outside any memory pool, and 8,192 rows of 800 tags would take 70 MiB.
pub(super) fn limit_batch_size(context: &SessionContext, columns: usize) {
    const VALUES_MAX: usize = 1 << 18;
    let state = context.state_ref();
    let mut state = state.write();
    let rows = VALUES_MAX.div_ceil(columns.next_power_of_two());
    if rows < state.config().batch_size() {
        *state.config_mut() = state.config().clone().with_batch_size(rows);
    }
}
