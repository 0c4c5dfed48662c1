//! Declares a higher number of shards, and adds them.

use super::super::{
    added_shards::{AddShards, NewShard, ShardAddition},
    outcome::{Outcome, Refusal},
    state::Catalog,
    worker::Assignment,
};
use crate::{
    error::ErrorKind,
    id::{LogIndex, ShardId},
    limits::SHARDS_MAX,
};

/// The maximum number of shards that one entry adds. It is limited because each has a manifest.
const ADDED_SHARDS_MAX: u16 = 1_024;

impl Catalog {
    /// Checks a number of shards to declare.
    ///
    /// # Errors
    /// Invalid if it is below the current number, or too far above it.
    pub fn check_shard_count(&self, count: u32) -> Result<u16, Refusal> {
        let current = self.shard_count();
        let max = SHARDS_MAX.min(current + ADDED_SHARDS_MAX);
        let valid = u16::try_from(count).ok();
        valid
            .filter(|count| (current..=max).contains(count))
            .ok_or_else(|| {
                let message = format!(
                    "the number of shards must be between {current} and {max}, not {count}: \
                 shards cannot be removed, and at most {ADDED_SHARDS_MAX} are added at a time"
                );
                Refusal::new(ErrorKind::Invalid, message)
            })
    }

    pub(super) fn declare_shards(&mut self, count: u16) -> Outcome {
        if let Err(refusal) = self.check_shard_count(count.into()) {
            return Outcome::Refused(refusal);
        }
        self.declared_shards = count;
        self.trim_journal();
        Outcome::Done
    }

    pub(super) fn add_shards(&mut self, index: LogIndex, add: &AddShards) -> Outcome {
        if let Err(refusal) = self.next_link(add.chain) {
            return Outcome::Refused(refusal);
        }
        let pending = ShardId::all(self.declared_shards).skip(self.shards.len());
        let numbers = add.shards.iter().map(|new| new.shard);
        let is_current = numbers.eq(pending.take(add.shards.len()))
            && add.shards.iter().all(|new| flushed(new) >= self.trimmed);
        let ends = add.shards.first().zip(add.shards.last());
        let Some((first, last)) = ends.filter(|_| is_current) else {
            let message = "the number of shards changed while the new shards were being prepared";
            return Outcome::refused(ErrorKind::Conflict, message);
        };
        for new in &add.shards {
            let assignment = Assignment {
                epoch: new.epoch,
                since: index,
                manifest: new.manifest.clone(),
                ..Assignment::default()
            };
            self.shards.insert(new.shard, assignment);
            self.people.next_ordinal.push_back(0);
            self.inherit_journal(new);
        }
        self.people.shard_additions.push(ShardAddition {
            index,
            people_created: self.people.created,
            first: first.shard,
            last: last.shard,
        });
        if let Some(cluster) = &mut self.cluster {
            cluster.shard_count = last.shard.get();
        }
        self.chain = add.chain;
        self.trim_journal();
        Outcome::Done
    }

    /// Makes a new shard read the first shard's sections of the journal entries after its manifest.
    fn inherit_journal(&mut self, new: &NewShard) {
        let later = self.journal.range(flushed(new).next()..);
        let inherited = later.filter_map(|(index, entry)| {
            let (shard, section) = *entry.sections.first()?;
            let is_applied = shard == ShardId::FIRST && self.instead_of(*index, shard).is_none();
            is_applied.then_some((*index, section))
        });
        let inherited = Vec::from_iter(inherited);
        for (index, section) in inherited {
            if let Some(entry) = self.journal.get_mut(&index) {
                entry.sections.push((new.shard, section));
            }
        }
    }
}

fn flushed(new: &NewShard) -> LogIndex {
    let manifest = new.manifest.as_ref();
    manifest.map_or(LogIndex::ZERO, |manifest| manifest.flushed)
}
