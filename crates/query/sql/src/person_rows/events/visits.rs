//! Counts people and occurrences once per cell, without a hash table.
//!
//! The rows of a chunk are grouped by person, and each person's few rows are sorted by key. A cell
//! then only has to remember the last occurrence that it counted. People with a single row, who are
//! the majority in a short range, need neither.

use std::cmp::Ordering;
use std::hint::select_unpredictable;

use arrow::array::Array;
use tagma_core::insight::{EventFigure, EventSpec};
use tagma_core::segment::OccurrenceKey;
use tagma_engine::chunk::CHUNK_ORDINALS;

use super::duplicates::is_same;
use super::groups::ALL;
use super::totals::CellLayout;
use crate::person_rows::batch::RowBatch;
use crate::person_rows::cells::{Cell, Cells};
use crate::person_rows::error::Error;

/// Visits without keys from which duplicates are removed early, to bound their memory.
const VISITS_MIN: usize = 1 << 19;

/// A row of a person in a cell.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Visit {
    /// The person's position in the chunk.
    position: u16,
    /// Keys are comparable within a space. It is 0 for rows without a key, and each source has an
    /// even one for integers and an odd one for bytes.
    space: u16,
    cell: u32,
    /// A number, or in an odd space the start and end of bytes in [`Visits::keys`].
    key: u64,
}

/// The counts of one cell.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct VisitCounts {
    pub(super) occurrences: u64,
    pub(super) people: u32,
    /// The occurrences of the last person.
    of_person: u32,
    /// The number of the last occurrence.
    last: u64,
}

/// The visits of the current chunk, and the counts of earlier ones.
#[derive(Default)]
pub(super) struct Visits {
    /// By cell.
    pub(super) counts: Vec<VisitCounts>,
    /// For each [`EventFigure::Repeaters`] in order, its minimum and its people by cell.
    pub(super) repeaters: Vec<(u32, Vec<u32>)>,
    /// If false, all rows of a person are treated as one occurrence.
    pub(super) needs_keys: bool,
    /// If false, the first series has all rows, and [`Self::finish`] copies it to [`ALL`].
    is_split: bool,
    /// By cell, the people with a single visit, whom [`Self::finish`] adds to the counts.
    singles: Vec<u32>,
    pending: Vec<Visit>,
    /// The length of `pending` after duplicates were last removed.
    deduplicated: usize,
    grouped: Vec<Visit>,
    /// By position, the counters of [`Self::group_by_person`]. They are 0 between its calls.
    slots: Vec<u32>,
    keys: Vec<u8>,
    /// The occurrences so far, which are numbered from 1.
    occurrences: u64,
}

impl Visits {
    pub(super) fn new(spec: &EventSpec) -> Self {
        let minimums = spec.figures.iter().filter_map(|figure| match figure {
            EventFigure::Repeaters(minimum) => Some((*minimum, Vec::new())),
            _ => None,
        });
        let repeaters = Vec::from_iter(minimums);
        let is_split = |own: &EventSpec| own.split.is_some() || own.matched.is_some();
        Self {
            is_split: spec.branches().any(is_split),
            needs_keys: !repeaters.is_empty() || spec.figures.contains(&EventFigure::Occurrences),
            repeaters,
            ..Self::default()
        }
    }

    pub(super) fn grow(&mut self, cells: usize) {
        self.counts.resize(cells, VisitCounts::default());
        self.singles.resize(cells, 0);
        for (_, people) in &mut self.repeaters {
            people.resize(cells, 0);
        }
    }

    /// Includes the memory with which [`Self::count`] sorts.
    pub(super) fn bytes(&self) -> usize {
        let cell = size_of::<VisitCounts>() + (1 + self.repeaters.len()) * size_of::<u32>();
        let visits = self.pending.capacity() + self.grouped.capacity().max(self.pending.len());
        self.counts.capacity() * cell
            + visits * size_of::<Visit>()
            + self.slots.capacity() * size_of::<u32>()
            + self.keys.capacity()
    }

    /// Adds rows by the position of their person and their cell. Each is an occurrence of its own
    /// until [`Self::set_keys`] is called.
    pub(super) fn add(&mut self, rows: impl Iterator<Item = (u16, u32)>) -> Result<(), Error> {
        let first = self.pending.len();
        let step = u64::from(self.needs_keys);
        let visit = |(at, (position, cell)): (usize, (u16, u32))| Visit {
            position,
            space: 0,
            cell,
            key: (first + at) as u64 * step,
        };
        self.pending.extend(rows.enumerate().map(visit));
        if !self.needs_keys && self.pending.len() > VISITS_MIN.max(2 * self.deduplicated) {
            self.pending.sort_unstable();
            self.pending.dedup();
            self.deduplicated = self.pending.len();
        }
        if u32::try_from(self.pending.len()).is_err() {
            return Err(Error::Shape("a chunk has more than 4 billion rows"));
        }
        Ok(())
    }

    /// Reads the keys of `rows`, which were added last.
    pub(super) fn set_keys(
        &mut self,
        batch: &RowBatch,
        key: &OccurrenceKey,
        rows: &[u32],
    ) -> Result<(), Error> {
        let space = u16::try_from(2 * key.source + 2);
        let space = space.map_err(|_| Error::Shape("an event has too many sources"))?;
        let columns = key
            .columns
            .iter()
            .map(|place| Cells::of(&batch.columns[*place]));
        let columns = columns.collect::<Result<Vec<_>, _>>()?;
        let first = self.pending.len() - rows.len();
        let visits = rows
            .iter()
            .map(|row| *row as usize)
            .zip(&mut self.pending[first..]);
        if let [Cells::Int(numbers)] = columns.as_slice() {
            for (row, visit) in visits.filter(|(row, _)| numbers.is_valid(*row)) {
                visit.space = space;
                visit.key = numbers.value(row).cast_unsigned();
            }
            return Ok(());
        }
        let mut previous = 0;
        for (row, visit) in visits {
            let start = self.keys.len();
            if let [Cells::Text(texts)] = columns.as_slice()
                && let Some(text) = texts.get(row)
            {
                // Adjacent lines of an order that are in different cells share their bytes.
                let text = text.as_bytes();
                if !is_same(text, key_bytes(&self.keys, previous)) {
                    self.keys.extend_from_slice(text);
                    previous = key_of(start, self.keys.len())?;
                }
            } else if write_key(&columns, row, &mut self.keys)? {
                previous = key_of(start, self.keys.len())?;
            } else {
                continue;
            }
            visit.space = space + 1;
            visit.key = previous;
        }
        Ok(())
    }

    /// Counts the visits of a whole chunk.
    pub(super) fn count(&mut self, layout: &CellLayout) {
        if self.pending.is_empty() {
            return;
        }
        let mut grouped = std::mem::take(&mut self.grouped);
        let singles = self.group_by_person(&mut grouped);
        let (singles, others) = grouped.split_at_mut(singles);
        for visit in &*singles {
            self.singles[visit.cell as usize] += 1;
        }
        if self.is_split {
            self.count_people(others, |cell| layout.with_totals(cell));
        } else {
            self.count_people(others, |cell| layout.with_total(cell));
        }
        self.keys.clear();
        self.grouped = grouped;
    }

    /// Moves `pending` to `grouped` with a counting sort whose time does not depend on the size of
    /// a chunk. The people with a single visit come first, and their number is returned.
    fn group_by_person(&mut self, grouped: &mut Vec<Visit>) -> usize {
        self.slots.resize(CHUNK_ORDINALS as usize, 0);
        let slots = self.slots.as_mut_slice();
        let mut people = vec![0_u16; self.pending.len().min(slots.len() + 1)];
        let mut found = 0;
        for visit in &self.pending {
            let count = &mut slots[usize::from(visit.position)];
            people[found] = visit.position;
            found += usize::from(*count == 0);
            *count += 1;
        }
        people.truncate(found);
        let mut front = 0_u32;
        let mut back = self.pending.len() as u32;
        for position in &people {
            let slot = &mut slots[usize::from(*position)];
            let is_single = *slot == 1;
            back -= *slot - u32::from(is_single);
            *slot = select_unpredictable(is_single, front, back);
            front += u32::from(is_single);
        }
        grouped.resize(self.pending.len(), Visit::default());
        for visit in self.pending.drain(..) {
            let next = &mut slots[usize::from(visit.position)];
            grouped[*next as usize] = visit;
            *next += 1;
        }
        for position in people {
            slots[usize::from(position)] = 0;
        }
        front as usize
    }

    /// Counts visits that are grouped by person, each in the cells that `cells_of` returns.
    fn count_people<const N: usize>(
        &mut self,
        grouped: &mut [Visit],
        cells_of: impl Fn(u32) -> [usize; N],
    ) {
        let keys = std::mem::take(&mut self.keys);
        for visits in grouped.chunk_by_mut(|a, b| a.position == b.position) {
            if self.needs_keys {
                visits.sort_unstable_by(|a, b| compare(&keys, a, b));
            }
            let of_others = self.occurrences;
            for lines in visits.chunk_by(|a, b| compare(&keys, a, b).is_eq()) {
                self.occurrences += 1;
                for line in lines {
                    self.count_in(cells_of(line.cell), of_others);
                }
            }
        }
        self.keys = keys;
    }

    /// Completes [`Self::counts`] and [`Self::repeaters`] after the last chunk.
    pub(super) fn finish(&mut self, layout: &CellLayout) {
        if !self.is_split {
            let width = layout.width as usize;
            let all = ALL as usize * width;
            self.counts.copy_within(..width, all);
            for (_, people) in &mut self.repeaters {
                people.copy_within(..width, all);
            }
        }
        let singles = (0_u32..).zip(&self.singles).filter(|(_, own)| **own > 0);
        for (own, singles) in singles {
            for cell in layout.with_totals(own) {
                self.counts[cell].occurrences += u64::from(*singles);
                self.counts[cell].people += *singles;
                for (minimum, people) in &mut self.repeaters {
                    people[cell] += *singles * u32::from(*minimum == 1);
                }
            }
        }
    }

    /// Counts the current occurrence. Those up to the number `of_others` belong to other people.
    #[inline]
    fn count_in<const N: usize>(&mut self, cells: [usize; N], of_others: u64) {
        for cell in cells {
            // Without branches, which would be unpredictable.
            let counts = &mut self.counts[cell];
            let is_new = counts.last != self.occurrences;
            let is_first = counts.last <= of_others;
            counts.last = self.occurrences;
            counts.occurrences += u64::from(is_new);
            counts.people += u32::from(is_first);
            counts.of_person = counts.of_person * u32::from(!is_first) + u32::from(is_new);
            for (minimum, people) in &mut self.repeaters {
                people[cell] += u32::from(is_new && counts.of_person == *minimum);
            }
        }
    }
}

#[inline]
fn compare(keys: &[u8], a: &Visit, b: &Visit) -> Ordering {
    if a.space == b.space && a.space % 2 == 1 && a.key != b.key {
        let left = key_bytes(keys, a.key);
        let right = key_bytes(keys, b.key);
        // Any total order will do, and most keys differ at their end.
        let end = |key: &[u8]| key.last_chunk::<8>().map(|end| u64::from_be_bytes(*end));
        return end(left).cmp(&end(right)).then_with(|| left.cmp(right));
    }
    (a.space, a.key).cmp(&(b.space, b.key))
}

#[inline]
fn key_of(start: usize, end: usize) -> Result<u64, Error> {
    let end = u32::try_from(end).map_err(|_| Error::Shape("the keys of a chunk exceed 4 GB"))?;
    Ok(((start as u64) << 32) | u64::from(end))
}

#[inline]
fn key_bytes(keys: &[u8], key: u64) -> &[u8] {
    &keys[(key >> 32) as usize..key as u32 as usize]
}

/// Appends the key of a row, and returns false if a part of it is NULL.
fn write_key(columns: &[Cells<'_>], row: usize, keys: &mut Vec<u8>) -> Result<bool, Error> {
    for column in columns {
        match column.cell(row).map_err(Error::Row)? {
            Cell::Null => return Ok(false),
            Cell::Number(number) => keys.extend_from_slice(&number.to_le_bytes()),
            Cell::Text(text) => {
                keys.extend_from_slice(text.as_bytes());
                // UTF-8 never has this byte.
                keys.push(0xFF);
            }
        }
    }
    Ok(!columns.is_empty())
}
