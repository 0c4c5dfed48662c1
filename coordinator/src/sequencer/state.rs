//! What the sequencer owns across leadership terms: its request queue and the parts it writes to.

use std::sync::Arc;

use tagma_store::Store;
use tokio::sync::mpsc;

use super::handle::{QUEUE_REQUESTS, Request, SequencerHandle};
use crate::{identity::Directory, journal::JournalCache, raft::RaftNode};

/// Owns the queue; at most one runs in a process.
pub(crate) struct Sequencer {
    pub(super) raft: RaftNode,
    pub(super) store: Store,
    pub(super) directory: Arc<Directory>,
    pub(super) journal: Arc<JournalCache>,
    pub(super) queue: mpsc::Receiver<Request>,
}

impl Sequencer {
    /// A sequencer and the way to reach it.
    pub(crate) fn new(
        raft: RaftNode,
        store: Store,
        directory: Arc<Directory>,
        journal: Arc<JournalCache>,
    ) -> (Self, SequencerHandle) {
        let (sender, queue) = mpsc::channel(QUEUE_REQUESTS);
        let sequencer = Self {
            raft,
            store,
            directory,
            journal,
            queue,
        };
        (sequencer, SequencerHandle::new(sender))
    }
}
