//! Erasures in the catalog: which ones are hidden but not yet purged.
//!
//! The catalog lists no erased people. The identity map and the shards learn them from the journal.

use imbl::{OrdMap, Vector};
use serde::{Deserialize, Serialize};

use crate::id::{LogIndex, PeopleList};

/// The result of one call of a purge step.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct PurgeProgress {
    /// Whether the step has finished. Otherwise it must be called again.
    pub done: bool,
    /// Bytes that this call rewrote.
    pub bytes_rewritten: u64,
}

/// The erasure of some people, which hides them at every log index.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erase {
    /// The number of erased people, not counting their aliases.
    pub people: u64,
    /// The losers of the pending merges that end without moving any rows.
    pub ended_merges: PeopleList,
    /// Below this index, some of the erased data was stored under other people. The floor is raised
    /// to it, and older pins end.
    pub floor: LogIndex,
    /// Whether this is the expiry of anonymous people, as opposed to a requested erasure.
    pub is_expiry: bool,
}

/// The state of erasures. Its size is bounded.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Erasures {
    /// The index of the last erasure; 0 if there is none.
    pub last: LogIndex,
    /// The bytes of all erasures up to this index have been removed.
    pub purged_through: LogIndex,
    /// Number of people ever erased or expired, without their aliases.
    pub people: u64,
    /// The indexes of the entries that erased on request or lifted a suppression, ascending. Those
    /// that were truncated from the journal are dropped when the next one is added.
    pub journal_entries: Vector<LogIndex>,
    /// The commit time of each unpurged erasure, UTC microseconds. If there are many, the last
    /// item stands for several: it has the index of the newest and the time of the oldest.
    pub(super) unpurged: OrdMap<LogIndex, i64>,
    /// For recent unmerges, by the index of the decision: the entry that moved the last rows back.
    pub(super) unmerges: OrdMap<LogIndex, LogIndex>,
}

impl Erasures {
    /// Whether nothing has been recorded.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether some erasure is hidden but not purged.
    pub fn has_unpurged(&self) -> bool {
        self.last > self.purged_through
    }

    /// A time no later than the commit of the oldest unpurged erasure, UTC microseconds.
    pub fn oldest_unpurged_stamp(&self) -> Option<i64> {
        self.unpurged.get_min().map(|(_, stamp)| *stamp)
    }

    /// The index from which two people's rows are separate again, after their merge was undone at
    /// `cut`. An identity repair moves the rows in that same entry, and an unmerge in a later one.
    pub fn rows_separated_at(&self, cut: LogIndex) -> LogIndex {
        self.unmerges.get(&cut).copied().unwrap_or(cut)
    }
}
