//! An in-memory index of a forward file, which finds an entry with one access to the index and one
//! to the file.
//!
//! A bucket stores the position of its first entry, and a one-byte tag for each of its first twelve
//! entries: the eight bits of the hash after those that choose the bucket. Entries are sorted, so
//! the tags are too.

use crate::table::{bucket_bits, bucket_of};

/// The number of one-byte hash tags in a bucket, which has 4 to 8 entries on average.
const TAGS: usize = 12;

/// The value of unused tag slots in a bucket. It is greater than every tag.
const NO_TAG: u8 = u8::MAX;

#[derive(Debug, Clone, Copy)]
#[repr(align(16))]
struct IndexedBucket {
    first: u32,
    tags: [u8; TAGS],
}

/// An index from the leading bits of a key to its position in a sorted list of uniform keys.
#[derive(Debug)]
pub(super) struct BucketIndex {
    buckets: Vec<IndexedBucket>,
    bits: u32,
}

impl BucketIndex {
    /// Indexes fewer than 2³² ascending `keys`.
    pub(super) fn new(keys: impl ExactSizeIterator<Item = u64>) -> Self {
        let bits = bucket_bits(keys.len());
        let empty = IndexedBucket {
            first: 0,
            tags: [NO_TAG; TAGS],
        };
        let mut buckets = vec![empty; 1 << bits];
        for (position, key) in (0_u32..).zip(keys) {
            let bucket = &mut buckets[bucket_of(key, bits)];
            if bucket.tags[0] == NO_TAG {
                bucket.first = position;
            }
            if let Some(slot) = bucket.tags.get_mut((position - bucket.first) as usize) {
                *slot = tag(key, bits);
            }
        }
        Self { buckets, bits }
    }

    /// A byte of the bucket that [`Self::start`] reads, for bringing it into the CPU cache.
    #[inline]
    pub(super) fn byte(&self, key: u64) -> &u8 {
        &self.buckets[bucket_of(key, self.bits)].tags[0]
    }

    /// The position from which to search for `key`, and at which it usually is. Returns `None` for
    /// about 97% of the absent keys, and never for a key that is in the list.
    #[inline]
    pub(super) fn start(&self, key: u64) -> Option<usize> {
        let bucket = &self.buckets[bucket_of(key, self.bits)];
        let wanted = tag(key, self.bits);
        let below: u8 = bucket.tags.iter().map(|tag| u8::from(*tag < wanted)).sum();
        let next = bucket.tags.get(usize::from(below));
        let position = bucket.first as usize + usize::from(below);
        next.is_none_or(|tag| *tag == wanted).then_some(position)
    }

    pub(super) fn memory_bytes(&self) -> usize {
        size_of_val(self.buckets.as_slice())
    }
}

#[inline]
fn tag(key: u64, bits: u32) -> u8 {
    (((key << bits) >> 56) as u8).min(NO_TAG - 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scattered(number: u64) -> u64 {
        let bytes = blake3::hash(&number.to_le_bytes());
        u64::from_le_bytes(*bytes.as_bytes().first_chunk().expect("32 bytes"))
    }

    #[test]
    fn a_search_starts_at_or_before_every_key() {
        for count in [0_u64, 1, 7, 100, 4_000] {
            let mut keys = Vec::from_iter((0..count).map(scattered));
            // Add overfull buckets at both ends, repeated keys, and keys with the maximum tag byte.
            keys.extend((0..count.min(40)).flat_map(|n| [n << 45, !(n << 45), 1 << 63]));
            keys.sort_unstable();
            let index = BucketIndex::new(keys.iter().copied());
            for key in &keys {
                let first = keys.partition_point(|other| other < key);
                let start = index.start(*key).expect("it is there");
                assert!((first.saturating_sub(64)..=first).contains(&start));
            }
            let absent = (count..count + 2_000).filter_map(|n| index.start(scattered(n)));
            assert!(count < 4_000 || absent.count() < 120);
        }
    }
}
