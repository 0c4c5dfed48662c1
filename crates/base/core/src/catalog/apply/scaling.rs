//! Applies changes of the declared size and the number of shards, and admits pods as new members.

use super::super::{
    coordinator::Coordinator,
    outcome::Outcome,
    scaling::{AdmitCoordinator, ClusterSize, ScalingChange},
    state::Catalog,
    worker::WorkerState,
};
use crate::{
    error::ErrorKind,
    id::{LogIndex, NodeId},
};

impl Catalog {
    pub(super) fn scale(&mut self, index: LogIndex, change: &ScalingChange) -> Outcome {
        match change {
            ScalingChange::DeclareSize(size) => self.declare_size(*size),
            ScalingChange::SetOrdinal { node, ordinal } => self.set_ordinal(*node, *ordinal),
            ScalingChange::AdmitCoordinator(admit) => self.admit_coordinator(admit),
            ScalingChange::ReadmitWorker(worker) => self.put_worker(worker.clone()),
            ScalingChange::DeclareShards(count) => self.declare_shards(*count),
            ScalingChange::AddShards(add) => self.add_shards(index, add),
        }
    }

    fn declare_size(&mut self, change: ClusterSize) -> Outcome {
        if [change.coordinators, change.workers].contains(&Some(0)) {
            let message = "a cluster needs at least one coordinator and one worker";
            return Outcome::refused(ErrorKind::Invalid, message);
        }
        // Only surplus workers change state, so one that an operator drains keeps draining.
        self.set_surplus_workers(WorkerState::Member);
        self.size = self.size.with(change);
        self.set_surplus_workers(WorkerState::Draining);
        Outcome::Done
    }

    fn set_surplus_workers(&mut self, state: WorkerState) {
        let surplus: Vec<NodeId> = self.surplus_workers().map(|(id, _)| id).collect();
        for id in surplus {
            if let Some(worker) = self.workers.get_mut(&id) {
                worker.state = state;
            }
        }
    }

    fn set_ordinal(&mut self, node: u64, ordinal: u32) -> Outcome {
        let Some(known) = self.coordinators.get_mut(&node) else {
            let message = format!("coordinator {node} does not exist");
            return Outcome::refused(ErrorKind::NotFound, message);
        };
        known.ordinal = Some(ordinal);
        Outcome::Done
    }

    fn admit_coordinator(&mut self, admit: &AdmitCoordinator) -> Outcome {
        let highest = self.coordinators.get_max().map_or(0, |(node, _)| *node);
        if admit.node <= highest || admit.incarnation == 0 {
            let message = format!("node ID {} is not available for this pod", admit.node);
            return Outcome::refused(ErrorKind::Conflict, message);
        }
        if self.size.excludes_coordinator(admit.ordinal) {
            let message = format!("ordinal {} is outside the declared size", admit.ordinal);
            return Outcome::refused(ErrorKind::Conflict, message);
        }
        let replaces = admit.predecessors.first().copied();
        for abandoned in admit.predecessors.iter().skip(1) {
            self.remove_coordinator(*abandoned);
        }
        let replaced = replaces.and_then(|old| self.coordinators.get(&old));
        let coordinator = Coordinator {
            address: admit.address.clone(),
            incarnation: admit.incarnation,
            learner: replaced.is_some_and(|old| old.learner),
            replaces,
            removed: false,
            ordinal: Some(admit.ordinal),
        };
        self.coordinators.insert(admit.node, coordinator);
        Outcome::Coordinator(admit.node)
    }
}
