//! Checks the rows of business events in the background, and keeps what each last check has found.
//!
//! Every coordinator checks an event when it starts, when the definition changes, and after the
//! event's tables were written. A check reads all rows and columns, whoever will see its findings.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use tagma_core::{
    ErrorKind, LogIndex,
    business_event::{BusinessEvent, EventSource, NO_TIME, UNCLASSIFIED},
    catalog::Catalog,
    event_notice::{EventWarning, ExcludedLines, OrderProblem},
    schema::Name,
};
use tokio::{
    sync::{Notify, watch},
    time::timeout,
};

use super::{
    internal_sql::SMALL_ROWS_MAX,
    line_searches::{excluded, excluded_groups, last_write, mixes_currencies},
    order_notices::order_problems,
    point::{ReadPoint, ReadRequest},
};
use crate::{error::Result, query::last_removal, service::Context};

const TICK: Duration = Duration::from_millis(100);

/// A check starts once the tables have not been written for this long, so that it does not compete
/// with a load.
const QUIET: Duration = Duration::from_secs(1);

/// The longest time that continuous writes delay a check.
const DELAY_MAX: Duration = Duration::from_secs(10);

/// After a check of large tables, the event's next check waits this many times its duration.
const PAUSE_FACTOR: u32 = 10;

/// How long a query waits for an event's check if none applies yet, and the tables are small.
const FIRST_CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// What a check has found among the rows of all people and guests.
#[derive(Debug, Clone, Default)]
pub(super) struct Findings {
    pub(super) unclassified: Vec<ExcludedLines>,
    pub(super) without_time: Vec<ExcludedLines>,
    pub(super) order_problems: Vec<OrderProblem>,
    /// Why the findings may be incomplete or outdated.
    pub(super) incomplete: Option<EventWarning>,
}

impl Findings {
    pub(super) fn without_figures(reason: EventWarning) -> Self {
        Self {
            incomplete: Some(reason),
            ..Self::default()
        }
    }

    pub(super) fn has_problems(&self) -> bool {
        self.unclassified.len() + self.without_time.len() + self.order_problems.len() > 0
    }

    pub(super) fn remove_amounts(&mut self) {
        for lines in self.unclassified.iter_mut().chain(&mut self.without_time) {
            lines.amount = None;
        }
        for problem in &mut self.order_problems {
            problem.amount = None;
        }
    }
}

/// The result of a finished check of one business event.
struct EventCheck {
    sources: Vec<EventSource>,
    /// The log index that the check read.
    index: LogIndex,
    /// The index of the last erasure or expiry before the check.
    removal: LogIndex,
    level: u32,
    findings: Findings,
    /// Whether it has failed in a way that a retry can fix.
    needs_retry: bool,
    /// The event's next check does not start before this time, unless a load waits for it.
    repeat_at: Instant,
}

impl EventCheck {
    /// Whether its findings may be shown for `event`. They must not describe erased rows.
    fn applies(&self, catalog: &Catalog, event: &BusinessEvent) -> bool {
        self.sources == event.sources
            && (self.removal >= last_removal(catalog) || !self.findings.has_problems())
    }
}

type LastChecks = BTreeMap<Name, Arc<EventCheck>>;

/// The state that reads and loads share with [`check_events`].
#[derive(Default)]
struct EventChecks {
    last: watch::Sender<LastChecks>,
    /// For each business event, the index of the last write to its tables when a load finished.
    loaded: Mutex<BTreeMap<Name, LogIndex>>,
    /// As `loaded`, but only for loads that wait for the check.
    awaited: Mutex<BTreeMap<Name, LogIndex>>,
    wake: Notify,
}

impl EventChecks {
    fn last_of(&self, event: &Name) -> Option<Arc<EventCheck>> {
        self.last.borrow().get(event).cloned()
    }

    /// Returns once a check that applies to `event` has read `index` or a later one.
    async fn until_checked(&self, catalog: &Catalog, event: &BusinessEvent, index: LogIndex) {
        let is_done = |check: &Arc<EventCheck>| {
            // A check of a later definition ends the wait too, since no other will follow.
            check.index >= index && (check.applies(catalog, event) || check.index > catalog.applied)
        };
        let mut last = self.last.subscribe();
        self.wake.notify_one();
        // The wait cannot fail, because `self` holds the sender.
        let _ = last
            .wait_for(|all| all.get(&event.name).is_some_and(is_done))
            .await;
    }
}

/// The writes to a business event's tables since its last check.
struct UncheckedWrites {
    last: LogIndex,
    first_seen: Instant,
    last_seen: Instant,
}

impl UncheckedWrites {
    fn new(written: LogIndex, now: Instant) -> Self {
        Self {
            last: written,
            first_seen: now,
            last_seen: now,
        }
    }

    /// Notes the last write, and returns whether it is time to check the rows.
    fn are_due(&mut self, written: LogIndex, now: Instant) -> bool {
        if written > self.last {
            self.last = written;
            self.last_seen = now;
        }
        now >= self.last_seen + QUIET || now >= self.first_seen + DELAY_MAX
    }
}

/// The number of rows that the tables of a business event have received.
pub(in crate::service) fn stored_rows(catalog: &Catalog, event: &BusinessEvent) -> u64 {
    let tables = event.tables().into_iter();
    tables.map(|name| catalog.rows_of(name).rows).sum()
}

/// The findings of the last check of `event`, which must be the unredacted definition. They
/// describe the newest checked rows, whatever the index of `point` is.
pub(super) async fn last_findings(
    context: &Context,
    point: &ReadPoint,
    event: &BusinessEvent,
) -> Findings {
    let catalog = &point.whole;
    let name = &event.name;
    let checks = context.state::<EventChecks>();
    let applicable = || {
        let last = checks.last_of(name);
        last.filter(|check| check.applies(catalog, event))
    };
    if applicable().is_none() {
        let current = catalog.business_event_at(name.as_str(), catalog.applied);
        if current.is_none_or(|current| current.sources != event.sources) {
            return Findings::without_figures(EventWarning::Unchecked(name.clone()));
        }
        if stored_rows(catalog, event) <= SMALL_ROWS_MAX {
            let checked = checks.until_checked(catalog, event, LogIndex::ZERO);
            let _timed_out = timeout(FIRST_CHECK_TIMEOUT, checked).await;
        }
    }
    let pending = EventWarning::OrdersUnchecked(name.clone());
    let Some(check) = applicable() else {
        return Findings::without_figures(pending);
    };
    // A stream is always ahead of the check, so warn of its unchecked rows only if the last check
    // found problems.
    let expected = if check.findings.has_problems() {
        last_write(catalog, event)
    } else {
        checks.loaded.lock().get(name).copied().unwrap_or_default()
    };
    let mut findings = check.findings.clone();
    if check.index < expected.min(point.index) {
        findings.incomplete.get_or_insert(pending);
    }
    findings
}

/// Records that a load into a table of the event `name` has finished by `point`. Until the next
/// check ends, results warn of unchecked rows. With `waits`, starts that check and awaits it.
pub(in crate::service) async fn check_after_load(
    context: &Context,
    point: &ReadPoint,
    name: &Name,
    waits: bool,
) {
    let Some(event) = point.whole.business_event_at(name.as_str(), point.index) else {
        return;
    };
    let checks = context.state::<EventChecks>();
    let written = last_write(&point.whole, event).min(point.index);
    let raise = |indexes: &Mutex<BTreeMap<Name, LogIndex>>| {
        let mut indexes = indexes.lock();
        let known = indexes.entry(name.clone()).or_default();
        *known = written.max(*known);
    };
    raise(&checks.loaded);
    if waits {
        raise(&checks.awaited);
        checks.until_checked(&point.whole, event, written).await;
    }
}

/// Checks the business events that are due, one at a time. It never returns.
#[tagma_macros::boxed]
pub(crate) async fn check_events(context: &Context) {
    let checks = context.state::<EventChecks>();
    let mut unchecked = BTreeMap::new();
    loop {
        let _timed_out = timeout(TICK, checks.wake.notified()).await;
        if context.await_serving_level().await.is_err() {
            continue;
        }
        for name in due_events(context, &checks, &mut unchecked) {
            // Without a leader or its shards, the next tick tries again.
            let Ok(point) = ReadPoint::resolve(context, &ReadRequest::default()).await else {
                break;
            };
            unchecked.remove(&name);
            if let Some(event) = point.whole.business_event_at(name.as_str(), point.index) {
                let check = Arc::new(check(context, &point, event).await);
                checks.last.send_modify(|all| drop(all.insert(name, check)));
            }
        }
    }
}

/// The business events to check now. It also drops the checks of deleted events.
fn due_events(
    context: &Context,
    checks: &EventChecks,
    unchecked: &mut BTreeMap<Name, UncheckedWrites>,
) -> Vec<Name> {
    let served = *context.served.watch().borrow();
    let catalog = context.catalog();
    let now = Instant::now();
    let exists = |name: &Name| catalog.business_event_at(name.as_str(), served).is_some();
    checks.last.send_if_modified(|all| {
        all.retain(|name, _| exists(name));
        false
    });
    let mut due = Vec::new();
    for event in catalog.business_events_at(served) {
        let name = &event.name;
        let Some(last) = checks
            .last_of(name)
            .filter(|it| it.sources == event.sources)
        else {
            due.push(name.clone());
            continue;
        };
        let written = last_write(&catalog, event).min(served);
        let is_current = written <= last.index
            && last.removal == last_removal(&catalog)
            && last.level == catalog.level;
        if is_current && !last.needs_retry {
            continue;
        }
        let writes = unchecked.entry(name.clone());
        let writes = writes.or_insert_with(|| UncheckedWrites::new(written, now));
        let is_awaited = checks.awaited.lock().get(name) > Some(&last.index);
        let is_urgent = !last.applies(&catalog, event);
        if is_awaited || ((writes.are_due(written, now) || is_urgent) && now >= last.repeat_at) {
            due.push(name.clone());
        }
    }
    due
}

async fn check(context: &Context, point: &ReadPoint, event: &BusinessEvent) -> EventCheck {
    let start = Instant::now();
    let mut findings = Findings::default();
    if event.sources.iter().any(|source| source.matched.is_partial) {
        findings.incomplete = Some(EventWarning::PartlyMatched(event.name.clone()));
    }
    let mut needs_retry = false;
    if let Err(error) = search(context, point, event, &mut findings).await {
        tracing::warn!(event = %event.name, %error, "cannot check the rows of an event");
        findings.incomplete = Some(EventWarning::Unchecked(event.name.clone()));
        needs_retry = error.kind() != ErrorKind::Invalid;
    }
    let mut repeat_at = Instant::now();
    if stored_rows(&point.whole, event) > SMALL_ROWS_MAX {
        repeat_at += start.elapsed() * PAUSE_FACTOR;
    }
    EventCheck {
        sources: event.sources.clone(),
        index: point.index,
        removal: last_removal(&point.whole),
        level: point.whole.level,
        findings,
        needs_retry,
        repeat_at,
    }
}

/// Searches an event's rows for problems, and fills `findings`. After an error, `findings` keeps
/// what was found before it.
#[tagma_macros::boxed]
async fn search(
    context: &Context,
    point: &ReadPoint,
    event: &BusinessEvent,
    findings: &mut Findings,
) -> Result<()> {
    // This also caches the result for reads of amounts, which then search only newer rows.
    let has_mixed_currencies = mixes_currencies(context, point, event).await?;
    let groups = excluded_groups(context, point, event).await?;
    let of_class = |class| Vec::from_iter(groups.iter().filter_map(|row| excluded(row, class)));
    findings.unclassified = of_class(UNCLASSIFIED);
    findings.without_time = of_class(NO_TIME);
    let found = order_problems(context, point, event).await;
    let outcome = found.map(|problems| findings.order_problems = problems);
    if has_mixed_currencies {
        findings.remove_amounts();
    }
    outcome
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_waits_for_a_pause_in_the_writes_but_not_for_ever() {
        let start = Instant::now();
        let mut load = UncheckedWrites::new(LogIndex(1), start);
        assert!(!load.are_due(LogIndex(2), start + QUIET));
        assert!(!load.are_due(LogIndex(2), start + QUIET + TICK));
        assert!(load.are_due(LogIndex(2), start + 2 * QUIET));

        let mut stream = UncheckedWrites::new(LogIndex(1), start);
        assert!(!stream.are_due(LogIndex(2), start + DELAY_MAX - TICK));
        assert!(stream.are_due(LogIndex(3), start + DELAY_MAX));
    }
}
