//! The progress of a re-resolution of identities.

use serde::{Deserialize, Serialize};

use crate::id::LogIndex;

/// A re-resolution of all people under the identity rules in effect at its start.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reresolution {
    /// The entry that began it.
    pub begun: LogIndex,
    /// The entry that ended it; `None` while it is running.
    pub finished: Option<LogIndex>,
    /// What it has changed so far.
    pub people: ReresolvedPeople,
    /// The number of people who existed when it ended.
    pub population: u64,
}

/// The effect of a re-resolution on people.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReresolvedPeople {
    /// People who were merged into another person.
    pub merged: u64,
    /// People who were split into several.
    pub split: u64,
    /// People who were added: new ones, and restored ones who had been merged away.
    pub created: u64,
    /// People who changed: those merged or split, and those who gained or lost identifiers or rows.
    pub changed: u64,
    /// People who stay unchanged because they have too many rows to be merged or split.
    pub kept: u64,
}

impl ReresolvedPeople {
    /// Adds the counts of `other`.
    pub fn add(&mut self, other: &Self) {
        self.merged += other.merged;
        self.split += other.split;
        self.created += other.created;
        self.changed += other.changed;
        self.kept += other.kept;
    }

    /// The number of unchanged people, given the current `population`.
    pub fn unchanged(&self, population: u64) -> u64 {
        (population + self.merged).saturating_sub(self.created + self.changed)
    }
}
