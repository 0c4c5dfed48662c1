//! From text to a plan.

use std::collections::BTreeMap;
use std::sync::Arc;

use datafusion::common::{Column, DataFusionError};
use datafusion::execution::TaskContext;
use datafusion::logical_expr::{LogicalPlan, LogicalPlanBuilder, col};
use datafusion::optimizer::Optimizer;
use datafusion::physical_plan::ExecutionPlan;
use datafusion::prelude::SessionContext;
use tagma_core::schema::TableSchema;

use super::error::Error;
use super::job::{TagPart, TagSpec};
use crate::analyse::{
    LiveForm, Reach, TagQuery, add_reads, check_written, describe, live_query, reach,
    summarize_query, warnings,
};
use crate::arrow_types::ONEID;
use crate::errors::kind_of;
use crate::global::{Binding, CachedTag, PlanCache, Question, with_filtered_scans};
use crate::guard::{Today, read_query_on};
use crate::limits::stopping;
use crate::lowering::{Consumer, physical_plan, with_blocks};
use crate::planning::written_plan;
use crate::runtime::on_deep_stack;
use crate::session::{
    SessionSpec, SqlRuntime, Stop, bounded, build_session, reason_of, running_session,
};
use crate::tables::TableAt;

/// A query ready to run.
pub(super) struct Planned {
    pub(super) query: TagQuery,
    pub(super) plan: Arc<dyn ExecutionPlan>,
    pub(super) context: Arc<TaskContext>,
}

/// Plans on a deep stack; a query that has to see more than `widest` is refused.
pub(super) async fn plan(
    runtime: &SqlRuntime,
    spec: &TagSpec,
    session: SessionSpec,
    (widest, stop): (Reach, &Stop),
) -> Result<Planned, Error> {
    let (runtime, tag, stop) = (runtime.clone(), spec.clone(), stop.clone());
    let planned =
        on_deep_stack(async move { plan_here(&runtime, &tag, &session, (widest, &stop)).await });
    planned.await.map_err(|_| Error::Planner {
        tag: spec.name.clone(),
    })?
}

/// The shards of a run share the optimized plan.
async fn plan_here(
    runtime: &SqlRuntime,
    spec: &TagSpec,
    session: &SessionSpec,
    (widest, stop): (Reach, &Stop),
) -> Result<Planned, Error> {
    let failed = |error| unplanned(spec, &error);
    let mut cached = CachedTag::Unshared;
    if widest == Reach::Person && spec.part == TagPart::Values {
        cached = runtime
            .extension::<PlanCache>()
            .tag(&question_of(spec, session))
            .await;
    }
    let mut shared = None;
    if let CachedTag::Planned(known) = &cached {
        let context = running_session(runtime, session, stop);
        shared = known
            .over(&Binding::new(&context, session, stop))
            .map(|plan| (context, plan, known.query.clone()));
    }
    let (context, optimised, query) = match shared {
        Some(shared) => shared,
        None => logical_plan(runtime, spec, session, (widest, stop)).await?,
    };
    if let CachedTag::Missing(vacancy) = cached {
        let binding = Binding::new(&context, session, stop);
        vacancy.fill(&binding, &optimised, &query).map_err(failed)?;
    }
    let optimised = with_filtered_scans(optimised, session, stop).map_err(failed)?;
    let plan = runnable(&context, optimised, stop, values_consumer()).await;
    Ok(Planned {
        query,
        plan: plan.map_err(failed)?,
        context: context.task_ctx(),
    })
}

/// What the plan of a tag depends on. The columns of `people` are compared when it is used.
fn question_of(spec: &TagSpec, session: &SessionSpec) -> Question {
    let tables = session.tables.iter();
    Question {
        sql: spec.sql.clone(),
        zone: session.zone,
        as_of: session.as_of,
        tables: tables.map(|at| TableSchema::clone(&at.schema)).collect(),
        tags: Vec::new(),
        tag: Some(spec.kind),
        comments: BTreeMap::new(),
    }
}

/// A new session, the optimized plan in it, and what that reads.
async fn logical_plan(
    runtime: &SqlRuntime,
    spec: &TagSpec,
    session: &SessionSpec,
    (widest, stop): (Reach, &Stop),
) -> Result<(SessionContext, LogicalPlan, TagQuery), Error> {
    let today = Today::at(session.as_of, session.zone);
    let mut query = read_query_on(&spec.sql, today).map_err(|source| Error::Refused {
        tag: spec.name.clone(),
        source,
    })?;
    let unfit = |source| Error::Unfit {
        tag: spec.name.clone(),
        source,
    };
    let reads_clock = summarize_query(&mut query).time.reads_clock();
    let context = build_session(runtime, session, stop);
    let context = context.map_err(|e| unplanned(spec, &e))?;
    let written = written_plan(&context, query).await;
    let written = written.map_err(|e| unplanned(spec, &e))?;
    let reach = match widest {
        Reach::Person => check_written(&written).map(|()| Reach::Person),
        Reach::Everybody => reach(&written),
    };
    let reach = reach.map_err(unfit)?;
    let warnings = warnings(&spec.sql, &written);
    // Only the check of a definition allows every reach. Lineage uses its reads on all days.
    let any_day = (reads_clock && widest == Reach::Everybody).then(|| unfolded(&context, &written));
    let (written, live) = part_of(written, spec, &session.tables)?;
    let optimised = optimised_in_order(&context, written, vec![ONEID.into()]);
    let optimised = optimised.map_err(|e| unplanned(spec, &e))?;
    let mut query = TagQuery {
        reads_clock,
        live,
        warnings,
        ..describe(&optimised, spec.kind, reach).map_err(unfit)?
    };
    add_reads(&mut query, any_day.as_ref().unwrap_or(&optimised)).map_err(unfit)?;
    Ok((context, optimised, query))
}

/// `written`, optimized without dropping the branches that only another day takes, or else as is.
fn unfolded(context: &SessionContext, written: &LogicalPlan) -> LogicalPlan {
    let state = context.state();
    let mut rules = state.optimizers().to_vec();
    rules.retain(|rule| !["simplify_expressions", "eliminate_limit"].contains(&rule.name()));
    let analyzer = state.analyzer();
    let optimizer = Optimizer::with_rules(rules);
    let analyzed = analyzer.execute_and_check(written.clone(), state.config_options(), |_, _| {});
    let pruned = analyzed.and_then(|plan| optimizer.optimize(plan, &state, |_, _| {}));
    pruned.unwrap_or_else(|_| written.clone())
}

/// The plan of the part that is asked for, and how the tag follows its rows if that matters.
fn part_of(
    written: LogicalPlan,
    spec: &TagSpec,
    tables: &[TableAt],
) -> Result<(LogicalPlan, Option<LiveForm>), Error> {
    if spec.part == TagPart::Values {
        return Ok((written, None));
    }
    let live = live_query(&written, spec.kind, tables).map_err(|source| Error::Unfit {
        tag: spec.name.clone(),
        source,
    })?;
    let form = Some(live.form.clone());
    match spec.part {
        TagPart::Moments => {
            let moments = live.moments().map_err(|e| unplanned(spec, &e))?;
            Ok((moments, form))
        }
        _ => Ok((written, form)),
    }
}

/// The optimised plan, and the one that runs; rows come in the order of their OneIDs.
pub(super) async fn physical(
    context: &SessionContext,
    written: LogicalPlan,
    stop: &Stop,
) -> Result<(LogicalPlan, Arc<dyn ExecutionPlan>), DataFusionError> {
    physical_for(
        context,
        written,
        vec![ONEID.into()],
        stop,
        values_consumer(),
    )
    .await
}

/// Whatever reads the values of a tag does so through `ValueReader`.
fn values_consumer() -> Consumer {
    Consumer {
        reads_codes: true,
        ..Consumer::default()
    }
}

/// The same, with rows in the ascending order of these columns.
pub(super) async fn physical_in_order(
    context: &SessionContext,
    written: LogicalPlan,
    order: Vec<Column>,
    stop: &Stop,
) -> Result<(LogicalPlan, Arc<dyn ExecutionPlan>), DataFusionError> {
    physical_for(context, written, order, stop, Consumer::default()).await
}

async fn physical_for(
    context: &SessionContext,
    written: LogicalPlan,
    order: Vec<Column>,
    stop: &Stop,
    consumer: Consumer,
) -> Result<(LogicalPlan, Arc<dyn ExecutionPlan>), DataFusionError> {
    let optimised = optimised_in_order(context, written, order)?;
    let plan = runnable(context, optimised.clone(), stop, consumer).await?;
    Ok((optimised, plan))
}

fn optimised_in_order(
    context: &SessionContext,
    written: LogicalPlan,
    order: Vec<Column>,
) -> Result<LogicalPlan, DataFusionError> {
    let order = Vec::from_iter(order.into_iter().map(|one| col(one).sort(true, false)));
    let ordered = LogicalPlanBuilder::from(written).sort(order)?;
    context.state().optimize(&ordered.build()?)
}

async fn runnable(
    context: &SessionContext,
    optimised: LogicalPlan,
    stop: &Stop,
    consumer: Consumer,
) -> Result<Arc<dyn ExecutionPlan>, DataFusionError> {
    let state = context.state();
    let plan = with_blocks(stopping(optimised, stop)?, &state, stop, consumer)?;
    bounded(physical_plan(&plan, &state).await?, stop)
}

pub(super) fn unplanned(spec: &TagSpec, error: &DataFusionError) -> Error {
    Error::Plan {
        tag: spec.name.clone(),
        reason: reason_of(error),
        kind: kind_of(error),
    }
}
