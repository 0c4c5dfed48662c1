//! Which ranges are cached, and which are evicted next (the CLOCK algorithm).
//!
//! Methods return the extents that they remove, for the caller to drop outside the lock.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Arc, Weak};

use super::extent::Extent;

/// The maximum number of cached ranges, which limits the index to about 40 MB of memory.
const ENTRIES_MAX: usize = 100_000;

/// An object's key, and the offset of a range in it.
type RangeKey = (Arc<str>, u64);

struct Entry {
    end: u64,
    extent: Arc<Extent>,
    /// The entry's key in the eviction queue.
    turn: u64,
    /// Whether it was read since it was queued.
    is_used: bool,
}

/// The cached ranges and their eviction queue. No range contains another, so among an object's
/// ranges that start at or before an offset, the last one reaches furthest.
#[derive(Default)]
pub(super) struct Index {
    entries: BTreeMap<RangeKey, Entry>,
    queue: BTreeMap<u64, RangeKey>,
    last_turn: u64,
    /// Extents that were removed while a reader had them.
    removed: Vec<Weak<Extent>>,
    /// Changes when a search for deleted objects begins. Earlier downloads are not cached.
    pub(super) generation: u64,
}

impl Index {
    /// The extent that contains a range, and the range's position in the file.
    pub(super) fn find(&mut self, key: &str, range: &Range<u64>) -> Option<(Arc<Extent>, u64)> {
        let last: RangeKey = (key.into(), range.start);
        let ((object, start), entry) = self.entries.range_mut(..=last).next_back()?;
        if **object != *key || entry.end < range.end {
            return None;
        }
        entry.is_used = true;
        let position = entry.extent.position + (range.start - start);
        Some((Arc::clone(&entry.extent), position))
    }

    pub(super) fn insert(
        &mut self,
        key: &str,
        range: Range<u64>,
        extent: Arc<Extent>,
    ) -> Vec<Arc<Extent>> {
        if self.find(key, &range).is_some() {
            return vec![extent];
        }
        let contained = self.remove_within(key, range.clone());
        self.enqueue((key.into(), range.start), range.end, extent);
        contained
    }

    fn enqueue(&mut self, key: RangeKey, end: u64, extent: Arc<Extent>) {
        self.last_turn += 1;
        self.queue.insert(self.last_turn, key.clone());
        let entry = Entry {
            end,
            extent,
            turn: self.last_turn,
            is_used: false,
        };
        self.entries.insert(key, entry);
    }

    /// Removes the ranges of an object that `range` contains.
    pub(super) fn remove_within(&mut self, key: &str, range: Range<u64>) -> Vec<Arc<Extent>> {
        let first: RangeKey = (key.into(), range.start);
        let last: RangeKey = (key.into(), range.end);
        let mut extents = Vec::new();
        self.removed.retain(|extent| extent.strong_count() > 0);
        for (_, entry) in self
            .entries
            .extract_if(first..last, |_, entry| entry.end <= range.end)
        {
            self.queue.remove(&entry.turn);
            if Arc::strong_count(&entry.extent) > 1 {
                self.removed.push(Arc::downgrade(&entry.extent));
            }
            extents.push(entry.extent);
        }
        extents
    }

    /// Evicts extents that no reader holds, until `bytes` are freed and the index is below
    /// [`ENTRIES_MAX`], or none is left.
    pub(super) fn evict(&mut self, mut bytes: u64) -> Vec<Arc<Extent>> {
        let mut extents = Vec::new();
        for _ in 0..2 * self.queue.len() {
            if bytes == 0 && self.entries.len() < ENTRIES_MAX {
                break;
            }
            let next = self.queue.pop_first();
            let Some((key, entry)) = next.and_then(|(_, key)| self.entries.remove_entry(&key))
            else {
                break;
            };
            if entry.is_used || Arc::strong_count(&entry.extent) > 1 {
                self.enqueue(key, entry.end, entry.extent);
            } else {
                bytes = bytes.saturating_sub(entry.extent.size);
                extents.push(entry.extent);
            }
        }
        extents
    }

    /// Starts a new generation, and returns the keys of all cached objects.
    pub(super) fn next_generation(&mut self) -> BTreeSet<Arc<str>> {
        self.generation += 1;
        self.entries
            .keys()
            .map(|(key, _)| Arc::clone(key))
            .collect()
    }

    pub(super) fn is_removed_extent_in_use(&self) -> bool {
        self.removed.iter().any(|extent| extent.strong_count() > 0)
    }
}
