//! Finds the rows of a window by person, time and key.
//!
//! A counting sort groups the rows by person. Most people have so few orders that these are
//! compared one by one, and the lines of an order are mostly adjacent.

use arrow::buffer::BooleanBuffer;
use tagma_blocks::mask_where;

use super::keys::{Key, KeyedRows};
use super::window::Window;

/// In the place of a position: no row matches.
pub(super) const NO_MATCH: u32 = u32::MAX;

/// A person's entries are sorted and searched if there are more.
const SCANNED_ENTRIES_MAX: usize = 8;

/// The selected rows of some batches. The *position* of a row is its number among all their rows.
pub(super) struct KeyIndex<'k> {
    first_oneid: i64,
    /// The entries of person `n` of the window are from `starts[n]` to `starts[n + 1]`.
    starts: Vec<u32>,
    entries: Vec<Entry>,
    batches: &'k [KeyedRows],
    /// The position of each batch's first row.
    offsets: Vec<u32>,
}

/// It omits the key, so that a window's entries fit in the processor's cache.
#[derive(Clone, Copy, Default)]
struct Entry {
    time: i64,
    batch: u32,
    row: u32,
}

/// The rows of a batch that have a match, in ascending order.
#[derive(Default)]
pub(super) struct Matches {
    pub(super) rows: Vec<u32>,
    /// For each of them, what [`KeyIndex::find`] returns.
    pub(super) firsts: Vec<u32>,
}

/// The people of a window who have an entry in an index.
pub(super) struct IndexedPeople {
    first_oneid: i64,
    /// By person of the window.
    has_entry: Vec<bool>,
}

impl<'k> KeyIndex<'k> {
    pub(super) fn new(window: &Window, batches: &'k [KeyedRows]) -> Self {
        let first_oneid = window.start;
        // Filling the entries moves each person's start from `n + 1` to `n`.
        let mut starts = vec![0_u32; window.width + 2];
        for rows in batches {
            let oneids: &[i64] = &rows.oneids;
            for row in rows.selected.set_indices() {
                starts[(oneids[row] - first_oneid) as usize + 2] += 1;
            }
        }
        let mut total = 0_u32;
        for start in &mut starts {
            total += *start;
            *start = total;
        }
        let mut entries = vec![Entry::default(); total as usize];
        let mut offsets = Vec::with_capacity(batches.len());
        let mut offset = 0;
        for (batch, rows) in batches.iter().enumerate() {
            let oneids: &[i64] = &rows.oneids;
            for row in rows.selected.set_indices() {
                let next = &mut starts[(oneids[row] - first_oneid) as usize + 1];
                entries[*next as usize] = Entry {
                    time: rows.time(row),
                    batch: batch as u32,
                    row: row as u32,
                };
                *next += 1;
            }
            offsets.push(offset);
            offset += oneids.len() as u32;
        }
        for bounds in starts.windows(2) {
            if (bounds[1] - bounds[0]) as usize > SCANNED_ENTRIES_MAX {
                // A stable sort keeps the lowest position first.
                entries[bounds[0] as usize..bounds[1] as usize].sort_by(|left, right| {
                    let by_key = || left.key(batches).cmp(&right.key(batches));
                    left.time.cmp(&right.time).then_with(by_key)
                });
            }
        }
        Self {
            first_oneid,
            starts,
            entries,
            batches,
            offsets,
        }
    }

    /// For each of `rows`, which are of the same window, the lowest position with its person, time
    /// and key. [`NO_MATCH`] if there is none, or the row is not selected.
    pub(super) fn find(&self, rows: &KeyedRows) -> Vec<u32> {
        let mut found = vec![NO_MATCH; rows.oneids.len()];
        self.search_each(rows, |row, position| found[row] = position);
        found
    }

    /// As [`Self::find`], for rows of which few have a match.
    pub(super) fn matches(&self, rows: &KeyedRows) -> Matches {
        let mut matches = Matches::default();
        self.search_each(rows, |row, position| {
            if position != NO_MATCH {
                matches.rows.push(row as u32);
                matches.firsts.push(position);
            }
        });
        matches
    }

    pub(super) fn people(&self) -> IndexedPeople {
        let bounds = self.starts.iter().zip(&self.starts[1..]);
        IndexedPeople {
            first_oneid: self.first_oneid,
            has_entry: bounds.map(|(start, end)| start != end).collect(),
        }
    }

    /// Calls `found` with each selected row and the position of its match.
    #[inline]
    fn search_each(&self, rows: &KeyedRows, mut found: impl FnMut(usize, u32)) {
        let oneids: &[i64] = &rows.oneids;
        let mut last_oneid = i64::MIN;
        let mut last_time = 0;
        let mut last_key = Key::Number(0);
        let mut position = NO_MATCH;
        for row in rows.selected.set_indices() {
            let oneid = oneids[row];
            let time = rows.time(row);
            let key = rows.key(row);
            if oneid != last_oneid || time != last_time || !is_same_key(key, last_key) {
                position = self.search(oneid, time, key);
                last_oneid = oneid;
                last_time = time;
                last_key = key;
            }
            found(row, position);
        }
    }

    #[inline]
    fn search(&self, oneid: i64, time: i64, key: Key<'_>) -> u32 {
        let person = (oneid - self.first_oneid) as usize;
        let mut own = &self.entries[self.starts[person] as usize..self.starts[person + 1] as usize];
        if own.len() > SCANNED_ENTRIES_MAX {
            let first = own.partition_point(|entry| {
                entry.time < time || (entry.time == time && entry.key(self.batches) < key)
            });
            own = &own[first..own.len().min(first + 1)];
        }
        for entry in own {
            if entry.time == time && is_same_key(entry.key(self.batches), key) {
                return self.offsets[entry.batch as usize] + entry.row;
            }
        }
        NO_MATCH
    }
}

impl IndexedPeople {
    /// For each of `oneids`, which are of the same window, whether it is one of them.
    pub(super) fn mask(&self, oneids: &[i64]) -> BooleanBuffer {
        let has_entry = self.has_entry.as_slice();
        let first = self.first_oneid;
        mask_where(oneids, |oneid| has_entry[(oneid - first) as usize])
    }
}

impl Entry {
    #[inline]
    fn key(self, batches: &[KeyedRows]) -> Key<'_> {
        batches[self.batch as usize].key(self.row as usize)
    }
}

#[inline]
fn is_same_key(left: Key<'_>, right: Key<'_>) -> bool {
    match (left, right) {
        (Key::Bytes(left), Key::Bytes(right)) => is_same(left, right),
        (left, right) => left == right,
    }
}

/// `a == b`, without a call for the usual lengths of order numbers.
#[inline]
fn is_same(a: &[u8], b: &[u8]) -> bool {
    match a.len() {
        length if length != b.len() => false,
        8..=16 => has_same_ends::<8>(a, b),
        17..=32 => has_same_ends::<16>(a, b),
        _ => a == b,
    }
}

#[inline]
fn has_same_ends<const N: usize>(a: &[u8], b: &[u8]) -> bool {
    (a.first_chunk::<N>() == b.first_chunk::<N>()) & (a.last_chunk::<N>() == b.last_chunk::<N>())
}

/// The rows that have a match.
pub(super) fn matched(found: &[u32]) -> BooleanBuffer {
    mask_where(found, |position| position != NO_MATCH)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_of_any_length_differ_in_any_byte() {
        for length in 0..40 {
            let key = vec![b'0'; length];
            assert!(is_same(&key, &vec![b'0'; length]));
            assert!(!is_same(&key, &vec![b'0'; length + 1]));
            for at in 0..length {
                let mut other = key.clone();
                other[at] = b'1';
                assert!(!is_same(&key, &other), "{at} of {length}");
            }
        }
    }
}
