//! Counts people and occurrences once per cell, without a hash table.
//!
//! The rows of a person are adjacent, and so are those of an occurrence. A cell therefore only has
//! to remember the last one that it counted. No branch depends on the data.

use tagma_blocks::{Column, Numbers, person_order};
use tagma_core::insight::{EventFigure, EventSpec};

use super::series::ALL;
use super::totals::CellLayout;
use crate::person_rows::occurrences::occurrences;
use crate::tables::Error;

/// The number of pending visits from which duplicates are removed, to bound their memory.
const PENDING_MIN: usize = 1 << 19;

/// A row of a person in a cell.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Visit {
    /// The lower half of the `oneid`.
    person: u32,
    cell: u32,
    /// Its number, or 0 if no figure needs it.
    occurrence: u64,
}

/// Counts the changes of a number that is not 0.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Counter {
    last: u64,
    pub(super) count: u64,
}

/// Counts the people who have some number of occurrences.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct RepeatCounter {
    occurrence: u64,
    person: u32,
    /// The occurrences of that person.
    of_person: u32,
    pub(super) count: u64,
}

/// The counts by cell.
#[derive(Default)]
pub(super) struct Visits {
    pub(super) people: Vec<Counter>,
    /// Only those that have a key.
    pub(super) occurrences: Vec<Counter>,
    /// For each [`EventFigure::Repeaters`] in order, its minimum and its people.
    pub(super) repeaters: Vec<(u32, Vec<RepeatCounter>)>,
    /// Whether a person's rows can be in several frames, so that they wait for [`Self::flush`].
    pub(super) is_deferred: bool,
    counts_people: bool,
    counts_occurrences: bool,
    /// If false, the first series has all rows, and [`Self::finish`] copies it to [`ALL`].
    is_split: bool,
    pending: Vec<Visit>,
    /// The length of `pending` after duplicates were last removed.
    deduplicated: usize,
    /// The greatest number of an occurrence so far.
    last_occurrence: u64,
}

impl Visits {
    /// `has_people` is false for guests, who are never counted as people.
    pub(super) fn new(spec: &EventSpec, has_people: bool) -> Self {
        let minimums = spec.figures.iter().filter_map(|figure| match figure {
            EventFigure::Repeaters(minimum) if has_people => Some((*minimum, Vec::new())),
            _ => None,
        });
        let is_split = |own: &EventSpec| {
            own.split.is_some() || own.matched.is_some() || own.adjustment.is_some()
        };
        Self {
            repeaters: minimums.collect(),
            counts_people: has_people && spec.counts_people,
            counts_occurrences: spec.figures.contains(&EventFigure::Occurrences),
            is_split: spec.branches().any(is_split),
            ..Self::default()
        }
    }

    /// Whether a figure depends on the people of rows.
    pub(super) fn needs_people(&self) -> bool {
        self.counts_people || !self.repeaters.is_empty()
    }

    /// Whether a figure depends on the keys of occurrences.
    pub(super) fn needs_keys(&self) -> bool {
        self.counts_occurrences || !self.repeaters.is_empty()
    }

    pub(super) fn grow(&mut self, cells: usize) {
        self.people.resize(cells, Counter::default());
        self.occurrences.resize(cells, Counter::default());
        for (_, people) in &mut self.repeaters {
            people.resize(cells, RepeatCounter::default());
        }
    }

    /// Includes the memory with which [`Self::flush`] sorts.
    pub(super) fn bytes(&self) -> usize {
        let cell = 2 * size_of::<Counter>() + self.repeaters.len() * size_of::<RepeatCounter>();
        self.people.capacity() * cell + 2 * self.pending.capacity() * size_of::<Visit>()
    }

    /// Adds rows by their `people` and `cells`. With a `key`, they must be all rows that these
    /// people have in these cells from one source. Without, each is an occurrence.
    pub(super) fn add(
        &mut self,
        layout: &CellLayout,
        people: &Numbers,
        cells: &[u32],
        key: Vec<Column>,
    ) -> Result<(), Error> {
        let oneids = people.distances(0);
        let visit = |((person, cell), occurrence): ((&u32, &u32), u64)| Visit {
            person: *person,
            cell: *cell,
            occurrence,
        };
        let rows = oneids.iter().zip(cells);
        let first = self.last_occurrence + 1;
        self.last_occurrence += cells.len() as u64;
        if key.is_empty() {
            let step = u64::from(!self.repeaters.is_empty());
            let numbers = (first..first + cells.len() as u64).map(move |number| number * step);
            self.add_people(layout, rows.zip(numbers).map(visit));
            return Ok(());
        }
        let groups = occurrences(people, key)?.of_row;
        let number = move |group: &u32| first + u64::from(*group);
        if groups.is_sorted() {
            self.add_keyed(layout, rows.zip(groups.iter().map(number)).map(visit));
            return Ok(());
        }
        // The lines of occurrences alternate.
        let mut visits = Vec::from_iter(rows.zip(groups.iter().map(number)).map(visit));
        visits.sort_by_key(|own| (own.person, own.occurrence));
        self.add_keyed(layout, visits.iter().copied());
        Ok(())
    }

    fn add_keyed(&mut self, layout: &CellLayout, visits: impl Iterator<Item = Visit> + Clone) {
        if self.counts_occurrences {
            let counters = self.occurrences.as_mut_slice();
            for_each_cell(layout, self.is_split, visits.clone(), |visit, cell| {
                counters[cell].add(visit.occurrence);
            });
        }
        self.add_people(layout, visits);
    }

    fn add_people(&mut self, layout: &CellLayout, visits: impl Iterator<Item = Visit> + Clone) {
        if !self.is_deferred || !self.needs_people() {
            return self.count_people(layout, visits);
        }
        self.pending.extend(visits);
        if self.repeaters.is_empty() && self.pending.len() > PENDING_MIN.max(2 * self.deduplicated)
        {
            self.pending.sort_unstable();
            self.pending.dedup_by_key(|own| (own.person, own.cell));
            self.deduplicated = self.pending.len();
        }
    }

    /// Counts the people who are pending. They must have no more rows.
    pub(super) fn flush(&mut self, layout: &CellLayout) {
        let mut pending = std::mem::take(&mut self.pending);
        let people = Vec::from_iter(pending.iter().map(|visit| i64::from(visit.person)));
        match person_order(&Numbers::new(people)) {
            Some(order) => self.count_people(layout, order.iter().map(|at| pending[*at as usize])),
            None => self.count_people(layout, pending.iter().copied()),
        }
        pending.clear();
        self.pending = pending;
        self.deduplicated = 0;
    }

    fn count_people(&mut self, layout: &CellLayout, visits: impl Iterator<Item = Visit> + Clone) {
        if self.counts_people {
            let counters = self.people.as_mut_slice();
            for_each_cell(layout, self.is_split, visits.clone(), |visit, cell| {
                counters[cell].add(u64::from(visit.person) + 1);
            });
        }
        for (minimum, counters) in &mut self.repeaters {
            let minimum = *minimum;
            let counters = counters.as_mut_slice();
            for_each_cell(layout, self.is_split, visits.clone(), |visit, cell| {
                counters[cell].add(visit, minimum);
            });
        }
    }

    /// Completes the counts after the last row.
    pub(super) fn finish(&mut self, layout: &CellLayout) {
        if self.is_split {
            return;
        }
        let width = layout.width as usize;
        let all = ALL as usize * width;
        self.people.copy_within(..width, all);
        self.occurrences.copy_within(..width, all);
        for (_, people) in &mut self.repeaters {
            people.copy_within(..width, all);
        }
    }
}

/// Calls `count` for the cell of each visit, and for each total that includes it.
#[inline(never)]
fn for_each_cell(
    layout: &CellLayout,
    is_split: bool,
    visits: impl Iterator<Item = Visit>,
    mut count: impl FnMut(Visit, usize),
) {
    if is_split {
        for visit in visits {
            for cell in layout.with_totals(visit.cell) {
                count(visit, cell);
            }
        }
        return;
    }
    for visit in visits {
        for cell in layout.with_total(visit.cell) {
            count(visit, cell);
        }
    }
}

impl Counter {
    #[inline]
    fn add(&mut self, number: u64) {
        self.count += u64::from(self.last != number);
        self.last = number;
    }
}

impl RepeatCounter {
    #[inline]
    fn add(&mut self, visit: Visit, minimum: u32) {
        let is_new = self.occurrence != visit.occurrence;
        let earlier = self.of_person * u32::from(self.person == visit.person);
        self.of_person = earlier + u32::from(is_new);
        self.count += u64::from(is_new & (self.of_person == minimum));
        self.occurrence = visit.occurrence;
        self.person = visit.person;
    }
}
