//! How requests reach the delivery engine of the current term.

use std::{sync::Arc, time::Duration};

use futures::future::maybe_done;
use tagma_core::ErrorKind;
use tagma_delivery::Engine;
use tokio::{sync::watch, time::timeout};

use crate::{
    error::{Error, Result},
    service::Context,
};

/// How long a request waits for the engine of a new leader.
const START_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a leader that steps down waits for the messages in flight.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);

/// The delivery engine that runs on this coordinator while it leads.
#[derive(Default)]
pub(crate) struct LeaderEngine {
    running: watch::Sender<Option<Arc<Engine>>>,
}

impl LeaderEngine {
    /// The instance of this coordinator.
    pub(crate) fn shared(context: &Context) -> Arc<Self> {
        context.state()
    }

    /// The delivery engine of this term.
    ///
    /// # Errors
    /// NotLeader; Unavailable if the engine does not start in time.
    #[tagma_macros::boxed]
    pub(crate) async fn get(context: &Context) -> Result<Arc<Engine>> {
        let mut running = Self::shared(context).running.subscribe();
        let mut leadership = context.raft.leadership();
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

    /// As [`Engine::drain`], with a timeout. Even after the timeout, no batch of messages starts
    /// until the result is dropped.
    pub(crate) async fn drain(context: &Context) -> Option<impl Send + use<>> {
        let engine = Self::shared(context).running.borrow().clone()?;
        let mut draining = Box::pin(maybe_done(async move { engine.drain().await }));
        let _timed_out = timeout(DRAIN_TIMEOUT, &mut draining).await;
        Some(draining)
    }

    /// Publishes the engine of a term that begins, or withdraws that of a term that ends.
    pub(crate) fn set(&self, engine: Option<Arc<Engine>>) {
        self.running.send_replace(engine);
    }
}
