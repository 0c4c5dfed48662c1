//! Each person's strings in one chunk of a set tag.
//!
//! Stored as ascending (position, string code) pairs: first all positions (2 bytes each), then the
//! codes, packed like those of other kinds.

use super::codes::Codes;
use crate::chunk::{ChunkSet, Container};

/// The strings (as codes) of every person of one chunk of a set tag, read in place.
#[derive(Debug, Clone, Copy)]
pub struct Lists<'a> {
    positions: &'a [[u8; 2]],
    /// One code per entry of `positions`.
    codes: Codes<'a>,
}

impl<'a> Lists<'a> {
    pub(super) fn new(positions: &'a [[u8; 2]], codes: Codes<'a>) -> Self {
        Self { positions, codes }
    }

    /// Checks that the pairs ascend and are those of the people who have a value.
    pub(super) fn check(&self, presence: &Container<'_>) -> Option<()> {
        let mut before: Option<(u16, u64)> = None;
        let mut people = ChunkSet::default();
        for (index, position) in self.positions.iter().enumerate() {
            let pair = (u16::from_le_bytes(*position), self.codes.code(index));
            if before.is_some_and(|before| before >= pair) {
                return None;
            }
            people.insert(pair.0);
            before = Some(pair);
        }
        let mut present = ChunkSet::default();
        present.assign_container(presence);
        (people == present).then_some(())
    }

    /// All (position, code) pairs, ascending.
    pub fn all(&self) -> impl Iterator<Item = (u16, i64)> + '_ {
        let positions = self.positions.iter().enumerate();
        positions.map(|(index, own)| (u16::from_le_bytes(*own), self.codes.raw(index)))
    }

    /// The codes of the strings of the person at a position, ascending.
    pub fn raws(&self, position: u16) -> impl Iterator<Item = i64> + '_ {
        let own = |other: &[u8; 2]| u16::from_le_bytes(*other);
        let start = self
            .positions
            .partition_point(|other| own(other) < position);
        let rest = self.positions[start..].iter().enumerate();
        rest.take_while(move |(_, other)| own(other) == position)
            .map(move |(index, _)| self.codes.raw(start + index))
    }
}
