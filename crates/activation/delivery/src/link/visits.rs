//! Recognizes a mail gateway, which opens the links of a message one after the other.
//!
//! The requests for one message that follow each other closely are a visit. A request is a click
//! only once its visit has ended, so that nothing has to be taken back.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};

/// A visit ends when no further link has been opened for this long.
const PAUSE: Duration = Duration::from_secs(3);

/// The open visits of one delivery, by the position of their message.
#[derive(Default)]
pub(super) struct Visits(Mutex<BTreeMap<u32, Arc<Mutex<Visit>>>>);

struct Visit {
    tokens: BTreeSet<String>,
    end: Instant,
}

impl Visits {
    /// Adds a request to its visit, waits for the visit's end, and returns the number of different
    /// links that it has opened.
    pub(super) async fn links_opened(&self, position: u32, token: &str) -> usize {
        let visit = self.join(position, token);
        loop {
            let end = visit.lock().end;
            if end <= Instant::now() {
                break;
            }
            sleep_until(end).await;
        }
        let mut open = self.0.lock();
        if open
            .get(&position)
            .is_some_and(|one| Arc::ptr_eq(one, &visit))
        {
            open.remove(&position);
        }
        visit.lock().tokens.len()
    }

    fn join(&self, position: u32, token: &str) -> Arc<Mutex<Visit>> {
        let now = Instant::now();
        let mut open = self.0.lock();
        // A visit whose requests were all cancelled is still here after its end.
        let current = open.remove(&position).filter(|one| one.lock().end > now);
        let visit = current.unwrap_or_else(|| {
            let tokens = BTreeSet::new();
            Arc::new(Mutex::new(Visit { tokens, end: now }))
        });
        open.insert(position, Arc::clone(&visit));
        let mut state = visit.lock();
        if state.tokens.insert(token.to_owned()) {
            state.end = now + PAUSE;
        }
        drop(state);
        visit
    }
}
