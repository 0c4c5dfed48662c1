//! Bounds how stale this node's users and tokens can be, with few calls to the leader.
//!
//! Contact with the leader is not enough: a follower that replays a backlog has contact, but may
//! not have applied a revocation yet. So the node confirms its state with a read index.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use tagma_core::ErrorKind;
use tokio::time::{Instant, sleep_until, timeout};

use crate::{
    error::{Error, Result},
    raft::RaftNode,
};

/// Maximum time between a revocation and its effect on this node.
const STALENESS_MAX: Duration = Duration::from_secs(5);

/// Age at which a confirmation is renewed in the background, so that steady traffic never waits.
const RENEWAL_AGE: Duration = Duration::from_secs(1);

/// Minimum time between two calls to the leader, however many requests need one.
const CALL_INTERVAL: Duration = Duration::from_millis(20);

/// Maximum wait for a confirmation, which covers an election.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Shares read-index calls between requests.
pub(super) struct CatchUp {
    raft: RaftNode,
    /// The catalog includes every change that was acknowledged before this time.
    confirmed: Mutex<Option<Instant>>,
    /// The earliest time of the next call. Locked during a call.
    next_call: Arc<tokio::sync::Mutex<Instant>>,
}

impl CatchUp {
    pub(super) fn new(raft: RaftNode) -> Arc<Self> {
        Arc::new(Self {
            raft,
            confirmed: Mutex::default(),
            next_call: Arc::new(Instant::now().into()),
        })
    }

    /// Whether the catalog may be used without a new confirmation.
    ///
    /// Without a leader, no confirmation is possible. The node then rejects requests for that
    /// reason, except those that diagnose the outage, which must still be authenticated.
    pub(super) fn is_recent(self: &Arc<Self>) -> bool {
        let age = self.confirmed.lock().map(|at| at.elapsed());
        let Some(age) = age.filter(|age| *age < STALENESS_MAX) else {
            let silence = self.raft.leader_silence();
            return silence.is_none_or(|silence| silence >= STALENESS_MAX);
        };
        if age >= RENEWAL_AGE
            && let Ok(mut next_call) = Arc::clone(&self.next_call).try_lock_owned()
        {
            let this = Arc::clone(self);
            tokio::spawn(async move { this.call(&mut next_call).await });
        }
        true
    }

    /// Waits until the catalog includes every change that was acknowledged before this call.
    ///
    /// # Errors
    /// Unavailable if no leader confirms that in time.
    pub(super) async fn confirm(&self) -> Result<()> {
        let needed = Some(Instant::now());
        let confirmed = timeout(TIMEOUT, async {
            let mut next_call = self.next_call.lock().await;
            while self.confirmed_at() < needed {
                self.call(&mut next_call).await;
            }
        });
        confirmed.await.map_err(|_| {
            let message = "cannot verify the token, because this coordinator cannot catch up with \
                           a leader: retry, or use another coordinator";
            Error::new(ErrorKind::Unavailable, message)
        })
    }

    fn confirmed_at(&self) -> Option<Instant> {
        *self.confirmed.lock()
    }

    async fn call(&self, next_call: &mut Instant) {
        if Instant::now() < *next_call {
            sleep_until(*next_call).await;
        }
        let started = Instant::now();
        *next_call = started + CALL_INTERVAL;
        if self.raft.read_index().await.is_ok() {
            *self.confirmed.lock() = Some(started);
        }
    }
}
