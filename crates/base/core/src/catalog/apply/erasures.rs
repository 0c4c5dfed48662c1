//! Applies erasures, and records their purge.

use super::super::{
    change_people::{ChangePeople, PeopleOperation},
    erasures::Erase,
    level::PRIVACY_LEVEL,
    outcome::Outcome,
    state::Catalog,
};
use crate::{error::ErrorKind, id::LogIndex};

/// Maximum number of unpurged erasures that are listed separately.
const UNPURGED_MAX: usize = 256;

/// Maximum number of finished unmerges that are remembered.
const UNMERGES_MAX: usize = 1_024;

impl Catalog {
    /// Records the unmerges that an accepted entry finishes. Call it while they are still pending.
    pub(super) fn record_finished_unmerges(&mut self, index: LogIndex, change: &ChangePeople) {
        if self.level < PRIVACY_LEVEL {
            return;
        }
        let unmerges = &mut self.erasures.unmerges;
        for person in change.returned.iter() {
            if let Some(unmerge) = self.pending_unmerges.get(&person) {
                unmerges.insert(unmerge.decided, index);
            }
        }
        while unmerges.len() > UNMERGES_MAX {
            *unmerges = unmerges.without_min().1;
        }
    }

    /// Applies `operation` if it is an erasure or the lifting of a suppression.
    pub(super) fn record_erasure(&mut self, index: LogIndex, operation: Option<&PeopleOperation>) {
        let is_logged = match operation {
            Some(PeopleOperation::Erase(erase)) => {
                self.erase(index, erase);
                !erase.is_expiry
            }
            Some(PeopleOperation::LiftSuppression) => true,
            _ => false,
        };
        if is_logged {
            let trimmed = self.trimmed;
            let entries = &mut self.erasures.journal_entries;
            while entries.front().is_some_and(|entry| *entry <= trimmed) {
                entries.pop_front();
            }
            entries.push_back(index);
        }
    }

    fn erase(&mut self, index: LogIndex, erase: &Erase) {
        for loser in erase.ended_merges.iter() {
            self.pending_merges.remove(&loser);
            self.moved_portions.remove(&loser);
        }
        // A running replay may have read dead letters of the erased people.
        self.fence_replay();
        self.clear_load_values();
        self.redact_tag_errors();
        let erasures = &mut self.erasures;
        erasures.last = index;
        erasures.people = erasures.people.saturating_add(erase.people);
        let mut stamp = self.stamp;
        if erasures.unpurged.len() >= UNPURGED_MAX {
            let (newest, others) = erasures.unpurged.without_max();
            (stamp, erasures.unpurged) = (newest.unwrap_or(stamp), others);
        }
        erasures.unpurged.insert(index, stamp);
        let floor = erase.floor.min(index);
        let pins = self.pins.iter().filter(|(_, pin)| pin.index < floor);
        for id in Vec::from_iter(pins.map(|(id, _)| *id)) {
            self.pins.remove(&id);
        }
        if floor > self.floor {
            self.advance_floor(floor);
        }
    }

    pub(super) fn finish_purge(&mut self, through: LogIndex) -> Outcome {
        if through > self.floor {
            let message = format!(
                "a purge through index {through} cannot finish while index {} is still readable",
                self.floor
            );
            return Outcome::refused(ErrorKind::Conflict, message);
        }
        let erasures = &mut self.erasures;
        erasures.purged_through = erasures.purged_through.max(through);
        erasures.unpurged = erasures.unpurged.split(&through).1;
        Outcome::Done
    }
}
