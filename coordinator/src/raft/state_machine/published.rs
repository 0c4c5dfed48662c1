//! What the rest of the process sees of the state machine.

use std::sync::Arc;

use arc_swap::ArcSwap;
use tagma_core::catalog::Catalog;
use tagma_core::{LogIndex, Term};
use tokio::sync::{broadcast, watch};

use super::feed::{AppliedEntry, CAPACITY, Feed, FeedEvent};

/// The position in the log up to which this node has applied entries.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Position {
    /// The index of the last applied entry.
    pub(crate) index: LogIndex,
    /// Its term.
    pub(crate) term: Term,
    /// The index of the first entry in `term`.
    pub(crate) term_start: LogIndex,
}

/// The state machine's results for readers. An entry appears in the catalog, then in the feed, then
/// in the position; its proposer gets the outcome last.
pub(crate) struct Published {
    catalog: ArcSwap<Catalog>,
    feed: broadcast::Sender<FeedEvent>,
    position: watch::Sender<Position>,
    applied: watch::Sender<LogIndex>,
}

impl Published {
    pub(crate) fn new() -> Self {
        Self {
            catalog: ArcSwap::default(),
            feed: broadcast::Sender::new(CAPACITY),
            position: watch::Sender::default(),
            applied: watch::Sender::default(),
        }
    }

    /// The catalog at the last published position.
    pub(crate) fn catalog(&self) -> Arc<Catalog> {
        self.catalog.load_full()
    }

    /// Watches the applied position.
    pub(crate) fn position(&self) -> watch::Receiver<Position> {
        self.position.subscribe()
    }

    /// Watches the applied index.
    pub(crate) fn applied(&self) -> watch::Receiver<LogIndex> {
        self.applied.subscribe()
    }

    /// Subscribes to the entries that are applied from now on.
    pub(crate) fn subscribe(&self) -> Feed {
        Feed::new(self.feed.subscribe())
    }

    /// Publishes the state after a batch of entries.
    pub(super) fn advance(
        &self,
        catalog: &Catalog,
        entries: Vec<AppliedEntry>,
        position: Position,
    ) {
        self.catalog.store(Arc::new(catalog.clone()));
        for entry in entries {
            // Sending fails if there are no subscribers, which is fine.
            let _ = self.feed.send(FeedEvent::Applied(entry));
        }
        self.moved(position);
    }

    /// Publishes a catalog that was installed from a snapshot.
    pub(super) fn replace(&self, catalog: &Catalog, position: Position) {
        self.catalog.store(Arc::new(catalog.clone()));
        let _ = self.feed.send(FeedEvent::Missed);
        self.moved(position);
    }

    fn moved(&self, position: Position) {
        self.position.send_replace(position);
        self.applied.send_replace(position.index);
    }
}
