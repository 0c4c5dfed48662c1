//! What ADR 104 says must remain of a table's stored rows after the expired ones are removed.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::schema::TableKind;

/// One stored copy of a row. All rows name the same identifiers.
#[derive(Debug, Clone, Copy)]
pub(super) struct StoredRow {
    pub(super) seq: i64,
    pub(super) person: u32,
    /// Whether a merge has moved the row to `person`.
    pub(super) has_moved: bool,
    pub(super) time: Option<i64>,
    pub(super) key: Option<i64>,
    pub(super) version: Option<i64>,
    pub(super) is_deletion: bool,
}

/// The numbers of stored rows that must remain after the removal, by kind.
#[derive(Debug)]
pub(super) struct Remainder {
    /// The rows that have not expired.
    pub(super) rows: u64,
    pub(super) tombstones: u64,
    pub(super) links: u64,
}

impl StoredRow {
    pub(super) fn moved_to(&self, person: u32) -> Self {
        Self {
            person,
            has_moved: true,
            ..*self
        }
    }

    /// Whether this row keeps `other` from taking effect. A deletion without a version resets its
    /// key.
    fn hides(&self, other: &Self) -> bool {
        let is_reset = self.is_deletion && self.version.is_none();
        (self.person, self.key) == (other.person, other.key)
            && (is_reset || (self.version, self.seq) > (other.version, other.seq))
    }
}

/// What must remain of `stored`. A row expires if its time is below `before` or, without a time, if
/// its `_seq` is below `arrived_before`.
pub(super) fn remainder(
    stored: &[StoredRow],
    kind: TableKind,
    before: i64,
    arrived_before: i64,
) -> Remainder {
    let has_expired = |row: &&StoredRow| {
        let by_arrival = row.seq < arrived_before;
        row.time.map_or(by_arrival, |time| time < before)
    };
    let (expired, rows): (Vec<&StoredRow>, Vec<_>) = stored.iter().partition(has_expired);
    let is_needed = |row: &StoredRow| match kind {
        TableKind::Attributes => row.is_deletion,
        TableKind::Keyed => rows.iter().any(|other| row.hides(other)),
        _ => false,
    };
    // Both copies of a moved row stay if one must.
    let needed = expired.iter().filter(|row| is_needed(row));
    let needed = BTreeSet::from_iter(needed.map(|row| row.seq));
    let (mut tombstones, mut recent, mut old) = (0, 0, BTreeMap::<_, u64>::new());
    for row in expired {
        if needed.contains(&row.seq) {
            tombstones += 1;
        } else if row.seq >= arrived_before {
            recent += 1;
        } else {
            *old.entry((row.person, row.has_moved)).or_default() += 1;
        }
    }
    Remainder {
        rows: rows.len() as u64,
        tombstones,
        // Of equal identity links whose loads can no longer be undone, the first and the last stay.
        links: recent + old.values().map(|equal| *equal.min(&2)).sum::<u64>(),
    }
}
