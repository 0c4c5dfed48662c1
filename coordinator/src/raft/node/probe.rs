//! What the liveness check needs from Raft.

use openraft::async_runtime::WatchReceiver;
use tagma_core::LogIndex;

use super::handle::RaftNode;

impl RaftNode {
    /// Sends a request through Raft's main loop, which needs no quorum. Returns `false` if the loop
    /// has stopped, and does not return while it hangs.
    pub async fn responds(&self) -> bool {
        self.raft().with_raft_state(|_| ()).await.is_ok()
    }

    /// The last entry of this node's log that is known to be committed.
    pub fn committed(&self) -> LogIndex {
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow_watched();
        let committed = metrics.local_committed.as_ref();
        committed.map_or(LogIndex::ZERO, |id| LogIndex(id.index))
    }
}
