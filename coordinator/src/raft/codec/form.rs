//! The serialized forms of votes, log IDs and memberships, on disk and on the wire.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Error, Result};
use crate::raft::types::{LogId, Membership, Peer, Vote, log_id};

/// Term and index of an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LogIdForm {
    /// The term of the leader that created the entry.
    term: u64,
    /// The entry's log index.
    index: u64,
}

impl From<LogId> for LogIdForm {
    fn from(id: LogId) -> Self {
        Self {
            term: id.leader_id.term,
            index: id.index,
        }
    }
}

impl From<LogIdForm> for LogId {
    fn from(form: LogIdForm) -> Self {
        log_id(form.term, form.index)
    }
}

/// A Raft vote: the candidate that a node has voted for in a term.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct VoteForm {
    /// Term voted in.
    term: u64,
    /// The candidate.
    node: u64,
    /// Whether a quorum has granted this vote.
    committed: bool,
}

impl From<Vote> for VoteForm {
    fn from(vote: Vote) -> Self {
        Self {
            term: vote.leader_id.term,
            node: vote.leader_id.voted_for,
            committed: vote.committed,
        }
    }
}

impl From<VoteForm> for Vote {
    fn from(form: VoteForm) -> Self {
        if form.committed {
            Self::new_committed(form.term, form.node)
        } else {
            Self::new(form.term, form.node)
        }
    }
}

/// The voters and learners of the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MembershipForm {
    /// One set of voters, or two during a membership change (joint consensus).
    voters: Vec<BTreeSet<u64>>,
    /// Address of every node.
    nodes: BTreeMap<u64, String>,
}

impl From<&Membership> for MembershipForm {
    fn from(membership: &Membership) -> Self {
        let nodes = membership
            .nodes()
            .map(|(id, peer)| (*id, peer.address.clone()));
        Self {
            voters: membership.get_joint_config().clone(),
            nodes: nodes.collect(),
        }
    }
}

impl MembershipForm {
    /// Converts to openraft's membership type.
    ///
    /// # Errors
    /// `Damaged` if the membership is invalid: a voter set is empty, or a voter has no address.
    pub(crate) fn into_membership(self) -> Result<Membership> {
        let nodes = self
            .nodes
            .into_iter()
            .map(|(id, address)| (id, Peer { address }));
        Membership::new(self.voters, nodes.collect::<BTreeMap<_, _>>())
            .map_err(|error| Error::damaged(format!("invalid membership: {error}")))
    }
}
