//! `RecentKeys`: the entries of a key map that are not in files yet.

use std::hint::black_box;

use super::{
    entry::{Entry, SortedEntries},
    row_keys::{ByKey, KeyHash},
};

/// The memory that is counted for a slot. It has 17 bytes, and a hash table is 44 to 88 % full.
const SLOT_BYTES: usize = 32;

/// With this many, neither growing nor sorting needs much memory at a time.
const PARTITIONS: usize = 256;

#[derive(Debug)]
pub(super) struct RecentKeys {
    partitions: Vec<Partition>,
    /// The length of all entries, including replaced ones.
    pub(super) entry_bytes: usize,
    keys: usize,
}

#[derive(Debug, Default)]
struct Partition {
    offsets: ByKey<u32>,
    entries: Vec<u8>,
}

impl Default for RecentKeys {
    fn default() -> Self {
        Self {
            partitions: (0..PARTITIONS).map(|_| Partition::default()).collect(),
            entry_bytes: 0,
            keys: 0,
        }
    }
}

impl Partition {
    fn entry(&self, offset: u32) -> Entry<'_> {
        Entry::first(&self.entries[offset as usize..])
    }

    fn sorted(&self) -> Vec<Entry<'_>> {
        let mut entries = Vec::from_iter(self.offsets.values().map(|at| self.entry(*at)));
        entries.sort_unstable_by_key(|entry| entry.key);
        entries
    }
}

impl RecentKeys {
    /// The estimated memory.
    pub(super) fn bytes(&self) -> usize {
        self.keys * SLOT_BYTES + self.entry_bytes
    }

    pub(super) fn get(&self, key: KeyHash) -> Option<Entry<'_>> {
        let partition = &self.partitions[key.partition()];
        Some(partition.entry(*partition.offsets.get(&key)?))
    }

    /// Brings the entry of `key` into the processor's cache, and returns whether there is one.
    #[inline]
    pub(super) fn touch(&self, key: KeyHash) -> bool {
        let partition = &self.partitions[key.partition()];
        let Some(offset) = partition.offsets.get(&key) else {
            return false;
        };
        black_box(partition.entries[*offset as usize]);
        true
    }

    pub(super) fn set(&mut self, key: KeyHash, entry: &[u8]) {
        let Partition { offsets, entries } = &mut self.partitions[key.partition()];
        let end = entries.len() as u32;
        let offset = offsets.entry(key).or_insert(end);
        let old = &mut entries[*offset as usize..];
        if old.is_empty() {
            self.keys += 1;
        } else if Entry::first(old).bytes.len() >= entry.len() {
            old[..entry.len()].copy_from_slice(entry);
            return;
        }
        *offset = end;
        entries.extend_from_slice(entry);
        self.entry_bytes += entry.len();
    }

    pub(super) fn sorted(&self) -> SortedEntries<'_> {
        Box::new(self.partitions.iter().flat_map(Partition::sorted))
    }
}
