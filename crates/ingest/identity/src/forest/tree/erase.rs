//! Removes erased people from the forest: their merges, separations and link counts.

use tagma_core::{LogIndex, OneId};

use super::{Edge, Forest, paired_with};
use crate::forest::Suppression;
use crate::key::IdentifierHash;

impl Forest {
    /// Marks a OneID as erased, and removes its merges. The same layer must erase every OneID that
    /// is merged with it.
    pub(super) fn erase(&mut self, person: OneId) {
        let mut edges: Vec<Edge> = self.edges_of(person).copied().collect();
        for loser in paired_with(&self.cuts, person) {
            edges.extend(self.edges_of(loser).filter(|edge| edge.survivor == person));
        }
        for edge in edges {
            self.remove(&edge);
        }
        self.parents.remove(person);
        self.erased.add(person);
    }

    pub(super) fn erase_identifier(
        &mut self,
        identifier: IdentifierHash,
        suppression: Option<Suppression>,
        index: LogIndex,
    ) {
        self.sharing.remove_links(identifier);
        if let Some(suppression) = suppression {
            self.erased.suppress(identifier, suppression, index);
        }
    }

    fn remove(&mut self, edge: &Edge) {
        let Edge {
            loser, survivor, ..
        } = *edge;
        self.edges.remove(&(loser, edge.decided));
        if edge.cut.is_some() {
            self.cuts.remove(&(survivor, loser));
            // Only an undone merge can have a separation.
            self.separations.remove(&(loser, survivor));
        } else {
            self.survivors.remove(&loser);
            self.children.remove(&(survivor, loser));
            self.losers.remove(loser);
        }
    }
}
