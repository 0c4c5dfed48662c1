//! Adds and removes coordinators, and binds their node IDs to data directories.
//!
//! A node ID stays bound to one data directory for ever. A node that returned without its log
//! entries or its vote could let two leaders be elected.

use super::super::{
    coordinator::{AddCoordinator, Coordinator},
    level::ROW_CHANGES_LEVEL,
    outcome::Outcome,
    state::Catalog,
};
use crate::{error::ErrorKind, known_bug};

impl Catalog {
    /// Adds a coordinator. A repeated request returns the same node ID.
    pub(super) fn add_coordinator(&mut self, add: &AddCoordinator) -> Outcome {
        if let Some(old) = add.replaces
            && self.coordinators.get(&old).is_some_and(|old| old.removed)
        {
            let replaced = self.coordinators.iter();
            let mut replaced = replaced.filter(|(_, known)| known.replaces == Some(old));
            return match replaced.next_back() {
                Some((node, known)) if !known.removed => Outcome::Coordinator(*node),
                _ => Outcome::refused(
                    ErrorKind::Conflict,
                    format!(
                        "coordinator {old} was removed and cannot be replaced: add a new \
                         coordinator instead"
                    ),
                ),
            };
        }
        let known = self.coordinators.iter().find(|(_, known)| {
            let is_same = known.address == add.address && known.replaces == add.replaces;
            !known.removed && is_same
        });
        if let Some((node, _)) = known {
            return Outcome::Coordinator(*node);
        }
        let last = self.coordinators.get_max().map_or(0, |(node, _)| *node);
        let node = last.max(add.above) + 1;
        let coordinator = Coordinator {
            address: add.address.clone(),
            learner: add.learner,
            replaces: add.replaces,
            ..Coordinator::default()
        };
        self.coordinators.insert(node, coordinator);
        Outcome::Coordinator(node)
    }

    pub(super) fn seat_coordinator(
        &mut self,
        node: u64,
        address: &str,
        incarnation: u64,
    ) -> Outcome {
        let mut coordinator = self.coordinators.get(&node).cloned().unwrap_or_default();
        if coordinator.removed {
            let message = format!("coordinator {node} has been removed");
            return Outcome::refused(ErrorKind::Conflict, message);
        }
        let is_same =
            [0, incarnation].contains(&coordinator.incarnation) || known_bug("bug.seats_lost_logs");
        if !is_same || incarnation == 0 {
            let message = format!("coordinator {node} is bound to a different data directory");
            return Outcome::refused(ErrorKind::Conflict, message);
        }
        coordinator.incarnation = incarnation;
        address.clone_into(&mut coordinator.address);
        self.coordinators.insert(node, coordinator);
        Outcome::Done
    }

    /// Marks a coordinator as removed. An unknown ID is recorded too, so that it is never assigned.
    pub(super) fn remove_coordinator(&mut self, node: u64) -> Outcome {
        let known = self.coordinators.get(&node).cloned().unwrap_or_default();
        let removed = Coordinator {
            removed: true,
            ..known
        };
        self.coordinators.insert(node, removed);
        Outcome::Done
    }

    pub(super) fn raise_level(&mut self, level: u32) -> Outcome {
        if self.level < ROW_CHANGES_LEVEL && level >= ROW_CHANGES_LEVEL {
            self.start_arrival_times();
        }
        self.level = self.level.max(level);
        Outcome::Done
    }
}
