//! Finds a sequence or funnel for all people of a chunk, from rows of the timeline index and from
//! rows that a table scan supplies.
//!
//! Sorting is the main cost, so [`Candidates`] drops most rows first.

use std::ops::Range;

use tagma_core::segment::{Anchor, FunnelSearch, Moment, SequenceSearch};

use super::block::{Block, rows_of};
use super::candidates::Candidates;
use super::filter::RowFilter;
use super::workspace::{Row, Workspace, first_tie};
use crate::chunk::ChunkSet;

/// The maximum number of rows searched together, unless they all belong to one person.
const RANGE_ROWS: usize = 65_536;

/// The maximum number of people searched together, so that per-person arrays stay in the cache.
const RANGE_PEOPLE: u32 = 8_192;

/// The maximum number of [`Anchor`]s used to drop rows. Each costs a pass over the people.
const ANCHORS_MAX: usize = 4;

/// The maximum capacity, in rows, that the buffers of scanned rows keep between chunks.
const KEPT_ROWS: usize = 1 << 20;

/// For a person with many rows, this many of the earliest are searched first.
const FIRST_ROWS: usize = 64;

/// What is searched for in one person's rows.
#[derive(Debug, Clone)]
pub enum Matcher {
    /// A sequence pattern. A person's level is 1 if it matches, else 0.
    Sequence(SequenceSearch),
    /// A funnel. A person's level is the number of steps reached.
    Funnel(FunnelSearch),
}

/// A block of the timeline index, and what the query selects from it.
#[derive(Debug, Clone, Copy)]
pub struct IndexedRows<'a> {
    /// The rows.
    pub block: Block<'a>,
    /// The query's filter for the block. It must not select rows without a time.
    pub filter: &'a RowFilter,
}

/// The search for one sequence or funnel, with the current chunk's rows from table scans.
#[derive(Debug)]
pub struct TimelineSearch {
    matcher: Matcher,
    /// The lowest level that is reported. People with a lower one keep level 0.
    min_level: u8,
    /// Whether rows that satisfy no condition take part in the search.
    sees_others: bool,
    /// The conditions that a match must include, in the order in which they are used to drop rows.
    anchors: Vec<Anchor>,
    scanned: Vec<Row>,
    /// The position of each scanned row's person.
    positions: Vec<u16>,
    /// The indexes at which `positions` decreases, which divide the scanned rows into sorted runs.
    breaks: Vec<usize>,
    /// A cache for people with a single row: the conditions of the last such row, and its level.
    single_row: Option<(u64, u8)>,
}

impl Matcher {
    /// The highest level.
    pub fn max_level(&self) -> u8 {
        match self {
            Self::Sequence(_) => 1,
            // A funnel has at most 32 steps, so the cast is exact.
            Self::Funnel(funnel) => funnel.steps() as u8,
        }
    }

    fn anchors(&self, min_level: u8) -> Vec<Anchor> {
        match self {
            Self::Sequence(sequence) => sequence.anchors(),
            Self::Funnel(funnel) => funnel.anchors(min_level.into()),
        }
    }

    /// The level that one person reaches with `rows`, which are in time order.
    fn level(&mut self, rows: &[Row], moments: &mut Vec<Moment>) -> u8 {
        moments.clear();
        moments.extend(rows.iter().map(|row| row.moment));
        self.level_of(moments)
    }

    #[inline]
    fn level_of(&mut self, moments: &[Moment]) -> u8 {
        match self {
            Self::Sequence(sequence) => sequence.finds(moments).into(),
            Self::Funnel(funnel) => funnel.level(moments) as u8,
        }
    }

    /// Sorts one person's rows by time and returns the level; `None` if it may depend on the `_seq`
    /// order of simultaneous rows.
    fn level_by_time(&mut self, rows: &mut [Row], moments: &mut Vec<Moment>) -> Option<u8> {
        let time = |row: &Row| row.moment.time;
        // Very active people usually reach the top level early, and then their later rows need no
        // sorting.
        let mut count = FIRST_ROWS;
        while count * 4 <= rows.len() {
            let (first, next, _) = rows.select_nth_unstable_by_key(count, time);
            first.sort_unstable_by_key(time);
            let end = first_tie(first).unwrap_or(next.moment.time);
            let certain = first.partition_point(|row| row.moment.time < end);
            if self.level(&first[..certain], moments) == self.max_level() {
                return Some(self.max_level());
            }
            count *= 8;
        }
        rows.sort_unstable_by_key(time);
        first_tie(rows).is_none().then(|| self.level(rows, moments))
    }
}

impl TimelineSearch {
    /// A search that reports levels from `min_level` on. With `sees_others`, rows that satisfy no
    /// condition take part.
    pub fn new(matcher: Matcher, min_level: u8, sees_others: bool) -> Self {
        let min_level = min_level.clamp(1, matcher.max_level());
        let mut anchors = matcher.anchors(min_level);
        anchors.reverse();
        Self {
            anchors,
            matcher,
            min_level,
            sees_others,
            scanned: Vec::new(),
            positions: Vec::new(),
            breaks: Vec::new(),
            single_row: None,
        }
    }

    /// Orders the anchors by ascending row count, which `rows` estimates from a condition's bit. On
    /// a tie, later steps come first, as in the default order.
    pub fn order_anchors(&mut self, rows: impl Fn(u64) -> u64) {
        self.anchors.sort_by_key(|anchor| rows(anchor.condition));
    }

    /// Adds `rows` of a scanned batch. The other slices have one element per row of the batch;
    /// `arrivals` has the `_seq` numbers.
    pub fn add_scanned(
        &mut self,
        rows: &[u32],
        positions: &[u32],
        times: &[i64],
        conditions: &[u64],
        arrivals: &[i64],
    ) {
        for row in rows.iter().map(|row| *row as usize) {
            let (time, conditions) = (times[row], conditions[row]);
            if conditions == 0 && !self.sees_others {
                continue;
            }
            let position = positions[row] as u16;
            if self.positions.last().is_some_and(|last| *last > position) {
                self.breaks.push(self.positions.len());
            }
            self.positions.push(position);
            self.scanned.push(Row {
                moment: Moment { time, conditions },
                arrival: arrivals[row],
            });
        }
    }

    /// Drops the scanned rows, for the next chunk.
    pub fn clear(&mut self) {
        self.scanned.clear();
        self.positions.clear();
        self.breaks.clear();
        self.scanned.shrink_to(KEPT_ROWS);
        self.positions.shrink_to(KEPT_ROWS);
    }

    /// Bytes held for scanned rows.
    pub fn bytes(&self) -> usize {
        self.scanned.capacity() * size_of::<Row>() + self.positions.capacity() * size_of::<u16>()
    }

    /// Splits the first `people` positions into ascending ranges to search, each with its number of
    /// rows. Ranges without rows are omitted.
    pub fn ranges(&self, indexed: &[IndexedRows<'_>], people: u32) -> Vec<(Range<u32>, usize)> {
        let (mut ranges, mut open) = (Vec::new(), vec![(0, people)]);
        while let Some((start, end)) = open.pop() {
            let of_blocks = indexed.iter().map(|rows| rows.block.rows_of(start..end));
            let parts = of_blocks.chain(self.scanned_of(start..end));
            let rows: usize = parts.map(|rows| rows.len()).sum();
            let max_people = if rows > RANGE_ROWS { 1 } else { RANGE_PEOPLE };
            if rows > 0 && end - start > max_people {
                let middle = start.midpoint(end);
                open.extend([(middle, end), (start, middle)]);
            } else if rows > 0 {
                ranges.push((start..end, rows));
            }
        }
        ranges
    }

    /// Sets the `levels` of the people at `positions`, and adds those who have one to `matched`.
    /// People with simultaneous rows that `_seq` must order are left to [`Self::finish_tied`].
    pub fn search(
        &mut self,
        indexed: &[IndexedRows<'_>],
        positions: Range<u32>,
        space: &mut Workspace,
        levels: &mut [u8],
        matched: &mut ChunkSet,
    ) {
        let candidates = &mut space.candidates;
        candidates.reset(positions.clone(), &self.anchors, indexed.len());
        for anchor in self.anchors.iter().take(ANCHORS_MAX) {
            self.apply(*anchor, indexed, &positions, candidates);
        }
        self.gather(indexed, &positions, space);
        space.group(positions.len());
        space.tied.clear();
        let mut start = 0;
        for place in &space.people {
            let end = space.ends[usize::from(*place)] as usize;
            let position = positions.start as u16 + place;
            let rows = &mut space.grouped[start..end];
            match self.matcher.level_by_time(rows, &mut space.moments) {
                Some(level) => self.report(position, level, levels, matched),
                None => space.tied.push((position, start..end)),
            }
            start = end;
        }
    }

    /// Completes [`Self::search`] once the caller has set the `_seq` of each
    /// [`Workspace::tied_rows`] row.
    pub fn finish_tied(
        &mut self,
        space: &mut Workspace,
        levels: &mut [u8],
        matched: &mut ChunkSet,
    ) {
        for (position, rows) in space.tied.drain(..) {
            let rows = &mut space.grouped[rows];
            rows.sort_unstable_by_key(|row| (row.moment.time, row.arrival));
            let level = self.matcher.level(rows, &mut space.moments);
            self.report(position, level, levels, matched);
        }
    }

    /// As [`Self::search`], for all rows of one person, which the caller has put in order.
    #[inline]
    pub fn search_person(
        &mut self,
        position: u16,
        rows: &[Moment],
        levels: &mut [u8],
        matched: &mut ChunkSet,
    ) {
        // Only differences of times matter, so the conditions decide the level of a single row.
        let level = match (rows, self.single_row) {
            ([row], Some((conditions, level))) if row.conditions == conditions => level,
            ([row], _) => {
                let level = self.matcher.level_of(rows);
                self.single_row = Some((row.conditions, level));
                level
            }
            _ => self.matcher.level_of(rows),
        };
        self.report(position, level, levels, matched);
    }

    #[inline]
    fn report(&self, position: u16, level: u8, levels: &mut [u8], matched: &mut ChunkSet) {
        if level >= self.min_level {
            levels[usize::from(position)] = level;
            matched.insert(position);
        }
    }

    /// The index ranges in `scanned` that have the rows of the people at `positions`.
    fn scanned_of(&self, positions: Range<u32>) -> impl Iterator<Item = Range<usize>> + '_ {
        let starts = [0].into_iter().chain(self.breaks.iter().copied());
        let ends = self.breaks.iter().copied().chain([self.positions.len()]);
        starts.zip(ends).map(move |(start, end)| {
            let rows = rows_of(&self.positions[start..end], positions.clone(), |own| *own);
            start + rows.start..start + rows.end
        })
    }

    /// Keeps only the time buckets of `candidates` that are near a row of `anchor`.
    fn apply(
        &self,
        anchor: Anchor,
        indexed: &[IndexedRows<'_>],
        positions: &Range<u32>,
        candidates: &mut Candidates,
    ) {
        candidates.start_anchor();
        let is_anchor = |conditions: u64| conditions & anchor.condition != 0;
        for (number, &IndexedRows { block, filter }) in indexed.iter().enumerate() {
            let mut codes = filter.by_code.iter().copied();
            if codes.clone().all(is_anchor) {
                candidates.mark_block(anchor, number, block, |_| true);
            } else if codes.any(is_anchor) {
                let has_code = |code| is_anchor(filter.of_code(code));
                candidates.mark_block(anchor, number, block, has_code);
            }
        }
        for row in self.scanned_of(positions.clone()).flatten() {
            let Moment { time, conditions } = self.scanned[row].moment;
            if is_anchor(conditions) && candidates.contains(self.positions[row], time) {
                candidates.mark(anchor, self.positions[row], time);
            }
        }
        candidates.finish_anchor();
    }

    /// Collects into `space` the selected rows that are in a time bucket that `candidates` has
    /// kept.
    fn gather(&self, indexed: &[IndexedRows<'_>], positions: &Range<u32>, space: &mut Workspace) {
        space.gathered.clear();
        space.owners.clear();
        let (first, candidates) = (positions.start as u16, &mut space.candidates);
        for (number, &IndexedRows { block, filter }) in indexed.iter().enumerate() {
            for &row in candidates.rows_of(number, block) {
                let time = block.time(row as usize);
                let conditions = filter.conditions(block.code(row as usize), time);
                let Some(conditions) = conditions.filter(|own| *own != 0 || self.sees_others)
                else {
                    continue;
                };
                space.owners.push(block.position(row as usize) - first);
                space.gathered.push(Row {
                    moment: Moment { time, conditions },
                    arrival: Row::unread_arrival(number, row),
                });
            }
        }
        for row in self.scanned_of(positions.clone()).flatten() {
            if candidates.contains(self.positions[row], self.scanned[row].moment.time) {
                space.owners.push(self.positions[row] - first);
                space.gathered.push(self.scanned[row]);
            }
        }
    }
}
