//! The progress of a re-resolution of identities.

use serde::{Deserialize, Serialize};

use crate::id::LogIndex;

/// People resolved anew by the rules of an index.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reresolution {
    /// The entry that began it.
    pub begun: LogIndex,
    /// The entry that ended it; `None`: it goes on.
    pub finished: Option<LogIndex>,
    /// What it has changed so far.
    pub people: ReresolvedPeople,
    /// People alive when it ended.
    pub population: u64,
}

/// What resolving people anew does to them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReresolvedPeople {
    /// People who are part of another one.
    pub merged: u64,
    /// People who have become several.
    pub split: u64,
    /// People who live and did not: new ones, and ones who had been merged away.
    pub created: u64,
    /// People who are not as before: the merged and split ones, and who has gained or lost
    /// identifiers or rows by it.
    pub changed: u64,
    /// People with too many rows to be joined or parted: they stay as they are.
    pub kept: u64,
}

impl ReresolvedPeople {
    /// Adds another's.
    pub fn add(&mut self, other: &Self) {
        self.merged += other.merged;
        self.split += other.split;
        self.created += other.created;
        self.changed += other.changed;
        self.kept += other.kept;
    }

    /// People who are as before, of `population` who live now.
    pub fn unchanged(&self, population: u64) -> u64 {
        (population + self.merged).saturating_sub(self.created + self.changed)
    }
}
