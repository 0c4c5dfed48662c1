//! Locates the leader, to decide whether a request is handled here or forwarded.

use tagma_proto::channel::Connector;
use tokio::sync::watch;

use crate::{
    error::{Error, Result},
    raft::{Leadership, RaftNode},
    service::context::{leads, takes_part},
};

/// Where the leader is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Leader {
    /// This node.
    Here,
    /// The node at this address.
    At(String),
    /// No leader is known.
    Unknown,
}

/// Reports the current leader and the addresses of other coordinators.
#[derive(Clone)]
pub(crate) struct LeaderService {
    raft: RaftNode,
}

impl LeaderService {
    pub(crate) fn new(raft: RaftNode) -> Self {
        Self { raft }
    }

    /// The current leader.
    ///
    /// # Errors
    /// Unavailable if this node was removed from the cluster. NotLeader for a job whose term is
    /// over, so that its requests are not forwarded to the next leader.
    pub(crate) fn leader(&self) -> Result<Leader> {
        takes_part(&self.raft)?;
        let leader = leader(&self.raft);
        if self.raft.is_fenced() {
            return Err(Error::not_leader(None));
        }
        Ok(leader)
    }

    /// If this node is the leader, waits until it has applied the entries of earlier terms.
    pub(crate) async fn leads(&self) {
        leads(self.raft.leadership()).await;
    }

    /// The address of the coordinator `node`; `None` if it is this one, or not a member.
    pub(crate) fn address_of_other(&self, node: u64) -> Option<String> {
        let is_other = node != self.raft.settings().node_id;
        let mut members = self.raft.members().into_iter();
        let member = members.find(|member| is_other && member.node == node);
        member.map(|member| member.address)
    }

    /// The cluster's ID.
    pub(crate) fn cluster(&self) -> &str {
        &self.raft.settings().cluster_id
    }

    /// The connector that opens connections to the other coordinators.
    pub(crate) fn connector(&self) -> &Connector {
        &self.raft.settings().connector
    }

    /// A receiver of leadership changes.
    pub(crate) fn changes(&self) -> watch::Receiver<Leadership> {
        self.raft.leadership()
    }
}

fn leader(raft: &RaftNode) -> Leader {
    let now = raft.leadership().borrow().clone();
    match (now.is_leader, now.leader) {
        (true, _) => Leader::Here,
        (false, Some((_, address))) if !address.is_empty() => Leader::At(address),
        (false, _) => Leader::Unknown,
    }
}
