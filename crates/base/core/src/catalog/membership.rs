//! Raft membership changes: the next step from the actual membership to the desired one.
//!
//! The catalog has the desired members, and Raft the actual ones. The leader takes one step and
//! then compares them again, so a new leader can resume after a crash. No step may leave the
//! cluster without a reachable majority.

use std::collections::BTreeSet;

use imbl::OrdMap;

use super::coordinator::Coordinator;

/// A coordinator as the leader sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Member {
    /// Its node ID.
    pub node: u64,
    /// Whether it has a vote.
    pub votes: bool,
    /// Whether it has responded recently.
    pub alive: bool,
    /// Whether its log has all but the most recent entries.
    pub caught_up: bool,
}

/// The actual membership, as Raft reports it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Membership {
    /// The members, sorted by node ID.
    pub members: Vec<Member>,
    /// Whether Raft is in joint consensus, where both the old and new voters need a majority.
    pub is_joint: bool,
}

/// What the leader does next.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MemberStep {
    /// Starts replicating the log to a coordinator, as a learner.
    Add {
        /// Its node ID.
        node: u64,
        /// Where it is reached.
        address: String,
    },
    /// Removes a coordinator whose replacement has caught up.
    Retire(u64),
    /// Sets the voters to exactly these nodes.
    Vote(BTreeSet<u64>),
    /// Stops replicating the log to these nodes.
    Forget(BTreeSet<u64>),
}

impl Membership {
    /// The next step; `None` if none is needed, or if a node must first catch up or respond.
    pub fn next_step(&self, coordinators: &OrdMap<u64, Coordinator>) -> Option<MemberStep> {
        let wanted: Vec<(&u64, &Coordinator)> = coordinators
            .iter()
            .filter(|(_, known)| !known.removed)
            .collect();
        if let Some((node, known)) = wanted
            .iter()
            .find(|(node, _)| self.member(**node).is_none())
        {
            return Some(MemberStep::Add {
                node: **node,
                address: known.address.clone(),
            });
        }
        let replaced = wanted.iter().find_map(|(node, known)| {
            let old = waits_for(known, coordinators)?;
            self.is_ready(**node).then_some(old)
        });
        if let Some(old) = replaced {
            return Some(MemberStep::Retire(old));
        }
        let voters = self.wanted_voters(coordinators);
        if (self.is_joint || voters != self.voters()) && self.is_majority_alive(&voters) {
            return Some(MemberStep::Vote(voters));
        }
        let gone = self.members.iter().filter(|member| !member.votes);
        let gone = gone.map(|member| member.node);
        let gone: BTreeSet<u64> = gone
            .filter(|node| is_removed(*node, coordinators))
            .collect();
        (!gone.is_empty()).then_some(MemberStep::Forget(gone))
    }

    /// The current voters that are not removed, plus the coordinators that are meant to vote and
    /// are reachable and caught up.
    fn wanted_voters(&self, coordinators: &OrdMap<u64, Coordinator>) -> BTreeSet<u64> {
        let gains_vote = |node: u64| {
            let known = coordinators.get(&node);
            let may = known
                .is_some_and(|known| !known.learner && waits_for(known, coordinators).is_none());
            may && self.is_ready(node)
        };
        let members = self.members.iter();
        let members = members.filter(|member| !is_removed(member.node, coordinators));
        members
            .filter(|member| member.votes || gains_vote(member.node))
            .map(|member| member.node)
            .collect()
    }

    /// Whether a majority of the remaining voters would be reachable without `node`.
    pub fn can_lose(&self, node: u64) -> bool {
        let mut voters = self.voters();
        voters.remove(&node);
        self.is_majority_alive(&voters)
    }

    /// The node IDs of the voters.
    pub fn voters(&self) -> BTreeSet<u64> {
        let voters = self.members.iter().filter(|member| member.votes);
        voters.map(|member| member.node).collect()
    }

    fn member(&self, node: u64) -> Option<&Member> {
        self.members.iter().find(|member| member.node == node)
    }

    fn is_ready(&self, node: u64) -> bool {
        self.member(node)
            .is_some_and(|member| member.alive && member.caught_up)
    }

    /// Whether more than half of `voters` are reachable; `false` for an empty set.
    fn is_majority_alive(&self, voters: &BTreeSet<u64>) -> bool {
        let alive = self.members.iter().filter(|member| member.alive);
        let alive = alive.filter(|member| voters.contains(&member.node));
        alive.count() * 2 > voters.len()
    }
}

fn is_removed(node: u64, coordinators: &OrdMap<u64, Coordinator>) -> bool {
    coordinators.get(&node).is_some_and(|known| known.removed)
}

/// The coordinator that `known` will replace, unless it has been removed already.
fn waits_for(known: &Coordinator, coordinators: &OrdMap<u64, Coordinator>) -> Option<u64> {
    known.replaces.filter(|old| !is_removed(*old, coordinators))
}
