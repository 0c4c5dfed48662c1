//! `Created`: identifiers that earlier records of the same batch attached.

use std::collections::HashMap;
use std::iter::successors;

use tagma_core::OneId;

use crate::key::IdentifierHash;
use crate::layer::NewIdentifier;

/// The identifiers that a batch has attached so far, in a list with an open-addressing hash table.
/// Identifier hashes are uniform, so they need no further hashing.
#[derive(Debug, Default)]
pub(super) struct Created {
    /// The hash table. Each slot is a position in `identifiers` plus 1, or 0 if it is free. Its
    /// size is a power of two, and it is at most half full.
    slots: Vec<u32>,
    identifiers: Vec<NewIdentifier>,
    /// For each origin, the position plus 1 of its newest identifier of a type with a limit.
    limited: HashMap<OneId, u32>,
    /// For each of `identifiers`, the next older limited one of its origin: position plus 1, or 0.
    older: Vec<u32>,
    /// Number of identifiers by origin and type, among the first `counted`. Filled on demand.
    counts: HashMap<(OneId, u16), u32>,
    counted: usize,
}

impl Created {
    /// Removes all identifiers, and reserves memory for `most` new ones.
    pub(super) fn reset(&mut self, most: usize) {
        let wanted = (most * 2).next_power_of_two().max(16);
        self.slots.clear();
        self.slots.resize(wanted, 0);
        self.identifiers.clear();
        self.identifiers.reserve(most);
        self.limited.clear();
        self.older.clear();
        self.older.reserve(most);
        self.counts.clear();
        self.counted = 0;
    }

    #[inline]
    pub(super) fn origin(&self, hash: IdentifierHash) -> Option<OneId> {
        let slot = self.slots[self.slot_of(hash)];
        let position = slot.checked_sub(1)?;
        Some(self.identifiers[position as usize].origin)
    }

    /// Adds an identifier unless it is present, and returns whether it was added. The total must
    /// not exceed the number given to `reset`.
    #[inline]
    pub(super) fn insert(&mut self, identifier: NewIdentifier, is_limited: bool) -> bool {
        let slot = self.slot_of(identifier.hash);
        if self.slots[slot] != 0 {
            return false;
        }
        self.identifiers.push(identifier);
        let position = self.identifiers.len() as u32;
        self.slots[slot] = position;
        let older = match is_limited {
            true => self.limited.insert(identifier.origin, position),
            false => None,
        };
        self.older.push(older.unwrap_or_default());
        true
    }

    /// The number of identifiers that it has memory for.
    pub(super) fn capacity(&self) -> usize {
        self.identifiers.capacity()
    }

    pub(super) fn identifiers(&self) -> &[NewIdentifier] {
        &self.identifiers
    }

    /// The identifiers of types with a limit that the batch attached to `origin`, newest first.
    pub(super) fn limited_of(&self, origin: OneId) -> impl Iterator<Item = &NewIdentifier> {
        let newest = self.limited.get(&origin).copied();
        let positions = successors(newest, |position| {
            let older = self.older[*position as usize - 1];
            (older != 0).then_some(older)
        });
        positions.map(|position| &self.identifiers[position as usize - 1])
    }

    /// How many values of a type the batch attached to one origin.
    pub(super) fn count_of(&mut self, origin: OneId, type_number: u16) -> u32 {
        for new in &self.identifiers[self.counted..] {
            *self
                .counts
                .entry((new.origin, new.type_number))
                .or_default() += 1;
        }
        self.counted = self.identifiers.len();
        self.counts
            .get(&(origin, type_number))
            .map_or(0, |count| *count)
    }

    /// The slot of a hash, or the free one where it would go; half of the slots are free.
    #[inline]
    fn slot_of(&self, hash: IdentifierHash) -> usize {
        let mask = self.slots.len() - 1;
        let mut slot = hash.low() as usize & mask;
        loop {
            match self.slots[slot] {
                0 => return slot,
                taken if self.identifiers[taken as usize - 1].hash == hash => return slot,
                _ => slot = (slot + 1) & mask,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_to_its_limit_with_colliding_hashes_it_still_answers() {
        let mut created = Created::default();
        created.reset(100);
        let identifier = |n: u8| {
            let mut hash = [0; 16];
            hash[0] = n;
            NewIdentifier {
                hash: IdentifierHash(hash),
                type_number: 1,
                origin: OneId::from_i64((1 << 32) + i64::from(n)).expect("a OneID"),
            }
        };
        for n in 0..100 {
            assert_eq!(created.origin(identifier(n).hash), None);
            created.insert(identifier(n), n % 2 == 0);
            created.insert(identifier(n), n % 2 == 0);
        }
        for n in 0..100 {
            let origin = identifier(n).origin;
            assert_eq!(created.origin(identifier(n).hash), Some(origin));
            let limited = usize::from(n % 2 == 0);
            assert_eq!(created.limited_of(origin).count(), limited);
        }
        assert_eq!(created.identifiers().len(), 100);
        created.reset(1);
        assert_eq!(created.origin(identifier(3).hash), None);
        assert_eq!(created.limited_of(identifier(2).origin).count(), 0);
    }
}
