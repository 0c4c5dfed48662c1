//! Keeps frequent requests from flooding the audit log.

use std::{
    collections::HashSet,
    time::{Duration, Instant},
};

use parking_lot::Mutex;

use crate::{error::Result, service::Caller};

/// The maximum (caller, subject) pairs that are remembered. Beyond it, the set is cleared and each
/// is recorded again.
const SUBJECTS_MAX: usize = 10_000;

/// The maximum rejections of unauthenticated requests that are recorded per [`WINDOW`].
const REJECTIONS_MAX: u32 = 100;

const WINDOW: Duration = Duration::from_secs(60);

/// Records only the first of a caller's many requests about one subject, such as the batches of a
/// load or the parts of a backup.
#[derive(Default)]
pub(in crate::grpc) struct FirstRequests(Mutex<HashSet<(String, String)>>);

impl FirstRequests {
    /// Durably records that the caller has started on a subject, unless this node has done so.
    ///
    /// # Errors
    /// As [`Caller::record_start`].
    pub(in crate::grpc) async fn record(
        &self,
        caller: &Caller,
        subject: &[(&str, &(dyn ToString + Sync))],
    ) -> Result<()> {
        let Some(principal) = caller.principal() else {
            return Ok(());
        };
        let values: Vec<String> = subject.iter().map(|(_, value)| value.to_string()).collect();
        let holder = principal.token_id.as_ref().unwrap_or(&principal.actor);
        let key = (holder.clone(), values.join("/"));
        caller.skip_outcome();
        if self.0.lock().contains(&key) {
            return Ok(());
        }
        for ((name, _), value) in subject.iter().zip(values) {
            caller.note(name, value);
        }
        caller.record_start().await?;
        let mut recorded = self.0.lock();
        if recorded.len() >= SUBJECTS_MAX {
            recorded.clear();
        }
        recorded.insert(key);
        Ok(())
    }
}

/// Limits the audit records that clients without valid credentials can cause.
#[derive(Default)]
pub(super) struct RejectionLimit(Mutex<Window>);

#[derive(Default)]
struct Window {
    started: Option<Instant>,
    recorded: u32,
    omitted: u64,
}

impl RejectionLimit {
    /// `None` if this rejection must not be recorded; otherwise the number of rejections omitted
    /// since the last recorded one.
    pub(super) fn admit(&self, now: Instant) -> Option<u64> {
        let mut window = self.0.lock();
        if window.started.is_none_or(|started| now >= started + WINDOW) {
            (window.started, window.recorded) = (Some(now), 0);
        }
        if window.recorded == REJECTIONS_MAX {
            window.omitted += 1;
            return None;
        }
        window.recorded += 1;
        Some(std::mem::take(&mut window.omitted))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejections_beyond_the_limit_are_counted_in_the_next_record() {
        let (limit, now) = (RejectionLimit::default(), Instant::now());
        let recorded = (0..REJECTIONS_MAX + 7).filter_map(|_| limit.admit(now));
        assert_eq!(recorded.collect::<Vec<_>>(), [0; REJECTIONS_MAX as usize]);
        assert_eq!(limit.admit(now + WINDOW), Some(7));
        assert_eq!(limit.admit(now + WINDOW), Some(0));
    }
}
