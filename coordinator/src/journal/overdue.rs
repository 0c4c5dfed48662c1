//! Decides when old journal entries justify a flush or an identity checkpoint.
//!
//! The journal is truncated up to the oldest shard manifest or identity checkpoint. New data
//! triggers both, so a shard without new rows, or a map without new identifiers, would otherwise
//! prevent truncation indefinitely.

use std::{ops::Bound, time::Duration};

use tagma_core::{
    LogIndex,
    catalog::{Catalog, JournalRef},
};

/// The journal entries that have exceeded an age limit, and so should be truncated.
#[derive(Debug, Clone, Copy)]
pub(crate) struct OverdueEntries {
    /// Entries with a timestamp up to this one are overdue. In UTC microseconds.
    cutoff: i64,
}

impl OverdueEntries {
    /// The entries that are at least `age` old at `now`, in UTC microseconds.
    pub(crate) fn new(now: i64, age: Duration) -> Self {
        let age = i64::try_from(age.as_micros()).unwrap_or(i64::MAX);
        Self {
            cutoff: now.saturating_sub(age),
        }
    }

    /// The index that every shard should have flushed, or 0. The oldest entry is enough, because a
    /// flush covers everything that the shard has applied.
    pub(crate) fn flush_through(self, catalog: &Catalog) -> LogIndex {
        let oldest = catalog.journal.get_min();
        let overdue = oldest.filter(|(_, entry)| self.contains(entry));
        overdue.map_or(LogIndex::ZERO, |(index, _)| *index)
    }

    /// Whether overdue entries justify a checkpoint of a map with this many `identifiers`. Each
    /// checkpoint rewrites the state of all merges, so while writes continue, it is postponed until
    /// it frees one journal byte per identifier.
    pub(crate) fn need_checkpoint(self, catalog: &Catalog, identifiers: u64) -> bool {
        let covered = catalog.checkpoint.as_ref();
        let covered = covered.map_or(LogIndex::ZERO, |checkpoint| checkpoint.index);
        let uncovered = || {
            let after = (Bound::Excluded(covered), Bound::Unbounded);
            catalog.journal.range(after).map(|(_, entry)| entry)
        };
        if !uncovered().next().is_some_and(|entry| self.contains(entry)) {
            return false;
        }
        let bytes: u64 = uncovered().map(|entry| entry.object.bytes).sum();
        bytes >= identifiers || uncovered().all(|entry| self.contains(entry))
    }

    fn contains(self, entry: &JournalRef) -> bool {
        entry.stamp <= self.cutoff
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::catalog::{CheckpointRef, ObjectRef};

    use super::*;

    fn object() -> ObjectRef {
        ObjectRef {
            key: String::new(),
            bytes: 100,
        }
    }

    #[test]
    fn old_entries_cause_a_flush_and_a_checkpoint_that_is_worth_its_cost() {
        let at = |now| OverdueEntries::new(now, Duration::from_micros(50));
        let mut catalog = Catalog::default();
        assert_eq!(at(999).flush_through(&catalog), LogIndex::ZERO);
        assert!(!at(999).need_checkpoint(&catalog, 0));
        for (index, stamp) in [(7, 100), (9, 200)] {
            let entry = JournalRef {
                object: object(),
                nonce: [0; 16],
                sections: Vec::new(),
                identity: None,
                stamp,
                brings_rows_only: true,
            };
            catalog.journal.insert(LogIndex(index), entry);
        }
        assert_eq!(at(149).flush_through(&catalog), LogIndex::ZERO);
        assert_eq!(at(150).flush_through(&catalog), LogIndex(7));
        assert!(!at(149).need_checkpoint(&catalog, 0));
        assert!(at(150).need_checkpoint(&catalog, 200));
        assert!(!at(150).need_checkpoint(&catalog, 201), "writes continue");
        assert!(at(250).need_checkpoint(&catalog, u64::MAX), "idle");
        catalog.checkpoint = Some(CheckpointRef {
            object: object(),
            index: LogIndex(9),
            older: Vec::new(),
        });
        assert!(!at(999).need_checkpoint(&catalog, 0), "a shard needs them");
    }
}
