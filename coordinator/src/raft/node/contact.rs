//! The time since this node last had contact with a live leader.

use std::time::{Duration, Instant};

use openraft::Instant as _;
use openraft::async_runtime::WatchReceiver;

use super::handle::RaftNode;

impl RaftNode {
    /// The time since the last contact with a live leader; `None` if there has been none. A
    /// follower measures from the leader's last message, and a leader from the last call that a
    /// quorum acknowledged. It is zero for a leader that is the only voter.
    pub fn leader_silence(&self) -> Option<Duration> {
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow_watched();
        // Every request calls this function, so it avoids `voter_ids`, which would build a set.
        let configs = metrics.membership_config.get_joint_config();
        let mut voters = configs.iter().flatten();
        let first = voters.next();
        let has_one_voter = first.is_some_and(|first| voters.all(|other| other == first));
        if metrics.state.is_leader() && has_one_voter {
            return Some(Duration::ZERO);
        }
        let answered = metrics.last_quorum_acked.map(|at| at.elapsed());
        drop(metrics);
        let heard = self.heard().silence(Instant::now());
        [heard, answered].into_iter().flatten().min()
    }
}
