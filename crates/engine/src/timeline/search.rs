//! Finds a sequence or funnel for all people of a chunk, from indexed and from scanned rows.
//!
//! Sorting is the main cost, so most rows are dropped first. The rows of the rarest [`Anchor`] mark
//! the time buckets around them in one word per person, and only rows in a marked bucket are kept.

use std::ops::Range;

use tagma_core::segment::{Anchor, FunnelSearch, Moment, SequenceSearch};

use super::block::{Block, rows_of};
use super::filter::{RowFilter, select_where};
use super::workspace::{Row, Workspace, first_tie};
use crate::chunk::ChunkSet;

/// Rows that are searched together, unless they belong to one person.
const RANGE_ROWS: usize = 65_536;

/// People who are searched together, so that the arrays by person stay in the cache.
const RANGE_PEOPLE: u32 = 8_192;

/// Scanned rows whose memory is kept for the next chunk.
const KEPT_ROWS: usize = 1 << 20;

/// For a person with many rows, so many of the earliest are searched first.
const FIRST_ROWS: usize = 64;

/// What is searched for in one person's rows.
#[derive(Debug, Clone)]
pub enum Matcher {
    /// Level 1 is a match.
    Sequence(SequenceSearch),
    /// The level is the number of steps reached.
    Funnel(FunnelSearch),
}

/// A block of the timeline index, and what the query selects from it.
#[derive(Debug, Clone, Copy)]
pub struct IndexedRows<'a> {
    /// The rows.
    pub block: Block<'a>,
    /// It must not select rows without a time.
    pub filter: &'a RowFilter,
}

/// One sequence or funnel, with the scanned rows of the current chunk.
#[derive(Debug)]
pub struct TimelineSearch {
    matcher: Matcher,
    /// Lower levels are reported as 0.
    min_level: u8,
    /// Whether rows matter that satisfy no condition.
    sees_others: bool,
    anchor: Anchor,
    scanned: Vec<Row>,
    /// By scanned row.
    positions: Vec<u16>,
    /// The scanned rows at which `positions` descends.
    breaks: Vec<usize>,
}

impl Matcher {
    /// The highest level.
    pub fn max_level(&self) -> u8 {
        match self {
            Self::Sequence(_) => 1,
            // At most 32.
            Self::Funnel(funnel) => funnel.steps() as u8,
        }
    }

    fn anchors(&self, min_level: u8) -> Vec<Anchor> {
        match self {
            Self::Sequence(sequence) => sequence.anchors(),
            Self::Funnel(funnel) => funnel.anchors(min_level.into()),
        }
    }

    /// The level of rows that are in order.
    fn level(&mut self, rows: &[Row], moments: &mut Vec<Moment>) -> u8 {
        moments.clear();
        moments.extend(rows.iter().map(|row| row.moment));
        match self {
            Self::Sequence(sequence) => sequence.finds(moments).into(),
            Self::Funnel(funnel) => funnel.level(moments) as u8,
        }
    }

    /// Sorts one person's rows by time and returns their level; `None` if it depends on arrival.
    fn level_by_time(&mut self, rows: &mut [Row], moments: &mut Vec<Moment>) -> Option<u8> {
        let time = |row: &Row| row.moment.time;
        // Very active people usually finish early, and then the rest needs no sorting.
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
        let anchor = matcher.anchors(min_level).pop();
        Self {
            anchor: anchor.expect("a sequence or funnel has at least one condition"),
            matcher,
            min_level,
            sees_others,
            scanned: Vec::new(),
            positions: Vec::new(),
            breaks: Vec::new(),
        }
    }

    /// Uses the anchor with the fewest rows, by an estimate for a condition's bit. Later steps are
    /// preferred, as they are without an estimate.
    pub fn choose_anchor(&mut self, rows: impl Fn(u64) -> u64) {
        let anchors = self.matcher.anchors(self.min_level).into_iter().rev();
        let rarest = anchors.min_by_key(|anchor| rows(anchor.condition));
        self.anchor = rarest.unwrap_or(self.anchor);
    }

    /// Adds `rows` of a scanned batch. The other slices have one element per row of the batch.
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
    /// People whose level depends on arrival are left to [`Self::finish_tied`].
    pub fn search(
        &mut self,
        indexed: &[IndexedRows<'_>],
        positions: Range<u32>,
        space: &mut Workspace,
        levels: &mut [u8],
        matched: &mut ChunkSet,
    ) {
        self.mark_buckets(indexed, &positions, &mut space.buckets);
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

    /// Completes [`Self::search`] after the arrivals of [`Workspace::tied_rows`] were set.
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

    #[inline]
    fn report(&self, position: u16, level: u8, levels: &mut [u8], matched: &mut ChunkSet) {
        if level >= self.min_level {
            levels[usize::from(position)] = level;
            matched.insert(position);
        }
    }

    /// The scanned rows of the people at `positions`.
    fn scanned_of(&self, positions: Range<u32>) -> impl Iterator<Item = Range<usize>> + '_ {
        let starts = [0].into_iter().chain(self.breaks.iter().copied());
        let ends = self.breaks.iter().copied().chain([self.positions.len()]);
        starts.zip(ends).map(move |(start, end)| {
            let rows = rows_of(&self.positions[start..end], positions.clone(), |own| *own);
            start + rows.start..start + rows.end
        })
    }

    /// Log2 of a bucket's microseconds, such that an anchor reaches a few buckets. Bucket numbers
    /// wrap around at 64, which only keeps more rows.
    fn bucket_shift(&self) -> u32 {
        let reach = self.anchor.before.saturating_add(self.anchor.after);
        reach.max(2).ilog2() - 1
    }

    fn mark_buckets(
        &self,
        indexed: &[IndexedRows<'_>],
        positions: &Range<u32>,
        buckets: &mut Vec<u64>,
    ) {
        buckets.clear();
        buckets.resize(positions.len(), 0);
        let (anchor, shift) = (self.anchor, self.bucket_shift());
        let mut mark = |position: u16, time: i64| {
            let first = time.saturating_sub(anchor.before) >> shift;
            let last = time.saturating_add(anchor.after) >> shift;
            let reached = ((2_u64 << (last - first)) - 1).rotate_left(first as u32 % 64);
            buckets[usize::from(position) - positions.start as usize] |= reached;
        };
        let is_anchor = |conditions: u64| conditions & anchor.condition != 0;
        for IndexedRows { block, filter } in indexed {
            if filter.by_code.iter().copied().any(is_anchor) {
                let rows = block.rows_of(positions.clone());
                rows.filter(|row| is_anchor(filter.of_code(block.code(*row))))
                    .for_each(|row| mark(block.position(row), block.time(row)));
            }
        }
        for row in self.scanned_of(positions.clone()).flatten() {
            let Moment { time, conditions } = self.scanned[row].moment;
            if is_anchor(conditions) {
                mark(self.positions[row], time);
            }
        }
    }

    /// Collects the rows that are in a marked bucket of their person.
    fn gather(&self, indexed: &[IndexedRows<'_>], positions: &Range<u32>, space: &mut Workspace) {
        space.gathered.clear();
        space.owners.clear();
        let (first, shift) = (positions.start as u16, self.bucket_shift());
        let buckets = space.buckets.as_slice();
        let is_marked = |position: u16, time: i64| {
            let marked = buckets[usize::from(position.wrapping_sub(first))];
            marked.wrapping_shr(time.wrapping_shr(shift) as u32) & 1 == 1
        };
        for (number, &IndexedRows { block, filter }) in indexed.iter().enumerate() {
            let is_near = |row| is_marked(block.position(row), block.time(row));
            let rows = block.rows_of(positions.clone());
            select_where(rows, &mut space.selected, is_near);
            for &row in &space.selected {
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
            if is_marked(self.positions[row], self.scanned[row].moment.time) {
                space.owners.push(self.positions[row] - first);
                space.gathered.push(self.scanned[row]);
            }
        }
    }
}
