//! Signs of life between coordinators: how long ago a leader was heard of.

use std::time::{Duration, Instant};

use openraft::Instant as _;
use openraft::async_runtime::WatchReceiver;

use super::handle::RaftNode;

impl RaftNode {
    /// For how long this node has heard of no live leader; `None`: it never has. A follower
    /// counts from the leader's last message; a leader from the call that a quorum answered last,
    /// and not at all where it is the only voter.
    pub fn leader_silence(&self) -> Option<Duration> {
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow_watched();
        // Every request checks this, and `voter_ids` would build a set.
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
