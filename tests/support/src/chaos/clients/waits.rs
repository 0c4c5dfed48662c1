//! Tracks the requests that clients are still retrying, so that a run that hangs can report them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

/// The requests that clients have sent and are still retrying.
#[derive(Debug, Default)]
pub(in crate::chaos) struct Waits {
    open: Mutex<BTreeMap<u64, Open>>,
}

/// The state of one open request.
#[derive(Debug)]
struct Open {
    /// A description of the client and its request.
    what: String,
    since: Instant,
    attempts: u32,
    /// The IDs of the coordinators to which the last attempt was sent.
    asked: String,
    /// The outcome of the last completed attempt.
    heard: String,
}

/// A guard that keeps a request registered as open until it is dropped.
#[derive(Debug)]
pub(super) struct Wait {
    waits: Arc<Waits>,
    number: u64,
}

impl Waits {
    /// Registers an open request.
    pub(super) fn begin(self: &Arc<Self>, what: String) -> Wait {
        let mut open = self.open();
        let number = open.last_key_value().map_or(0, |(last, _)| last + 1);
        let begun = Open {
            what,
            since: Instant::now(),
            attempts: 0,
            asked: "none".to_owned(),
            heard: "nothing yet".to_owned(),
        };
        open.insert(number, begun);
        Wait {
            waits: Arc::clone(self),
            number,
        }
    }

    /// A description of each open request.
    pub(in crate::chaos) fn tell(&self) -> Vec<String> {
        self.open().values().map(Open::tell).collect()
    }

    fn open(&self) -> MutexGuard<'_, BTreeMap<u64, Open>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Wait {
    /// Records the start of an attempt at these coordinators.
    pub(super) fn asks(&self, coordinators: &str) {
        if let Some(open) = self.waits.open().get_mut(&self.number) {
            open.attempts += 1;
            coordinators.clone_into(&mut open.asked);
        }
    }

    /// Records the outcome of the last attempt.
    pub(super) fn hears(&self, said: String) {
        if let Some(open) = self.waits.open().get_mut(&self.number) {
            open.heard = said;
        }
    }

    /// A description of the request and its attempts.
    pub(super) fn tell(&self) -> String {
        let open = self.waits.open();
        open.get(&self.number).map_or_else(String::new, Open::tell)
    }
}

impl Drop for Wait {
    fn drop(&mut self) {
        self.waits.open().remove(&self.number);
    }
}

impl Open {
    fn tell(&self) -> String {
        let Self {
            what,
            since,
            attempts,
            asked,
            heard,
        } = self;
        let seconds = since.elapsed().as_secs_f64();
        format!(
            "{what}: open for {seconds:.1} s, {attempts} attempts, the last one at coordinator \
             {asked}; the last answer: {heard}"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_open_request_tells_who_waits_where_and_why() {
        let waits = Arc::new(Waits::default());
        let (one, other) = (
            waits.begin("writer 1".to_owned()),
            waits.begin("writer 2".to_owned()),
        );
        other.asks("3");
        other.hears("Unavailable".to_owned());
        drop(one);
        let told = waits.tell();
        assert_eq!(told.len(), 1, "{told:?}");
        for part in ["writer 2", "1 attempts", "coordinator 3", "Unavailable"] {
            assert!(told[0].contains(part), "{part}: {told:?}");
        }
        drop(other);
        assert!(waits.tell().is_empty());
    }
}
