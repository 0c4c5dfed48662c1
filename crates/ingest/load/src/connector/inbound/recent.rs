//! The last requests to a connector, from which users learn what their source sends.
//!
//! Bodies are personal data that no table describes, so no erasure could search them. They are
//! only in memory, for an hour at most, and every erasure drops all of them.

use std::{
    collections::VecDeque,
    sync::{Mutex, MutexGuard, PoisonError},
};

use bytes::Bytes;
use tagma_core::{LogIndex, Message, time::MICROS_PER_SECOND};

const REQUESTS_MAX: usize = 20;
const BODY_BYTES_MAX: usize = 128 << 10;
const AGE_MAX_MICROS: i64 = 3_600 * MICROS_PER_SECOND;

/// What became of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum RequestOutcome {
    /// Its rows are committed, some possibly as dead letters.
    Stored,
    /// It has no rows for the table.
    Ignored,
    /// Nothing was stored, and the sender got an error.
    Failed,
    /// Anyone may have sent it.
    Unverified,
}

impl RequestOutcome {
    /// Its name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// One request.
#[derive(Debug, Clone)]
pub struct RecentRequest {
    /// Its arrival, in microseconds since the Unix epoch.
    pub time: i64,
    /// What became of it.
    pub outcome: RequestOutcome,
    /// Why it was not stored.
    pub error: Option<Message>,
    /// Empty if it is unverified, too large, or may be about an erased person.
    pub body: Bytes,
    /// The last erasure before its arrival.
    pub(super) erasure: LogIndex,
}

/// The last requests to one connector, newest first.
#[derive(Debug, Default)]
pub struct RecentRequests(Mutex<VecDeque<RecentRequest>>);

impl RecentRequests {
    pub(super) fn record(&self, mut request: RecentRequest) {
        let is_unverified = |one: &RecentRequest| one.outcome == RequestOutcome::Unverified;
        if is_unverified(&request) || request.body.len() > BODY_BYTES_MAX {
            request.body = Bytes::new();
        }
        let mut all = self.lock();
        // Strangers must not be able to displace the source's requests.
        if is_unverified(&request) {
            all.retain(|one| !is_unverified(one));
        }
        all.push_front(request);
        all.truncate(REQUESTS_MAX);
    }

    /// Drops the requests that are too old at `now`, or that arrived before `last_erasure`.
    pub fn expire(&self, now: i64, last_erasure: LogIndex) {
        self.lock()
            .retain(|one| now - one.time < AGE_MAX_MICROS && one.erasure >= last_erasure);
    }

    /// The requests that [`Self::expire`] keeps.
    pub fn list(&self, now: i64, last_erasure: LogIndex) -> Vec<RecentRequest> {
        self.expire(now, last_erasure);
        self.lock().iter().cloned().collect()
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<RecentRequest>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(outcome: RequestOutcome) -> RecentRequest {
        RecentRequest {
            time: 0,
            outcome,
            error: None,
            body: Bytes::from_static(b"{}"),
            erasure: LogIndex(3),
        }
    }

    #[test]
    fn strangers_neither_displace_requests_nor_leave_a_body() {
        let recent = RecentRequests::default();
        recent.record(request(RequestOutcome::Stored));
        (0..100).for_each(|_| recent.record(request(RequestOutcome::Unverified)));
        let listed = recent.list(0, LogIndex(3));
        assert_eq!(
            Vec::from_iter(listed.iter().map(|one| one.body.len())),
            [0, 2]
        );
    }

    #[test]
    fn a_request_is_dropped_after_an_hour_or_an_erasure() {
        for (seconds, erasure, kept) in [(3_599, 3, 1), (3_600, 3, 0), (0, 4, 0)] {
            let recent = RecentRequests::default();
            recent.record(request(RequestOutcome::Stored));
            let listed = recent.list(seconds * MICROS_PER_SECOND, LogIndex(erasure));
            assert_eq!(listed.len(), kept);
        }
    }
}
