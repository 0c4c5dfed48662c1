//! Buffers in which the rows of a range of people are grouped by person and put in order.
//!
//! They are reused for every range and query, and a range is small enough to stay in the cache.

use std::ops::Range;

use tagma_core::segment::Moment;

use super::candidates::Candidates;

/// A row that takes part in the search for a sequence or funnel.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Row {
    pub(super) moment: Moment,
    /// The row's `_seq`. For a row of the timeline index, it is the negative value from
    /// [`Row::unread_arrival`] until the `_seq` has been read.
    pub(super) arrival: i64,
}

impl Row {
    /// A negative placeholder for an unread `_seq`, which encodes the row's block and number there.
    #[inline]
    pub(super) fn unread_arrival(block: usize, row: u32) -> i64 {
        !(((block as i64) << 32) | i64::from(row))
    }
}

/// A row of the timeline index that has the same time as another row of its person, so that their
/// `_seq` numbers decide their order.
#[derive(Debug)]
pub struct TiedRow<'a> {
    /// The number of its block among those searched.
    pub block: usize,
    /// Its number in the block.
    pub row: usize,
    /// The caller must set this to the row's `_seq`.
    pub arrival: &'a mut i64,
}

/// Reusable memory of [`super::TimelineSearch`].
#[derive(Debug, Default)]
pub struct Workspace {
    pub(super) candidates: Candidates,
    /// The rows that remain candidates. `owners` has each one's person, as an offset in the range.
    pub(super) gathered: Vec<Row>,
    pub(super) owners: Vec<u16>,
    /// The offsets in the range of the people who have such rows, in the order of `grouped`.
    pub(super) people: Vec<u16>,
    /// For each offset in the range, where that person's rows end in `grouped`.
    pub(super) ends: Vec<u32>,
    pub(super) grouped: Vec<Row>,
    /// The people whose simultaneous rows must be ordered by `_seq`: each one's position in the
    /// chunk, and rows in `grouped`.
    pub(super) tied: Vec<(u16, Range<usize>)>,
    pub(super) moments: Vec<Moment>,
}

impl Workspace {
    /// An upper bound on the bytes that a search over `people` people and `rows` rows needs.
    pub fn bytes_for(people: usize, rows: usize) -> usize {
        let indexes = size_of::<u32>() + size_of::<u16>();
        people * (2 * size_of::<u64>() + indexes)
            + rows * (2 * size_of::<Row>() + size_of::<Moment>() + indexes)
    }

    /// The rows whose `_seq` the caller must read before [`super::TimelineSearch::finish_tied`].
    pub fn tied_rows(&mut self) -> Vec<TiedRow<'_>> {
        let mut tied = Vec::new();
        let (mut rest, mut offset) = (self.grouped.as_mut_slice(), 0);
        for (_, range) in &self.tied {
            let (rows, after) = std::mem::take(&mut rest).split_at_mut(range.end - offset);
            let groups = rows[range.start - offset..].chunk_by_mut(is_simultaneous);
            let ambiguous = groups.filter(|group| first_tie(group).is_some());
            let unread = ambiguous.flatten().filter(|row| row.arrival < 0);
            tied.extend(unread.map(|row| TiedRow {
                block: (!row.arrival >> 32) as usize,
                row: !row.arrival as u32 as usize,
                arrival: &mut row.arrival,
            }));
            (rest, offset) = (after, range.end);
        }
        tied
    }

    /// Groups the gathered rows by person with a counting sort, which keeps their order.
    pub(super) fn group(&mut self, people: usize) {
        self.ends.clear();
        self.ends.resize(people, 0);
        // One spare slot: the branchless loop always writes the next slot, even if it is not kept.
        self.people.resize(people.min(self.owners.len()) + 1, 0);
        let (ends, mut found) = (self.ends.as_mut_slice(), 0);
        for owner in &self.owners {
            let count = &mut ends[usize::from(*owner)];
            self.people[found] = *owner;
            found += usize::from(*count == 0);
            *count += 1;
        }
        self.people.truncate(found);
        let mut start = 0;
        for person in &self.people {
            start += std::mem::replace(&mut ends[usize::from(*person)], start);
        }
        if self.grouped.len() < self.gathered.len() {
            self.grouped.resize(self.gathered.len(), Row::default());
        }
        for (owner, row) in self.owners.iter().zip(&self.gathered) {
            let next = &mut ends[usize::from(*owner)];
            self.grouped[*next as usize] = *row;
            *next += 1;
        }
    }
}

fn is_simultaneous(a: &Row, b: &Row) -> bool {
    a.moment.time == b.moment.time
}

/// The first time at which the order of rows matters, among rows sorted by time. Simultaneous rows
/// that satisfy the same conditions are interchangeable.
#[inline]
pub(super) fn first_tie(rows: &[Row]) -> Option<i64> {
    let differ = |a: &Row, b: &Row| a.moment.conditions != b.moment.conditions;
    let is_tie = |pair: &&[Row]| is_simultaneous(&pair[0], &pair[1]) && differ(&pair[0], &pair[1]);
    rows.windows(2).find(is_tie).map(|pair| pair[0].moment.time)
}
