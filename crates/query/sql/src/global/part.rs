//! The side of a shard: the rows of one part.

use std::sync::Arc;

use arrow::array::RecordBatch;
use datafusion::common::DataFusionError;
use datafusion::execution::SendableRecordBatchStream;
use datafusion::logical_expr::LogicalPlan;
use datafusion::physical_plan::execute_stream;
use datafusion::prelude::SessionContext;
use futures::StreamExt;
use futures::stream::BoxStream;

use super::binding::Binding;
use super::combined::FIRST_COMBINED_QUERY;
use super::error::Error;
use super::gather::{ChildRows, PartRef};
use super::ordered::is_sorted;
use super::plan::{PlannedQuery, physical_for};
use super::plan_cache::{SessionPlan, SharedPlan, plan_in_session, shared_plan};
use super::pushdown::{TagAggregate, with_filtered_scans};
use super::scalars::{answered, subqueries};
use super::shared_groups::{GroupStore, GroupsKey, SharedAggregate};
use super::split::{Part, Splitter, WHOLE_TAG_QUERY, whole_tag};
use crate::lowering::Consumer;
use crate::runtime::{BrokenOff, on_deep_stack};
use crate::session::{Question, SessionSpec, ShardAt, SqlRuntime, Stop, running_session};

/// Rows of a part over one shard.
pub type PartRows = BoxStream<'static, Result<RecordBatch, Error>>;

/// The rows of `part` over `shard`, until `stop`. The shard's tables and tags are those of the
/// question; only the tags that the part reads need to have values. Stack as for
/// [`crate::run_tag`].
///
/// # Errors
/// [`Error::OtherVersion`] where the question has another part of that number here, and those of
/// planning.
#[tagma_macros::boxed]
pub async fn answer_part(
    runtime: &SqlRuntime,
    question: &Question,
    part: PartRef,
    shard: &ShardAt,
    stop: Stop,
) -> Result<PartRows, Error> {
    if let Some(aggregate) = TagAggregate::decode(&part.people_aggregate) {
        let rows = aggregate.rows(runtime, shard, question.zone, &stop);
        if let Some(rows) = rows.map_err(Error::running)? {
            return Ok(rows);
        }
    }
    let session = SessionSpec {
        shard: shard.shard,
        as_of: question.as_of,
        zone: question.zone,
        tables: shard.tables.clone(),
        people: Arc::clone(&shard.people),
    };
    let shared = shared_plan(runtime, question).await;
    let runtime = runtime.clone();
    let question = question.clone();
    let shard = shard.clone();
    let planning = on_deep_stack(async move {
        let cached = shared
            .as_deref()
            .and_then(|shared| cached_part(shared, &part, &runtime, &session, &stop));
        let found = match cached {
            Some(found) => found,
            None => planned_part(&question, &part, &runtime, &session, &stop).await?,
        };
        let context = found.context;
        let mut plan = with_filtered_scans(found.plan, &session, &stop).map_err(Error::running)?;
        let mut kept = None;
        if let Some(shared) = &found.groups
            && let Some(key) = GroupsKey::of(&runtime, &question, &shard)
            && shared.are_in(&plan).map_err(Error::planning)?
        {
            let store = runtime.extension::<GroupStore>();
            if part.query == shared.query {
                let recording = shared.recording(plan, key, &store, &context, &stop);
                plan = recording.await.map_err(Error::planning)?;
            } else if [0, WHOLE_TAG_QUERY].contains(&part.query)
                && let Some(groups) = store.take(&key)
            {
                plan = shared.reading(plan, &groups).map_err(Error::planning)?;
                kept = Some(groups);
            }
        }
        // A part that groups across people is the first of two steps.
        let consumer = Consumer {
            adds_groups: true,
            ignores_order: found.has_order && matches!(plan, LogicalPlan::Aggregate(_)),
            reads_codes: false,
        };
        let plan = physical_for(&context, plan, &stop, consumer).await;
        let plan = plan.map_err(Error::planning)?;
        let rows = execute_stream(plan, context.task_ctx()).map_err(Error::running)?;
        Ok::<_, Error>((rows, kept))
    });
    let (rows, kept) = planning.await.map_err(|_| BrokenOff)??;
    let holding = part_rows(rows).inspect(move |_| {
        // The memory of the groups stays reserved while they are read.
        let _reserved = &kept;
    });
    Ok(holding.boxed())
}

/// The plan of a part, and the session in which it runs.
struct FoundPart {
    context: SessionContext,
    plan: LogicalPlan,
    /// Whether its query names an order.
    has_order: bool,
    /// The groups that the query and its thresholds both read.
    groups: Option<SharedAggregate>,
}

fn cached_part(
    shared: &SharedPlan,
    part: &PartRef,
    runtime: &SqlRuntime,
    session: &SessionSpec,
    stop: &Stop,
) -> Option<FoundPart> {
    let context = running_session(runtime, session, stop);
    let plan = shared.part(part, &Binding::new(&context, session, stop))?;
    Some(FoundPart {
        context,
        plan,
        has_order: shared.has_order(),
        groups: None,
    })
}

/// Finds `part` in the plan of the whole question.
async fn planned_part(
    question: &Question,
    part: &PartRef,
    runtime: &SqlRuntime,
    session: &SessionSpec,
    stop: &Stop,
) -> Result<FoundPart, Error> {
    let SessionPlan { context, query, .. } =
        plan_in_session(runtime, question, session, stop).await?;
    let query = query?;
    let has_order = is_sorted(&query.plan);
    let groups = SharedAggregate::of(&query).map_err(Error::planning)?;
    let found = find_in_query(query, part).map_err(Error::planning)?;
    Ok(FoundPart {
        context,
        plan: found.ok_or(Error::OtherVersion)?.plan,
        has_order,
        groups,
    })
}

fn part_rows(rows: SendableRecordBatchStream) -> PartRows {
    rows.map(|batch| batch.map_err(Error::running)).boxed()
}

/// As [`find`], also among the combined subqueries.
fn find_in_query(query: PlannedQuery, wanted: &PartRef) -> Result<Option<Part>, DataFusionError> {
    let Some(number) = wanted.query.checked_sub(FIRST_COMBINED_QUERY) else {
        return find(query.plan, wanted);
    };
    let combined = query.combined.into_iter().nth(number as usize);
    combined.map_or(Ok(None), |plan| part_of(plan, wanted))
}

/// The part that `wanted` names, if it says the same here.
pub(super) fn find(plan: LogicalPlan, wanted: &PartRef) -> Result<Option<Part>, DataFusionError> {
    let plan = match wanted.query {
        0 | WHOLE_TAG_QUERY => answered(plan, wanted.scalars.as_ref())?,
        query => match subqueries(&plan)?.into_iter().nth(query as usize - 1) {
            Some(subquery) => Arc::unwrap_or_clone(subquery.subquery),
            None => return Ok(None),
        },
    };
    part_of(plan, wanted)
}

/// The part `wanted` of `plan`, which is the plan of its query. Only the coordinator knows where
/// child rows are stored, and the checksum shows how it has split the plan.
fn part_of(plan: LogicalPlan, wanted: &PartRef) -> Result<Option<Part>, DataFusionError> {
    for children in [ChildRows::WithParents, ChildRows::Anywhere] {
        let found = if wanted.query == WHOLE_TAG_QUERY {
            whole_tag(plan.clone(), wanted.scalars.clone(), children)?
        } else {
            let mut splitter = Splitter {
                query: wanted.query,
                scalars: wanted.scalars.clone(),
                children,
                gather: None,
                parts: Vec::new(),
            };
            splitter.rest(plan.clone())?;
            splitter.parts.into_iter().nth(wanted.number as usize)
        };
        if let Some(part) = found.filter(|part| part.name.checksum == wanted.checksum) {
            return Ok(Some(part));
        }
    }
    Ok(None)
}
