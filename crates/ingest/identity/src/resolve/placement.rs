//! `Placement`: which OneID the next person gets.

use tagma_core::{OneId, ShardId};

use super::Error;

/// Assigns OneIDs. A new person goes to the first of the shards that have had the fewest people:
/// round robin, except that added shards are filled first. Ordinals are dense in each shard.
///
/// It is derived from the map with its staged layers, so a dropped batch's OneIDs are used again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Placement {
    /// The number of shards, at least 1.
    pub shard_count: u16,
    /// The number of people created so far.
    pub creation_count: u64,
    /// The next ordinal of each shard, shard 1 first. The values never ascend. `u32::MAX` means
    /// that the shard is full.
    pub next_ordinal: Vec<u32>,
}

impl Placement {
    /// A placement on `shard_count` empty shards.
    pub fn new(shard_count: u16) -> Self {
        Self {
            shard_count,
            creation_count: 0,
            next_ordinal: vec![0; usize::from(shard_count)],
        }
    }

    /// Assigns the next OneID.
    ///
    /// # Errors
    /// [`Error::OrdinalsExhausted`] if the shard is full, [`Error::Placement`] if the fields are
    /// inconsistent.
    pub fn create(&mut self) -> Result<OneId, Error> {
        let malformed = Error::Placement {
            shard_count: self.shard_count,
            ordinals: self.next_ordinal.len(),
        };
        if self.shard_count == 0 || self.next_ordinal.len() != usize::from(self.shard_count) {
            return Err(malformed);
        }
        let lowest = self.next_ordinal[self.next_ordinal.len() - 1];
        let slot = self.next_ordinal.partition_point(|next| *next > lowest);
        let shard = ShardId::new(slot as u16 + 1).ok_or(malformed)?;
        let ordinal = self.next_ordinal[slot];
        if ordinal == u32::MAX {
            return Err(Error::OrdinalsExhausted(shard));
        }
        self.next_ordinal[slot] = ordinal + 1;
        self.creation_count += 1;
        Ok(OneId::new(shard, ordinal))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn people_go_round_robin_with_dense_ordinals() {
        let mut placement = Placement::new(3);
        let people: Vec<(u16, u32)> = (0..7)
            .map(|_| placement.create().expect("room"))
            .map(|person| (person.shard().get(), person.ordinal()))
            .collect();
        assert_eq!(
            people,
            [(1, 0), (2, 0), (3, 0), (1, 1), (2, 1), (3, 1), (1, 2)]
        );
        assert_eq!(placement.next_ordinal, [3, 2, 2]);
    }

    #[test]
    fn added_shards_are_filled_until_they_are_as_large_as_the_others() {
        let mut placement = Placement {
            shard_count: 4,
            creation_count: 5,
            next_ordinal: vec![3, 2, 0, 0],
        };
        let shards = (0..9).map(|_| placement.create().expect("room").shard().get());
        assert_eq!(Vec::from_iter(shards), [3, 4, 3, 4, 2, 3, 4, 1, 2]);
    }

    #[test]
    fn a_full_shard_and_a_malformed_placement_are_errors() {
        let mut placement = Placement::new(1);
        placement.next_ordinal[0] = u32::MAX;
        let error = placement.create().expect_err("full");
        assert_eq!(error.kind(), tagma_core::ErrorKind::Exhausted);
        assert!(Placement::new(0).create().is_err());
        placement.next_ordinal.push(0);
        std::assert_matches!(placement.create(), Err(Error::Placement { .. }));
    }
}
