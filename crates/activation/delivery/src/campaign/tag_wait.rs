//! Delays the conditions of a journey until their tags have the rows that have been loaded.
//!
//! The runner does not block meanwhile, so that it still follows cancellations and commands.

use tagma_core::time::MICROS_PER_SECOND;

use crate::Host;

/// Loads can follow each other without end, and the conditions then use the last values.
const WAIT_MAX: i64 = 300 * MICROS_PER_SECOND;

/// The wait of one kind of condition.
#[derive(Debug, Default)]
pub(super) struct TagWait {
    since: Option<i64>,
}

impl TagWait {
    /// Whether the last check found a tag that is not refreshed yet.
    pub(super) fn is_waiting(&self) -> bool {
        self.since.is_some()
    }

    /// Whether `conditions` must be evaluated later. Call it after the rows that lead to them were
    /// read.
    pub(super) async fn check(&mut self, host: &dyn Host, conditions: &[String]) -> bool {
        let now = host.now();
        let since = self.since.take().unwrap_or(now);
        let waits = !conditions.is_empty()
            && now - since < WAIT_MAX
            && host.awaits_loaded_rows(conditions, now).await;
        self.since = waits.then_some(since);
        waits
    }
}
