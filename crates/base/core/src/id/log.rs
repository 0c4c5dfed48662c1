//! Ordered numbers: log indexes, terms, shard epochs, tag versions, query times and row sequences.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::limits::{ROW_BITS, ROWS_PER_ENTRY_MAX};

/// Position in the one Raft log; 0 is "before everything".
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct LogIndex(pub u64);

impl LogIndex {
    /// Before the first entry.
    pub const ZERO: Self = Self(0);

    /// The position after this one.
    pub fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

/// Raft term.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Term(pub u64);

/// Version of a shard's ownership. Each assignment increases it, which fences off the old owner.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct ShardEpoch(pub u64);

/// Number of a published version of one tag, from 1, without gaps. A backfill has its date instead.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct TagVersion(pub u64);

/// The value of `now()` in a query or tag run: microseconds since 1970-01-01 UTC.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct AsOf(pub i64);

/// The exclusive upper bound of the log indexes that a [`RowSeq`] can hold.
const INDEX_END: u64 = (1 << 40) - 1;

/// A row's arrival order, stored as the hidden column `_seq`: `log index << 23 | row in entry`.
///
/// It never changes, even when the row moves to another person. It breaks ties wherever rows are
/// ordered by time.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct RowSeq(pub i64);

impl RowSeq {
    /// Packs a log index (< 2^40 - 1) and a row number (< 2^23); `None` if either is out of range.
    pub fn new(index: LogIndex, row: u32) -> Option<Self> {
        if index.0 >= INDEX_END || row >= ROWS_PER_ENTRY_MAX {
            return None;
        }
        Some(Self(((index.0 << ROW_BITS) | u64::from(row)).cast_signed()))
    }

    /// The exclusive upper bound of the sequence numbers that are visible at `index`.
    pub fn end_of(index: LogIndex) -> Self {
        let end = (index.0 + 1).checked_shl(ROW_BITS).map(u64::cast_signed);
        Self(
            end.filter(|end| *end > 0 && index.0 < INDEX_END)
                .unwrap_or(i64::MAX),
        )
    }

    /// The index of the log entry that added the row.
    pub fn index(self) -> LogIndex {
        LogIndex(self.0.cast_unsigned() >> ROW_BITS)
    }

    /// The row's number in its entry.
    pub fn row(self) -> u32 {
        (self.0.cast_unsigned() & u64::from(ROWS_PER_ENTRY_MAX - 1)) as u32
    }
}

macro_rules! display_inner {
    ($($name:ident),*) => {$(
        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }
    )*};
}
display_inner!(LogIndex, Term, ShardEpoch, TagVersion, AsOf, RowSeq);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn row_seq_round_trips_at_its_edges() {
        for (index, row) in [(0, 0), (1, 0), (7, 8_388_607), ((1 << 40) - 2, 8_388_607)] {
            let seq = RowSeq::new(LogIndex(index), row).expect("inside");
            assert_eq!((seq.index().0, seq.row()), (index, row));
            assert!(seq < RowSeq::end_of(LogIndex(index)));
        }
        assert!(RowSeq::new(LogIndex((1 << 40) - 1), 0).is_none());
        assert!(RowSeq::new(LogIndex(1), 1 << 23).is_none());
    }
}
