//! Finds the rows of a window by person, time and key.
//!
//! A counting sort groups the rows by person. Most people have so few orders that these are
//! compared one by one, and the lines of an order are mostly adjacent.

use arrow::buffer::BooleanBuffer;

use super::keys::{Key, KeyedRows};
use super::window::Window;
use crate::person_rows::{is_same, mask_where};

/// In the place of a position: no row matches.
pub(super) const NO_MATCH: u32 = u32::MAX;

/// A person's entries are sorted and searched if there are more.
const SCANNED_ENTRIES_MAX: usize = 8;

/// The selected rows of some batches. The *position* of a row is its number among all their rows.
pub(super) struct KeyIndex<'k> {
    first_oneid: i64,
    /// The entries of person `n` of the window are from `starts[n]` to `starts[n + 1]`.
    starts: Vec<u32>,
    entries: Vec<Entry<'k>>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Entry<'k> {
    time: i64,
    key: Key<'k>,
    position: u32,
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
        let unset = Entry {
            time: 0,
            key: Key::Number(0),
            position: NO_MATCH,
        };
        let mut entries = vec![unset; total as usize];
        let mut offset = 0;
        for rows in batches {
            let oneids: &[i64] = &rows.oneids;
            for row in rows.selected.set_indices() {
                let next = &mut starts[(oneids[row] - first_oneid) as usize + 1];
                entries[*next as usize] = Entry {
                    time: rows.time(row),
                    key: rows.key(row),
                    position: (offset + row) as u32,
                };
                *next += 1;
            }
            offset += oneids.len();
        }
        for bounds in starts.windows(2) {
            if (bounds[1] - bounds[0]) as usize > SCANNED_ENTRIES_MAX {
                entries[bounds[0] as usize..bounds[1] as usize].sort_unstable();
            }
        }
        Self {
            first_oneid,
            starts,
            entries,
        }
    }

    /// For each of `rows`, which are of the same window, the lowest position with its person, time
    /// and key. [`NO_MATCH`] if there is none, or the row is not selected.
    pub(super) fn find(&self, rows: &KeyedRows) -> Vec<u32> {
        let oneids: &[i64] = &rows.oneids;
        let mut found = vec![NO_MATCH; oneids.len()];
        let mut last: Option<&Entry<'_>> = None;
        let mut last_oneid = i64::MIN;
        for row in rows.selected.set_indices() {
            let oneid = oneids[row];
            let person = (oneid - self.first_oneid) as usize;
            let own = &self.entries[self.starts[person] as usize..self.starts[person + 1] as usize];
            if own.is_empty() {
                continue;
            }
            let time = rows.time(row);
            let key = rows.key(row);
            if oneid != last_oneid || !last.is_some_and(|entry| entry.has(time, key)) {
                last = search(own, time, key);
                last_oneid = oneid;
            }
            found[row] = last.map_or(NO_MATCH, |entry| entry.position);
        }
        found
    }
}

impl Entry<'_> {
    #[inline]
    fn has(&self, time: i64, key: Key<'_>) -> bool {
        self.time == time
            && match (self.key, key) {
                (Key::Bytes(own), Key::Bytes(other)) => is_same(own, other),
                (own, other) => own == other,
            }
    }
}

#[inline]
fn search<'e>(entries: &'e [Entry<'e>], time: i64, key: Key<'_>) -> Option<&'e Entry<'e>> {
    if entries.len() <= SCANNED_ENTRIES_MAX {
        return entries.iter().find(|entry| entry.has(time, key));
    }
    let first = entries.partition_point(|entry| (entry.time, entry.key) < (time, key));
    entries.get(first).filter(|entry| entry.has(time, key))
}

/// The rows that have a match.
pub(super) fn matched(found: &[u32]) -> BooleanBuffer {
    mask_where(found, |position| position != NO_MATCH)
}
