//! The values that replace stored ones in one chunk of an updated section.

use crate::chunk::ChunkSet;

/// An exclusive upper bound on a chunk's patches. The chunk is re-encoded before it has this many.
pub(super) const PATCHES_MAX: usize = 768;

/// A person's new raw value, or its removal. A set has one patch per string, ascending by code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Patch {
    pub(crate) position: u16,
    is_present: bool,
    raw: i64,
}

impl Patch {
    pub(super) fn new(position: u16, raw: Option<i64>) -> Self {
        Self {
            position,
            is_present: raw.is_some(),
            raw: raw.unwrap_or(0),
        }
    }

    /// The person's new raw value; `None` if the update removed the value.
    #[inline]
    pub(crate) fn raw(&self) -> Option<i64> {
        self.is_present.then_some(self.raw)
    }
}

/// The patches of one chunk, ascending by position.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Patches<'a>(pub(super) &'a [Patch]);

impl<'a> Patches<'a> {
    pub(crate) fn is_empty(self) -> bool {
        self.0.is_empty()
    }

    /// Each patched person's position and patches, of which there is at least one.
    #[inline]
    pub(crate) fn people(self) -> impl Iterator<Item = (u16, &'a [Patch])> {
        let people = self.0.chunk_by(|a, b| a.position == b.position);
        people.map(|own| (own[0].position, own))
    }

    /// The patches of one person; empty if the stored value applies.
    pub(super) fn of(self, position: u16) -> &'a [Patch] {
        let rest = &self.0[self.0.partition_point(|patch| patch.position < position)..];
        let own = rest.iter().take_while(|patch| patch.position == position);
        &rest[..own.count()]
    }

    /// Those of `people` who have no patch. The result is built in `buffer` if the chunk has
    /// patches.
    pub(crate) fn exclude<'s>(
        self,
        people: &'s ChunkSet,
        buffer: &'s mut ChunkSet,
    ) -> &'s ChunkSet {
        if self.is_empty() {
            return people;
        }
        buffer.assign(people);
        let words = buffer.words_mut();
        for patch in self.0 {
            words[usize::from(patch.position) / 64] &= !(1 << (patch.position % 64));
        }
        buffer
    }

    /// Filters `set` by a condition: `stored` tests the stored values of the whole set, and `holds`
    /// then decides for each patched person.
    #[inline]
    pub(crate) fn filter<E>(
        self,
        set: &mut ChunkSet,
        holds: impl Fn(&[Patch]) -> bool,
        stored: impl FnOnce(&mut ChunkSet) -> Result<(), E>,
    ) -> Result<(), E> {
        if self.is_empty() {
            return stored(set);
        }
        // Neither loop branches on a result, which would be mispredicted.
        let mut kept = [false; PATCHES_MAX];
        for (index, (position, own)) in self.people().enumerate() {
            kept[index] = set.contains(position) & holds(own);
        }
        stored(set)?;
        let words = set.words_mut();
        for ((position, _), is_kept) in self.people().zip(kept) {
            let (word, bit) = (&mut words[usize::from(position) / 64], position % 64);
            *word = *word & !(1 << bit) | u64::from(is_kept) << bit;
        }
        Ok(())
    }
}
