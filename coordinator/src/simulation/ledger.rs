//! The reference log: each entry as it was first applied by any coordinator, and the resulting
//! catalogs.
//!
//! Checks the log's invariants. Entries are read from the coordinators' disks and applied again.
//! Whether an entry was allowed is checked against the preceding catalog, independently of the
//! checks in `apply`.

use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hash, Hasher},
};

use tagma_core::{
    LogIndex, Term,
    catalog::{Batch, Catalog, Command, CommitManifest, Entry, ProducerId},
};

use super::{history::Acknowledged, violation::Violation};
use crate::raft::{Disk, Leadership, RaftNode, read_frame};

/// The reference log: every entry that any coordinator has applied, with the resulting catalogs.
pub(super) struct Ledger {
    /// The encoded entries, from index 1.
    frames: Vec<Vec<u8>>,
    /// The catalog at each index, starting with the empty one at index 0.
    catalogs: Vec<Catalog>,
    /// The leader of each term.
    leaders: BTreeMap<Term, u64>,
    /// The index at which each request was committed, by producer and sequence number.
    taken: BTreeMap<(ProducerId, u64), LogIndex>,
    /// The index up to which each coordinator's log has been compared.
    compared: BTreeMap<u64, u64>,
    manifests: u64,
    trace: DefaultHasher,
}

impl Ledger {
    /// Creates an empty ledger.
    pub(super) fn new() -> Self {
        Self {
            frames: Vec::new(),
            catalogs: vec![Catalog::default()],
            leaders: BTreeMap::new(),
            taken: BTreeMap::new(),
            compared: BTreeMap::new(),
            manifests: 0,
            trace: DefaultHasher::new(),
        }
    }

    /// Checks a coordinator's leadership, and the entries that it has applied since the last call.
    pub(super) fn follow(
        &mut self,
        node: u64,
        raft: &RaftNode,
        disk: &Disk,
    ) -> Result<(), Violation> {
        let leadership = raft.leadership().borrow().clone();
        self.judge_leader(node, leadership)?;
        let catalog = raft.catalog();
        let applied = catalog.applied.0;
        let compared = self.compared.insert(node, applied).unwrap_or(0);
        for index in compared + 1..=applied {
            // Entries that arrived in a snapshot are not in the node's log.
            let Some(frame) = disk.frame(index) else {
                continue;
            };
            match self.frames.get(position(index) - 1) {
                None => self.take(index, frame)?,
                Some(known) if *known == frame => {}
                // This may be a stale entry that a snapshot has replaced and that is not purged
                // yet.
                Some(_) => self.judge_catalog(node, &catalog)?,
            }
        }
        Ok(())
    }

    /// Checks that a coordinator's catalog equals the reference catalog at the same index.
    pub(super) fn judge_catalog(&self, node: u64, catalog: &Catalog) -> Result<(), Violation> {
        let index = catalog.applied.0;
        match self.catalogs.get(position(index)) {
            Some(known) if known != catalog => Err(Violation::OtherCatalog { node, index }),
            _ => Ok(()),
        }
    }

    /// Checks that every acknowledged request was committed at the index returned to its writer.
    pub(super) fn judge_requests(&self, acknowledged: &[Acknowledged]) -> Result<(), Violation> {
        let is_lost = |told: &&Acknowledged| {
            let taken = self.taken.get(&(told.producer, told.sequence));
            taken != Some(&told.index)
        };
        let lost = acknowledged.iter().find(is_lost);
        lost.map_or(Ok(()), |lost| {
            Err(Violation::Lost {
                producer: lost.producer,
                sequence: lost.sequence,
            })
        })
    }

    /// The numbers of entries, terms with a leader, and manifests.
    pub(super) fn counts(&self) -> (usize, usize, u64) {
        (self.frames.len(), self.leaders.len(), self.manifests)
    }

    /// A hash of all entries.
    pub(super) fn trace(&self) -> u64 {
        self.trace.finish()
    }

    fn judge_leader(&mut self, node: u64, now: Leadership) -> Result<(), Violation> {
        if let Some(reason) = now.stopped {
            return Err(Violation::Stopped { node, reason });
        }
        if !now.is_leader {
            return Ok(());
        }
        let (term, second) = (now.term, node);
        match *self.leaders.entry(term).or_insert(node) {
            first if first == node => Ok(()),
            first => Err(Violation::TwoLeaders {
                term,
                first,
                second,
            }),
        }
    }

    /// Appends the next entry to the reference log, applies it and checks it.
    fn take(&mut self, index: u64, frame: Vec<u8>) -> Result<(), Violation> {
        assert_eq!(
            position(index),
            self.frames.len() + 1,
            "nothing is left out"
        );
        frame.hash(&mut self.trace);
        let (term, entry) = read_frame(&frame);
        self.frames.push(frame);
        let before = self.catalogs.last().cloned().unwrap_or_default();
        let (mut now, index) = (before.clone(), LogIndex(index));
        match entry {
            None => now.pass(index, term),
            Some(entry) => {
                let outcome = now.apply(index, term, &entry);
                if !outcome.is_refusal() {
                    self.judge(&before, &now, (index, &entry))?;
                }
            }
        }
        self.catalogs.push(now);
        Ok(())
    }

    /// Checks an entry that the catalog accepted.
    fn judge(
        &mut self,
        before: &Catalog,
        now: &Catalog,
        (index, entry): (LogIndex, &Entry),
    ) -> Result<(), Violation> {
        let moved = now.shards.iter().find(|(shard, now)| {
            let known = before.shards.get(*shard);
            known.is_some_and(|known| now.owner != known.owner && now.epoch <= known.epoch)
        });
        if let Some((shard, _)) = moved {
            let (shard, index) = (*shard, index.0);
            return Err(Violation::SameEpoch { shard, index });
        }
        match &entry.command {
            Command::CommitManifest(commit) => self.judge_manifest(before, index, commit),
            Command::Batch(batch) => self.judge_batch(index, batch),
            _ => Ok(()),
        }
    }

    /// Checks that a manifest has the shard's current epoch and was written by its owner, whose
    /// node ID is the prefix of the key.
    fn judge_manifest(
        &mut self,
        before: &Catalog,
        index: LogIndex,
        commit: &CommitManifest,
    ) -> Result<(), Violation> {
        self.manifests += 1;
        let key = &commit.manifest.object.key;
        let is_owners = before.shards.get(&commit.shard).is_some_and(|now| {
            let owner = now.owner.map(|owner| format!("{owner}/"));
            now.epoch == commit.epoch && owner.is_some_and(|owner| key.starts_with(&owner))
        });
        if is_owners {
            return Ok(());
        }
        Err(Violation::NotTheOwner {
            shard: commit.shard,
            index: index.0,
            key: key.clone(),
        })
    }

    fn judge_batch(&mut self, index: LogIndex, batch: &Batch) -> Result<(), Violation> {
        for request in &batch.requests {
            let (producer, sequence) = (request.producer, request.sequence);
            if let Some(first) = self.taken.insert((producer, sequence), index) {
                return Err(Violation::TakenTwice {
                    producer,
                    sequence,
                    first,
                    second: index,
                });
            }
        }
        Ok(())
    }
}

/// Converts a log index to a vector index.
fn position(index: u64) -> usize {
    usize::try_from(index).expect("a run is short")
}
