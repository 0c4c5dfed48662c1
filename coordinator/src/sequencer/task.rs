//! The sequencer's task: serves requests while this node is the leader, and else rejects them.

use std::time::Duration;

use tagma_core::{LogIndex, Term, catalog::Command, known_bug};
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

use super::{state::Sequencer, term_loop::TermLoop};
use crate::{
    error::{Error, Result},
    proposal::propose,
    raft::Leadership,
};

/// Pause before a restart after a failure, such as a lost quorum.
const START_OVER_PAUSE: Duration = Duration::from_millis(50);

/// Minimum time between a node's leadership transfers. A corrupt journal object stalls the identity
/// map of every node, and constant elections would then disturb reads too.
const TRANSFER_INTERVAL: Duration = Duration::from_secs(60);

impl Sequencer {
    /// Runs until `stop`.
    pub(crate) async fn run(mut self, stop: CancellationToken) {
        tokio::select! {
            () = stop.cancelled() => {}
            () = self.serve() => {}
        }
    }

    async fn serve(&mut self) {
        let mut leadership = self.raft.leadership();
        loop {
            let now = leadership.borrow_and_update().clone();
            if !now.is_leader {
                self.refuse_until_change(&mut leadership, &now).await;
                continue;
            }
            match self.lead(now.term).await {
                Ok(()) => info!(term = now.term.0, "sequencer stopped leading"),
                Err(error) => {
                    warn!(term = now.term.0, %error, "sequencer failed, restarting");
                    tokio::time::sleep(START_OVER_PAUSE).await;
                }
            }
        }
    }

    async fn refuse_until_change(
        &mut self,
        leadership: &mut tokio::sync::watch::Receiver<Leadership>,
        now: &Leadership,
    ) {
        let leader = now.leader.as_ref().map(|(_, address)| address.clone());
        tokio::select! {
            Ok(()) = leadership.changed() => {}
            Some((request, _)) = self.queue.recv() => request.fail(Error::not_leader(leader)),
            // The node has stopped, and all handles have been dropped.
            else => std::future::pending::<()>().await,
        }
    }

    /// Leads one term, after the identity map has applied all entries of earlier terms.
    async fn lead(&mut self, term: Term) -> Result<()> {
        self.directory.unstage();
        let barrier = propose(&self.raft, Command::Barrier, None, Some(term)).await?;
        let mut leadership = self.raft.leadership();
        let before = match known_bug("bug.resolves_by_an_old_map") {
            true => LogIndex::ZERO,
            false => barrier.index,
        };
        tokio::select! {
            reached = self.wait_for_map(before) => reached?,
            // Queued requests are then redirected to the next leader.
            _ = leadership.wait_for(|now| !now.is_leader || now.term != term) => return Ok(()),
        }
        info!(
            term = term.0,
            log_index = barrier.index.0,
            "sequencer started leading"
        );
        let outcome = TermLoop::new(self, term).run().await;
        self.directory.unstage();
        outcome
    }

    /// Waits until the identity map has reached `index`. No write is accepted meanwhile, and Raft
    /// sees a healthy leader, so a node whose map has stalled must give up the leadership itself.
    async fn wait_for_map(&mut self, index: LogIndex) -> Result<()> {
        loop {
            let before = self.directory.index();
            let reached = self.directory.reached(index);
            if let Ok(outcome) = timeout(self.map_stall_timeout, reached).await {
                return outcome;
            }
            if self.directory.index() == before {
                error!(
                    log_index = before.0,
                    needed = index.0,
                    "the leader's identity map has stalled: it cannot accept writes"
                );
                self.transfer_leadership().await;
            }
        }
    }

    async fn transfer_leadership(&mut self) {
        let is_recent = |at: Instant| at.elapsed() < TRANSFER_INTERVAL;
        if self.last_transfer.is_some_and(is_recent) || self.raft.successor().is_none() {
            return;
        }
        self.last_transfer = Some(Instant::now());
        warn!("transferring the leadership to another coordinator");
        self.raft.hand_over().await;
    }
}
