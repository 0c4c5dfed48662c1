//! How requests reach the delivery engine of the current term.

use std::{sync::Arc, time::Duration};

use tagma_core::ErrorKind;
use tagma_delivery::Engine;
use tokio::{sync::watch, time::timeout};

use crate::{
    error::{Error, Result},
    raft::RaftNode,
};

/// How long a request waits for the engine of a new leader.
const START_TIMEOUT: Duration = Duration::from_secs(5);

/// The engine that runs on this coordinator while it leads.
pub(crate) struct LeaderEngine {
    raft: RaftNode,
    running: watch::Sender<Option<Arc<Engine>>>,
}

impl LeaderEngine {
    pub(crate) fn new(raft: RaftNode) -> Self {
        Self {
            raft,
            running: watch::Sender::new(None),
        }
    }

    /// The engine of this term.
    ///
    /// # Errors
    /// NotLeader; Unavailable if the engine does not start in time.
    pub(crate) async fn engine(&self) -> Result<Arc<Engine>> {
        let (mut running, mut leadership) = (self.running.subscribe(), self.raft.leadership());
        let found = async {
            loop {
                let now = leadership.borrow_and_update().clone();
                if !now.is_leader {
                    return Err(Error::not_leader(now.leader.map(|(_, address)| address)));
                }
                let engine = running.borrow_and_update().clone();
                if let Some(engine) = engine {
                    return Ok(engine);
                }
                let changed = tokio::select! {
                    changed = running.changed() => changed,
                    changed = leadership.changed() => changed,
                };
                changed.map_err(|_| Error::not_leader(None))?;
            }
        };
        timeout(START_TIMEOUT, found).await.unwrap_or_else(|_| {
            let message = "the leader has not started its deliveries yet: try again";
            Err(Error::new(ErrorKind::Unavailable, message))
        })
    }

    /// Publishes the engine of a term that begins, or withdraws that of a term that ends.
    pub(crate) fn set(&self, engine: Option<Arc<Engine>>) {
        self.running.send_replace(engine);
    }
}

impl From<tagma_delivery::Error> for Error {
    fn from(error: tagma_delivery::Error) -> Self {
        Self::new(error.kind(), error.to_string())
    }
}

impl From<Error> for tagma_delivery::Error {
    fn from(error: Error) -> Self {
        Self::new(error.kind(), error.to_string())
    }
}
