//! `MergedTimeline`: orders the occurrences of all parts of a sequence, a funnel or a path. Rows
//! with only a date get a place among their day's times.

use std::sync::Arc;

use tagma_blocks::Dictionary;
use tagma_core::segment::FunnelSearch;
use tagma_core::time::{MICROS_PER_DAY, Zone, local_date, local_midnight};

use super::timeline_part::Occurrences;

/// A row or an occurrence. The field order is the sort order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TimelineRow {
    pub(super) place: u16,
    pub(super) time: i64,
    /// The position of its query among those of the result.
    pub(super) part: u16,
    pub(super) arrival: i64,
    pub(super) conditions: u64,
    /// A code of its part's labels.
    label: u32,
}

/// The occurrences of the people of one frame of each source.
pub(super) struct MergedTimeline {
    rows: Vec<TimelineRow>,
    /// By part, the time zone of its dates if they are to be placed among timestamps.
    date_zones: Vec<Option<Zone>>,
    /// By part, those of a path.
    labels: Vec<Option<Arc<Dictionary>>>,
}

impl TimelineRow {
    fn steps(&self) -> u64 {
        self.conditions & !FunnelSearch::EXCLUDED
    }

    /// Its label in a path. `labels` are those of [`MergedTimeline::drain`].
    pub(super) fn label<'a>(&self, labels: &'a [Option<Arc<Dictionary>>]) -> &'a str {
        let own = labels[usize::from(self.part)].as_ref();
        own.map_or("", |own| own.strings().value(self.label as usize))
    }
}

impl MergedTimeline {
    /// For as many parts as there are `date_zones`.
    pub(super) fn new(date_zones: Vec<Option<Zone>>) -> Self {
        Self {
            rows: Vec::new(),
            labels: vec![None; date_zones.len()],
            date_zones,
        }
    }

    /// Adds those of a part, once between two calls of [`Self::drain`].
    pub(super) fn add(&mut self, added: &Occurrences) {
        let labels = added.labels.as_ref();
        self.labels[usize::from(added.part)] = labels.map(|(_, own)| Arc::clone(own));
        self.rows
            .extend((0..added.places.len()).map(|row| TimelineRow {
                place: added.places[row] as u16,
                time: added.times[row],
                part: added.part,
                arrival: added.arrivals[row],
                conditions: added.conditions[row],
                label: labels.map_or(0, |(codes, _)| codes[row]),
            }));
    }

    /// Calls `visit` with each person's rows in order and the labels, and drops the rows.
    pub(super) fn drain(
        &mut self,
        mut visit: impl FnMut(&[TimelineRow], &[Option<Arc<Dictionary>>]),
    ) {
        // This merges the parts, which are each ordered by person.
        self.rows.sort_by_key(|row| row.place);
        let has_dates = self.date_zones.iter().any(Option::is_some);
        for person in self.rows.chunk_by_mut(|a, b| a.place == b.place) {
            if !person.is_sorted_by(|a, b| a.time < b.time) {
                person.sort_unstable();
            }
            if has_dates {
                place_dates(person, &self.date_zones);
            }
            visit(person, &self.labels);
        }
        self.rows.clear();
    }

    /// Bytes that are held for the rows, and that sorting them needs.
    pub(super) fn bytes(&self) -> usize {
        (self.rows.capacity() + self.rows.len() / 2) * size_of::<TimelineRow>()
    }
}

/// Moves each dated row of one person behind the same day's earlier steps. Keeps `rows` sorted.
fn place_dates(rows: &mut [TimelineRow], date_zones: &[Option<Zone>]) {
    let zone_of = |row: &TimelineRow| date_zones[usize::from(row.part)];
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
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn the_rows_of_two_parts_are_ordered_by_time_then_part_then_arrival() {
        let mut random = StdRng::seed_from_u64(3);
        let mut timeline = MergedTimeline::new(vec![None; 2]);
        for _frame in 0..3 {
            let mut expected = Vec::new();
            for part in [1, 0] {
                let added = Occurrences {
                    part,
                    places: Vec::from_iter((0..1_500_u32).map(|row| row.pow(2) / 2_500)),
                    times: (0..1_500).map(|_| random.random_range(0..6)).collect(),
                    arrivals: (0..1_500).map(|_| random.random()).collect(),
                    conditions: vec![1; 1_500],
                    labels: None,
                };
                let key = |row: usize| {
                    (
                        added.places[row],
                        added.times[row],
                        part,
                        added.arrivals[row],
                    )
                };
                expected.extend((0..1_500).map(key));
                timeline.add(&added);
            }
            expected.sort_unstable();
            let mut found = Vec::new();
            timeline.drain(|rows, _| {
                let key = |row: &TimelineRow| (row.place.into(), row.time, row.part, row.arrival);
                found.push(Vec::from_iter(rows.iter().map(key)));
            });
            assert_eq!(found, Vec::from_iter(expected.chunk_by(|a, b| a.0 == b.0)));
        }
    }
}
