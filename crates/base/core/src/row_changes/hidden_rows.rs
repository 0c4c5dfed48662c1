//! `HiddenRows`: which stored rows of a table readers omit at each index, and which are deletion
//! markers. Every shard has the same value for a table. Merges and identity repair ignore it.

use std::sync::Arc;

use imbl::Vector;
use serde::{Deserialize, Serialize};

use super::{
    indexed_rows::IndexedRows,
    row_cutoff::RowCutoff,
    row_set::{PackedRows, RowSet},
};
use crate::{id::LogIndex, schema::Name};

/// What a journal entry changes about the rows of one table. In its sets, a value below 2^23 is a
/// row number within the entry itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowChange {
    /// The table.
    pub table: Name,
    /// Rows that are hidden from this entry on, because another row with the same table-wide key
    /// outranks them, or because a later load covers them.
    #[serde(default, skip_serializing_if = "RowSet::is_empty")]
    pub outranked: RowSet,
    /// Whether `outranked` replaces the table's set instead of adding to it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_complete: bool,
    /// Rows of the entry that are deletion markers.
    #[serde(default, skip_serializing_if = "RowSet::is_empty")]
    pub deletions: RowSet,
    /// If set, a replacement of the table hides exactly the rows with a lower `_seq` from this
    /// entry on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaced_before: Option<i64>,
    /// The table's expired rows, if they change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cutoff: Option<RowCutoff>,
}

impl RowChange {
    /// An empty change for `table`.
    pub fn new(table: Name) -> Self {
        Self {
            table,
            outranked: RowSet::default(),
            is_complete: false,
            deletions: RowSet::default(),
            replaced_before: None,
            cutoff: None,
        }
    }
}

/// The hidden rows of a table at every readable index. A clone is O(1).
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HiddenRows {
    /// The rows that another row with the same table-wide key outranks, after the last entry.
    outranked: RowSet,
    /// The rows that each entry above the floor added to `outranked` or removed from it.
    history: Vector<(LogIndex, PackedRows)>,
    deletions: RowSet,
    /// The values of [`RowChange::replaced_before`], oldest first.
    replacements: Vector<(LogIndex, i64)>,
    /// Entries that made hidden rows visible, with the lowest and highest `_seq` of those rows.
    revivals: Vector<(LogIndex, i64, i64)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cutoff: Option<Arc<RowCutoff>>,
}

/// The hidden rows of a table at one index.
#[derive(Debug, Clone, Default)]
pub struct HiddenAt {
    /// Rows with a lower `_seq` are replaced.
    pub replaced_before: i64,
    outranked: Arc<IndexedRows>,
}

impl HiddenAt {
    /// Rows that are outranked under a table-wide key.
    pub fn outranked(&self) -> &RowSet {
        &self.outranked.rows
    }

    /// Whether no row is hidden.
    pub fn is_empty(&self) -> bool {
        self.replaced_before == 0 && self.outranked().is_empty()
    }

    /// For each of `seqs`, whether the row is not hidden.
    pub fn shows_each(&self, seqs: &[i64]) -> Vec<bool> {
        let rows = seqs.iter().zip(self.outranked.contains_each(seqs));
        rows.map(|(seq, is_outranked)| !is_outranked && *seq >= self.replaced_before)
            .collect()
    }
}

impl HiddenRows {
    /// Whether no readable index has a hidden row or a deletion marker.
    pub fn is_empty(&self) -> bool {
        self.outranked.is_empty()
            && self.history.is_empty()
            && self.deletions.is_empty()
            && self.replacements.is_empty()
    }

    /// The expired rows. They have no history, and [`HiddenRows::is_empty`] ignores them.
    pub fn cutoff(&self) -> Option<&Arc<RowCutoff>> {
        self.cutoff.as_ref()
    }

    /// The rows that delete a key, or a person's attributes. They are never in effect themselves.
    pub fn deletions(&self) -> &RowSet {
        &self.deletions
    }

    /// A copy with the same deletion markers and expired rows, but without replaced or outranked
    /// rows.
    #[must_use]
    pub fn with_every_version(&self) -> Self {
        Self {
            deletions: self.deletions.clone(),
            cutoff: self.cutoff.clone(),
            ..Self::default()
        }
    }

    /// The `_seq` below which rows are replaced at `index`.
    pub fn replaced_before(&self, index: LogIndex) -> i64 {
        let last = self.replacements.iter().rev().find(|(at, _)| *at <= index);
        last.map_or(0, |(_, before)| *before)
    }

    /// The hidden rows at `index`. The cost grows with the changes after it.
    pub fn at(&self, index: LogIndex) -> HiddenAt {
        let mut outranked = self.outranked.clone();
        for (_, changed) in self.history.iter().rev().take_while(|(at, _)| *at > index) {
            outranked.toggle(&changed.unpack());
        }
        HiddenAt {
            replaced_before: self.replaced_before(index),
            outranked: Arc::new(IndexedRows::new(outranked)),
        }
    }

    /// The rows that became outranked, or ceased to be, after index `after` and up to `through`.
    /// `after` must not be below the floor.
    pub fn reranked(&self, after: LogIndex, through: LogIndex) -> RowSet {
        let mut rows = RowSet::default();
        let later = self.history.iter().rev().take_while(|(at, _)| *at > after);
        for (_, changed) in later.filter(|(at, _)| *at <= through) {
            rows.add(&changed.unpack());
        }
        rows
    }

    /// Whether a row with a `_seq` from `first` to `last` that is hidden at `after` may be visible
    /// at `through`.
    pub fn revives(&self, after: LogIndex, through: LogIndex, first: i64, last: i64) -> bool {
        let mut later = self.revivals.iter().rev().take_while(|one| one.0 > after);
        later.any(|(at, low, high)| *at <= through && *low <= last && first <= *high)
    }

    /// Applies the change of the entry at `index`, which must follow all earlier ones.
    pub fn apply(&mut self, index: LogIndex, change: &RowChange) {
        if let Some(mut cutoff) = change.cutoff.clone() {
            cutoff.index = index;
            self.cutoff = Some(Arc::new(cutoff));
        }
        self.deletions.add(&change.deletions.in_entry(index));
        let old_before = self.replaced_before(index);
        let before = change.replaced_before.unwrap_or(old_before);
        if before != old_before {
            self.replacements.push_back((index, before));
        }
        if before < old_before {
            self.revivals.push_back((index, before, old_before - 1));
        }
        let outranked = change.outranked.in_entry(index);
        let mut changed = outranked.without(&self.outranked);
        if change.is_complete {
            let revived = self.outranked.without(&outranked);
            if let Some((first, last)) = revived.bounds().filter(|(_, last)| *last >= before) {
                self.revivals.push_back((index, first.max(before), last));
            }
            changed.add(&revived);
        }
        if !changed.is_empty() {
            self.outranked.toggle(&changed);
            self.history.push_back((index, changed.pack()));
        }
    }

    /// Drops the history that only indexes below `floor` need.
    pub fn fold(&mut self, floor: LogIndex) {
        while self.history.front().is_some_and(|(at, _)| *at <= floor) {
            self.history.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{catalog::codec, id::RowSeq};

    fn seq(index: u64, row: u32) -> i64 {
        RowSeq::new(LogIndex(index), row).expect("in range").0
    }

    #[test]
    fn each_index_keeps_its_hidden_rows_until_the_floor_passes_it() {
        let change = |outranked: &[i64], is_complete, replaced_before| RowChange {
            outranked: RowSet::of(outranked),
            is_complete,
            replaced_before,
            ..RowChange::new(Name::new("t").expect("a name"))
        };
        let rows = [seq(2, 0), seq(2, 1), seq(3, 0), seq(3, 1)];
        let mut hidden = HiddenRows::default();
        hidden.apply(LogIndex(3), &change(&[rows[0], 1], false, None));
        hidden.apply(LogIndex(4), &change(&[], true, Some(rows[2])));
        hidden.apply(LogIndex(5), &change(&[rows[1]], true, Some(0)));
        let mut hidden: HiddenRows = codec::decode(&codec::encode(&hidden), "rows").expect("valid");
        let shown = |hidden: &HiddenRows, index| hidden.at(LogIndex(index)).shows_each(&rows);
        assert_eq!(shown(&hidden, 2), [true; 4]);
        assert_eq!(shown(&hidden, 3), [false, true, true, false]);
        let reranked = |after, through| hidden.reranked(LogIndex(after), LogIndex(through));
        assert_eq!(reranked(2, 3), RowSet::of(&[rows[0], rows[3]]));
        assert_eq!(reranked(4, 9), RowSet::of(&[rows[1]]));
        hidden.fold(LogIndex(4));
        assert_eq!(shown(&hidden, 4), [false, false, true, true]);
        assert_eq!(shown(&hidden, 5), [true, false, true, true]);
        let revives =
            |after, through, row| hidden.revives(LogIndex(after), LogIndex(through), row, row);
        assert!(revives(3, 4, rows[3]) && !revives(3, 4, rows[0]));
        assert!(revives(4, 5, rows[0]) && !revives(4, 5, rows[3]) && !revives(5, 9, rows[0]));
    }
}
