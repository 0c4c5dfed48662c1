//! Searches the rows of a sequence or funnel that cannot be searched as they are stored: the lines
//! of an occurrence become one row, and rows with only a date get a place among their day's times.
//!
//! Rows come from a section for each month, which a counting sort by person handles faster than a
//! merge. It moves only their numbers. The rows are then gathered in blocks that fit the cache.

use datafusion::execution::memory_pool::MemoryReservation;
use tagma_core::segment::{FunnelSearch, Moment};
use tagma_core::time::{MICROS_PER_DAY, Zone, local_date, local_midnight};
use tagma_engine::chunk::ChunkSet;
use tagma_engine::timeline::TimelineSearch;

use super::error::Error;

/// Rows that are gathered together. A block is extended to the last row of its last person.
const BLOCK_ROWS: usize = 512;

/// Rows after which other tasks get a turn, and the query can be cancelled.
const YIELD_ROWS: usize = 65_536;

/// Rows whose memory is kept for the next chunk.
const KEPT_ROWS: usize = 1 << 18;

/// A row or an occurrence. The field order is the sort order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct TimelineRow {
    place: u32,
    time: i64,
    /// The position of its query among those of the sequence or funnel.
    part: u32,
    arrival: i64,
    conditions: u64,
}

impl TimelineRow {
    /// Adds another line of the same occurrence.
    fn merge(&mut self, line: Self) {
        *self = Self {
            conditions: self.conditions | line.conditions,
            ..line.min(*self)
        };
    }

    fn steps(&self) -> u64 {
        self.conditions & !FunnelSearch::EXCLUDED
    }
}

/// The columns of a batch, with one element per row.
#[derive(Clone, Copy)]
pub(super) struct LineColumns<'a> {
    pub(super) places: &'a [u32],
    pub(super) times: &'a [i64],
    pub(super) arrivals: &'a [i64],
    pub(super) conditions: &'a [u64],
}

impl LineColumns<'_> {
    /// Fills `kept` with positions in `lines`, and returns their count. It omits a line that adds
    /// nothing to the one before it: a later line of the same occurrence with the same conditions.
    /// That cannot be predicted, so the loop does not branch.
    fn drop_redundant(self, lines: &[u32], numbers: &[u32], kept: &mut [u8]) -> usize {
        let mut count = 0;
        let mut last_number = u32::MAX;
        let mut last_conditions = 0;
        let mut last_rank = 0;
        for (at, (line, number)) in lines.iter().zip(numbers).enumerate() {
            let line = *line as usize;
            let conditions = self.conditions[line];
            let arrival = self.arrivals[line].cast_unsigned();
            let rank = (i128::from(self.times[line]) << 64) | i128::from(arrival);
            let differs = (*number != last_number) | (conditions != last_conditions);
            kept[count] = at as u8;
            count += usize::from(differs | (rank < last_rank));
            last_number = *number;
            last_conditions = conditions;
            last_rank = rank;
        }
        count
    }
}

/// The occurrences of one part of a sequence or funnel, for the current chunk.
pub(super) struct MergedTimeline {
    part: u32,
    /// By number of the occurrence, followed by those of appended parts.
    rows: Vec<TimelineRow>,
    /// A compact copy of their places, for the counting sort.
    places: Vec<u16>,
    /// By part, the time zone of its dates if they are to be placed among timestamps.
    date_zones: Vec<Option<Zone>>,
}

impl MergedTimeline {
    /// For part number `part`, whose dates are placed among timestamps if it has a `date_zone`.
    pub(super) fn new(part: u32, date_zone: Option<Zone>) -> Self {
        Self {
            part,
            rows: Vec::new(),
            places: Vec::new(),
            date_zones: vec![date_zone],
        }
    }

    /// Adds `lines` of a batch to the occurrences with these `numbers`, where a new one has the
    /// next number. An occurrence has the time and arrival of its first line, and the conditions of
    /// all its lines.
    pub(super) fn add(&mut self, columns: LineColumns<'_>, lines: &[u32], numbers: &[u32]) {
        let mut kept = [0_u8; 1 << u8::BITS];
        for (lines, numbers) in lines.chunks(kept.len()).zip(numbers.chunks(kept.len())) {
            let count = columns.drop_redundant(lines, numbers, &mut kept);
            for at in kept[..count].iter().map(|at| usize::from(*at)) {
                let line = lines[at] as usize;
                let row = TimelineRow {
                    place: columns.places[line],
                    time: columns.times[line],
                    part: self.part,
                    arrival: columns.arrivals[line],
                    conditions: columns.conditions[line],
                };
                if let Some(occurrence) = self.rows.get_mut(numbers[at] as usize) {
                    occurrence.merge(row);
                } else {
                    self.rows.push(row);
                    self.places.push(row.place as u16);
                }
            }
        }
    }

    /// Takes the rows of the next part. The first part takes those of all others, in their order.
    pub(super) fn append(&mut self, other: &mut Self) {
        self.date_zones.push(other.date_zones[0]);
        self.rows.append(&mut other.rows);
        self.places.append(&mut other.places);
    }

    /// Sets the `levels` of the people with rows, adds those who have one to `matched`, and drops
    /// the rows. `memory` is for the buffers.
    pub(super) async fn search(
        &mut self,
        search: &mut TimelineSearch,
        levels: &mut [u8],
        matched: &mut ChunkSet,
        memory: MemoryReservation,
    ) -> Result<(), Error> {
        let people = if self.rows.is_empty() {
            0
        } else {
            levels.len()
        };
        let sort_bytes = (people + self.rows.len()) * size_of::<u32>();
        memory.try_resize(sort_bytes)?;
        let (order, ends) = by_person(&self.places, people);
        let mut block = Vec::new();
        let mut moments = Vec::new();
        let mut start = 0;
        while start < order.len() {
            let last = order[order.len().min(start + BLOCK_ROWS) - 1];
            let end = ends[usize::from(self.places[last as usize])] as usize;
            let row_bytes = size_of::<TimelineRow>() + size_of::<Moment>();
            let needed = sort_bytes + (end - start) * row_bytes;
            if needed > memory.size() {
                memory.try_resize(needed)?;
            }
            self.gather(&order[start..end], &mut block);
            moments.clear();
            moments.extend(block.iter().map(|row| Moment {
                time: row.time,
                conditions: row.conditions,
            }));
            let mut first = 0;
            while let Some(row) = block.get(first) {
                let next = ends[row.place as usize] as usize - start;
                search.search_person(row.place as u16, &moments[first..next], levels, matched);
                first = next;
            }
            if end / YIELD_ROWS > start / YIELD_ROWS {
                tokio::task::yield_now().await;
            }
            start = end;
        }
        self.rows.clear();
        self.rows.shrink_to(KEPT_ROWS);
        self.places.clear();
        self.places.shrink_to(KEPT_ROWS);
        self.date_zones.truncate(1);
        Ok(())
    }

    /// Fills `block` with the rows that have these `numbers`, sorted. They are grouped by person.
    fn gather(&self, numbers: &[u32], block: &mut Vec<TimelineRow>) {
        block.clear();
        block.extend(numbers.iter().map(|number| self.rows[*number as usize]));
        // Sections usually come in order of time, and then so do the rows of most people.
        let mut next = 1;
        while next < block.len() {
            let previous = &block[next - 1];
            let row = &block[next];
            if (previous.place == row.place) & (previous.time >= row.time) {
                let place = row.place;
                let is_own = |row: &&TimelineRow| row.place == place;
                let first = next - block[..next].iter().rev().take_while(is_own).count();
                next += block[next..].iter().take_while(is_own).count();
                block[first..next].sort_unstable();
            }
            next += 1;
        }
        if self.date_zones.iter().any(Option::is_some) {
            for person in block.chunk_by_mut(|a, b| a.place == b.place) {
                place_dates(person, &self.date_zones);
            }
        }
    }

    /// Bytes that are held for the rows.
    pub(super) fn bytes(&self) -> usize {
        self.rows.capacity() * size_of::<TimelineRow>() + self.places.capacity() * size_of::<u16>()
    }
}

/// The numbers of the rows with these `places`, grouped by ascending person, and for each of
/// `people` where theirs end.
fn by_person(places: &[u16], people: usize) -> (Vec<u32>, Vec<u32>) {
    // First the count of each person's rows, then their start, and their end once they are placed.
    let mut cursors = vec![0_u32; people];
    for place in places {
        cursors[usize::from(*place)] += 1;
    }
    let mut start = 0;
    for cursor in &mut cursors {
        start += std::mem::replace(cursor, start);
    }
    let mut order = vec![0_u32; places.len()];
    for (number, place) in places.iter().enumerate() {
        let cursor = &mut cursors[usize::from(*place)];
        order[*cursor as usize] = number as u32;
        *cursor += 1;
    }
    (order, cursors)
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
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use datafusion::execution::memory_pool::{MemoryConsumer, MemoryPool, UnboundedMemoryPool};
    use tagma_core::segment::{FunnelMode, FunnelRule};
    use tagma_engine::timeline::Matcher;

    use super::*;
    use crate::test_world::block_on;

    const PEOPLE: usize = 900;

    /// Adds the scattered lines of 1,500 orders, and returns the orders. The first people have more
    /// than a block of them, and many others have one or none.
    fn add_orders(
        timeline: &mut MergedTimeline,
        below: &mut impl FnMut(usize) -> usize,
    ) -> Vec<TimelineRow> {
        let owners = Vec::from_iter((0..1_500).map(|order| below([1, 40, PEOPLE][order % 3])));
        let mut orders: BTreeMap<usize, Vec<TimelineRow>> = BTreeMap::new();
        let mut lines = Vec::new();
        let mut numbers = Vec::new();
        while orders.len() < owners.len() {
            let known = orders.len();
            let number = [known, known.saturating_sub(1), below(known + 1)][below(3)];
            let line = TimelineRow {
                place: owners[number] as u32,
                time: below(6) as i64 * 1_000_000,
                part: timeline.part,
                arrival: below(1 << 30) as i64,
                conditions: 1 << below(3),
            };
            lines.push(line);
            numbers.push(number as u32);
            orders.entry(number).or_default().push(line);
        }
        let columns = LineColumns {
            places: &Vec::from_iter(lines.iter().map(|line| line.place)),
            times: &Vec::from_iter(lines.iter().map(|line| line.time)),
            arrivals: &Vec::from_iter(lines.iter().map(|line| line.arrival)),
            conditions: &Vec::from_iter(lines.iter().map(|line| line.conditions)),
        };
        let all = Vec::from_iter(0..lines.len() as u32);
        for (lines, numbers) in all.chunks(700).zip(numbers.chunks(700)) {
            timeline.add(columns, lines, numbers);
        }
        let order = |lines: Vec<TimelineRow>| TimelineRow {
            conditions: lines.iter().fold(0, |all, line| all | line.conditions),
            ..*lines.iter().min().expect("a line")
        };
        orders.into_values().map(order).collect()
    }

    #[test]
    fn scattered_lines_of_two_parts_have_the_levels_of_their_sorted_orders() {
        let mut state = 3_u64;
        let mut below = |bound: usize| {
            state = state
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1);
            (state >> 33) as usize % bound
        };
        let rule = FunnelRule {
            window: 3,
            gap: None,
            modes: [FunnelMode::Once, FunnelMode::StrictOrder].into(),
        };
        let mut funnel = FunnelSearch::new(&rule, 3);
        let mut search = TimelineSearch::new(Matcher::Funnel(funnel.clone()), 1, true);
        let pool: Arc<dyn MemoryPool> = Arc::new(UnboundedMemoryPool::default());
        let [mut first, mut second] = [0, 1].map(|part| MergedTimeline::new(part, None));
        for chunk in 0..3 {
            let mut orders = add_orders(&mut first, &mut below);
            orders.extend(add_orders(&mut second, &mut below));
            orders.sort();
            let mut expected = vec![0_u8; PEOPLE];
            for own in orders.chunk_by(|a, b| a.place == b.place) {
                let moments = Vec::from_iter(own.iter().map(|order| Moment {
                    time: order.time,
                    conditions: order.conditions,
                }));
                expected[own[0].place as usize] = funnel.level(&moments) as u8;
            }
            assert!((0..=3).all(|level| expected.contains(&level)));
            first.append(&mut second);
            let mut levels = vec![0_u8; PEOPLE];
            let mut matched = ChunkSet::default();
            let memory = MemoryConsumer::new("timeline").register(&pool);
            let searched = first.search(&mut search, &mut levels, &mut matched, memory);
            block_on(searched).expect("enough memory");
            assert_eq!(levels, expected, "chunk {chunk}");
            let with_level = (0..PEOPLE as u16).filter(|place| levels[usize::from(*place)] > 0);
            assert!(matched.iter().eq(with_level));
        }
    }
}
