//! Prepares the rows of a sequence or funnel that cannot be searched as they are stored: the lines
//! of an occurrence become one row, and rows with only a date get a place among their day's times.

use tagma_core::segment::FunnelSearch;
use tagma_core::time::{MICROS_PER_DAY, Zone, local_date, local_midnight};
use tagma_engine::timeline::TimelineSearch;

/// Rows that are passed to the search together.
const BATCH_ROWS: usize = 4_096;

/// A row or an occurrence. The field order is the sort order.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TimelineRow {
    pub(super) place: u32,
    pub(super) time: i64,
    /// The position of its query among those of the sequence or funnel.
    pub(super) part: u32,
    pub(super) arrival: i64,
    pub(super) conditions: u64,
}

impl TimelineRow {
    /// Adds another line of the same occurrence.
    pub(super) fn merge(&mut self, line: Self) {
        *self = Self {
            conditions: self.conditions | line.conditions,
            ..line.min(*self)
        };
    }

    fn steps(&self) -> u64 {
        self.conditions & !FunnelSearch::EXCLUDED
    }
}

/// The rows of all `parts` in order. They come from a section for each month, which a counting sort
/// by person handles faster than a merge. A person's few rows are then sorted.
fn in_order(parts: Vec<Vec<TimelineRow>>) -> Vec<TimelineRow> {
    let places = || parts.iter().flatten().map(|row| row.place as usize);
    // First the start of each person's rows, and their end once they are placed.
    let mut cursors = vec![0_usize; places().max().unwrap_or(0) + 2];
    places().for_each(|place| cursors[place + 1] += 1);
    for place in 1..cursors.len() {
        cursors[place] += cursors[place - 1];
    }
    let mut rows = vec![TimelineRow::default(); cursors[cursors.len() - 1]];
    for row in parts.into_iter().flatten() {
        let cursor = &mut cursors[row.place as usize];
        rows[*cursor] = row;
        *cursor += 1;
    }
    for person in rows.chunk_by_mut(|a, b| a.place == b.place) {
        person.sort_unstable();
    }
    rows
}

/// Sorts rows and adds them to `search`. `date_zones` has, for each part whose dates are to be
/// placed among timestamps, their time zone.
pub(super) fn add_in_order(
    parts: Vec<Vec<TimelineRow>>,
    date_zones: &[Option<Zone>],
    search: &mut TimelineSearch,
) {
    let mut rows = in_order(parts);
    if date_zones.iter().any(Option::is_some) {
        for person in rows.chunk_by_mut(|a, b| a.place == b.place) {
            place_dates(person, date_zones);
        }
    }
    for (number, batch) in rows.chunks(BATCH_ROWS).enumerate() {
        let all = Vec::from_iter(0..batch.len() as u32);
        let places = Vec::from_iter(batch.iter().map(|row| row.place));
        let times = Vec::from_iter(batch.iter().map(|row| row.time));
        let conditions = Vec::from_iter(batch.iter().map(|row| row.conditions));
        let first = (number * BATCH_ROWS) as i64;
        let ranks = Vec::from_iter(first..first + batch.len() as i64);
        search.add_scanned(&all, &places, &times, &conditions, &ranks);
    }
}

/// Moves each dated row of one person behind the same day's earlier steps. Keeps `rows` sorted.
fn place_dates(rows: &mut [TimelineRow], date_zones: &[Option<Zone>]) {
    let zone_of = |row: &TimelineRow| date_zones[row.part as usize];
    let timed = Vec::from_iter(rows.iter().copied().filter(|row| zone_of(row).is_none()));
    for row in rows.iter_mut().filter(|row| row.steps() != 0) {
        let Some(zone) = zone_of(row) else { continue };
        let end = local_date(row.time, zone).and_then(|day| local_midnight(day + 1, zone));
        // The calendar's last day has no next midnight.
        let end = end.unwrap_or(row.time + MICROS_PER_DAY);
        let day = &timed[timed.partition_point(|other| other.time < row.time)..];
        let day = &day[..day.partition_point(|other| other.time < end)];
        if let Some(time) = predecessor(day, row.steps().trailing_zeros()) {
            row.time = time + 1;
        }
    }
    rows.sort_unstable();
}

/// The time of the day's last row of a step before `step`. It prefers one that a later step
/// follows, so that a dated row can be in the middle of a chain.
fn predecessor(day: &[TimelineRow], step: u32) -> Option<i64> {
    let last_earlier = |rows: &[TimelineRow]| {
        let found = rows.iter().rfind(|row| row.steps().trailing_zeros() < step);
        found.map(|row| row.time)
    };
    let later = day.iter().rposition(|row| (row.steps() >> step) > 1);
    later
        .and_then(|end| last_earlier(&day[..end]))
        .or_else(|| last_earlier(day))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_of_several_parts_are_sorted_as_by_comparisons() {
        let row = |number: u32| TimelineRow {
            place: number * 7_919 % 300 * 200,
            time: i64::from(number * 31 % 5),
            part: number % 2,
            arrival: -i64::from(number),
            conditions: 1,
        };
        let parts =
            [0..700_u32, 700..701, 701..2_000].map(|numbers| Vec::from_iter(numbers.map(row)));
        let mut expected = parts.concat();
        expected.sort();
        assert_eq!(in_order(parts.into()), expected);
        assert!(in_order(vec![Vec::new()]).is_empty());
    }
}
