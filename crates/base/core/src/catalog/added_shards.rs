//! Shards that are added to a running cluster (ADR 130).
//!
//! An added shard starts as a copy of [`ShardId::FIRST`] without its people. It is built from that
//! shard's manifest, and from that shard's sections of the later journal entries.

use serde::{Deserialize, Serialize};

use super::{objects::ManifestRef, state::Catalog};
use crate::id::{LogIndex, ShardEpoch, ShardId};

/// Adds shards. It is part of the chain, so no later entry was built for fewer shards.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddShards {
    /// The next sequence number of the chain.
    pub chain: u64,
    /// The shards, whose numbers must follow the existing ones without a gap.
    pub shards: Vec<NewShard>,
}

/// The initial state of an added shard.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewShard {
    /// Its number.
    pub shard: ShardId,
    /// The highest epoch among the objects under its key prefix. Its first owner gets the next one.
    pub epoch: ShardEpoch,
    /// Its manifest; `None` if the first shard had none to copy.
    pub manifest: Option<ManifestRef>,
}

/// The record of a log entry that added shards.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardAddition {
    /// The entry's log index.
    pub index: LogIndex,
    /// The number of people who were created before it.
    pub people_created: u64,
    /// The first shard that it added.
    pub first: ShardId,
    /// The last shard that it added.
    pub last: ShardId,
}

impl Catalog {
    /// The current number of shards.
    pub fn shard_count(&self) -> u16 {
        self.cluster
            .as_ref()
            .map_or(0, |cluster| cluster.shard_count)
    }

    /// The number of shards that are declared, and not added yet.
    pub fn pending_shards(&self) -> u16 {
        self.declared_shards.saturating_sub(self.shard_count())
    }

    /// The index of the entry that added a shard; 0 for one that the cluster was created with.
    pub fn shard_added_at(&self, shard: ShardId) -> LogIndex {
        let mut additions = self.people.shard_additions.iter();
        let addition = additions.rfind(|addition| addition.first <= shard);
        addition.map_or(LogIndex::ZERO, |addition| addition.index)
    }

    /// The shards that exist at an index, ascending.
    pub fn shards_at(&self, index: LogIndex) -> Vec<ShardId> {
        let shards = self.shards.keys().copied();
        shards
            .take_while(|shard| self.shard_added_at(*shard) <= index)
            .collect()
    }
}
