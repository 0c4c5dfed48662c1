//! The expired rows that are hidden but still stored, and how they become final (ADR 139).
//!
//! Each move of the cutoff derives the hidden rows from the permanently expired ("final") ones and
//! the current maximum age. A longer maximum age or a corrected clock therefore restores rows
//! without any further step.

use serde::{Deserialize, Serialize};

use super::{CutoffMove, REMOVAL_INTERVAL_MAX_US, RowCutoff, STEPS};
use crate::{
    catalog::GracePeriod,
    schema::{MaxAge, TableKind, TableSchema},
};

/// Moves of the cutoff within 1/`STAGES` of the grace period become final together, which bounds
/// the number of stages.
const STAGES: i64 = 24;

/// The state of a cutoff that has a grace period.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Restorable {
    /// The rows that have expired for good. It has no grace period itself.
    removable: RowCutoff,
    /// The moves of the cutoff that can still be undone, oldest first. Each covers the rows of
    /// those before it.
    stages: Vec<Stage>,
}

/// The rows that have been hidden without interruption since one move of the cutoff.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Stage {
    /// When the cutoff moved, in the cluster's running time: see [`GracePeriod`].
    since_us: i64,
    max_age: MaxAge,
    /// As [`RowCutoff::before_us`].
    before_us: i64,
    /// As [`CutoffMove::arrived_before`].
    arrived_before: i64,
    /// As [`CutoffMove::end_seq`].
    end_seq: i64,
}

impl RowCutoff {
    /// The rows that can no longer be restored. Only these may be removed from storage.
    pub fn removable(&self) -> &Self {
        self.restorable.as_ref().map_or(self, |one| &one.removable)
    }

    /// The cluster's running time, in microseconds, until the oldest restorable rows expire for
    /// good; `None` if no rows are restorable.
    pub fn grace_left_us(&self, grace: GracePeriod) -> Option<i64> {
        let first = self.restorable.as_ref()?.stages.first()?;
        Some(grace.left_us(first.since_us))
    }

    /// Whether the cutoff was last moved by a clock that is noticeably ahead of `now_us`.
    pub fn is_ahead_of(&self, now_us: i64) -> bool {
        let is_ahead = |age: MaxAge| {
            let tolerance = Self::step_us(age).min(60 * crate::time::MICROS_PER_SECOND);
            self.before_us + age.micros() - now_us > tolerance
        };
        self.max_age.is_some_and(is_ahead)
    }

    /// As [`RowCutoff::moved`], but rows become final only after they were hidden for `grace`.
    #[must_use]
    pub fn moved_with_grace(
        &self,
        table: &TableSchema,
        max_age: Option<MaxAge>,
        at: CutoffMove,
        grace: GracePeriod,
    ) -> Self {
        let mut removable = self.removable().clone();
        if grace.length_us == 0 {
            let mut next = removable.moved(table, max_age, at);
            if self.restorable.is_some() {
                next.removal_us = at.now_us;
            }
            return next;
        }
        removable.close(at.end_seq);
        removable.column.clone_from(&table.time);
        // The maximum age is gone, so no later move would trigger the removal of permanently
        // expired rows. Trigger it now.
        if max_age.is_none() && removable.max_age.take().is_some() {
            removable.removal_us = at.now_us;
        }
        let mut stages = Vec::new();
        if let Some(max_age) = max_age {
            let current = Stage {
                since_us: grace.running_us,
                max_age,
                before_us: at.now_us - max_age.micros(),
                arrived_before: at.arrived_before,
                end_seq: at.end_seq,
            };
            stages = self.stages_with(table, current, grace);
        }
        for stage in stages.extract_if(.., |stage| grace.left_us(stage.since_us) == 0) {
            removable = removable.with_stage(table, stage, at);
        }
        let mut next = removable.moved(table, max_age, at);
        next.restorable = Some(Box::new(Restorable { removable, stages }));
        next
    }

    /// The earlier stages, reduced to the rows that `current` still hides, followed by `current`.
    fn stages_with(&self, table: &TableSchema, current: Stage, grace: GracePeriod) -> Vec<Stage> {
        let earlier = self
            .restorable
            .as_ref()
            .filter(|_| self.column == table.time);
        let mut stages = earlier.map(|one| one.stages.clone()).unwrap_or_default();
        for stage in &mut stages {
            stage.before_us = stage.before_us.min(current.before_us);
            stage.arrived_before = stage.arrived_before.min(current.arrived_before);
        }
        let period = |stage: &Stage| stage.since_us / (grace.length_us / STAGES).max(1);
        stages.retain(|stage| period(stage) != period(&current));
        stages.push(current);
        stages
    }

    /// This cutoff of permanently expired rows, extended by the rows of `stage`.
    fn with_stage(&self, table: &TableSchema, stage: Stage, at: CutoffMove) -> Self {
        let then = CutoffMove {
            now_us: stage.before_us + stage.max_age.micros(),
            zone: at.zone,
            arrived_before: stage.arrived_before,
            end_seq: stage.end_seq,
        };
        let mut next = self.moved(table, Some(stage.max_age), then);
        next.close(stage.end_seq);
        let is_routine = table.kind != TableKind::Events && self.max_age == next.max_age;
        let interval = (stage.max_age.micros() / STEPS).min(REMOVAL_INTERVAL_MAX_US);
        let is_recent = (0..interval).contains(&(at.now_us - self.removal_us));
        next.removal_us = if is_routine && is_recent {
            self.removal_us
        } else {
            at.now_us
        };
        next
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        catalog::codec,
        document::declared_tables,
        time::{MICROS_PER_DAY as DAY, Zone},
    };

    const HOUR: i64 = DAY / 24;

    /// Moves `cutoff` at a day of the wall clock and an hour of running time. 100 rows exist.
    fn moved(cutoff: &RowCutoff, days: Option<i64>, day: i64, hour: i64) -> RowCutoff {
        let tables = declared_tables("table: t\nidentifiers: {id: id}\nkind: events\ntime: at");
        let at = CutoffMove {
            now_us: day * DAY,
            zone: Zone::UTC,
            arrived_before: if days < Some(10) { 100 } else { 0 },
            end_seq: 100,
        };
        let grace = GracePeriod {
            length_us: DAY,
            running_us: hour * HOUR,
        };
        let max_age = days.map(|days| format!("{days}d").parse().expect("an age"));
        let next = cutoff.moved_with_grace(&tables[0], max_age, at, grace);
        codec::decode(&codec::encode(&next), "a cutoff").expect("valid")
    }

    #[test]
    fn rows_return_with_a_longer_limit_until_a_day_of_running_time_has_passed() {
        let has = |cutoff: &RowCutoff| [Some(980 * DAY), None].map(|time| cutoff.covers(5, time));
        let typo = moved(&RowCutoff::default(), Some(4), 1_000, 0);
        let later = moved(&typo, Some(4), 1_007, 23);
        assert_eq!(has(&later), [true; 2]);
        assert_eq!(has(later.removable()), [false; 2]);
        for days in [Some(400), None] {
            let corrected = moved(&later, days, 1_007, 23);
            assert_eq!(has(&corrected), [false; 2]);
            assert_eq!(has(&moved(&corrected, days, 1_009, 72)), [false; 2]);
        }
        let too_late = moved(&moved(&later, Some(4), 1_007, 25), Some(400), 1_007, 25);
        assert_eq!(has(&too_late), [true; 2]);
        assert_eq!(has(too_late.removable()), [true; 2]);
        // Not expired: a row that was hidden for only two hours, and a row that arrived later.
        assert!(!too_late.covers(5, Some(1_000 * DAY)) && !too_late.covers(100, Some(980 * DAY)));
    }

    #[test]
    fn a_wrong_clock_hides_rows_only_until_it_is_corrected() {
        let usual = moved(&RowCutoff::default(), Some(30), 1_000, 0);
        let wrong = moved(&usual, Some(30), 1_365, 25);
        assert!(wrong.covers(5, Some(999 * DAY)) && wrong.is_ahead_of(1_001 * DAY));
        assert!(!wrong.removable().covers(5, Some(999 * DAY)));
        let corrected = moved(&wrong, Some(30), 1_001, 25);
        for cutoff in [&corrected, &moved(&corrected, Some(30), 1_003, 72)] {
            assert!(!cutoff.covers(5, Some(999 * DAY)) && !cutoff.covers(500, Some(999 * DAY)));
            assert!(cutoff.removable().covers(5, Some(969 * DAY)));
        }
    }
}
