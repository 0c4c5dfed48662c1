//! Finds the problems of an event's orders for its notices, and a child table's waiting rows.
//!
//! A search joins whole tables. It therefore runs in the background, once for each change of the
//! event's tables. A slow one is followed by a pause, during which its counts are reported
//! as incomplete.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use futures::{
    FutureExt,
    future::{BoxFuture, Shared},
};
use parking_lot::Mutex;
use tagma_cache::WeightedCache;
use tagma_core::{
    ErrorKind, LogIndex, Message, ToMessage,
    business_event::{BusinessEvent, EventSource},
    catalog::RELATED_TABLES_LEVEL,
    event_notice::{OrderProblem, OrderProblemKind},
    job::SqlRowScope,
    message,
    schema::Name,
    sql_text::count_in,
};

use super::{
    event_notices::last_write,
    global_sql::SqlSnapshot,
    internal_sql::{select, select_unscoped},
    order_queries::{OrderQuery, order_queries, waiting_sql},
    point::{ReadPoint, ReadRequest},
    selections::sql_row_scope,
};
use crate::{
    error::{Error, Result},
    query::last_removal,
    service::Context,
};

/// Searches that a coordinator keeps.
const CACHED_MAX: usize = 256;

/// How long after its start requests wait for a search. Then they use the previous result.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(2);

/// A search that fails or outlasts the timeout is followed by a pause of this many durations.
const PAUSE_FACTOR: u32 = 20;

/// The last search by the caller's clearance, the feature level and the event's definition.
struct LastSearches(WeightedCache<String, Arc<Mutex<Option<OrderSearch>>>>);

impl Default for LastSearches {
    fn default() -> Self {
        Self(WeightedCache::new(CACHED_MAX))
    }
}

/// Searches with equal versions read the same rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct RowsVersion {
    written: LogIndex,
    /// The last erasure or expiry, which also changes earlier snapshots.
    removal: LogIndex,
}

/// What is known about the problems of an event's orders.
#[derive(Debug, Clone, Default)]
pub(super) struct OrderFindings {
    pub(super) problems: Vec<OrderProblem>,
    /// Whether every query has succeeded, on all rows that the caller reads.
    pub(super) is_complete: bool,
}

#[derive(Clone)]
struct OrderSearch {
    version: RowsVersion,
    deadline: Instant,
    result: Shared<BoxFuture<'static, SearchResult>>,
    previous: Vec<OrderProblem>,
}

#[derive(Clone)]
struct SearchResult {
    findings: OrderFindings,
    /// Whether no query failed in a way that a retry can fix.
    is_final: bool,
    repeat_at: Instant,
}

impl OrderSearch {
    /// What it can report about the rows of `version`.
    async fn findings(&self, version: RowsVersion) -> OrderFindings {
        let result = tokio::time::timeout_at(self.deadline.into(), self.result.clone()).await;
        let Ok(SearchResult { mut findings, .. }) = result else {
            return OrderFindings {
                problems: self.previous.clone(),
                is_complete: false,
            };
        };
        findings.is_complete &=
            self.version.written >= version.written && self.version.removal >= version.removal;
        findings
    }
}

/// The problems of an event's orders within the caller's row scope. It takes no permit.
///
/// # Errors
/// Invalid if the event does not fit its tables; with a row scope, those of the workers.
#[tagma_macros::boxed]
pub(super) async fn order_problems(
    context: &Context,
    point: &ReadPoint,
    event: &BusinessEvent,
) -> Result<OrderFindings> {
    let is_plain = |source: &EventSource| source.lines.is_none() && source.refunds.is_none();
    if event.sources.len() == 1 && event.sources.iter().all(is_plain) {
        return Ok(OrderFindings {
            problems: Vec::new(),
            is_complete: true,
        });
    }
    let version = RowsVersion {
        written: last_write(point, event).min(point.index),
        removal: last_removal(&point.whole),
    };
    let clearance = point.caller.label_limit();
    let key = format!("{clearance:?} {} {:?}", point.whole.level, event.sources);
    let searches = context.state::<LastSearches>();
    let last = searches.0.get_or_insert_with(key, 1, Arc::default);
    let mut search = current_search(context, point, &last, version, event)?;
    if search.version != version {
        // One search runs at a time.
        search.findings(version).await;
        search = current_search(context, point, &last, version, event)?;
    }
    let mut findings = search.findings(version).await;
    if findings.problems.is_empty() || point.caller.row_scope().is_none() {
        return Ok(findings);
    }
    let mut problems = std::mem::take(&mut findings.problems);
    // A waiting line belongs to no person, so it is in no row scope.
    problems.retain(|problem| problem.kind != OrderProblemKind::WaitingLines);
    let mut queries = queries_of(point, event, false)?;
    queries.retain(|query| {
        let mut sought = query.problems.iter();
        sought.any(|own| problems.iter().any(|found| is_same_problem(own, found)))
    });
    for query in &queries {
        let within = sql_row_scope(context, point).await?;
        let found = run(context, point, query, within).await?;
        findings.problems.extend(found);
    }
    Ok(findings)
}

fn queries_of(
    point: &ReadPoint,
    event: &BusinessEvent,
    with_guests: bool,
) -> Result<Vec<OrderQuery>> {
    let scope = point.catalog.event_scope(point.index);
    let rows_of = |table: &Name| point.whole.rows_of(table).rows;
    let mut queries = order_queries(event, &scope, &rows_of, with_guests)
        .map_err(|error| Error::new(ErrorKind::Invalid, error.to_message()))?;
    // Workers of an earlier release cannot compute derived tables.
    if point.whole.level < RELATED_TABLES_LEVEL {
        queries.retain(|query| query.derived.is_empty());
        for query in &mut queries {
            query.precheck = None;
        }
    }
    Ok(queries)
}

fn is_same_problem(left: &OrderProblem, right: &OrderProblem) -> bool {
    left.kind == right.kind && left.source == right.source && left.other == right.other
}

/// The last search if it is running, current or followed by a pause; otherwise a new one.
fn current_search(
    context: &Context,
    point: &ReadPoint,
    last: &Mutex<Option<OrderSearch>>,
    version: RowsVersion,
    event: &BusinessEvent,
) -> Result<OrderSearch> {
    let mut last = last.lock();
    let mut previous = Vec::new();
    if let Some(known) = last.as_ref() {
        let Some(result) = known.result.clone().now_or_never() else {
            return Ok(known.clone());
        };
        if (known.version == version && result.is_final) || Instant::now() < result.repeat_at {
            return Ok(known.clone());
        }
        previous = result.findings.problems;
    }
    let queries = queries_of(point, event, true)?;
    let task = tokio::spawn(search_all(context.clone(), point.clone(), queries).boxed());
    let result = task.map(|joined| {
        joined.unwrap_or_else(|_| SearchResult {
            findings: OrderFindings::default(),
            is_final: false,
            repeat_at: Instant::now(),
        })
    });
    let search = OrderSearch {
        version,
        deadline: Instant::now() + SEARCH_TIMEOUT,
        result: result.boxed().shared(),
        previous,
    };
    *last = Some(search.clone());
    Ok(search)
}

/// A query that fails only makes the findings incomplete, so that a caller keeps a valid result.
async fn search_all(context: Context, point: ReadPoint, queries: Vec<OrderQuery>) -> SearchResult {
    let start = Instant::now();
    let mut problems = Vec::new();
    let mut is_final = true;
    let mut is_complete = true;
    for query in &queries {
        match run(&context, &point, query, None).await {
            Ok(found) => problems.extend(found),
            Err(error) => {
                tracing::warn!(%error, "cannot search for the problems of an event's orders");
                is_complete = false;
                is_final &= error.kind() == ErrorKind::Invalid;
            }
        }
    }
    problems.sort();
    problems.dedup();
    let slow = Some(start.elapsed()).filter(|elapsed| *elapsed > SEARCH_TIMEOUT || !is_final);
    SearchResult {
        findings: OrderFindings {
            problems,
            is_complete,
        },
        is_final,
        repeat_at: Instant::now() + slow.unwrap_or_default() * PAUSE_FACTOR,
    }
}

async fn run(
    context: &Context,
    point: &ReadPoint,
    query: &OrderQuery,
    within: Option<SqlRowScope>,
) -> Result<Vec<OrderProblem>> {
    // Queries in all zones share the result.
    let mut point = point.clone();
    point.zone.clone_from(&point.cluster_zone);
    let point = &point;
    let at = (point.index, point.as_of);
    let mut snapshot = SqlSnapshot::at(&point.catalog, at, &point.cluster_zone);
    snapshot.within = within;
    snapshot.published.clear();
    snapshot.manifests.clear();
    if let Some(precheck) = &query.precheck {
        snapshot.declare(precheck.derived.clone());
        let rows = select_unscoped(context, point, &snapshot, &precheck.sql).await?;
        if precheck.found(&rows).is_empty() {
            return Ok(Vec::new());
        }
    }
    snapshot.declare(query.derived.clone());
    let rows = select_unscoped(context, point, &snapshot, &query.sql).await?;
    Ok(query.found(&rows))
}

/// The warning about a child table that has rows whose parent has not arrived.
#[tagma_macros::boxed]
pub(in crate::service) async fn waiting_warning(
    context: &Context,
    table: &Name,
) -> Option<Message> {
    let catalog = context.catalog();
    let child = catalog.table_at(table.as_str(), catalog.applied)?;
    let parent = child.parent_key().and(child.parent.as_ref())?;
    let read = ReadRequest::default();
    let point = ReadPoint::resolve(context, &read).await.ok()?;
    let rows = select(context, &point, &waiting_sql(table)).await.ok()?;
    let rows = match count_in(rows.first()?, 0) {
        0 => return None,
        count => count,
    };
    Some(message!(
        "table_waiting_rows",
        "table `{table}` has {rows} {noun} waiting for a row of `{parent}`: queries omit waiting \
         rows until their parent is loaded",
        table,
        rows,
        noun = if rows == 1 { "row" } else { "rows" },
        parent = parent.table
    ))
}

#[cfg(test)]
mod tests {
    use futures::future;

    use super::*;

    fn version(written: u64) -> RowsVersion {
        RowsVersion {
            written: LogIndex(written),
            removal: LogIndex::ZERO,
        }
    }

    #[tokio::test]
    async fn a_pending_or_outdated_search_is_incomplete() {
        let mut search = OrderSearch {
            version: version(5),
            deadline: Instant::now(),
            result: future::pending().boxed().shared(),
            previous: Vec::new(),
        };
        assert!(!search.findings(version(5)).await.is_complete);
        let result = SearchResult {
            findings: OrderFindings {
                problems: Vec::new(),
                is_complete: true,
            },
            is_final: true,
            repeat_at: Instant::now(),
        };
        search.result = future::ready(result).boxed().shared();
        assert!(search.findings(version(5)).await.is_complete);
        assert!(!search.findings(version(6)).await.is_complete);
    }
}
