//! The values of one chunk, for lookups by position or scans by a kernel.

use std::sync::OnceLock;

use super::{codes::Codes, lists::Lists};
use crate::chunk::{ChunkSet, Container, RankIndex};

/// The values of one chunk as raw Int64: bools as 0 and 1, strings as dictionary codes, and other
/// kinds as themselves.
#[derive(Debug, Clone, Copy)]
pub struct Column<'a> {
    /// The people who have a value.
    pub presence: Container<'a>,
    /// The values.
    pub data: ColumnData<'a>,
    /// The rank index of `presence`, built at the first lookup in sparse codes.
    pub(super) ranks: Option<&'a OnceLock<RankIndex>>,
}

/// The layout of a chunk's values.
#[derive(Debug, Clone, Copy)]
pub enum ColumnData<'a> {
    /// No person has a value.
    Empty,
    /// The people whose value is `true`.
    Bool(Container<'a>),
    /// A code for every ordinal of the chunk; 0 where there is no value.
    Dense(Codes<'a>),
    /// A code for every value, in the order of positions.
    Sparse(Codes<'a>),
    /// The strings of every person, for a set tag.
    Lists(Lists<'a>),
}

impl Column<'_> {
    /// A column without values.
    pub const EMPTY: Self = Self {
        presence: Container::EMPTY,
        data: ColumnData::Empty,
        ranks: None,
    };

    /// The raw value at a position; `None` if there is no value, and for a set tag, which has
    /// several.
    pub fn raw(&self, position: u16) -> Option<i64> {
        match &self.data {
            ColumnData::Empty | ColumnData::Lists(_) => None,
            ColumnData::Sparse(codes) => self.rank(position).map(|rank| codes.raw(rank)),
            _ if !self.presence.contains(position) => None,
            ColumnData::Bool(truth) => Some(i64::from(truth.contains(position))),
            ColumnData::Dense(codes) => Some(codes.raw(usize::from(position))),
        }
    }

    /// The raw values at a position: at most one, or the ascending codes of a set.
    #[inline]
    pub fn raws(&self, position: u16) -> impl Iterator<Item = i64> + '_ {
        let listed = match &self.data {
            ColumnData::Lists(lists) => Some(lists.raws(position)),
            _ => None,
        };
        let single = self.raw(position).into_iter();
        single.chain(listed.into_iter().flatten())
    }

    /// Sets `out` to the indexes, among dense or sparse codes, of those of `people` who have a
    /// value. For other data, these are their positions.
    pub fn code_indexes(&self, people: &ChunkSet, out: &mut ChunkSet) {
        if let (ColumnData::Sparse(_), Container::Array(positions)) = (self.data, self.presence) {
            return out.assign_ranks(positions, people);
        }
        out.assign_container(&self.presence);
        match self.data {
            ColumnData::Sparse(_) => out.rank_common(people),
            _ => out.and(people),
        }
    }

    /// The number of people with a value before `position`; `None` if that person has no value.
    pub(super) fn rank(&self, position: u16) -> Option<usize> {
        let ranks = self.ranks?.get_or_init(|| RankIndex::new(&self.presence));
        ranks.rank(&self.presence, position)
    }
}
