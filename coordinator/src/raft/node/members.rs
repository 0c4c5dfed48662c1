//! Cluster membership: read from Raft's metrics, and changed one step at a time.

use std::collections::BTreeSet;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;
use openraft::errors::{ClientWriteError, RaftError};
use openraft::vote::leader_id_std::CommittedLeaderId;
use openraft::{ChangeMembers, Instant as _, Precondition};
use tagma_core::LogIndex;
use tagma_core::catalog::{Member, Membership};
use tagma_core::error::chain;

use super::handle::RaftNode;
use super::read::within;
use crate::raft::error::{Error, Result};
use crate::raft::network::Introduction;
use crate::raft::types::{Peer, TypeConfig};

/// How long a coordinator may fail to respond before it counts as dead.
const ALIVE: Duration = Duration::from_secs(2);

/// How many entries a log may lag the leader's and still count as caught up. Under load, the newest
/// entries are always in flight.
const LAG_ENTRIES: u64 = 100;

/// A member of the cluster. Only the leader knows the progress and status of other members.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberState {
    /// The node ID.
    pub node: u64,
    /// Where others reach it.
    pub address: String,
    /// Whether it has a vote; else it is a learner.
    pub votes: bool,
    /// The last index at which its log is known to match the leader's.
    pub last: Option<LogIndex>,
    /// The time since its last response.
    pub silence: Option<Duration>,
    /// The status that it last reported.
    pub introduction: Option<Introduction>,
}

impl MemberState {
    /// Whether it has responded recently.
    pub fn is_alive(&self) -> bool {
        self.silence.is_some_and(|silence| silence < ALIVE)
    }
}

impl RaftNode {
    /// The voters and learners, ordered by node ID; empty until this node is in a cluster.
    pub fn members(&self) -> Vec<MemberState> {
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow_watched();
        let membership = metrics.membership_config.membership();
        let voters: BTreeSet<u64> = membership.voter_ids().collect();
        let members = membership.nodes().map(|(id, peer)| {
            let is_self = *id == metrics.id;
            let matched = metrics.replication.as_ref().and_then(|all| all.get(id));
            let matched = matched.copied().flatten().map(|last| last.index);
            let heard = metrics.heartbeat.as_ref().and_then(|all| all.get(id));
            let heard = heard.and_then(|at| at.as_ref().map(|at| at.elapsed()));
            MemberState {
                node: *id,
                address: peer.address.clone(),
                votes: voters.contains(id),
                last: match is_self {
                    true => metrics.last_log_index.map(LogIndex),
                    false => matched.map(LogIndex),
                },
                silence: if is_self { Some(Duration::ZERO) } else { heard },
                introduction: match is_self {
                    true => Some(self.introduction()),
                    false => self.told().by(*id),
                },
            }
        });
        members.collect()
    }

    /// The members and their progress, as the leader sees them.
    pub fn membership(&self) -> Membership {
        let members = self.members();
        let own = self.settings().node_id;
        let end = members.iter().find(|member| member.node == own);
        let end = end.and_then(|own| own.last).unwrap_or_default();
        let members = members.iter().map(|member| Member {
            node: member.node,
            votes: member.votes,
            alive: member.is_alive(),
            caught_up: member
                .last
                .is_some_and(|last| last.0 + LAG_ENTRIES >= end.0),
        });
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow_watched();
        let membership = metrics.membership_config.membership();
        Membership {
            members: members.collect(),
            is_joint: membership.get_joint_config().len() > 1,
        }
    }

    /// The nodes of the current membership and of the last committed one. Raft may still need the
    /// vote of any of them.
    pub fn needed_nodes(&self) -> BTreeSet<u64> {
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow_watched();
        let current = metrics.membership_config.membership().nodes();
        let committed = metrics.committed_membership_config.membership().nodes();
        current.chain(committed).map(|(id, _)| *id).collect()
    }

    /// The members that are not known to support feature level `level`, each with the level that it
    /// reported, if any.
    pub(super) fn behind(&self, level: u32) -> Vec<(u64, Option<u32>)> {
        let members = self.members().into_iter().map(|member| {
            let told = member.introduction;
            (member.node, told.map(|told| told.feature_level))
        });
        members
            .filter(|(_, told)| told.is_none_or(|told| told < level))
            .collect()
    }

    /// Adds a coordinator as a learner, which receives the log but does not vote. An existing
    /// member is unchanged.
    ///
    /// # Errors
    /// `NotLeader`, `Membership`; `NoQuorum`, after which the change may still take effect.
    pub async fn add_learner(&self, node: u64, address: String) -> Result<()> {
        let change = ChangeMembers::AddNodes([(node, Peer { address })].into());
        let adding = self.change_members(change, true);
        let time = self.settings().propose_timeout;
        within(time, "adding a coordinator", adding).await
    }

    /// Makes exactly these nodes the voters, through joint consensus. Each must already be a
    /// member. A voter that is not among them is removed from the cluster.
    ///
    /// # Errors
    /// As [`RaftNode::add_learner`]. Repeating the call completes a partial change.
    pub async fn set_voters(&self, voters: BTreeSet<u64>) -> Result<()> {
        let changing = self.change_members(voters.into(), false);
        let time = self.settings().propose_timeout;
        within(time, "changing the voters", changing).await
    }

    /// Removes these learners from the cluster.
    ///
    /// # Errors
    /// As [`RaftNode::add_learner`].
    pub async fn forget_learners(&self, nodes: BTreeSet<u64>) -> Result<()> {
        let changing = self.change_members(ChangeMembers::RemoveNodes(nodes), false);
        let time = self.settings().propose_timeout;
        within(time, "removing learners", changing).await
    }

    /// With `retain`, a node that loses its vote remains a learner.
    async fn change_members(&self, change: ChangeMembers<u64, Peer>, retain: bool) -> Result<()> {
        let in_term = self
            .term
            .map(|term| Precondition::<TypeConfig>::CommittedLeaderId {
                committed_leader_id: CommittedLeaderId::new(term.0),
            });
        let changed = self.raft().change_membership_if(change, retain, in_term);
        changed.await.map(drop).map_err(unchanged)
    }
}

fn unchanged(error: RaftError<TypeConfig, ClientWriteError<TypeConfig>>) -> Error {
    match error {
        RaftError::APIError(ClientWriteError::ForwardToLeader(forward)) => Error::NotLeader {
            leader: forward.leader_node.map(|peer| peer.address),
        },
        RaftError::APIError(other) => Error::Membership {
            what: chain(&other),
        },
        RaftError::Fatal(fatal) => Error::Stopped {
            reason: chain(&fatal),
        },
    }
}
