//! A set of people of one shard, as an evaluation returns it.

use roaring::RoaringBitmap;

use crate::chunk::{CHUNK_WORDS, ChunkSet, join, split};

/// The portable format has a list for a chunk of at most so many people, and else its words.
const LISTED_MAX: u32 = 4_096;

/// A set of people of one shard, by ordinal, as a Roaring bitmap.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct OrdinalSet(RoaringBitmap);

impl OrdinalSet {
    /// The empty set.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds the people of a chunk. Cheapest in ascending order of chunks.
    pub(crate) fn insert_chunk(&mut self, chunk: u32, set: &ChunkSet) {
        match set.prefix() {
            Some(0) => {}
            Some(len) => {
                self.0
                    .insert_range(join(chunk, 0)..=join(chunk, (len - 1) as u16));
            }
            // Copying and scanning the bitmap costs more than adding a few positions.
            None if set.count() <= 64 => self.0.extend(set.iter().map(|at| join(chunk, at))),
            None => {
                let bytes: Vec<u8> = set.word_values().flat_map(u64::to_le_bytes).collect();
                self.0 |= RoaringBitmap::from_lsb0_bytes(join(chunk, 0), &bytes);
            }
        }
    }

    /// Number of people.
    pub fn len(&self) -> u64 {
        self.0.len()
    }

    /// Whether the set is empty.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a person is in it.
    pub fn contains(&self, ordinal: u32) -> bool {
        self.0.contains(ordinal)
    }

    /// Ordinals, ascending.
    pub fn iter(&self) -> impl Iterator<Item = u32> + '_ {
        self.0.iter()
    }

    /// The ordinals from `start` on, ascending, for resuming at a cursor.
    pub fn iter_from(&self, start: u32) -> impl Iterator<Item = u32> + '_ {
        self.0.range(start..)
    }

    /// Writes the ordinals from `start` on to `into`, ascending, and returns how many it wrote.
    pub fn read_from(&self, start: u32, into: &mut [u32]) -> usize {
        let (mut len, mut next) = (0, Some(start));
        while let (Some(start), [slot, rest @ ..]) = (next, &mut into[len..]) {
            // `next_many` of roaring 0.12 skips a run of all 65,536 positions of a chunk, so each
            // chunk's first person is read separately.
            let Some(first) = self.0.range(start..).next() else {
                break;
            };
            let last = join(split(first).0, u16::MAX);
            *slot = first;
            len += 1;
            if first < last {
                len += self.0.range(first + 1..=last).next_many(rest).len();
            }
            next = last.checked_add(1);
        }
        len
    }

    /// Sets `into` to the positions of its people in one chunk, ascending.
    pub fn positions(&self, chunk: u32, into: &mut Vec<u16>) {
        into.clear();
        let range = join(chunk, 0)..=join(chunk, u16::MAX);
        into.extend(self.0.range(range).map(|ordinal| split(ordinal).1));
    }

    /// Number of its people in one chunk.
    pub(crate) fn chunk_len(&self, chunk: u32) -> u32 {
        let range = join(chunk, 0)..=join(chunk, u16::MAX);
        self.0.range_cardinality(range) as u32
    }

    /// Sets `into` to its people in one chunk.
    pub(crate) fn chunk(&self, chunk: u32, into: &mut ChunkSet) {
        into.clear();
        if self.chunk_len(chunk) <= LISTED_MAX {
            let mut positions = Vec::new();
            self.positions(chunk, &mut positions);
            return into.insert_ascending(positions.into_iter());
        }
        // Roaring shows its words only in the portable format, which ends with the last chunk's.
        let mut own = RoaringBitmap::new();
        own.insert_range(join(chunk, 0)..=join(chunk, u16::MAX));
        own &= &self.0;
        own.remove_run_compression();
        let bytes = Self(own).serialize();
        let words = bytes[bytes.len() - 8 * CHUNK_WORDS..].as_chunks().0;
        for (word, bytes) in into.words_mut().iter_mut().zip(words) {
            *word = u64::from_le_bytes(*bytes);
        }
    }

    /// `self ∩ other`.
    pub fn and(&mut self, other: &Self) {
        self.0 &= &other.0;
    }

    /// `self ∪ other`.
    pub fn or(&mut self, other: &Self) {
        self.0 |= &other.0;
    }

    /// The set in the portable Roaring format.
    pub fn serialize(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(self.0.serialized_size());
        self.0
            .serialize_into(&mut bytes)
            .expect("a vector takes every write");
        bytes
    }
}

impl FromIterator<u32> for OrdinalSet {
    fn from_iter<I: IntoIterator<Item = u32>>(ordinals: I) -> Self {
        Self(ordinals.into_iter().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_set_survives_bytes_and_keeps_its_order() {
        let set: OrdinalSet = [7, 1, 65_535, 65_536, u32::MAX].into_iter().collect();
        let bytes = set.serialize();
        let back = OrdinalSet(RoaringBitmap::deserialize_from(&bytes[..]).expect("own bytes"));
        assert_eq!(back, set);
        let ordinals: Vec<_> = back.iter().collect();
        assert_eq!(ordinals, [1, 7, 65_535, 65_536, u32::MAX]);
        assert_eq!(back.iter_from(8).next(), Some(65_535));
        let mut some = [0; 3];
        assert_eq!(
            (back.read_from(2, &mut some), some),
            (3, [7, 65_535, 65_536])
        );
        assert_eq!((back.read_from(65_537, &mut some), some[0]), (1, u32::MAX));
        let mut positions = vec![3];
        back.positions(0, &mut positions);
        assert_eq!(positions, [1, 7, 65_535]);
        back.positions(1, &mut positions);
        assert_eq!(positions, [0]);
        assert!(back.contains(7) && !back.contains(8) && back.len() == 5);
    }

    #[test]
    fn reading_in_batches_returns_every_form_of_chunk() {
        let (mut set, mut chunk) = (OrdinalSet::new(), ChunkSet::default());
        for (number, len) in [(0, 65_536), (1, 65_536), (3, 70), (65_535, 65_536)] {
            chunk.fill(len);
            set.insert_chunk(number, &chunk);
        }
        let others = (join(4, 0)..join(5, 0)).step_by(3);
        set.or(&others.chain([join(6, 9), join(7, u16::MAX)]).collect());
        for start in [0, 1, 65_535, 65_536, join(3, 69), join(4, 100), u32::MAX] {
            for size in [0, 1, 8_192, 65_536, 300_000] {
                let mut read = vec![0; size];
                let len = set.read_from(start, &mut read);
                let expected: Vec<u32> = set.iter_from(start).take(size).collect();
                assert!(read[..len] == expected, "{size} from {start}");
            }
        }
    }

    #[test]
    fn a_chunk_has_the_same_people_in_every_form() {
        let mut set = OrdinalSet::new();
        set.0.insert_range(join(0, 0)..join(1, 0));
        set.0.insert_range(join(1, 9)..join(1, 30_000));
        set.0.insert_range(join(2, 9)..join(2, 30));
        for (chunk, step, count) in [(3, 2, 4_096), (4, 2, 4_097), (5, 3, 20_000), (7, 1, 1)] {
            set.0.extend((join(chunk, 0)..).step_by(step).take(count));
        }
        let (mut people, mut positions) = (ChunkSet::default(), Vec::new());
        for chunk in 0..9 {
            set.chunk(chunk, &mut people);
            set.positions(chunk, &mut positions);
            assert!(people.iter().eq(positions.iter().copied()), "{chunk}");
            assert_eq!(set.chunk_len(chunk) as usize, positions.len());
        }
    }

    #[test]
    fn and_or_are_those_of_sets() {
        let (a, b): (OrdinalSet, OrdinalSet) = ((0..10).collect(), (5..15).collect());
        let (mut both, mut either) = (a.clone(), a.clone());
        both.and(&b);
        either.or(&b);
        assert!(both.iter().eq(5..10) && either.iter().eq(0..15));
    }
}
