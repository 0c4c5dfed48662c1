//! Conditions on the event and the time of rows, evaluated on a block without decoding it.

use std::ops::Range;

use super::block::Block;
use crate::kernel::vectorized;

/// Microseconds from `first` to `last`, both included; empty if `first` is greater.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimeRange {
    /// The minimum.
    pub first: i64,
    /// The maximum.
    pub last: i64,
}

impl TimeRange {
    /// Every time.
    pub const ALL: Self = Self {
        first: i64::MIN,
        last: i64::MAX,
    };

    /// The times that are in both.
    #[must_use]
    pub fn intersection(self, other: Self) -> Self {
        Self {
            first: self.first.max(other.first),
            last: self.last.min(other.last),
        }
    }

    /// Whether it has no time.
    pub fn is_empty(self) -> bool {
        self.first > self.last
    }

    #[inline]
    fn contains(self, time: i64) -> bool {
        (self.first <= time) & (time <= self.last)
    }
}

/// Which rows one query selects from the timeline blocks of one section, by event code and time.
#[derive(Debug, Clone)]
pub struct RowFilter {
    /// By event code: 0, or [`Self::SELECTED`] with the bits of the conditions that the event
    /// satisfies.
    pub by_code: Vec<u64>,
    /// Rows at other times are not selected.
    pub times: TimeRange,
    /// Conditions, as bits, that hold only at some times.
    pub timed_conditions: Vec<(u64, TimeRange)>,
}

impl RowFilter {
    /// The bit of `by_code` that marks a selected event. No condition of a sequence or funnel uses
    /// it.
    pub const SELECTED: u64 = 1 << 62;

    /// Replaces `selected` with those of `rows` that pass.
    pub fn select(&self, block: &Block<'_>, rows: Range<usize>, selected: &mut Vec<u32>) {
        let (times, block) = (self.times, *block);
        let has_event = move |row| self.of_code(block.code(row)) != 0;
        let has_time = move |row| times.contains(block.time(row));
        match (self.by_code.contains(&0), times != TimeRange::ALL) {
            (false, false) => {
                selected.clear();
                selected.extend(rows.start as u32..rows.end as u32);
            }
            (true, false) => select_where(rows, selected, has_event),
            (false, true) => {
                if !block.select_times(rows.clone(), times, selected) {
                    select_where(rows, selected, has_time);
                }
            }
            (true, true) => select_where(rows, selected, |row| has_event(row) & has_time(row)),
        }
    }

    #[inline]
    pub(super) fn of_code(&self, code: usize) -> u64 {
        self.by_code.get(code).copied().unwrap_or(0)
    }

    /// The bits of the conditions that a row satisfies; `None` if the row is not selected.
    #[inline]
    pub(super) fn conditions(&self, code: usize, time: i64) -> Option<u64> {
        let mut conditions = self.of_code(code);
        for (condition, times) in &self.timed_conditions {
            if !times.contains(time) {
                conditions &= !condition;
            }
        }
        (conditions != 0 && self.times.contains(time)).then_some(conditions & !Self::SELECTED)
    }
}

/// Replaces `selected` with those of `rows` that pass `test`, without a branch on its result.
#[inline]
fn select_where(rows: Range<usize>, selected: &mut Vec<u32>, test: impl Fn(usize) -> bool) {
    selected.resize(rows.len(), 0);
    vectorized(
        #[inline(always)]
        move || {
            let (slots, mut count) = (selected.as_mut_slice(), 0_usize);
            for row in rows {
                slots[count] = row as u32;
                count = count.wrapping_add(usize::from(test(row)));
            }
            selected.truncate(count);
        },
    );
}
