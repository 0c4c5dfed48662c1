//! What a file changes in its range of dates, and whether that is too surprising to load.

use std::collections::BTreeMap;

use tagma_core::{Message, message};

use super::super::row_keys::{KeyHash, KeySet};

/// More consecutive days without a row suggest that a date outside them is wrong.
const GAP_DAYS_MAX: i32 = 7;
/// A net loss is unusual if it exceeds both this number of rows and this percentage.
const LOSS_ROWS_MAX: u64 = 5;
const LOSS_PERCENT_MAX: u64 = 10;
/// On a single day, a net loss of over [`LOSS_ROWS_MAX`] rows is unusual above this percentage.
const DAY_LOSS_PERCENT_MAX: u64 = 50;

/// A row of the file or of the table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct DatedKey {
    pub(super) key: KeyHash,
    /// Days since 1970, in the table's zone.
    pub(super) day: i32,
    /// In the unit of the time column: days or microseconds.
    pub(super) time: i64,
}

/// Numbers of rows on one day.
#[derive(Debug, Clone, Copy, Default)]
struct DayChange {
    in_file: u64,
    stored: u64,
    added: u64,
    deleted: u64,
}

/// Whether the `days` lose, on balance, over `percent_max` of their rows.
///
/// A corrected row is deleted and added. Rows of new days do not make up for a loss.
fn is_unusual_loss<'a>(days: impl IntoIterator<Item = &'a DayChange>, percent_max: u64) -> bool {
    let mut sum = DayChange::default();
    for day in days.into_iter().filter(|day| day.stored > 0) {
        sum.stored += day.stored;
        sum.added += day.added;
        sum.deleted += day.deleted;
    }
    let loss = sum.deleted.saturating_sub(sum.added);
    loss > LOSS_ROWS_MAX && loss * 100 > sum.stored * percent_max
}

/// What a file changes in one scope, such as a store.
#[derive(Debug)]
pub(super) struct ScopeChange {
    days: BTreeMap<i32, DayChange>,
    has_later_rows: bool,
    /// Whether a deleted row is earlier than the file's first one.
    deletes_before_start: bool,
}

impl ScopeChange {
    /// Compares the `file`'s rows of a scope with the `stored` rows of the same days. `file_keys`
    /// are those of the whole file, and `has_later_days` refers to the table.
    pub(super) fn new(
        file: &[DatedKey],
        file_keys: &KeySet,
        stored: &[DatedKey],
        has_later_days: bool,
    ) -> Self {
        let start = file.iter().map(|row| row.time).min().unwrap_or(i64::MIN);
        let end = file.iter().map(|row| row.time).max().unwrap_or(i64::MAX);
        let stored_keys: KeySet = stored.iter().map(|row| row.key).collect();
        let mut days: BTreeMap<i32, DayChange> = BTreeMap::new();
        for row in file {
            let day = days.entry(row.day).or_default();
            day.in_file += 1;
            day.added += u64::from(!stored_keys.contains(&row.key));
        }
        let mut deletes_before_start = false;
        for row in stored {
            let is_deleted = !file_keys.contains(&row.key);
            let day = days.entry(row.day).or_default();
            day.stored += 1;
            day.deleted += u64::from(is_deleted);
            deletes_before_start |= is_deleted && row.time < start;
        }
        Self {
            days,
            has_later_rows: has_later_days || stored.iter().any(|row| row.time > end),
            deletes_before_start,
        }
    }

    /// A row with a stored key may have other values, unless the key is computed from them.
    fn is_older_export(&self, has_computed_key: bool) -> bool {
        let is_changed = |day: &DayChange| {
            let written = if has_computed_key {
                day.added
            } else {
                day.in_file
            };
            day.deleted > 0 || (day.stored > 0 && written > 0)
        };
        self.has_later_rows && self.days.values().any(is_changed)
    }

    /// Without times of day, this is the only sign of an export from earlier on the same day.
    fn shortens_last_day(&self) -> bool {
        let last = self.days.values().next_back();
        last.is_some_and(|day| day.deleted > day.added)
    }

    /// A large file must not hide the loss of one scope or one day.
    fn is_unusual(&self) -> bool {
        let days = || self.days.values();
        let is_emptied =
            days().any(|day| day.stored > 0) && days().all(|day| day.deleted == day.stored);
        is_emptied
            || is_unusual_loss(days(), LOSS_PERCENT_MAX)
            || days().any(|day| is_unusual_loss([day], DAY_LOSS_PERCENT_MAX))
    }

    fn deletes_in_gap(&self) -> bool {
        let mut previous: Option<i32> = None;
        let mut deleted = 0;
        for (number, day) in &self.days {
            if day.in_file == 0 {
                deleted += day.deleted;
                continue;
            }
            let gap = previous.map_or(0, |previous| number - previous - 1);
            if deleted > 0 && gap > GAP_DAYS_MAX {
                return true;
            }
            previous = Some(*number);
            deleted = 0;
        }
        false
    }
}

/// What a file changes in all its scopes.
#[derive(Debug)]
pub(super) struct FileChange {
    pub(super) scopes: Vec<ScopeChange>,
    /// The number of rows that cannot be parsed.
    pub(super) rejected: u64,
    pub(super) has_computed_key: bool,
    /// Whether the time column has dates without a time of day.
    pub(super) has_only_dates: bool,
    /// Whether it has the lines of orders, for which the age of files is compared instead of rows.
    pub(super) is_child: bool,
    /// Whether it would delete rows of a child table that it may only continue.
    pub(super) may_continue_parents: bool,
}

impl FileChange {
    fn sum(&self, count: impl Fn(&DayChange) -> u64) -> u64 {
        let days = self.scopes.iter().flat_map(|scope| scope.days.values());
        days.map(count).sum()
    }

    /// The number of stored rows in the file's ranges.
    pub(super) fn total(&self) -> u64 {
        self.sum(|day| day.stored)
    }

    pub(super) fn added(&self) -> u64 {
        self.sum(|day| day.added)
    }

    pub(super) fn deleted(&self) -> u64 {
        self.sum(|day| day.deleted)
    }

    /// The first reason not to load the file without a confirmation.
    pub(super) fn hold(&self) -> Option<Hold> {
        let scopes = || self.scopes.iter();
        let is_older = |scope: &ScopeChange| {
            scope.is_older_export(self.has_computed_key)
                || (self.has_only_dates && scope.shortens_last_day())
        };
        if scopes().any(is_older) {
            Some(if self.is_child {
                Hold::OlderFile
            } else {
                Hold::OlderExport
            })
        } else if self.may_continue_parents {
            Some(Hold::PartialParents)
        } else if scopes().any(|scope| scope.deletes_before_start) {
            Some(Hold::PartialDay)
        } else if scopes().any(ScopeChange::deletes_in_gap) {
            Some(Hold::StrayDates)
        } else if self.deleted() > 0 && self.rejected > 0 {
            Some(Hold::RejectedRows)
        } else {
            self.is_unusual().then_some(Hold::UnusualDeletions)
        }
    }

    fn is_unusual(&self) -> bool {
        let days = self.scopes.iter().flat_map(|scope| scope.days.values());
        is_unusual_loss(days, LOSS_PERCENT_MAX) || self.scopes.iter().any(ScopeChange::is_unusual)
    }
}

/// Why a file is not loaded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Hold {
    /// The table has rows after the file's last one.
    OlderExport,
    /// An older export by its name or modification time, whatever its rows are.
    OlderFile,
    /// It may have only some lines of its orders.
    PartialParents,
    /// It starts in the middle of a day.
    PartialDay,
    /// One of its dates may be wrong.
    StrayDates,
    /// The rows that it lacks may be those that cannot be parsed.
    RejectedRows,
    /// It lacks many rows.
    UnusualDeletions,
    /// The caller may only add rows, so any deletion is unusual.
    DeletionsDenied,
}

impl Hold {
    /// The value of `RangeChange.held`.
    pub fn name(self) -> &'static str {
        match self {
            Self::OlderExport | Self::OlderFile => "older_export",
            Self::PartialParents => "partial_parents",
            Self::PartialDay => "partial_day",
            Self::StrayDates => "stray_dates",
            Self::RejectedRows => "rejected_rows",
            Self::UnusualDeletions | Self::DeletionsDenied => "unusual_deletions",
        }
    }

    /// `example` is the key of a parent that would lose rows.
    pub fn reason(self, example: &str) -> Message {
        match self {
            Self::OlderExport => message!(
                "range_older_export",
                "the table has later rows, so this looks like an older export"
            ),
            Self::OlderFile => message!(
                "range_older_file",
                "its modification time or the date in its name is earlier than that of a file in \
                 the table, so this looks like an older export"
            ),
            Self::PartialParents => message!(
                "range_partial_parents",
                "it lacks rows of its parents that may still be valid, such as an order's earlier \
                 payments, or its lines in another file (see the parent `{example}`)",
                example
            ),
            Self::PartialDay => message!(
                "range_partial_day",
                "it starts in the middle of a day that has earlier rows"
            ),
            Self::StrayDates => message!(
                "range_stray_dates",
                "it has no rows for over 7 days on which the table has some, so a date in it may \
                 be wrong"
            ),
            Self::RejectedRows => message!(
                "range_rejected_rows",
                "some of its rows cannot be read, and their stored versions would be deleted"
            ),
            Self::UnusualDeletions => message!(
                "range_unusual_deletions",
                "it lacks an unusual share of the stored rows"
            ),
            Self::DeletionsDenied => message!(
                "range_deletions_denied",
                "deleting rows requires the `load` permission"
            ),
        }
    }
}

#[cfg(test)]
#[path = "hold_tests.rs"]
mod tests;
