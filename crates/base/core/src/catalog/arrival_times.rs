//! The arrival times of rows whose log index is no longer readable, and the detection of a wrong
//! clock from the log's timestamps.
//!
//! A row stores only the index of its entry. This map keeps the time of the first entry with rows
//! in each minute, and for older entries in each hour, so it grows by at most 8,784 items a year.

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::{grace_period::GRACE_PERIOD_LEVEL, level::ROW_CHANGES_LEVEL, state::Catalog};
use crate::id::{AsOf, LogIndex, RowSeq};

const MINUTE_MICROS: i64 = 60 * 1_000_000;
const HOUR_MICROS: i64 = 60 * MINUTE_MICROS;

/// No schedule records a time this far ahead: a live tag's next tick is at most 25 hours away.
const AHEAD_MAX_MICROS: i64 = 48 * HOUR_MICROS;
/// A longer gap between two entries may mean that the clock jumped.
const GAP_MAX_MICROS: i64 = 7 * 24 * HOUR_MICROS;

/// The maximum number of per-minute times: 30 days' worth, if rows arrive continuously.
const MINUTES_MAX: usize = 30 * 24 * 60;

/// Commit times in UTC microseconds. Each applies to all entries before the next recorded one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArrivalTimes {
    minutes: OrdMap<LogIndex, i64>,
    /// The per-hour times, for the entries before the first one in `minutes`.
    hours: OrdMap<LogIndex, i64>,
}

/// The dead letters that have expired by their arrival time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expired {
    /// The dead letters that arrived up to this index have expired.
    pub through: LogIndex,
    /// The cutoff time for dead letters, in UTC microseconds. Only younger ones were kept.
    pub stamp: i64,
}

impl ArrivalTimes {
    /// Whether no time has been recorded.
    pub fn is_empty(&self) -> bool {
        self.minutes.is_empty() && self.hours.is_empty()
    }

    fn record(&mut self, index: LogIndex, stamp: i64) {
        insert_first_of_period(&mut self.minutes, index, stamp, MINUTE_MICROS);
        if self.minutes.len() > MINUTES_MAX
            && let Some((oldest, stamp)) = self.minutes.get_min().copied()
        {
            self.minutes.remove(&oldest);
            insert_first_of_period(&mut self.hours, oldest, stamp, HOUR_MICROS);
        }
    }
}

fn insert_first_of_period(
    times: &mut OrdMap<LogIndex, i64>,
    index: LogIndex,
    stamp: i64,
    period_micros: i64,
) {
    let last = times.get_max().map(|(_, last)| last / period_micros);
    if last != Some(stamp / period_micros) {
        times.insert(index, stamp);
    }
}

impl Catalog {
    /// When the rows of the entry at `index` were committed. The time is exact while the index is
    /// readable. After that it is less than a minute early for at least 30 days, and then less than
    /// an hour. `None` if an earlier version discarded it.
    pub fn arrival_time(&self, index: LogIndex) -> Option<AsOf> {
        let ArrivalTimes { minutes, hours } = &self.arrival_times;
        let maps = [&self.stamps, minutes, hours, &self.old_stamps];
        let found = maps.into_iter().find_map(|times| times.get_prev(&index));
        found.map(|(_, stamp)| AsOf(*stamp))
    }

    /// A `_seq` below which all rows arrived before `instant_us`, in UTC microseconds. It is as
    /// precise as [`Catalog::arrival_time`].
    pub fn arrived_before(&self, instant_us: i64) -> i64 {
        let ArrivalTimes { minutes, hours } = &self.arrival_times;
        let hours = hours.iter().map(|item| (item, HOUR_MICROS));
        let periods = hours.chain(minutes.iter().map(|item| (item, MINUTE_MICROS)));
        let (mut last_old, mut is_period_old) = (None, false);
        for ((index, stamp), period_micros) in periods {
            if is_period_old {
                last_old = Some(LogIndex(index.0.saturating_sub(1)));
            }
            is_period_old = stamp + period_micros <= instant_us;
            if !is_period_old {
                break;
            }
        }
        if is_period_old {
            last_old = Some(self.applied);
        }
        let stamps = self.stamps.iter();
        let exact = stamps.take_while(|(_, stamp)| **stamp < instant_us).last();
        let last_old = last_old.max(exact.map(|(index, _)| *index));
        last_old.map_or(0, |index| RowSeq::end_of(index).0)
    }

    /// Whether `time` is so far after `now` that a clock which was ahead must have set it, directly
    /// or through the log's timestamps, which never go back. It is `false` if `now` precedes the
    /// whole log, because then `now` is more likely wrong.
    pub fn is_from_wrong_clock(&self, time: i64, now: i64) -> bool {
        let ArrivalTimes { minutes, hours } = &self.arrival_times;
        let maps = [&self.stamps, minutes, hours, &self.old_stamps];
        let firsts = maps
            .into_iter()
            .map(|times| times.values().find(|stamp| **stamp > 0));
        self.level >= GRACE_PERIOD_LEVEL
            && time.saturating_sub(now) > AHEAD_MAX_MICROS
            && firsts.flatten().any(|first| *first <= now)
    }

    /// The time to use for expiring data that has no grace period. It is `now`, except for an hour
    /// after a clock jump, while the clock may still be corrected: then it is the time before the
    /// jump.
    pub fn expiry_time(&self, now: i64) -> i64 {
        if self.stamp > now.saturating_add(HOUR_MICROS) {
            return now;
        }
        let mut later = now;
        for (_, &stamp) in self.stamps.iter().rev() {
            if later.saturating_sub(stamp) > GAP_MAX_MICROS {
                return stamp;
            }
            if now.saturating_sub(stamp) >= HOUR_MICROS {
                break;
            }
            later = stamp;
        }
        now
    }

    /// Records the commit time of the current chain entry, from [`ROW_CHANGES_LEVEL`] on.
    pub(super) fn record_arrival(&mut self, index: LogIndex) {
        if self.level >= ROW_CHANGES_LEVEL {
            self.arrival_times.record(index, self.stamp);
        }
    }

    /// Fills `arrival_times` from the retained commit times, on reaching [`ROW_CHANGES_LEVEL`].
    pub(super) fn start_arrival_times(&mut self) {
        self.arrival_times.hours = self.old_stamps.clone();
        for (index, stamp) in &self.stamps {
            self.arrival_times.record(*index, *stamp);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn continuous_writes_take_bounded_space_and_keep_the_stated_precision() {
        const STEP_MICROS: i64 = 37 * 1_000_000;
        const DAYS: i64 = 40;
        let entries = DAYS * 24 * HOUR_MICROS / STEP_MICROS;
        let mut catalog = Catalog::default();
        for entry in 0..entries {
            let index = LogIndex(entry.cast_unsigned());
            catalog.arrival_times.record(index, entry * STEP_MICROS);
        }
        let times = &catalog.arrival_times;
        assert_eq!(times.minutes.len(), MINUTES_MAX);
        assert_eq!(times.hours.len(), 10 * 24);
        for entry in 0..entries {
            let stamp = entry * STEP_MICROS;
            let is_recent = stamp >= (DAYS - 30) * 24 * HOUR_MICROS;
            let period = if is_recent {
                MINUTE_MICROS
            } else {
                HOUR_MICROS
            };
            let found = catalog.arrival_time(LogIndex(entry.cast_unsigned()));
            let found = found.expect("a time").0;
            assert!(
                found <= stamp && found / period == stamp / period,
                "{entry}"
            );
        }
        catalog.applied = LogIndex(entries.cast_unsigned() - 1);
        for (entry, period) in [(1_000, HOUR_MICROS), (entries - 1_000, MINUTE_MICROS)] {
            let young = RowSeq(catalog.arrived_before(entry * STEP_MICROS)).index();
            let lag = (entry - young.0.cast_signed()) * STEP_MICROS;
            assert!((0..=2 * period).contains(&lag), "{entry} {young}");
        }
        assert_eq!(catalog.arrived_before(0), 0);
        let all = RowSeq::end_of(catalog.applied).0;
        assert_eq!(catalog.arrived_before((DAYS + 1) * 24 * HOUR_MICROS), all);
    }
}
