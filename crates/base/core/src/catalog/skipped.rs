//! Journal entries that some shards skip at an operator's request.
//!
//! Like every [`super::Command`], these types are replicated and stored: fields are added with a
//! default, and never renamed or reused.

use serde::{Deserialize, Serialize};

use super::state::Catalog;
use crate::id::{LogIndex, ShardId};

/// A shard and the replacement for its section of an entry, in the format of [`crate::journal`].
pub type Instead = (ShardId, Vec<u8>);

/// Lets shards continue without their section of an entry whose object is corrupt.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SkipEntry {
    /// The index of the journal entry to skip.
    pub entry: LogIndex,
    /// The replacement section of each affected shard.
    pub instead: Vec<Instead>,
}

/// The state of a skipped journal entry.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Skipped {
    /// The replacement sections. Shards that are not listed read the original object.
    pub instead: Vec<Instead>,
    /// Whether its rows were reloaded, or their loss was accepted.
    #[serde(default)]
    pub settled: bool,
}

impl Catalog {
    /// The replacement section that a shard reads for a skipped entry.
    pub fn instead_of(&self, entry: LogIndex, shard: ShardId) -> Option<&[u8]> {
        let skipped = &self.skipped.get(&entry)?.instead;
        let instead = skipped.iter().find(|(of, _)| *of == shard);
        instead.map(|(_, bytes)| bytes.as_slice())
    }

    /// The entries up to `index` whose rows are missing, each with the number of affected shards.
    pub fn missing_at(&self, index: LogIndex) -> impl Iterator<Item = (LogIndex, usize)> + '_ {
        let skipped = self.skipped.range(..=index);
        let missing = skipped.filter(|(_, skipped)| !skipped.settled);
        missing.map(|(entry, skipped)| (*entry, skipped.instead.len()))
    }
}
