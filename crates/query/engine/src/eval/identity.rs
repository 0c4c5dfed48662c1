//! Steps that depend only on OneIDs and read no tag.

use tagma_core::{OneId, id::PeopleList, segment::lot};

use super::narrow::Narrower;
use crate::chunk::{CHUNK_ORDINALS, ChunkSet, join, split};

impl Narrower<'_> {
    /// Keeps the people whose OneID is below `end`.
    pub(super) fn keep_below(&self, end: i64, set: &mut ChunkSet) {
        let first = OneId::new(self.shard, join(self.chunk, 0)).get();
        let people = end.saturating_sub(first).clamp(0, CHUNK_ORDINALS.into());
        set.truncate(people as u32);
    }

    /// Keeps the people who are in the list.
    pub(super) fn keep_listed(&mut self, people: &PeopleList, set: &mut ChunkSet) {
        let people = people.as_slice();
        let [first, last] = [0, u16::MAX].map(|at| OneId::new(self.shard, join(self.chunk, at)));
        let start = people.partition_point(|person| *person < first);
        let end = start + people[start..].partition_point(|person| *person <= last);
        if start == end {
            set.clear();
            return;
        }
        let mut kept = self.scratch.arena.lend();
        let words = kept.words_mut();
        for person in &people[start..end] {
            let position = usize::from(split(person.ordinal()).1);
            words[position / 64] |= 1 << (position % 64);
        }
        set.and(&kept);
        self.scratch.arena.give_back(kept);
    }

    /// Keeps the people whose sampling hash is in `first..=last`.
    pub(super) fn keep_lots(&mut self, seed: u32, (first, last): (u64, u64), set: &mut ChunkSet) {
        let mut kept = self.scratch.arena.lend();
        let words = kept.words_mut();
        let (shard, chunk) = (self.shard, self.chunk);
        set.for_each(|position| {
            let lot = lot(seed, OneId::new(shard, join(chunk, position as u16)));
            let inside = first <= lot && lot <= last;
            words[position / 64] |= u64::from(inside) << (position % 64);
        });
        std::mem::swap(set, &mut kept);
        self.scratch.arena.give_back(kept);
    }
}
