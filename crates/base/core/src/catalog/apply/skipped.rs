//! Skips a corrupt journal entry. Every holder of an affected shard reopens it, so that all holders
//! have the same state, whatever they had read before.

use super::super::{
    command::CommitManifest,
    outcome::Outcome,
    skipped::{Instead, SkipEntry},
    state::Catalog,
};
use crate::{
    error::ErrorKind,
    id::{LogIndex, ShardEpoch, ShardId},
};

/// The epoch increment that forces a reopen: an open shard survives an increment of 1.
const EPOCHS: u64 = 2;

impl Catalog {
    pub(super) fn skip_entry(&mut self, index: LogIndex, skip: &SkipEntry) -> Outcome {
        let entry = skip.entry;
        let Some(journal) = self.journal.get(&entry) else {
            let message = format!("journal entry {entry} does not exist or is no longer needed");
            return Outcome::refused(ErrorKind::NotFound, message);
        };
        let has_part = |shard: &ShardId| journal.sections.iter().any(|(of, _)| of == shard);
        let is_open = |(shard, _): &Instead| has_part(shard) && self.flushed(*shard) < entry;
        if let Some((shard, _)) = skip.instead.iter().find(|instead| !is_open(instead)) {
            let message = format!("shard {shard} does not need entry {entry}");
            return Outcome::refused(ErrorKind::Conflict, message);
        }
        for (shard, _) in &skip.instead {
            self.reopen_shard(index, *shard);
        }
        let skipped = self.skipped.entry(entry).or_default();
        skipped.settled = false;
        for (shard, bytes) in &skip.instead {
            skipped.instead.retain(|(of, _)| of != shard);
            skipped.instead.push((*shard, bytes.clone()));
        }
        Outcome::Done
    }

    pub(super) fn drop_runs(
        &mut self,
        index: LogIndex,
        commit: &CommitManifest,
        entry: LogIndex,
    ) -> Outcome {
        let outcome = self.commit_manifest(commit);
        if outcome.is_refusal() {
            return outcome;
        }
        self.reopen_shard(index, commit.shard);
        let skipped = self.skipped.entry(entry).or_default();
        skipped.settled = false;
        if skipped.instead.iter().all(|(of, _)| *of != commit.shard) {
            // The shard has flushed the entry, so it never reads this empty replacement section.
            skipped.instead.push((commit.shard, Vec::new()));
        }
        outcome
    }

    fn reopen_shard(&mut self, index: LogIndex, shard: ShardId) {
        if let Some(assignment) = self.shards.get_mut(&shard) {
            assignment.epoch = ShardEpoch(assignment.epoch.0 + EPOCHS);
            assignment.since = index;
        }
    }

    pub(super) fn settle_skipped(&mut self, entry: LogIndex) -> Outcome {
        let Some(skipped) = self.skipped.get_mut(&entry) else {
            let message = format!("entry {entry} was not skipped");
            return Outcome::refused(ErrorKind::NotFound, message);
        };
        skipped.settled = true;
        Outcome::Done
    }
}
