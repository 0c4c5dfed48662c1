//! `IndexedRows`: a [`RowSet`] for a scan, which looks up many values in no particular order.
//!
//! Rows are sorted by person, so nearly every row is in a different bitmap from the previous one.
//! Searching the set's tree for each bitmap would take most of a scan's time.

use std::sync::{
    Arc, OnceLock,
    atomic::{AtomicUsize, Ordering},
};

use super::row_set::{BITMAP_BITS, RowSet, has_bit};

/// A set that builds a hash index once it has had more lookups than it has bitmaps.
#[derive(Debug, Default)]
pub struct IndexedRows {
    pub(super) rows: RowSet,
    lookups: AtomicUsize,
    index: OnceLock<BitmapIndex>,
}

impl IndexedRows {
    /// The set `rows`, without an index yet.
    pub fn new(rows: RowSet) -> Self {
        Self {
            rows,
            ..Self::default()
        }
    }

    /// The values.
    pub fn rows(&self) -> &RowSet {
        &self.rows
    }

    /// For each of `seqs`, whether the set has it.
    pub fn contains_each(&self, seqs: &[i64]) -> Vec<bool> {
        let bitmaps = &self.rows.bitmaps;
        // Skip values beyond the set: after a full reload of a table, all current rows are newer.
        let last = bitmaps.get_max().map_or(-1, |(key, _)| *key);
        let older = seqs.iter().filter(|seq| **seq >> BITMAP_BITS <= last);
        let lookups = older.count();
        if self.lookups.fetch_add(lookups, Ordering::Relaxed) + lookups <= bitmaps.len() {
            return self.rows.contains_each(seqs);
        }
        let index = self.index.get_or_init(|| BitmapIndex::of(&self.rows));
        // Find the bitmaps in one loop and test them in another, so that their cache misses
        // overlap.
        let found = Vec::from_iter(seqs.iter().map(|seq| index.get(seq >> BITMAP_BITS)));
        let found = found.into_iter().zip(seqs);
        found
            .map(|(words, seq)| words.is_some_and(|words| has_bit(words, *seq)))
            .collect()
    }
}

/// A hash table with linear probing. Its size is a power of two, and it is less than half full.
#[derive(Debug)]
struct BitmapIndex(Vec<Slot>);

type Slot = Option<(i64, Arc<[u64]>)>;

impl BitmapIndex {
    fn of(rows: &RowSet) -> Self {
        let mut index = Self(vec![None; (2 * rows.bitmaps.len() + 2).next_power_of_two()]);
        for (key, words) in &rows.bitmaps {
            let position = index.position(*key);
            index.0[position] = Some((*key, Arc::clone(words)));
        }
        index
    }

    fn get(&self, key: i64) -> Option<&[u64]> {
        let (_, words) = self.0[self.position(key)].as_ref()?;
        Some(&words[..])
    }

    /// The slot that has `key`, or else a free one. The hash needs no seed: keys are log positions,
    /// which clients cannot choose.
    fn position(&self, key: i64) -> usize {
        let slots = &self.0;
        let hash = key.cast_unsigned().wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let hash = (hash ^ (hash >> 32)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let mut position = (hash >> (64 - slots.len().trailing_zeros())) as usize;
        while slots[position].as_ref().is_some_and(|slot| slot.0 != key) {
            position = (position + 1) & (slots.len() - 1);
        }
        position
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
