//! Optimized logical plans, shared by the shards of a query and by its repetitions.
//!
//! A plan depends only on its [`Question`], which is the key. A cached plan has no rows, no tables
//! and no function that belongs to one execution: each use binds it to those of its session.

use std::collections::VecDeque;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use datafusion::common::Result;
use datafusion::logical_expr::{Expr, LogicalPlan};
use datafusion::prelude::SessionContext;
use tagma_core::AsOf;
use tagma_core::time::local_date;
use tokio::sync::{Mutex as AsyncMutex, OwnedMutexGuard};

use super::binding::{Binding, for_each_part};
use super::error::Error;
use super::gather::{ChildRows, PartRef};
use super::ordered::is_sorted;
use super::plan::{PlannedQuery, planned};
use super::scalars::answered;
use super::split::{Part, Splitter};
use crate::analyse::TagQuery;
use crate::runtime::Extension;
use crate::session::{
    NOW_NAMES, Question, SessionSpec, SqlRuntime, Stop, build_session, running_session,
};

const ENTRIES_MAX: usize = 32;
const SQL_BYTES_MAX: usize = 64 << 10;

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
    /// The plan in a session; `None` if its tables have other columns.
    pub(crate) fn over(&self, session: &Binding<'_>) -> Option<LogicalPlan> {
        session.bind(&self.plan).ok()
    }
}

impl Vacancy {
    pub(crate) fn fill(
        mut self,
        session: &Binding<'_>,
        plan: &LogicalPlan,
        query: &TagQuery,
    ) -> Result<()> {
        *self.0 = Slot::Unshared;
        if session.can_share(&[plan])? {
            let plan = session.detached().bind(plan)?;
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

    /// The plan of `wanted` in a session; `None` if it must be found in the whole plan. It needs a
    /// deep stack.
    pub(super) fn part(&self, wanted: &PartRef, session: &Binding<'_>) -> Option<LogicalPlan> {
        if wanted.query != 0 || wanted.scalars.is_some() {
            return None;
        }
        let split = || detached_parts(&self.query.plan, session).unwrap_or_default();
        let part = self.split.get_or_init(split).get(wanted.number as usize)?;
        if part.name.checksum != wanted.checksum {
            return None;
        }
        session.bind(&part.plan).ok()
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
    /// If so, the session has no functions and no tables: it can neither plan SQL nor decode plans.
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
                let context = running_session(runtime, spec, stop);
                let query = bound_query(&shared.query, &Binding::new(&context, spec, stop));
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
        let session = Binding::new(&context, spec, stop);
        *slot = match detached(query, &session).map_err(Error::planning)? {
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

/// A copy of `query` that refers to nothing of its `session`; `None` if it cannot be shared.
fn detached(query: &PlannedQuery, session: &Binding<'_>) -> Result<Option<PlannedQuery>> {
    if !session.can_share(&Vec::from_iter(query.combined.iter().chain([&query.plan])))? {
        return Ok(None);
    }
    bound_query(query, &session.detached()).map(Some)
}

/// The parts of a cached `plan`, which is split in `session`.
fn detached_parts(plan: &LogicalPlan, session: &Binding<'_>) -> Result<Vec<Part>> {
    let mut splitter = Splitter {
        query: 0,
        scalars: None,
        children: ChildRows::WithParents,
        gather: None,
        parts: Vec::new(),
    };
    splitter.rest(answered(session.bind(plan)?, None)?)?;
    let detached = session.detached();
    for part in &mut splitter.parts {
        part.plan = detached.bind(&part.plan)?;
    }
    Ok(splitter.parts)
}

/// [`Binding::bind`] for all plans of `query`.
fn bound_query(query: &PlannedQuery, binding: &Binding<'_>) -> Result<PlannedQuery> {
    let bind = |plan: &LogicalPlan| binding.bind(plan);
    Ok(PlannedQuery {
        plan: bind(&query.plan)?,
        combined: query.combined.iter().map(bind).collect::<Result<_>>()?,
        columns: Arc::clone(&query.columns),
        warnings: query.warnings.clone(),
        reads_instant: query.reads_instant,
    })
}
