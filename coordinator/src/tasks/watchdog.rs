//! Ends the process when Raft has stopped, because a node that cannot write its log must not serve
//! requests.

use tokio_util::sync::CancellationToken;
use tracing::error;

use crate::raft::RaftNode;

/// Runs until `stop`. Ends the process with code 1 if Raft stops first.
pub(crate) async fn end_with_consensus(raft: RaftNode, stop: CancellationToken) {
    let mut leadership = raft.leadership();
    tokio::select! {
        () = stop.cancelled() => {}
        stopped = leadership.wait_for(|now| now.stopped.is_some()) => {
            let reason = stopped.ok().and_then(|now| now.stopped.clone()).unwrap_or_default();
            error!(reason, "consensus has stopped: terminating the process");
            std::process::exit(1);
        }
    }
}
