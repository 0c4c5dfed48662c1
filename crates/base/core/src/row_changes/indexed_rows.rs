//! `IndexedRows`: a [`RowSet`] for a scan, which looks up many values in no particular order.
//!
//! Rows are sorted by person, so nearly each is in another bitmap than the previous one. Searching
//! the set's tree for it would take most of a scan's time.

use std::{
    collections::HashMap,
    hash::{BuildHasherDefault, Hasher},
    sync::{
        Arc, OnceLock,
        atomic::{AtomicUsize, Ordering},
    },
};

use super::row_set::{BITMAP_BITS, RowSet, has_bit};

type Bitmaps = HashMap<i64, Arc<[u64]>, BuildHasherDefault<KeyHasher>>;

/// A set that builds a hash index once it has had more lookups than it has bitmaps.
#[derive(Debug, Default)]
pub(super) struct IndexedRows {
    pub(super) rows: RowSet,
    lookups: AtomicUsize,
    index: OnceLock<Bitmaps>,
}

impl IndexedRows {
    pub(super) fn new(rows: RowSet) -> Self {
        Self {
            rows,
            ..Self::default()
        }
    }

    /// For each of `seqs`, whether the set has it.
    pub(super) fn contains_each(&self, seqs: &[i64]) -> Vec<bool> {
        let bitmaps = &self.rows.bitmaps;
        // After a full dump, every row in effect is newer than the whole set.
        let last = bitmaps.get_max().map_or(-1, |(key, _)| *key);
        let older = seqs.iter().filter(|seq| **seq >> BITMAP_BITS <= last);
        let lookups = older.count();
        if self.lookups.fetch_add(lookups, Ordering::Relaxed) + lookups <= bitmaps.len() {
            return self.rows.contains_each(seqs);
        }
        let index = self.index.get_or_init(|| {
            let entries = bitmaps.iter();
            entries
                .map(|(key, words)| (*key, Arc::clone(words)))
                .collect()
        });
        // In a loop of their own, the cache misses on the bitmaps overlap.
        let found = Vec::from_iter(seqs.iter().map(|seq| index.get(&(seq >> BITMAP_BITS))));
        let found = found.into_iter().zip(seqs);
        found
            .map(|(words, seq)| words.is_some_and(|words| has_bit(words, *seq)))
            .collect()
    }
}

/// Multiplicative hashing. The keys are positions in the log, which no client chooses.
#[derive(Default)]
struct KeyHasher(u64);

impl Hasher for KeyHasher {
    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.write_u64(u64::from(*byte));
        }
    }

    fn write_u64(&mut self, key: u64) {
        self.0 = (self.0 ^ key).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    }

    fn finish(&self) -> u64 {
        self.0.rotate_left(26)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lookups_are_the_same_before_and_after_the_index_is_built() {
        let is_member = |seq: &i64| seq % 7 == 0 && (5_000..30_000).contains(seq);
        let rows = IndexedRows::new(RowSet::of(&Vec::from_iter((0..40_000).filter(is_member))));
        assert_eq!(rows.contains_each(&[7_000, 7_001]), [true, false]);
        assert!(rows.index.get().is_none());
        let shuffled = Vec::from_iter((0..40_000).map(|number| number * 7_919 % 40_000));
        let expected = Vec::from_iter(shuffled.iter().map(is_member));
        assert_eq!(rows.contains_each(&shuffled), expected);
        assert!(rows.index.get().is_some());
    }
}
