//! The wall clock. No other module of this crate reads it.

use std::time::{SystemTime, UNIX_EPOCH};

/// UTC microseconds since 1970-01-01; 0 for a clock before that.
pub(crate) fn now_micros() -> i64 {
    #[cfg(test)]
    if let Some(simulated) = crate::simulation::now_micros() {
        return simulated;
    }
    let since = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    let micros = i64::try_from(since.as_micros()).unwrap_or(i64::MAX);
    micros.saturating_add(tagma_store::crash::injected_clock_offset_us())
}
