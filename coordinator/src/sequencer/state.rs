//! The sequencer's state that outlasts leadership terms: its request queue and its dependencies.

use std::{sync::Arc, time::Duration};

use tagma_store::Store;
use tokio::{sync::mpsc, time::Instant};

use super::handle::{QUEUE_REQUESTS, QueuedRequest, SequencerHandle};
use crate::{
    identity::Directory, journal::JournalCache, keys::KeyFiles, query::Router, raft::RaftNode,
};

/// How long a new leader waits for an identity map that makes no progress.
const MAP_STALL_TIMEOUT: Duration = Duration::from_secs(10);

/// The sequencer, which owns the request queue. At most one runs in a process.
pub(crate) struct Sequencer {
    pub(super) raft: RaftNode,
    pub(super) store: Store,
    pub(super) directory: Arc<Directory>,
    pub(super) journal: Arc<JournalCache>,
    pub(super) queue: mpsc::Receiver<QueuedRequest>,
    /// [`MAP_STALL_TIMEOUT`], except in tests.
    pub(super) map_stall_timeout: Duration,
    /// When this node last transferred the leadership because its identity map had stalled.
    pub(super) last_transfer: Option<Instant>,
    /// Reads keys from shards; `None` in tests without workers.
    pub(super) router: Option<Router>,
    pub(super) keys: Arc<KeyFiles>,
}

impl Sequencer {
    /// Creates a sequencer and its handle.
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
            map_stall_timeout: MAP_STALL_TIMEOUT,
            last_transfer: None,
            router: None,
            keys: Arc::default(),
        };
        (sequencer, SequencerHandle::new(sender))
    }

    /// Lets the sequencer read table-wide keys through `router`, and store them in `files`.
    pub(crate) fn enable_keys(
        &mut self,
        handle: &mut SequencerHandle,
        router: Router,
        files: KeyFiles,
    ) {
        self.router = Some(router);
        self.keys = Arc::new(files);
        handle.keys = self.keys.clone();
    }
}
