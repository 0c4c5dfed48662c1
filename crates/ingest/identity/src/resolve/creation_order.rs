//! `CreationOrder`: which person was created when, without a record per person.
//!
//! [`Placement`] depends only on earlier creations, so the order follows from the creation counts
//! at which the number of shards changed: a few numbers for any number of people. Merges use it to
//! decide which of two people is older.

use std::sync::Arc;

use tagma_core::{OneId, ShardId};

use super::{Error, Placement};
use crate::codec::{Reader, Short};

/// A range of creations during which the number of shards was constant.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Epoch {
    /// Creation number of its first person.
    from: u64,
    shard_count: u16,
    /// The next ordinal of each shard when the epoch began. The values never ascend.
    first_ordinals: Arc<[u32]>,
}

/// Maps each person to their creation number, counted from 0, and back.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CreationOrder {
    epochs: Vec<Epoch>,
    count: u64,
}

impl CreationOrder {
    /// An order with no people.
    pub fn new() -> Self {
        Self::default()
    }

    /// The number of people created so far.
    pub fn count(&self) -> u64 {
        self.count
    }

    /// The creation number of a person; `None` if the OneID has not been assigned.
    pub fn number_of(&self, person: OneId) -> Option<u64> {
        let mut end = self.count;
        for epoch in self.epochs.iter().rev() {
            if let Some(number) = epoch.number_of(person).filter(|number| *number < end) {
                return Some(number);
            }
            end = epoch.from;
        }
        None
    }

    /// The person with a creation number; `None` at or beyond the count.
    pub fn person(&self, number: u64) -> Option<OneId> {
        let later = self.epochs.iter().rev().find(|epoch| epoch.from <= number);
        later
            .filter(|_| number < self.count)
            .and_then(|epoch| epoch.person(number))
    }

    /// The state that assigns the next OneIDs on `shard_count` shards.
    ///
    /// # Errors
    /// [`Error::Placement`] where `shard_count` is 0 or less than before.
    pub fn placement(&self, shard_count: u16) -> Result<Placement, Error> {
        let mut next_ordinal = match self.epochs.last() {
            Some(epoch) => epoch.next_ordinals(self.count),
            None => Vec::new(),
        };
        let ordinals = next_ordinal.len();
        if shard_count == 0 || ordinals > usize::from(shard_count) {
            return Err(Error::Placement {
                shard_count,
                ordinals,
            });
        }
        next_ordinal.resize(usize::from(shard_count), 0);
        Ok(Placement {
            shard_count,
            creation_count: self.count,
            next_ordinal,
        })
    }

    /// The same order, extended by all future people on `shard_count` shards. It gives creation
    /// numbers to the people of a batch that is still being resolved.
    pub(super) fn open_ended(&self, shard_count: u16) -> Result<Self, Error> {
        let placement = self.placement(shard_count)?;
        let mut order = self.clone();
        order.begin_epoch(&placement);
        order.count = u64::MAX;
        Ok(order)
    }

    /// Begins a new epoch if the number of shards has changed.
    fn begin_epoch(&mut self, placement: &Placement) {
        let shard_count = placement.shard_count;
        if self.epochs.last().map(|epoch| epoch.shard_count) != Some(shard_count) {
            self.epochs.push(Epoch {
                from: self.count,
                shard_count,
                first_ordinals: placement.next_ordinal.clone().into(),
            });
        }
    }

    /// Adds the people of a batch, which must be those that [`Placement`] gives.
    ///
    /// # Errors
    /// [`Error::CreationOrder`] for any other person, [`Error::Placement`] as in
    /// [`CreationOrder::placement`]. The order is then unchanged.
    pub fn extend(&mut self, shard_count: u16, people: &[OneId]) -> Result<(), Error> {
        if people.is_empty() {
            return Ok(());
        }
        let before = self.placement(shard_count)?;
        let mut placement = before.clone();
        for person in people {
            if placement.create()? != *person {
                return Err(Error::CreationOrder {
                    creation_count: self.count,
                });
            }
        }
        self.begin_epoch(&before);
        self.count = placement.creation_count;
        Ok(())
    }

    /// Encodes the count of people (u64), the number of epochs (u32) and a zero (u32). Then for
    /// each epoch: `from` (u64), the shard count (u16), six zero bytes, and each first ordinal
    /// (u32).
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        bytes.extend_from_slice(&self.count.to_le_bytes());
        bytes.extend_from_slice(&(self.epochs.len() as u32).to_le_bytes());
        bytes.extend_from_slice(&[0; 4]);
        for epoch in &self.epochs {
            bytes.extend_from_slice(&epoch.from.to_le_bytes());
            bytes.extend_from_slice(&epoch.shard_count.to_le_bytes());
            bytes.extend_from_slice(&[0; 6]);
            for ordinal in epoch.first_ordinals.iter() {
                bytes.extend_from_slice(&ordinal.to_le_bytes());
            }
        }
        bytes
    }

    /// The inverse of `encode`; `None` if the decoded numbers are inconsistent.
    pub(crate) fn decode(reader: &mut Reader<'_>) -> Result<Option<Self>, Short> {
        let count = reader.u64()?;
        let epoch_count = reader.u32()?;
        reader.u32()?;
        let mut order = Self::new();
        for _ in 0..epoch_count {
            let from = reader.u64()?;
            let shard_count = reader.u16()?;
            reader.bytes(6)?;
            let bytes = reader.bytes(usize::from(shard_count) * 4)?;
            let (words, _) = bytes.as_chunks::<4>();
            order.count = from;
            let continues = order
                .placement(shard_count)
                .is_ok_and(|placement| placement.next_ordinal.iter().copied().eq(ordinals(words)));
            let later = order.epochs.last().is_none_or(|epoch| epoch.from < from);
            if !continues || !later || (order.epochs.is_empty() && from != 0) {
                return Ok(None);
            }
            order.epochs.push(Epoch {
                from,
                shard_count,
                first_ordinals: ordinals(words).collect(),
            });
        }
        let fits = match order.epochs.last() {
            Some(epoch) => epoch.from < count,
            None => count == 0,
        };
        order.count = count;
        Ok(fits.then_some(order))
    }
}

fn ordinals(words: &[[u8; 4]]) -> impl Iterator<Item = u32> + '_ {
    words.iter().map(|word| u32::from_le_bytes(*word))
}

// Within an epoch, people are created in the order of (ordinal, shard).
impl Epoch {
    fn person(&self, number: u64) -> Option<OneId> {
        let (ordinal, slot) = self.position(number);
        let shard = ShardId::new(u16::try_from(slot + 1).ok()?)?;
        Some(OneId::new(shard, ordinal))
    }

    fn number_of(&self, person: OneId) -> Option<u64> {
        let slot = usize::from(person.shard().get() - 1);
        let ordinal = person.ordinal();
        if ordinal < *self.first_ordinals.get(slot)? {
            return None;
        }
        let earlier_shards = (slot - self.first_slot(ordinal)) as u64;
        self.from
            .checked_add(self.people_below(ordinal) + earlier_shards)
    }

    /// The first shard, counted from 0, that assigns an ordinal in this epoch.
    fn first_slot(&self, ordinal: u32) -> usize {
        self.first_ordinals
            .partition_point(|first| *first > ordinal)
    }

    /// The number of people of this epoch with a lower ordinal.
    fn people_below(&self, ordinal: u32) -> u64 {
        let mut people = 0;
        let mut rest = &self.first_ordinals[..];
        // Handle shards with the same first ordinal together: there are few distinct ones.
        while let Some(&first) = rest.first() {
            let shards = rest.partition_point(|other| *other >= first);
            people += u64::from(ordinal.saturating_sub(first)) * shards as u64;
            rest = &rest[shards..];
        }
        people
    }

    /// The ordinal and the shard, counted from 0, of the person with a creation number.
    fn position(&self, number: u64) -> (u32, usize) {
        let earlier = number.saturating_sub(self.from);
        let mut ordinal = 0_u32;
        for bit in (0..u32::BITS).rev() {
            let higher = ordinal | (1 << bit);
            if self.people_below(higher) <= earlier {
                ordinal = higher;
            }
        }
        // The cap at `shard_count` only applies once all ordinals are used.
        let shards = (earlier - self.people_below(ordinal)).min(u64::from(self.shard_count));
        (ordinal, self.first_slot(ordinal) + shards as usize)
    }

    fn next_ordinals(&self, end: u64) -> Vec<u32> {
        let (ordinal, next_slot) = self.position(end);
        let next = |(slot, first): (usize, &u32)| {
            ordinal
                .saturating_add(u32::from(slot < next_slot))
                .max(*first)
        };
        self.first_ordinals.iter().enumerate().map(next).collect()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn numbers_follow_from_counts_alone(
            batches in prop::collection::vec((0u16..3, 0usize..20), 1..12),
        ) {
            let mut order = CreationOrder::new();
            let mut simulated = Placement::new(1);
            let mut everyone = Vec::new();
            for (more_shards, people) in batches {
                simulated.shard_count += more_shards;
                simulated.next_ordinal.resize(usize::from(simulated.shard_count), 0);
                let placement = order.placement(simulated.shard_count).expect("grows");
                prop_assert_eq!(&placement, &simulated);
                let created: Vec<OneId> =
                    (0..people).map(|_| simulated.create().expect("room")).collect();
                order.extend(simulated.shard_count, &created).expect("they follow");
                everyone.extend(created);
            }
            prop_assert_eq!(order.count(), everyone.len() as u64);
            for (number, person) in everyone.iter().enumerate() {
                prop_assert_eq!(order.number_of(*person), Some(number as u64));
                prop_assert_eq!(order.person(number as u64), Some(*person));
            }
            prop_assert_eq!(order.person(order.count()), None);
            let next = simulated.clone().create().expect("room");
            prop_assert_eq!(order.number_of(next), None);
            let open = order.open_ended(simulated.shard_count).expect("the same shards");
            prop_assert_eq!(open.number_of(next), Some(order.count()));
            for (number, person) in everyone.iter().enumerate() {
                prop_assert_eq!(open.number_of(*person), Some(number as u64));
            }
            let bytes = order.encode();
            let decoded = CreationOrder::decode(&mut Reader::new(&bytes)).expect("whole");
            prop_assert_eq!(decoded, Some(order));
        }

        #[test]
        fn arbitrary_bytes_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..120)) {
            if let Ok(Some(order)) = CreationOrder::decode(&mut Reader::new(&bytes)) {
                let _ = (order.person(0), order.placement(u16::MAX));
            }
        }
    }

    #[test]
    fn other_people_and_fewer_shards_are_refused() {
        let mut order = CreationOrder::new();
        let mut placement = Placement::new(2);
        let people: Vec<OneId> = (0..3).map(|_| placement.create().expect("room")).collect();
        assert!(order.extend(2, &people[1..]).is_err());
        assert_eq!(order.count(), 0);
        order.extend(2, &people).expect("they follow");
        assert!(order.extend(2, &people[..1]).is_err());
        std::assert_matches!(order.placement(1), Err(Error::Placement { .. }));
        assert_eq!(order.count(), 3);
    }
}
