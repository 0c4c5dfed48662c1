//! Decides whether to admit coordinator pods that run with `--auto-join`.
//!
//! A pod with an empty data directory always gets a node ID that has never voted. It replaces the
//! previous holder of its ordinal only if the leader cannot reach that holder.

use std::{collections::BTreeSet, time::Duration};

use tagma_core::catalog::{AdmitCoordinator, Catalog, Command, ScalingChange};
use tracing::debug;

use super::coordinators::{Admission, JoinApplication, JoinDecision, removal_notice, reserved_id};
use crate::{
    proposal::propose_accepted,
    raft::{MemberState, RaftNode},
    service::Context,
};

/// Time for which all of the leader's calls to a member must have failed before it is replaced.
const REPLACE_AFTER: Duration = Duration::from_secs(3);

/// The Raft membership as the leader sees it.
#[derive(Debug)]
pub(super) struct RaftView {
    pub(super) members: Vec<MemberState>,
    /// The nodes whose vote Raft may still need.
    pub(super) needed: BTreeSet<u64>,
    /// The members that have been unreachable for long enough to be replaced.
    pub(super) lost: BTreeSet<u64>,
}

impl RaftView {
    pub(super) fn new(raft: &RaftNode) -> Self {
        let members = raft.members();
        let lost = members.iter().filter(|member| {
            let unreachable = raft.unreachable_for(member.node);
            !member.is_alive() && unreachable.is_some_and(|time| time >= REPLACE_AFTER)
        });
        Self {
            lost: lost.map(|member| member.node).collect(),
            needed: raft.needed_nodes(),
            members,
        }
    }
}

/// If this coordinator is a pod that was removed, returns the addresses of the coordinators that
/// remained, by ordinal: the lowest ordinals are the last to be scaled away.
pub(crate) fn relay_targets(context: &Context) -> Option<Vec<String>> {
    let catalog = context.catalog();
    let own = catalog.coordinators.get(&context.node)?;
    let is_removed = own.removed || context.raft.retired().is_some();
    if own.ordinal.is_none() || !is_removed {
        return None;
    }
    let others = catalog.coordinators.values();
    let others = others.filter(|other| !other.removed && other.address != own.address);
    let mut others: Vec<_> = others.collect();
    others.sort_by_key(|other| other.ordinal);
    Some(others.iter().map(|other| other.address.clone()).collect())
}

/// Records the ordinal of a member that did not get its node ID through `--auto-join`. The pod
/// repeats its request until the catalog has the ordinal, so a failure is not an error.
pub(super) async fn record_ordinal(context: &Context, application: &JoinApplication) {
    let (Some(node), Some(ordinal)) = (application.assigned_node, application.ordinal) else {
        return;
    };
    let is_unrecorded = context
        .catalog()
        .coordinators
        .get(&node)
        .is_some_and(|known| {
            known.incarnation == application.incarnation && known.ordinal != Some(ordinal)
        });
    if !is_unrecorded {
        return;
    }
    let command = Command::Scale(ScalingChange::SetOrdinal { node, ordinal });
    if let Err(error) = propose_accepted(&context.raft, command, None).await {
        debug!(node, %error, "cannot record a coordinator's ordinal yet");
    }
}

/// Decides how to respond to the join request of the pod with this ordinal.
pub(super) fn judge_pod(
    application: &JoinApplication,
    ordinal: u32,
    catalog: &Catalog,
    raft: &RaftView,
) -> JoinDecision {
    let wait = |reason| JoinDecision::Answer(Admission::Wait(reason));
    let is_surplus = catalog.size.excludes_coordinator(ordinal);
    let holders = catalog.coordinators_of_pod(ordinal, &application.address);
    let is_removed = |node| catalog.coordinators.get(&node).is_some_and(|c| c.removed);
    if let Some(node) = application.assigned_node {
        // The pod discards its log and its vote when it learns of its removal, so it must not be
        // notified while a quorum may still depend on them.
        return JoinDecision::Answer(if !is_removed(node) || raft.needed.contains(&node) {
            Admission::Admitted(node)
        } else if is_surplus || !holders.is_empty() {
            Admission::Removed(removal_notice(node))
        } else {
            Admission::MayRejoin(removal_notice(node))
        });
    }
    // The pod may have been admitted without getting the response.
    let mut current = catalog.coordinators.iter().filter(|(_, c)| !c.removed);
    if let Some((node, _)) = current.find(|(_, c)| c.incarnation == application.incarnation) {
        return JoinDecision::Answer(Admission::Admitted(*node));
    }
    if let Some(node) = reserved_id(application, catalog, &raft.members) {
        return JoinDecision::Claim(node);
    }
    if is_surplus {
        return wait(format!(
            "this pod is outside the declared size of {} coordinators: stop it, or raise the size \
             with `tagma cluster scale`",
            catalog.size.coordinators.unwrap_or_default()
        ));
    }
    // An initial member is in Raft's membership before it is in the catalog.
    let here = raft
        .members
        .iter()
        .filter(|m| m.address == application.address);
    let mut predecessors = holders;
    predecessors.extend(here.map(|m| m.node).filter(|node| !is_removed(*node)));
    if let Some(node) = predecessors.difference(&raft.lost).next() {
        return wait(format!(
            "coordinator {node} has this pod's name or address, and is replaced only after it has \
             been unreachable for {} s",
            REPLACE_AFTER.as_secs()
        ));
    }
    let used = catalog.coordinators.keys().chain(&raft.needed);
    JoinDecision::Admit(AdmitCoordinator {
        node: used.max().map_or(1, |highest| highest + 1),
        ordinal,
        address: application.address.clone(),
        incarnation: application.incarnation,
        predecessors: predecessors.into_iter().collect(),
    })
}

#[cfg(test)]
mod tests {
    use tagma_core::catalog::Coordinator;

    use super::*;

    /// A cluster of the coordinators 1 to 3, with the pod ordinals 0 to 2, all of them reachable.
    fn three_pods() -> (Catalog, RaftView) {
        let mut catalog = Catalog::default();
        let mut members = Vec::new();
        for (node, ordinal) in [(1, 0), (2, 1), (3, 2)] {
            let coordinator = Coordinator {
                address: format!("pod-{ordinal}"),
                incarnation: 10 + node,
                ordinal: Some(ordinal),
                ..Coordinator::default()
            };
            members.push(MemberState {
                node,
                address: coordinator.address.clone(),
                votes: true,
                last: None,
                silence: None,
                introduction: None,
            });
            catalog.coordinators.insert(node, coordinator);
        }
        let raft = RaftView {
            members,
            needed: BTreeSet::from([1, 2, 3]),
            lost: BTreeSet::new(),
        };
        (catalog, raft)
    }

    fn decide(ordinal: u32, node: Option<u64>, catalog: &Catalog, raft: &RaftView) -> JoinDecision {
        let application = JoinApplication {
            cluster_id: "c".to_owned(),
            node: u64::from(ordinal) + 1,
            address: format!("pod-{ordinal}"),
            incarnation: node.map_or(99, |node| 10 + node),
            feature_level: 2,
            ordinal: Some(ordinal),
            assigned_node: node,
        };
        judge_pod(&application, ordinal, catalog, raft)
    }

    fn admitted(ordinal: u32, predecessors: &[u64]) -> JoinDecision {
        JoinDecision::Admit(AdmitCoordinator {
            node: 4,
            ordinal,
            address: format!("pod-{ordinal}"),
            incarnation: 99,
            predecessors: predecessors.to_vec(),
        })
    }

    fn waits(decision: &JoinDecision) -> bool {
        matches!(decision, JoinDecision::Answer(Admission::Wait(_)))
    }

    #[test]
    fn a_new_pod_is_admitted_unless_it_is_outside_the_declared_size() {
        let (mut catalog, raft) = three_pods();
        assert_eq!(decide(4, None, &catalog, &raft), admitted(4, &[]));
        catalog.size.coordinators = Some(4);
        assert!(waits(&decide(4, None, &catalog, &raft)));
        assert_eq!(decide(3, None, &catalog, &raft), admitted(3, &[]));
    }

    #[test]
    fn an_emptied_pod_replaces_its_predecessor_only_once_that_is_lost() {
        let (catalog, mut raft) = three_pods();
        assert!(waits(&decide(1, None, &catalog, &raft)));
        raft.lost.insert(2);
        assert_eq!(decide(1, None, &catalog, &raft), admitted(1, &[2]));
    }

    #[test]
    fn a_removed_pod_keeps_its_vote_while_needed_and_never_evicts_its_successor() {
        let (mut catalog, mut raft) = three_pods();
        let third = catalog.coordinators[&3].clone();
        catalog.coordinators[&3].removed = true;
        catalog.size.coordinators = Some(2);
        let keeps_id = JoinDecision::Answer(Admission::Admitted(3));
        assert_eq!(decide(2, Some(3), &catalog, &raft), keeps_id);

        raft.needed.remove(&3);
        raft.members.pop();
        let removed = JoinDecision::Answer(Admission::Removed(removal_notice(3)));
        assert_eq!(decide(2, Some(3), &catalog, &raft), removed);
        catalog.size.coordinators = Some(3);
        let may_rejoin = JoinDecision::Answer(Admission::MayRejoin(removal_notice(3)));
        assert_eq!(decide(2, Some(3), &catalog, &raft), may_rejoin);
        assert_eq!(decide(2, None, &catalog, &raft), admitted(2, &[]));

        catalog.coordinators.insert(4, third);
        raft.lost.insert(4);
        assert_eq!(decide(2, Some(3), &catalog, &raft), removed);
    }
}
