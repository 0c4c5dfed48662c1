//! The ordered feed of applied entries.
//!
//! A subscriber first subscribes, then reads the catalog, then skips every event at or below the
//! catalog's log index. After [`FeedEvent::Missed`] it repeats the last two steps.

use std::sync::Arc;

use tagma_core::catalog::{Entry, Outcome};
use tagma_core::{LogIndex, Term};
use tokio::sync::broadcast::{self, error::RecvError};

/// How many entries a slow subscriber may lag before it misses some.
pub(super) const CAPACITY: usize = 1_024;

/// An applied entry and its outcome.
#[derive(Debug, Clone)]
pub struct AppliedEntry {
    /// The entry's log index. Indexes increase; blank and membership entries are skipped.
    pub index: LogIndex,
    /// Its term.
    pub term: Term,
    /// The entry.
    pub entry: Arc<Entry>,
    /// The result of applying the entry.
    pub outcome: Arc<Outcome>,
}

/// An event that a subscriber receives.
#[derive(Debug, Clone)]
pub enum FeedEvent {
    /// The next entry. The catalog already contains it.
    Applied(AppliedEntry),
    /// Entries are missing from the feed: read the catalog again.
    Missed,
}

/// A subscription to the entries that this node applies.
#[derive(Debug)]
pub struct Feed {
    receiver: broadcast::Receiver<FeedEvent>,
}

impl Feed {
    pub(super) fn new(receiver: broadcast::Receiver<FeedEvent>) -> Self {
        Self { receiver }
    }

    /// The next event; `None` when the node has stopped. Safe to cancel.
    pub async fn next(&mut self) -> Option<FeedEvent> {
        match self.receiver.recv().await {
            Ok(event) => Some(event),
            Err(RecvError::Lagged(_)) => {
                // Skip the buffered events, which are older than the catalog that the subscriber
                // reads next.
                self.receiver = self.receiver.resubscribe();
                Some(FeedEvent::Missed)
            }
            Err(RecvError::Closed) => None,
        }
    }
}
