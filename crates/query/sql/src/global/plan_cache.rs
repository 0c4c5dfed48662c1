//! Optimized logical plans, shared by the shards of a query and by its repetitions.
//!
//! A plan depends only on its [`Question`], which is the key. A cached plan has no rows, no tables
//! and no function that belongs to one execution: each use binds it to the tables of its session.

use std::collections::VecDeque;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use datafusion::common::tree_node::{Transformed, TreeNode, TreeNodeRecursion};
use datafusion::common::{DataFusionError, Result, TableReference};
use datafusion::datasource::{provider_as_source, source_as_provider};
use datafusion::logical_expr::{
    Expr, LogicalPlan, LogicalTableSource, TableScan, TableSource, WindowFunctionDefinition,
};
use datafusion::prelude::SessionContext;
use futures::FutureExt;
use tagma_core::AsOf;
use tagma_core::time::local_date;
use tokio::sync::{Mutex as AsyncMutex, OwnedMutexGuard};

use super::error::Error;
use super::gather::{ChildRows, PartRef};
use super::ordered::is_sorted;
use super::plan::{PlannedQuery, planned};
use super::scalars::answered;
use super::split::{Part, Splitter};
use crate::analyse::TagQuery;
use crate::runtime::Extension;
use crate::session::{
    NOW_NAMES, Question, SessionSpec, SqlRuntime, Stop, build_session, is_shareable_aggregate,
    is_shareable_scalar, running_session,
};
use crate::tables::{PeopleTable, ShardTable};

const ENTRIES_MAX: usize = 32;
const SQL_BYTES_MAX: usize = 64 << 10;
const PLAN_BYTES_MAX: usize = 1 << 20;

/// An estimate for a column in the schema of a node.
const FIELD_BYTES: usize = 128;

/// The literals of a query may be personal data, so they do not stay for long.
const IDLE_MAX: Duration = Duration::from_secs(60);

/// The most recently used plans of one node.
#[derive(Default)]
pub(crate) struct PlanCache(Mutex<VecDeque<Entry>>);

struct Entry {
    question: Question,
    validity: Validity,
    used: Instant,
    /// Locked while the query is planned, so that concurrent shards wait for one plan.
    slot: Arc<AsyncMutex<Slot>>,
}

/// The values of `as_of` that an entry is for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Validity {
    /// Those of one local date, because `today()` has been replaced by its value.
    Day(i32),
    Instant(AsOf),
    /// The same, for a tag that each shard computes by itself.
    TagRun(AsOf),
}

#[derive(Clone)]
enum Slot {
    Empty,
    /// Each execution needs a plan of its own.
    Unshared,
    Planned(Arc<SharedPlan>),
    Tag(Arc<TagPlan>),
}

/// The optimized plan of a tag that each shard computes by itself, without tables.
pub(crate) struct TagPlan {
    plan: LogicalPlan,
    pub(crate) query: TagQuery,
}

/// What the cache has for a tag.
pub(crate) enum CachedTag {
    Planned(Arc<TagPlan>),
    Missing(Vacancy),
    Unshared,
}

/// The place of a plan. Other shards wait until it is filled or dropped.
pub(crate) struct Vacancy(OwnedMutexGuard<Slot>);

impl TagPlan {
    /// The plan over the tables of `context`; `None` if they have other columns.
    pub(crate) fn over(&self, context: &SessionContext) -> Option<LogicalPlan> {
        bound(&self.plan, &|scan| session_source(context, scan)).ok()
    }
}

impl Vacancy {
    pub(crate) fn fill(mut self, plan: &LogicalPlan, query: &TagQuery) -> Result<()> {
        *self.0 = Slot::Unshared;
        if can_share(&[plan])? {
            let plan = bound(plan, &schema_source)?;
            let query = query.clone();
            *self.0 = Slot::Tag(Arc::new(TagPlan { plan, query }));
        }
        Ok(())
    }
}

/// A plan without tables.
pub(super) struct SharedPlan {
    query: PlannedQuery,
    /// The instant that it was planned for.
    as_of: AsOf,
    /// The parts of a query without scalar subqueries, by number and without tables. A `UNION` can
    /// have a part for each branch, so splitting it again for each would take quadratic time.
    split: OnceLock<Vec<Part>>,
}

impl SharedPlan {
    fn is_for_another_instant(&self, question: &Question) -> bool {
        self.query.reads_instant && self.as_of != question.as_of
    }

    /// Whether the query names an order.
    pub(super) fn has_order(&self) -> bool {
        is_sorted(&self.query.plan)
    }

    /// The plan of `wanted` over the tables of `context`; `None` if it must be found in the whole
    /// plan. It needs a deep stack.
    pub(super) fn part(&self, wanted: &PartRef, context: &SessionContext) -> Option<LogicalPlan> {
        if wanted.query != 0 || wanted.scalars.is_some() {
            return None;
        }
        let split = || detached_parts(&self.query.plan, context).unwrap_or_default();
        let part = self.split.get_or_init(split).get(wanted.number as usize)?;
        if part.name.checksum != wanted.checksum {
            return None;
        }
        bound(&part.plan, &|scan| session_source(context, scan)).ok()
    }

    #[cfg(test)]
    pub(super) fn split_parts(&self) -> usize {
        self.split.get().map_or(0, Vec::len)
    }
}

impl Extension for PlanCache {
    fn trim(&self, now: Instant) {
        let is_recent = |entry: &Entry| now.saturating_duration_since(entry.used) < IDLE_MAX;
        self.entries().retain(is_recent);
    }

    /// A plan that is being made is not added afterwards.
    fn clear(&self) {
        self.entries().clear();
    }
}

impl fmt::Debug for PlanCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PlanCache")
    }
}

impl PlanCache {
    /// The plan of the tag of `question`, after waiting for one that is being made.
    pub(crate) async fn tag(&self, question: &Question) -> CachedTag {
        if question.sql.len() > SQL_BYTES_MAX {
            return CachedTag::Unshared;
        }
        let slot = self.slot(question, Validity::TagRun(question.as_of));
        let slot = slot.lock_owned().await;
        match Slot::clone(&slot) {
            Slot::Tag(plan) => CachedTag::Planned(plan),
            Slot::Empty => CachedTag::Missing(Vacancy(slot)),
            Slot::Unshared | Slot::Planned(_) => CachedTag::Unshared,
        }
    }

    fn entries(&self) -> MutexGuard<'_, VecDeque<Entry>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn slot(&self, question: &Question, validity: Validity) -> Arc<AsyncMutex<Slot>> {
        let mut entries = self.entries();
        let is_own =
            |entry: &Entry| entry.validity == validity && is_same(&entry.question, question);
        let position = entries.iter().position(is_own);
        let known = position.and_then(|position| entries.remove(position));
        let mut entry = known.unwrap_or_else(|| Entry {
            question: question.clone(),
            validity,
            used: Instant::now(),
            slot: Arc::new(AsyncMutex::new(Slot::Empty)),
        });
        entry.used = Instant::now();
        let slot = Arc::clone(&entry.slot);
        entries.push_front(entry);
        entries.truncate(ENTRIES_MAX);
        slot
    }
}

/// Whether two questions are equal apart from `as_of`.
pub(super) fn is_same(left: &Question, right: &Question) -> bool {
    let Question {
        sql,
        zone,
        as_of: _,
        tables,
        tags,
        tag,
        comments,
    } = left;
    *sql == right.sql
        && *zone == right.zone
        && *tables == right.tables
        && *tags == right.tags
        && *tag == right.tag
        && *comments == right.comments
}

/// The entries that may have the plan of `question`, the more general first.
fn validities(question: &Question) -> Vec<Validity> {
    match local_date(question.as_of.0, question.zone) {
        Ok(day) if question.sql.len() <= SQL_BYTES_MAX => {
            vec![Validity::Day(day), Validity::Instant(question.as_of)]
        }
        _ => Vec::new(),
    }
}

/// The cached plan of `question`, after waiting for one that is being made.
pub(super) async fn shared_plan(
    runtime: &SqlRuntime,
    question: &Question,
) -> Option<Arc<SharedPlan>> {
    for validity in validities(question) {
        let slot = runtime
            .extension::<PlanCache>()
            .slot(question, validity)
            .lock_owned()
            .await;
        match Slot::clone(&slot) {
            Slot::Planned(shared) if shared.is_for_another_instant(question) => {}
            Slot::Planned(shared) => return Some(shared),
            Slot::Empty | Slot::Unshared | Slot::Tag(_) => break,
        }
    }
    None
}

/// A session, and the plan of a question over its tables.
pub(super) struct SessionPlan {
    pub(super) context: SessionContext,
    /// If so, the session has no functions: it can neither plan SQL nor decode plans.
    pub(super) is_cached: bool,
    pub(super) query: Result<PlannedQuery, Error>,
}

/// Plans `question` in a new session of `spec`, unless its plan is cached. It needs a deep stack.
pub(super) async fn plan_in_session(
    runtime: &SqlRuntime,
    question: &Question,
    spec: &SessionSpec,
    stop: &Stop,
) -> Result<SessionPlan, Error> {
    let mut empty_slot = None;
    for validity in validities(question) {
        let slot = runtime
            .extension::<PlanCache>()
            .slot(question, validity)
            .lock_owned()
            .await;
        match Slot::clone(&slot) {
            Slot::Planned(shared) if shared.is_for_another_instant(question) => {}
            Slot::Planned(shared) => {
                drop(slot);
                let context = running_session(runtime, spec, stop).map_err(Error::planning)?;
                let query = with_sources(&shared.query, &|scan| session_source(&context, scan));
                if let Ok(query) = query {
                    return Ok(SessionPlan {
                        context,
                        is_cached: true,
                        query: Ok(query),
                    });
                }
                break;
            }
            Slot::Unshared | Slot::Tag(_) => break,
            Slot::Empty => {
                empty_slot = Some(slot);
                break;
            }
        }
    }
    let context = build_session(runtime, spec, stop).map_err(Error::planning)?;
    let query = planned(&context, question).await;
    if let (Some(mut slot), Ok(query)) = (empty_slot, &query) {
        *slot = match detached(query).map_err(Error::planning)? {
            Some(query) => Slot::Planned(Arc::new(SharedPlan {
                query,
                as_of: question.as_of,
                split: OnceLock::new(),
            })),
            None => Slot::Unshared,
        };
    }
    Ok(SessionPlan {
        context,
        is_cached: false,
        query,
    })
}

/// Whether a plan that has not been optimized reads `as_of`, and not only its date.
pub(super) fn reads_instant(written: &LogicalPlan) -> Result<bool> {
    let mut found = false;
    for_each_part(written, &mut |part| {
        found |= match part {
            Expr::ScalarFunction(call) => NOW_NAMES.contains(&call.name()),
            other => matches!(other, Expr::ScalarVariable(..)),
        };
    })?;
    Ok(found)
}

fn for_each_part(plan: &LogicalPlan, visit: &mut dyn FnMut(&Expr)) -> Result<()> {
    plan.apply_with_subqueries(|node| {
        node.apply_expressions(|expr| {
            expr.apply(|part| {
                visit(part);
                Ok(TreeNodeRecursion::Continue)
            })
        })
    })?;
    Ok(())
}

/// A copy of `query` that refers to nothing of its session; `None` if it cannot be shared.
fn detached(query: &PlannedQuery) -> Result<Option<PlannedQuery>> {
    if !can_share(&Vec::from_iter(query.combined.iter().chain([&query.plan])))? {
        return Ok(None);
    }
    with_sources(query, &schema_source).map(Some)
}

/// Whether `plans` are small, and have nothing that belongs to one execution.
fn can_share(plans: &[&LogicalPlan]) -> Result<bool> {
    let mut bytes = 0;
    let mut can_share = true;
    for plan in plans {
        for_each_part(plan, &mut |part| {
            can_share &= is_shareable(part);
            bytes += size_of::<Expr>();
            if let Expr::Literal(value, _) = part {
                bytes += value.size();
            }
        })?;
        plan.apply_with_subqueries(|node| {
            bytes += FIELD_BYTES * node.schema().fields().len();
            can_share &= match node {
                LogicalPlan::TableScan(scan) => source_as_provider(&scan.source)
                    .is_ok_and(|table| table.is::<ShardTable>() || table.is::<PeopleTable>()),
                other => !matches!(other, LogicalPlan::Extension(_)),
            };
            Ok(TreeNodeRecursion::Continue)
        })?;
    }
    Ok(can_share && bytes <= PLAN_BYTES_MAX)
}

/// The parts of a cached `plan`, which is split over the tables of `context`.
fn detached_parts(plan: &LogicalPlan, context: &SessionContext) -> Result<Vec<Part>> {
    let plan = bound(plan, &|scan| session_source(context, scan))?;
    let mut splitter = Splitter {
        query: 0,
        scalars: None,
        children: ChildRows::WithParents,
        gather: None,
        parts: Vec::new(),
    };
    splitter.rest(answered(plan, None)?)?;
    for part in &mut splitter.parts {
        part.plan = bound(&part.plan, &schema_source)?;
    }
    Ok(splitter.parts)
}

fn is_shareable(part: &Expr) -> bool {
    match part {
        Expr::ScalarFunction(call) => is_shareable_scalar(&call.func),
        Expr::AggregateFunction(call) => is_shareable_aggregate(&call.func),
        Expr::WindowFunction(call) => match &call.fun {
            WindowFunctionDefinition::AggregateUDF(function) => is_shareable_aggregate(function),
            WindowFunctionDefinition::WindowUDF(_) => true,
        },
        _ => true,
    }
}

type Source = Arc<dyn TableSource>;

fn schema_source(scan: &TableScan) -> Result<Source> {
    Ok(Arc::new(LogicalTableSource::new(scan.source.schema())))
}

/// Fails if the session's table is not the one that `scan` was planned for.
fn session_source(context: &SessionContext, scan: &TableScan) -> Result<Source> {
    let name = TableReference::bare(scan.table_name.table());
    let table = context.table_provider(name).now_or_never();
    match table.transpose()? {
        Some(table) if table.schema() == scan.source.schema() => Ok(provider_as_source(table)),
        _ => Err(DataFusionError::Plan("the table has other columns".into())),
    }
}

/// A copy of `plan` in which each scan has the table that `source` returns for it.
fn bound(plan: &LogicalPlan, source: &dyn Fn(&TableScan) -> Result<Source>) -> Result<LogicalPlan> {
    let bound = plan
        .clone()
        .transform_up_with_subqueries(|node| match node {
            LogicalPlan::TableScan(mut scan) => {
                scan.source = source(&scan)?;
                Ok(Transformed::yes(LogicalPlan::TableScan(scan)))
            }
            other => Ok(Transformed::no(other)),
        });
    Ok(bound?.data)
}

/// [`bound`] for all plans of `query`.
fn with_sources(
    query: &PlannedQuery,
    source: &dyn Fn(&TableScan) -> Result<Source>,
) -> Result<PlannedQuery> {
    let bind = |plan: &LogicalPlan| bound(plan, source);
    Ok(PlannedQuery {
        plan: bind(&query.plan)?,
        combined: query.combined.iter().map(bind).collect::<Result<_>>()?,
        columns: Arc::clone(&query.columns),
        warnings: query.warnings.clone(),
        reads_instant: query.reads_instant,
    })
}
