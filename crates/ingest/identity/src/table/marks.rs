//! `Marks`: a blocked Bloom filter for a table, with one 64-bit word per bucket.
//!
//! Most lookups in a table find nothing. The filter fits in the CPU cache and rejects them without
//! a read of the bucket (Putze, Sanders, Singler, "Cache-, hash- and space-efficient Bloom
//! filters", 2007). About one in forty absent keys is a false positive.

use super::bucket_of;

/// A Bloom filter: it has false positives, but no false negatives.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Marks {
    words: Vec<u64>,
    /// Number of leading bits of a key that select its word.
    bits: u32,
}

impl Marks {
    /// A filter of `1 << bits` words for `keys`, which must be uniformly distributed.
    pub(crate) fn of(bits: u32, keys: impl Iterator<Item = u64>) -> Self {
        let mut words = vec![0u64; 1 << bits];
        for key in keys {
            words[bucket_of(key, bits)] |= marked(key, bits);
        }
        Self { words, bits }
    }

    /// Whether the filter may contain `key`. False means that it certainly does not.
    #[inline]
    pub(crate) fn may_have(&self, key: u64) -> bool {
        let marked = marked(key, self.bits);
        let word = self.words.get(bucket_of(key, self.bits));
        word.is_some_and(|word| word & marked == marked)
    }

    /// Bytes on the heap.
    pub(crate) fn memory_bytes(&self) -> usize {
        size_of_val(self.words.as_slice())
    }
}

/// The two bits that a key sets in its word, selected by the 12 bits after its top `bits`.
#[inline]
fn marked(key: u64, bits: u32) -> u64 {
    let below = key << bits;
    (1u64 << (below >> 58)) | (1u64 << ((below >> 52) & 63))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::HashKey;

    #[test]
    fn what_is_there_is_never_denied_and_what_is_not_mostly_is() {
        let key = HashKey::from_bytes(&[9; 32]).expect("a key");
        let keys = |numbers: std::ops::Range<u32>| {
            let hashes = numbers.map(|number| key.hash(1, &number.to_le_bytes()));
            hashes.map(|hash| hash.high())
        };
        for bits in [0, 1, 4, 10] {
            let count = 6u32 << bits;
            let marks = Marks::of(bits, keys(0..count));
            assert!(keys(0..count).all(|key| marks.may_have(key)), "{bits}");
        }
        let marks = Marks::of(10, keys(0..6_144));
        let others = keys(10_000..20_000).filter(|key| marks.may_have(*key));
        assert!(others.count() < 600);
        assert!(!Marks::of(3, keys(0..0)).may_have(7));
    }
}
