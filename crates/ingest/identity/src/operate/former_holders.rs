//! Finds the people under whom data of erased people was stored before a split or an undo.
//!
//! Both leave traces in the map: an undone merge, or an identifier with an older entry of another
//! origin. When in doubt, the search counts a person as a former holder.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::catalog::Erasures;
use tagma_core::{LogIndex, OneId};

use crate::forest::Forest;
use crate::table::Entry;

/// A search for the former holders of the data of people who are being erased.
pub(super) struct HolderSearch<'a> {
    forest: &'a Forest,
    erasures: &'a Erasures,
    /// The OneIDs that are being erased.
    people: &'a BTreeSet<OneId>,
    /// Each former holder, with the log index from which it no longer had the data.
    found: BTreeMap<OneId, LogIndex>,
}

impl<'a> HolderSearch<'a> {
    pub(super) fn new(
        forest: &'a Forest,
        erasures: &'a Erasures,
        people: &'a BTreeSet<OneId>,
    ) -> Self {
        Self {
            forest,
            erasures,
            people,
            found: BTreeMap::new(),
        }
    }

    /// Adds the earlier origins of an identifier; `history` is newest first. An origin from which
    /// an operator unbound it was another person, as with a reassigned phone number.
    pub(super) fn add_identifier(&mut self, history: &[Entry]) {
        let mut is_theirs = false;
        let mut until = LogIndex::ZERO;
        for entry in history {
            if self.people.contains(&entry.origin) {
                is_theirs = true;
            } else if entry.is_said() {
                is_theirs = false;
            } else if is_theirs && !entry.is_unbound() {
                self.add(entry.origin, entry.log_index(), until);
            }
            until = entry.log_index();
        }
    }

    /// Adds the survivors of the people's undone merges, and returns all former holders.
    pub(super) fn finish(mut self) -> BTreeMap<OneId, LogIndex> {
        let (forest, people) = (self.forest, self.people);
        for edge in people.iter().flat_map(|person| forest.edges_of(*person)) {
            if let Some(cut) = edge.cut {
                let until = self.erasures.rows_separated_at(cut);
                self.add(edge.survivor, edge.decided, until);
            }
        }
        self.found
    }

    /// Adds a former holder, and every person into whom it was merged between `from` and `until`.
    fn add(&mut self, holder: OneId, from: LogIndex, until: LogIndex) {
        let mut seen = BTreeSet::new();
        let mut next = vec![holder];
        while let Some(holder) = next.pop() {
            let is_erased = self.people.contains(&holder) || self.forest.erased().contains(holder);
            if is_erased || !seen.insert(holder) {
                continue;
            }
            let known = self.found.entry(holder).or_insert(until);
            *known = until.max(*known);
            for edge in self.forest.edges_of(holder) {
                let end = edge.cut.map(|cut| self.erasures.rows_separated_at(cut));
                if edge.decided < until && end.is_none_or(|end| end > from) {
                    next.push(edge.survivor);
                }
            }
        }
    }
}
