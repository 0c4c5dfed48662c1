//! When an export runs.

use std::time::Duration;

use tagma_core::{
    Message, backoff::Backoff, catalog::Catalog, document::ExportDefinition, message,
    schedule::Schedule, time::zone,
};

use crate::Export;

const BACKOFF: Backoff = Backoff::new(Duration::from_secs(30), Duration::from_secs(3_600));

/// Enough scheduled times to include a weekend, or the longest month.
const COMPARED_TIMES: usize = 32;

impl Export {
    /// The time of its next run, which may have passed. One run serves all missed times.
    pub fn next_run(&self, catalog: &Catalog, now: i64) -> Option<i64> {
        let (definition, state) = (self.definition()?, &self.state);
        if state.is_paused || self.is_restored {
            return None;
        }
        if state.requested > state.finished_request {
            return Some(now);
        }
        let scheduled = schedule(definition, catalog);
        if scheduled.is_some() && catalog.is_from_wrong_clock(state.served_until, now) {
            return Some(now);
        }
        let scheduled = scheduled.and_then(|schedule| schedule.next_after(state.served_until));
        scheduled.into_iter().chain(state.retry_at).min()
    }
}

fn schedule(definition: &ExportDefinition, catalog: &Catalog) -> Option<Schedule> {
    let name = definition.timezone.as_deref();
    let zone = zone(name.unwrap_or(catalog.zone_at(catalog.applied))).ok()?;
    Schedule::new(definition.schedule.as_deref()?, zone).ok()
}

/// The delay after this many failures in a row, in microseconds.
pub(crate) fn retry_delay(failures: u32) -> i64 {
    BACKOFF.delay_micros(failures)
}

/// A warning if a snapshot can expire before the next one is written.
pub fn schedule_warning(
    definition: &ExportDefinition,
    catalog: &Catalog,
    now: i64,
) -> Option<Message> {
    let schedule = schedule(definition, catalog)?;
    let times = std::iter::successors(schedule.next_after(now), |time| schedule.next_after(*time));
    let times = Vec::from_iter(times.take(COMPARED_TIMES));
    let longest = times.windows(2).map(|pair| pair[1] - pair[0]).max()?;
    (longest >= definition.max_age.micros()).then(|| {
        message!(
            "export_gap",
            "export `{name}` will at times have no snapshot, because `max_age` is only {max_age}: \
             raise it, or run the export more often",
            name = definition.name,
            max_age = definition.max_age
        )
    })
}
