//! Counts people and occurrences once per cell, without a hash table.
//!
//! The rows of a chunk are sorted by person, and each person's few rows by key. A cell then only
//! has to remember the last occurrence that it counted.

use std::cmp::Ordering;

use arrow::array::Array;
use tagma_core::insight::{EventFigure, EventSpec};
use tagma_core::segment::OccurrenceKey;
use tagma_engine::chunk::CHUNK_ORDINALS;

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
    pending: Vec<Visit>,
    /// The length of `pending` after duplicates were last removed.
    deduplicated: usize,
    sorted: Vec<Visit>,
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
        Self {
            needs_keys: !repeaters.is_empty() || spec.figures.contains(&EventFigure::Occurrences),
            repeaters,
            ..Self::default()
        }
    }

    pub(super) fn grow(&mut self, cells: usize) {
        self.counts.resize(cells, VisitCounts::default());
        for (_, people) in &mut self.repeaters {
            people.resize(cells, 0);
        }
    }

    /// Includes the memory with which [`Self::count`] sorts.
    pub(super) fn bytes(&self) -> usize {
        let cell = size_of::<VisitCounts>() + self.repeaters.len() * size_of::<u32>();
        let visits = self.pending.capacity() + self.sorted.capacity().max(self.pending.len());
        self.counts.capacity() * cell + visits * size_of::<Visit>() + self.keys.capacity()
    }

    /// Adds rows by the position of their person and their cell. Each is an occurrence of its own
    /// until [`Self::set_keys`] is called.
    pub(super) fn add(&mut self, rows: impl Iterator<Item = (u16, u32)>) {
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
                // The lines of an order are usually adjacent, and then share their bytes.
                let text = text.as_bytes();
                if text != key_bytes(&self.keys, previous) {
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

    /// Counts the visits of a whole chunk in their cells and totals.
    pub(super) fn count(&mut self, layout: &CellLayout) {
        if self.pending.is_empty() {
            return;
        }
        let mut sorted = self.sort_by_person();
        let mut keys = std::mem::take(&mut self.keys);
        for visits in sorted.chunk_by_mut(|a, b| a.position == b.position) {
            if self.needs_keys {
                visits.sort_unstable_by(|a, b| compare(&keys, a, b));
            }
            let of_others = self.occurrences;
            for lines in visits.chunk_by(|a, b| compare(&keys, a, b).is_eq()) {
                self.occurrences += 1;
                for line in lines {
                    self.count_in(layout.with_totals(line.cell), of_others);
                }
            }
        }
        keys.clear();
        self.keys = keys;
        self.sorted = sorted;
    }

    /// Empties `pending` with a counting sort.
    fn sort_by_person(&mut self) -> Vec<Visit> {
        let mut starts = vec![0_usize; CHUNK_ORDINALS as usize + 1];
        for visit in &self.pending {
            starts[usize::from(visit.position) + 1] += 1;
        }
        for position in 1..starts.len() {
            starts[position] += starts[position - 1];
        }
        let mut sorted = std::mem::take(&mut self.sorted);
        sorted.resize(self.pending.len(), Visit::default());
        for visit in self.pending.drain(..) {
            let next = &mut starts[usize::from(visit.position)];
            sorted[*next] = visit;
            *next += 1;
        }
        sorted
    }

    /// Counts the current occurrence. Those up to the number `of_others` belong to other people.
    #[inline]
    fn count_in(&mut self, cells: [usize; 4], of_others: u64) {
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
        return key_bytes(keys, a.key).cmp(key_bytes(keys, b.key));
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
