//! Prevents a node whose disk may have been rolled back from acting as the leader.
//!
//! Raft assumes that a disk is never rolled back. So a node does not stand for election while its
//! log is shorter than the archive, and a leader reads and proposes nothing until its term is
//! *approved*: its log was found to contain the end of the archive.

use openraft::async_runtime::WatchReceiver;
use tagma_core::{LogIndex, Term};

use super::handle::RaftNode;

impl RaftNode {
    /// Lets this node act as the leader of `term`.
    pub(crate) fn approve(&self, term: Term) {
        self.approved().send_replace(Some(term));
    }

    /// Waits while this node leads a term that is not approved.
    pub(super) async fn await_approval(&self) {
        if self.settings().archive_head.is_some() {
            let mut leadership = self.leadership();
            let decided = leadership.wait_for(|now| !now.is_leader || now.led_term().is_some());
            // If the consensus has stopped, the caller's request reports that.
            let _stopped = decided.await.is_err();
        }
    }

    /// The last entry in this node's log, which may not be committed yet.
    pub(crate) fn last_log_index(&self) -> LogIndex {
        let metrics = self.raft().metrics();
        LogIndex(metrics.borrow_watched().last_log_index.unwrap_or(0))
    }

    /// Lets this node stand for election only if its log reaches `index`, or if it is the only
    /// voter. Returns whether it may.
    pub(crate) fn campaign_from(&self, index: LogIndex) -> bool {
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow_watched();
        let last = LogIndex(metrics.last_log_index.unwrap_or(0));
        let voters = metrics.membership_config.membership().voter_ids().count();
        drop(metrics);
        let may_campaign = last.max(self.catalog().applied) >= index || voters == 1;
        self.raft().runtime_config().elect(may_campaign);
        may_campaign
    }
}
