//! `RowCutoff`: which rows of a table have expired, at every index (ADR 104).

mod restorable;

use serde::{Deserialize, Serialize};

use self::restorable::Restorable;
use crate::{
    id::LogIndex,
    schema::{Column, ColumnType, MaxAge, Name, TableKind, TableSchema},
    time::{MICROS_PER_DAY, MICROS_PER_SECOND, Zone, local_date},
};

/// A cutoff advances in steps of the maximum age divided by this.
const STEPS: i64 = 30;

/// The longest time between two rewrites of a table's runs.
const REMOVAL_INTERVAL_MAX_US: i64 = 7 * MICROS_PER_DAY;

/// The expired rows of a table. Those of [`RowCutoff::removable`] stay expired, even if the table's
/// maximum age is raised or removed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowCutoff {
    /// The entry that last moved the cutoff. It is set when that entry is applied.
    pub index: LogIndex,
    /// The table's maximum age at that entry; `None` if the limit was removed.
    pub max_age: Option<MaxAge>,
    /// The instant before which rows expired under `max_age`, in UTC microseconds.
    pub before_us: i64,
    /// The table's time column.
    pub column: Option<Name>,
    /// Rows with a time have expired if one of these covers them.
    limits: Vec<TimeLimit>,
    /// Rows without a time have expired if their `_seq` is lower.
    pub arrived_before: i64,
    /// When shards were last instructed to remove expired rows from their runs, UTC microseconds.
    pub removal_us: i64,
    /// Whether the cutoff moves back when the clock is corrected. False if it was set below feature
    /// level 8.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub follows_clock: bool,
    /// The state of the grace period; `None` if no expired row can be restored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    restorable: Option<Box<Restorable>>,
}

/// Expires the rows with a `_seq` below `end_seq` and a time before `time`. Raising or removing a
/// table's maximum age sets `end_seq` of the current limit, so that old rows can be loaded again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct TimeLimit {
    end_seq: i64,
    /// In the column's unit: microseconds, or days for a date.
    time: i64,
}

/// The moment at which a cutoff moves.
#[derive(Debug, Clone, Copy)]
pub struct CutoffMove {
    /// UTC microseconds.
    pub now_us: i64,
    /// The table's zone. A date expires when its whole day is older than the limit.
    pub zone: Zone,
    /// The `_seq` below which rows arrived longer ago than the maximum age.
    pub arrived_before: i64,
    /// The `_seq` after all rows so far.
    pub end_seq: i64,
}

impl RowCutoff {
    /// The time between two moves of the cutoff under `max_age`, in microseconds: at most a day.
    pub fn step_us(max_age: MaxAge) -> i64 {
        (max_age.micros() / STEPS).clamp(MICROS_PER_SECOND, MICROS_PER_DAY)
    }

    /// Whether the cutoff must move, because the table's `max_age` has changed or a step has
    /// passed.
    pub fn is_due(&self, max_age: Option<MaxAge>, now_us: i64) -> bool {
        let is_behind = |age: MaxAge| now_us - age.micros() - self.before_us >= Self::step_us(age);
        self.max_age != max_age || max_age.is_some_and(is_behind)
    }

    /// The cutoff after a move for `table`, whose limit is `max_age`.
    #[must_use]
    pub fn moved(&self, table: &TableSchema, max_age: Option<MaxAge>, at: CutoffMove) -> Self {
        let mut next = self.clone();
        (next.max_age, next.column) = (max_age, table.time.clone());
        next.close(at.end_seq);
        // An events table has its old rows in few runs. Other tables have them in most runs, so
        // their removal is costly and is done less often.
        let interval = match max_age.filter(|_| max_age == self.max_age) {
            Some(age) if table.kind != TableKind::Events => {
                (age.micros() / STEPS).min(REMOVAL_INTERVAL_MAX_US)
            }
            _ => 0,
        };
        if at.now_us - self.removal_us >= interval {
            next.removal_us = at.now_us;
        }
        let Some(age) = max_age else {
            return next;
        };
        next.before_us = at.now_us - age.micros();
        next.arrived_before = self.arrived_before.max(at.arrived_before);
        let column = table.time.as_ref();
        if let Some(column) = column.and_then(|name| table.column(name.as_str())) {
            let (end_seq, time) = (i64::MAX, in_unit_of(column, next.before_us, at.zone));
            next.limits.retain(|limit| limit.time > time);
            next.limits.push(TimeLimit { end_seq, time });
        }
        next
    }

    /// Closes the open time limits, so that they do not apply to rows from `end_seq` on.
    fn close(&mut self, end_seq: i64) {
        for limit in self.limits.iter_mut().filter(|one| one.end_seq == i64::MAX) {
            limit.end_seq = end_seq;
        }
    }

    /// Whether a row has expired. `time` is in the column's unit: microseconds, or days for a date.
    pub fn covers(&self, seq: i64, time: Option<i64>) -> bool {
        let Some(time) = time else {
            return seq < self.arrived_before;
        };
        let mut limits = self.limits.iter();
        limits.any(|limit| time < limit.time && seq < limit.end_seq)
    }

    /// Whether one of some rows may have expired, given their lowest `_seq` and their earliest
    /// time, if that is known. Some of them may have no time.
    pub fn may_cover(&self, first_seq: i64, first_time: Option<i64>) -> bool {
        self.covers(first_seq, None) || self.covers(first_seq, first_time.or(Some(i64::MIN)))
    }

    /// The time before which rows that arrive now have expired, in the column's unit.
    pub fn time_limit(&self) -> Option<i64> {
        let current = self.limits.iter().find(|limit| limit.end_seq == i64::MAX);
        current.map(|limit| limit.time)
    }
}

fn in_unit_of(column: &Column, micros: i64, zone: Zone) -> i64 {
    match column.column_type {
        ColumnType::Date => local_date(micros, zone).map_or(i64::MIN, i64::from),
        _ => micros,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{document::declared_tables, time::zone};

    const DAY: i64 = MICROS_PER_DAY;

    /// Moves `cutoff` on `day`, when 10 rows have arrived on each day.
    fn moved(cutoff: &RowCutoff, keys: &str, days: Option<i64>, day: i64) -> RowCutoff {
        let tables = declared_tables(&format!("table: t\nidentifiers: {{id: id}}\n{keys}"));
        let at = CutoffMove {
            now_us: day * DAY,
            zone: zone("America/New_York").expect("a zone"),
            arrived_before: days.map_or(0, |days| (day - days) * 10),
            end_seq: day * 10,
        };
        let max_age = days.map(|days| format!("{days}d").parse().expect("an age"));
        cutoff.moved(&tables[0], max_age, at)
    }

    #[test]
    fn a_longer_limit_admits_new_rows_and_revives_none() {
        let events = "kind: events\ntime: at";
        let short = moved(&RowCutoff::default(), events, Some(10), 100);
        assert!(short.covers(5_000, Some(90 * DAY - 1)) && !short.covers(0, Some(90 * DAY)));
        assert!(short.covers(899, None) && !short.covers(900, None));
        assert!(!short.is_due(short.max_age, 100 * DAY + DAY / 4));
        assert!(short.is_due(short.max_age, 101 * DAY) && short.is_due(None, 100 * DAY));
        for days in [Some(60), None] {
            let long = moved(&short, events, days, 101);
            assert!(long.covers(1_009, Some(80 * DAY)) && long.covers(899, None));
            assert!(!long.covers(1_010, Some(80 * DAY)));
            assert_eq!(long.covers(1_010, Some(40 * DAY)), days.is_some());
            assert_eq!(moved(&long, events, Some(60), 150).limits.len(), 1);
        }
    }

    #[test]
    fn a_date_expires_with_its_local_day_and_a_keyed_table_is_rewritten_weekly() {
        let keyed = "kind: keyed\nkey: [number]\ntime: day\ncolumns: {day: date}";
        let mut cutoff = moved(&RowCutoff::default(), keyed, Some(365), 1_000);
        // Midnight in UTC is still the previous day in New York.
        assert!(cutoff.covers(0, Some(633)) && !cutoff.covers(0, Some(634)));
        let mut removals = Vec::new();
        for day in 1_001..1_016 {
            cutoff = moved(&cutoff, keyed, Some(365), day);
            removals.push(cutoff.removal_us / DAY);
        }
        removals.dedup();
        assert_eq!(removals, [1_000, 1_007, 1_014]);
    }
}
