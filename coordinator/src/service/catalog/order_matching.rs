//! Keeps the matched orders of business events current (ADR 143).
//!
//! The leader compares an event again after its definition or its rows have changed. A load, an
//! undo and an apply wait for that, and a job does it after other writes.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use tagma_core::{
    ErrorKind, LogIndex,
    business_event::{BusinessEvent, EventSource},
    catalog::{Catalog, SAFE_DEFAULTS_LEVEL},
    schema::{Name, TableSchema},
};
use tagma_store::crash::is_job_fault_injected;
use tokio::{sync::Mutex, time::timeout};

use super::definitions::CatalogService;
use crate::{
    error::{Error, Result},
    service::{
        Context,
        read::{
            line_searches::last_write,
            order_matches::{can_match, matched_orders},
            point::{ReadPoint, ReadRequest},
            unmatched_events::record_comparison,
        },
    },
};

/// The longest time that a request waits.
const TIMEOUT: Duration = Duration::from_secs(15);
/// The job's pause after a comparison of an event, as a multiple of that comparison's duration.
const PAUSE_FACTOR: u32 = 30;

/// The last comparison of each business event.
#[derive(Default)]
struct Comparisons(parking_lot::Mutex<BTreeMap<Name, Arc<LastComparison>>>);

/// Its lock lets one comparison of the event run at a time.
type LastComparison = Mutex<Option<Comparison>>;

struct Comparison {
    /// The sources with its result.
    sources: Vec<EventSource>,
    /// Their tables. A new `max_age` changes the rows without a write.
    tables: Vec<TableSchema>,
    /// The index that it read.
    index: LogIndex,
    failure: Option<Error>,
    repeat_at: Instant,
}

/// The business events that have, or can have, matched orders.
fn matching_events(catalog: &Catalog) -> Vec<&BusinessEvent> {
    let mut events = catalog.business_events_at(catalog.applied);
    events.retain(|event| {
        let has_matches = event.sources.iter().any(|one| !one.matched.is_empty());
        catalog.level >= SAFE_DEFAULTS_LEVEL && (has_matches || can_match(event))
    });
    events
}

fn tables_of(catalog: &Catalog, event: &BusinessEvent) -> Vec<TableSchema> {
    let names = event.tables().into_iter();
    names
        .filter_map(|name| catalog.table_at(name.as_str(), catalog.applied).cloned())
        .collect()
}

/// Waits until the events have matched their rows as of `through`, or have failed to. Returns false
/// after a timeout; the comparison then continues.
#[tagma_macros::boxed]
pub(crate) async fn orders_matched(context: &Context, through: LogIndex) -> bool {
    if is_job_fault_injected("orders") {
        return false;
    }
    let context = context.clone();
    let matching = tokio::spawn(async move { match_events(&context, Some(through)).await });
    timeout(TIMEOUT, matching).await.is_ok()
}

/// One pass of the job.
///
/// # Errors
/// Those of the workers and of the sequencer.
#[tagma_macros::boxed]
pub(crate) async fn match_orders(context: &Context) -> Result<()> {
    match_events(context, None).await
}

/// `awaited` is the last change that a request waits for. Without one, events that were compared
/// recently are skipped.
async fn match_events(context: &Context, awaited: Option<LogIndex>) -> Result<()> {
    let catalog = context.catalog();
    let events = matching_events(&catalog).into_iter();
    let names = Vec::from_iter(events.map(|event| event.name.clone()));
    let system = context.acting_for(Arc::default());
    let comparisons = context.state::<Comparisons>();
    let mut outcome = Ok(());
    for name in names {
        let own = Arc::clone(comparisons.0.lock().entry(name.clone()).or_default());
        let mut last = own.lock().await;
        let catalog = context.catalog();
        let Some(event) = catalog.business_event_at(name.as_str(), catalog.applied) else {
            continue;
        };
        let is_current = last.as_ref().is_some_and(|last| {
            let is_complete = last.failure.is_none() && last_write(&catalog, event) <= last.index;
            let has_rows = is_complete
                || match awaited {
                    Some(awaited) => awaited <= last.index,
                    None => Instant::now() < last.repeat_at,
                };
            has_rows && last.sources == event.sources && last.tables == tables_of(&catalog, event)
        });
        if !is_current {
            let started = Instant::now();
            let compared = compare(&system, event, catalog.applied).await;
            let is_retried = compared.as_ref().is_err_and(is_transient);
            let pauses = if is_retried { 0 } else { PAUSE_FACTOR };
            *last = Some(Comparison {
                sources: compared.as_ref().unwrap_or(&event.sources).clone(),
                tables: tables_of(&catalog, event),
                index: catalog.applied,
                failure: compared.err(),
                repeat_at: Instant::now() + started.elapsed() * pauses,
            });
        }
        // A failure is reported during its pause too. The other events are still compared.
        let failure = last.as_ref().and_then(|last| last.failure.as_ref());
        if let Some(error) = failure {
            outcome = Err(error.clone());
        }
        // Reads do not wait for a comparison that would fail again, such as for lack of memory.
        if failure.is_none_or(|error| !is_transient(error)) {
            record_comparison(context, &catalog, &name).await?;
        }
    }
    outcome
}

/// A timeout is not transient, because the same join would take as long again.
fn is_transient(error: &Error) -> bool {
    use ErrorKind::{Conflict, NotLeader, Unavailable};
    matches!(error.kind(), Conflict | NotLeader | Unavailable) || error.retry_after().is_some()
}

/// Compares the sources of `event` at `index` or later, stores what has changed, and returns
/// the new sources.
async fn compare(
    context: &Context,
    event: &BusinessEvent,
    index: LogIndex,
) -> Result<Vec<EventSource>> {
    let read = ReadRequest::at_least(index);
    let point = ReadPoint::resolve(context, &read).await?;
    let mut sources = event.sources.clone();
    for (source, matched) in sources
        .iter_mut()
        .zip(matched_orders(context, &point, event).await?)
    {
        source.matched = matched;
    }
    if sources != event.sources {
        let store = |current: &mut BusinessEvent| {
            if current.sources == event.sources {
                current.sources.clone_from(&sources);
            }
        };
        CatalogService::new(context.clone())
            .update_event(&event.name, &store)
            .await
            // Unlike the join, a commit that timed out can succeed on the next attempt.
            .map_err(|error| match error.kind() {
                ErrorKind::Timeout => Error::wrap(ErrorKind::Unavailable, &error),
                _ => error,
            })?;
        context
            .served_at(context.catalog().applied, TIMEOUT)
            .await?;
    }
    Ok(sources)
}
