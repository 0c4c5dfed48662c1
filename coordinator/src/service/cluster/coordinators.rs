//! Coordinator membership: adding and removing coordinators, and assigning node IDs on join.
//!
//! This module only records the desired membership; `tasks/members.rs` applies it to Raft.

use std::time::Duration;

use async_trait::async_trait;
use tagma_core::{
    ErrorKind,
    catalog::{AddCoordinator, AdmitCoordinator, Catalog, Command, Outcome, ScalingChange},
};
use tracing::info;

use super::auto_join::{RaftView, judge_pod, record_ordinal};
use crate::{
    error::{Error, Result},
    proposal::propose_accepted,
    raft::MemberState,
    service::Context,
};

/// How long to wait for in-flight writes before leadership is transferred.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// A coordinator's request to join the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct JoinApplication {
    pub(crate) cluster_id: String,
    /// The node ID in its settings; 0: none.
    pub(crate) node: u64,
    /// The address at which other nodes reach it.
    pub(crate) address: String,
    /// The random ID of its data directory, never 0.
    pub(crate) incarnation: u64,
    /// The highest feature level that it supports.
    pub(crate) feature_level: u32,
    /// The ordinal of its pod, if it runs with `--auto-join`.
    pub(crate) ordinal: Option<u32>,
    /// The node ID that its data directory already has, if any.
    pub(crate) assigned_node: Option<u64>,
}

/// The response to a [`JoinApplication`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Admission {
    /// It is a member, with this node ID.
    Admitted(u64),
    /// It has no node ID yet and must retry. The text says why, or what the operator must do.
    Wait(String),
    /// It was removed from the cluster, and cannot rejoin with this data directory.
    Removed(String),
    /// It was removed, but its ordinal is vacant: its pod can join as a new member.
    MayRejoin(String),
}

/// Sends join requests to other coordinators.
#[async_trait]
pub(crate) trait AdmissionClient: Send + Sync {
    /// Sends `application` to the coordinator at `address`.
    ///
    /// # Errors
    /// Unavailable, NotLeader, Timeout; Incompatible if the applicant must be upgraded; Invalid for
    /// another cluster.
    async fn ask(&self, address: &str, application: &JoinApplication) -> Result<Admission>;
}

/// Adds, removes and admits coordinators.
#[derive(Clone)]
pub(crate) struct CoordinatorService {
    context: Context,
}

/// The decision about a join request, before anything is committed.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum JoinDecision {
    /// Respond with this; nothing needs to be committed.
    Answer(Admission),
    /// The applicant can claim this node ID, which is reserved for it.
    Claim(u64),
    /// It becomes a new member.
    Admit(AdmitCoordinator),
}

impl CoordinatorService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// The addresses of the current Raft members.
    pub(crate) fn addresses(&self) -> Vec<String> {
        let members = self.context.raft.members().into_iter();
        members.map(|member| member.address).collect()
    }

    /// Reserves a node ID for a coordinator at `address`, and returns it. The new coordinator
    /// replaces the node `replaces`, if one is given.
    ///
    /// # Errors
    /// Invalid for a malformed address, NotFound if `replaces` is unknown, AlreadyExists if another
    /// coordinator has the address; any error of the Raft proposal.
    pub(crate) async fn add(
        &self,
        address: String,
        learner: bool,
        replaces: Option<u64>,
    ) -> Result<u64> {
        if !address.starts_with("http://") && !address.starts_with("https://") {
            let message = format!(
                "`{address}` is not a valid address: use http://HOST:PORT, or https://HOST:PORT \
                 with mutual TLS"
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        self.context.leads().await;
        let members = self.context.raft.members();
        if let Some(old) = replaces {
            self.check_known(old, &members)?;
        }
        let catalog = self.context.catalog();
        let there = members.iter().find(|member| {
            let known = catalog.coordinators.get(&member.node);
            let goes = known.is_some_and(|known| known.removed) || Some(member.node) == replaces;
            member.address == address && !goes
        });
        if let Some(there) = there {
            let known = catalog.coordinators.get(&there.node);
            if replaces.is_none() || known.is_some_and(|known| known.replaces == replaces) {
                return Ok(there.node);
            }
            let message = format!(
                "coordinator {} already has the address {address}",
                there.node
            );
            return Err(Error::new(ErrorKind::AlreadyExists, message));
        }
        let command = Command::AddCoordinator(AddCoordinator {
            address,
            learner,
            replaces,
            above: members.iter().map(|m| m.node).max().unwrap_or(0),
        });
        let applied = propose_accepted(&self.context.raft, command, None).await?;
        match applied.outcome {
            Outcome::Coordinator(node) => Ok(node),
            _ => Err(Error::new(
                ErrorKind::Internal,
                "unexpected outcome of adding a coordinator",
            )),
        }
    }

    /// Removes a coordinator from the cluster.
    ///
    /// # Errors
    /// NotFound; Conflict if the remaining voters would have no quorum; any error of the Raft
    /// proposal.
    pub(crate) async fn remove(&self, node: u64) -> Result<()> {
        self.context.leads().await;
        let members = self.context.raft.members();
        self.check_known(node, &members)?;
        let votes = members
            .iter()
            .any(|member| member.node == node && member.votes);
        if votes && !self.context.raft.membership().can_lose(node) {
            return Err(cannot_lose(node, &members));
        }
        let command = Command::RemoveCoordinator { node };
        propose_accepted(&self.context.raft, command, None).await?;
        Ok(())
    }

    /// Transfers leadership if `node` is this node and leads, since removing the leader would force
    /// an election.
    pub(crate) async fn make_way(&self, node: u64) {
        if node == self.context.node {
            hand_over(&self.context).await;
        }
    }

    /// Rejects a joining coordinator whose identifier hash key differs from the cluster's, before a
    /// quorum can depend on its vote.
    pub(crate) fn check_key(&self, fingerprint: &str) -> Result<()> {
        crate::store_check::check_key(&self.context.catalog(), fingerprint)
    }

    /// Handles a join request, and assigns the applicant a node ID if it is entitled to one.
    ///
    /// # Errors
    /// Invalid for another cluster; Incompatible for a version that is too old; Unavailable if the
    /// admission cannot be committed.
    pub(crate) async fn admit(&self, application: JoinApplication) -> Result<Admission> {
        let cluster = self.context.cluster()?;
        if cluster.cluster_id != application.cluster_id {
            let message = format!(
                "cluster mismatch: this is cluster {}, not {}",
                cluster.cluster_id, application.cluster_id
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        self.context.leads().await;
        let catalog = self.context.catalog();
        if application.feature_level < catalog.level {
            let message = format!(
                "the cluster requires feature level {}, but this version of Tagma supports level \
                 {}: upgrade Tagma",
                catalog.level, application.feature_level
            );
            return Err(Error::new(ErrorKind::Incompatible, message));
        }
        let decision = match application.ordinal {
            Some(ordinal) => {
                record_ordinal(&self.context, &application).await;
                let raft = RaftView::new(&self.context.raft);
                judge_pod(&application, ordinal, &catalog, &raft)
            }
            None => judge(&application, &catalog, &self.context.raft.members()),
        };
        let (node, command) = match decision {
            JoinDecision::Answer(answer) => return Ok(answer),
            JoinDecision::Claim(node) => {
                // Record the applicant's feature level first. The cluster's level rises only once
                // those of all initial members are known, and this command needs the higher level.
                self.context.raft.introduce(node, application.feature_level);
                let command = Command::SeatCoordinator {
                    node,
                    address: application.address,
                    incarnation: application.incarnation,
                };
                (node, command)
            }
            JoinDecision::Admit(admit) => {
                info!(
                    node = admit.node,
                    ordinal = admit.ordinal,
                    replaces = admit.predecessors.first(),
                    "admitting a pod as a new coordinator"
                );
                let node = admit.node;
                (node, Command::Scale(ScalingChange::AdmitCoordinator(admit)))
            }
        };
        let seated = propose_accepted(&self.context.raft, command, None).await;
        // Report every failure as retryable: a new cluster, for example, accepts these commands
        // only after about a second.
        seated.map_err(|error| Error::new(ErrorKind::Unavailable, error.to_string()))?;
        Ok(Admission::Admitted(node))
    }

    fn check_known(&self, node: u64, members: &[MemberState]) -> Result<()> {
        let catalog = self.context.catalog();
        if catalog.coordinators.contains_key(&node) || members.iter().any(|m| m.node == node) {
            return Ok(());
        }
        let message = format!("coordinator {node} does not exist: see `tagma cluster status`");
        Err(Error::new(ErrorKind::NotFound, message))
    }
}

/// Drains in-flight work and transfers leadership. Does nothing if this node is not the leader, or
/// no other voter is reachable.
pub(crate) async fn hand_over(context: &Context) {
    if context.raft.successor().is_none() {
        return;
    }
    // A coordinator that is shutting down has drained its sends already.
    let _drained = if context.leaving.is_cancelled() {
        None
    } else {
        crate::service::delivery::LeaderEngine::drain(context).await
    };
    // The sequencer accepts no new write until this guard is dropped; the next leader gets them.
    let still = tokio::time::timeout(DRAIN_TIMEOUT, context.sequencer.still()).await;
    context.raft.hand_over().await;
    drop(still);
}

/// The error that explains why a voter cannot be removed, and what to do about it.
fn cannot_lose(node: u64, members: &[MemberState]) -> Error {
    let others = members.iter().filter(|m| m.votes && m.node != node);
    let silent = others.filter(|member| !member.is_alive());
    let silent: Vec<String> = silent.map(|member| member.node.to_string()).collect();
    let message = match silent.as_slice() {
        [] => format!(
            "coordinator {node} is the only voter: first add another with `tagma cluster \
             add-coordinator`"
        ),
        silent => format!(
            "removing coordinator {node} would leave no quorum (not responding: {}): start the \
             unreachable coordinators, or replace them with `tagma cluster replace-coordinator`",
            silent.join(" and ")
        ),
    };
    Error::new(ErrorKind::Conflict, message)
}

fn judge(
    application: &JoinApplication,
    catalog: &Catalog,
    members: &[MemberState],
) -> JoinDecision {
    let known = || catalog.coordinators.iter();
    let own = known().find(|(_, known)| known.incarnation == application.incarnation);
    let nameless = catalog.coordinators.get(&application.node);
    let nameless = nameless.filter(|known| known.removed && known.incarnation == 0);
    if let Some((node, known)) = own {
        return JoinDecision::Answer(match known.removed {
            true => Admission::Removed(removal_notice(*node)),
            false => Admission::Admitted(*node),
        });
    }
    if nameless.is_some() {
        return JoinDecision::Answer(Admission::Removed(removal_notice(application.node)));
    }
    if let Some(node) = reserved_id(application, catalog, members) {
        return JoinDecision::Claim(node);
    }
    let is_here = |address: &str| address == application.address;
    let lost = known().find(|(_, known)| !known.removed && is_here(&known.address));
    let lost = lost.map(|(node, _)| *node);
    let lost = lost.or_else(|| {
        let member = members.iter().find(|member| is_here(&member.address));
        member.map(|member| member.node)
    });
    let reason = match lost {
        Some(node) => format!(
            "coordinator {node} at {0} is bound to a different data directory: restore that \
             directory or, if it is lost, run `tagma cluster replace-coordinator {node} {0}`",
            application.address
        ),
        None => format!(
            "{0} is not a member of the cluster: add it with `tagma cluster add-coordinator {0}`",
            application.address
        ),
    };
    JoinDecision::Answer(Admission::Wait(reason))
}

/// The unclaimed node ID that is reserved for an applicant's address, if there is one.
pub(super) fn reserved_id(
    application: &JoinApplication,
    catalog: &Catalog,
    members: &[MemberState],
) -> Option<u64> {
    let is_here = |address: &str| address == application.address;
    let mut current = catalog
        .coordinators
        .iter()
        .filter(|(_, known)| !known.removed);
    let free = current.find(|(_, known)| known.incarnation == 0 && is_here(&known.address));
    if let Some((node, _)) = free {
        return Some(*node);
    }
    // An initial member may join late, unless it has already run with another data directory.
    let founder = members.iter().find(|member| {
        let is_new = member.introduction.is_none_or(|told| {
            told.incarnation == 0 || told.incarnation == application.incarnation
        });
        member.node == application.node && is_here(&member.address) && is_new
    });
    let founder = founder.map(|member| member.node);
    founder.filter(|node| !catalog.coordinators.contains_key(node))
}

/// The message for a coordinator that was removed.
pub(crate) fn removal_notice(node: u64) -> String {
    format!(
        "coordinator {node} has been removed from the cluster: stop it, and delete its data \
         directory before it joins again"
    )
}

#[cfg(test)]
#[path = "coordinators_tests.rs"]
mod tests;
