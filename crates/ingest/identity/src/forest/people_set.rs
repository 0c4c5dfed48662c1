//! `PeopleSet`: OneIDs as bits, in a persistent map of blocks: a clone is O(1).
//!
//! Most people are in no merge. One bit per person fits in the CPU cache and shows that quickly,
//! whereas a search in the tree of merges would miss the cache at every level.

use std::sync::Arc;

use imbl::OrdMap;
use tagma_core::OneId;

/// Words per block. A block is the unit of copy-on-write between clones.
const WORDS: usize = 64;

/// A set of OneIDs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct PeopleSet {
    /// No block is empty, so that sets of the same people compare equal.
    blocks: OrdMap<u64, Arc<[u64; WORDS]>>,
}

impl PeopleSet {
    #[inline]
    pub(super) fn contains(&self, person: OneId) -> bool {
        let (block, word, bit) = place(person);
        let words = self.blocks.get(&block);
        words.is_some_and(|words| words[word] & bit != 0)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    /// The nonzero words, ascending: bit `b` of word `w` stands for the OneID `64 * w + b`.
    pub(super) fn words(&self) -> impl Iterator<Item = (u64, u64)> + '_ {
        let blocks = self.blocks.iter();
        let words = blocks.flat_map(|(block, words)| (block * WORDS as u64..).zip(**words));
        words.filter(|(_, bits)| *bits != 0)
    }

    pub(super) fn insert(&mut self, person: OneId) {
        let (block, word, bit) = place(person);
        let words = self.blocks.entry(block);
        Arc::make_mut(words.or_insert_with(|| Arc::new([0; WORDS])))[word] |= bit;
    }

    pub(super) fn remove(&mut self, person: OneId) {
        let (block, word, bit) = place(person);
        let Some(words) = self.blocks.get_mut(&block).map(Arc::make_mut) else {
            return;
        };
        words[word] &= !bit;
        if *words == [0; WORDS] {
            self.blocks.remove(&block);
        }
    }
}

/// Block, word and bit of a person.
#[inline]
fn place(person: OneId) -> (u64, usize, u64) {
    let number = person.get().cast_unsigned();
    let word = number / 64;
    (
        word / WORDS as u64,
        word as usize % WORDS,
        1 << (number % 64),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_holds_exactly_who_was_put_in_and_a_clone_stays_as_it_was() {
        let person = |ordinal: i64| OneId::from_i64((1 << 32) + ordinal).expect("a OneID");
        let ordinals = [0, 63, 64, 4_095, 4_096, 1 << 32];
        let mut set = PeopleSet::default();
        for ordinal in ordinals {
            set.insert(person(ordinal));
        }
        let before = set.clone();
        for ordinal in ordinals {
            assert!(set.contains(person(ordinal)));
            set.remove(person(ordinal));
            assert!(!set.contains(person(ordinal)));
        }
        assert_eq!(set, PeopleSet::default());
        let held = (0..10_000).filter(|ordinal| before.contains(person(*ordinal)));
        assert_eq!(held.collect::<Vec<_>>(), ordinals[..5]);
    }
}
