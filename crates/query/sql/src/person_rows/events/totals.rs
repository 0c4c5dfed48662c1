//! The cells of an event analysis: rows, exact sums and distinct values, in one layer per figure.

use std::collections::{BTreeMap, BTreeSet};

use arrow::array::AsArray;
use arrow::datatypes::Decimal128Type;
use datafusion::common::HashSet;
use tagma_blocks::{Column, Values, set_rows};
use tagma_core::insight::{EventCell, EventFigure, EventSpec, EventTally, SeriesKind, VALUES_MAX};
use tagma_core::{Value, ValueType};

use super::series::{ADJUSTMENT, ALL, CodeSeries, NO_MATCH, NO_VALUE, OTHER, SeriesNumbers};
use super::visits::Visits;
use crate::tables::Error;

/// Approximate bytes of a distinct value in a cell, including its part of the result.
const DISTINCT_BYTES: usize = 48;

/// The part of a cell that most rows change. It is small, so that many stay in the CPU's cache.
#[derive(Debug, Clone, Copy, Default)]
struct Running {
    rows: u64,
    sum: i64,
}

/// How cells are numbered: the series times `width`, plus the period.
pub(super) struct CellLayout {
    /// The cells of a series: its periods, and one total per range. If buyers are selected, rows
    /// are added to those totals as to periods, and one more cell is the unused total of them all.
    pub(super) width: u32,
    /// The cells of a series that are returned.
    returned: usize,
    /// For each period, where the total of its range is in a series.
    total_of: Vec<u32>,
    /// 2^64 divided by `width`, rounded up.
    reciprocal: u64,
}

#[derive(Clone, Default)]
pub(super) struct Layer {
    running: Vec<Running>,
    /// What `running` does not hold.
    cells: Vec<EventCell>,
}

/// The values of one [`EventFigure::Distinct`].
struct DistinctValues {
    /// Numbers the values.
    numbers: SeriesNumbers<'static>,
    /// The number of a value, and a cell in which it occurs.
    seen: HashSet<(u32, u32)>,
}

pub(super) struct Totals {
    pub(super) layout: CellLayout,
    pub(super) visits: Visits,
    /// That of [`EventFigure::Occurrences`] has the rows that are an occurrence each.
    pub(super) layers: Vec<Layer>,
    /// By layer.
    distinct: BTreeMap<usize, DistinctValues>,
}

impl CellLayout {
    fn new(spec: &EventSpec) -> Self {
        let periods = spec.periods();
        let returned = periods + spec.ranges.len();
        let width = returned as u32 + u32::from(spec.buyers.is_some());
        let total_of = if spec.buyers.is_some() {
            vec![returned as u32; returned]
        } else {
            let ranges = spec.ranges.iter().zip(periods as u32..);
            let totals = ranges.flat_map(|(bounds, own)| bounds.iter().skip(1).map(move |_| own));
            totals.collect()
        };
        Self {
            width,
            returned,
            total_of,
            reciprocal: (u64::MAX / u64::from(width.max(1))).wrapping_add(1),
        }
    }

    /// A cell of the first series, and its total.
    #[inline]
    pub(super) fn with_total(&self, cell: u32) -> [usize; 2] {
        [cell as usize, self.total_of[cell as usize] as usize]
    }

    /// The cell of a period, its total, and the same two in the series of all rows.
    #[inline]
    pub(super) fn with_totals(&self, cell: u32) -> [usize; 4] {
        // `cell % width`, after Lemire, Kaser and Kurz, "Faster Remainder by Direct Computation".
        let fraction = self.reciprocal.wrapping_mul(u64::from(cell));
        let period = ((u128::from(fraction) * u128::from(self.width)) >> 64) as usize;
        let total = self.total_of[period] as usize;
        let own = cell as usize - period;
        let all = (ALL * self.width) as usize;
        [own + period, own + total, all + period, all + total]
    }
}

impl Totals {
    /// See [`Visits::new`].
    pub(super) fn new(spec: &EventSpec, has_people: bool) -> Self {
        Self {
            layout: CellLayout::new(spec),
            visits: Visits::new(spec, has_people),
            layers: vec![Layer::default(); 1 + spec.figures.len()],
            distinct: BTreeMap::new(),
        }
    }

    /// Makes room for this number of series.
    pub(super) fn grow(&mut self, series: usize) {
        let cells = series * self.layout.width as usize;
        for layer in &mut self.layers {
            layer.running.resize(cells, Running::default());
            layer.cells.resize(cells, EventCell::default());
        }
        self.visits.grow(cells);
    }

    pub(super) fn bytes(&self) -> usize {
        let cells = self.layers.len() * self.layers[0].cells.capacity();
        let distinct = self.distinct.values();
        let distinct = distinct.map(|own| own.numbers.bytes + own.seen.len() * DISTINCT_BYTES);
        cells * (size_of::<Running>() + size_of::<EventCell>())
            + distinct.sum::<usize>()
            + self.visits.bytes()
    }

    /// Whether a figure has too many distinct values.
    pub(super) fn has_too_many(&self) -> bool {
        self.distinct.values().any(|own| own.numbers.has_too_many)
    }

    /// Adds the values of the [`EventFigure::Distinct`] of a layer to their `cells`.
    pub(super) fn add_distinct(
        &mut self,
        layer: usize,
        column: &Column,
        value_type: ValueType,
        cache: &mut CodeSeries,
        cells: &[u32],
    ) -> Result<(), Error> {
        let own = self
            .distinct
            .entry(layer)
            .or_insert_with(|| DistinctValues {
                numbers: SeriesNumbers::new(None, VALUES_MAX),
                seen: HashSet::default(),
            });
        let values = own.numbers.of_column(column, value_type, cache)?;
        own.seen
            .extend(values.into_iter().zip(cells.iter().copied()));
        Ok(())
    }

    /// The result, without the number of people in the audience.
    pub(super) fn finish(mut self, spec: &EventSpec, groups: SeriesNumbers<'_>) -> EventTally {
        if groups.has_too_many || self.has_too_many() {
            return EventTally {
                has_too_many: true,
                ..EventTally::default()
            };
        }
        self.grow(groups.count());
        for layer in &mut self.layers {
            layer.add_totals(&self.layout);
        }
        self.visits.finish(&self.layout);
        self.copy_visit_counts(spec);
        let width = self.layout.width as usize;
        let series = |number: u32| -> Vec<EventCell> {
            let start = number as usize * width;
            let layers = self.layers.iter();
            let cells = layers.flat_map(|layer| &layer.cells[start..start + self.layout.returned]);
            cells.copied().collect()
        };
        let mut adjustments = Vec::new();
        if spec.branches().any(|own| own.adjustment.is_some()) {
            adjustments = series(ADJUSTMENT);
        }
        let distinct = self.distinct_cells(&groups);
        let values = groups.by_value.into_iter().chain([(Value::Null, NO_VALUE)]);
        EventTally {
            all: series(ALL),
            other: series(OTHER),
            unmatched: series(NO_MATCH),
            groups: values.map(|(value, own)| (value, series(own))).collect(),
            distinct,
            adjustments,
            ..EventTally::default()
        }
    }

    fn copy_visit_counts(&mut self, spec: &EventSpec) {
        for (cell, people) in self.visits.people.iter().enumerate() {
            self.layers[0].cells[cell].people = people.count;
            let mut repeaters = self.visits.repeaters.iter();
            for (layer, figure) in self.layers[1..].iter_mut().zip(&spec.figures) {
                let own = &mut layer.cells[cell];
                let count = match figure {
                    EventFigure::Occurrences => own.rows + self.visits.occurrences[cell].count,
                    EventFigure::Repeaters(_) => {
                        repeaters.next().map_or(0, |(_, all)| all[cell].count)
                    }
                    EventFigure::Sum(_) | EventFigure::Distinct(_) => continue,
                };
                *own = EventCell {
                    sum: count.into(),
                    ..EventCell::default()
                };
            }
        }
    }

    /// See [`EventTally::distinct`].
    fn distinct_cells(
        &self,
        groups: &SeriesNumbers<'_>,
    ) -> BTreeMap<(SeriesKind, Value), BTreeSet<u32>> {
        let width = self.layout.width as usize;
        let returned = self.layout.returned;
        let mut found = BTreeMap::<_, BTreeSet<u32>>::new();
        for (layer, distinct) in &self.distinct {
            let kinds = groups.kinds();
            let values = distinct.numbers.kinds();
            for (number, cell) in &distinct.seen {
                let SeriesKind::Value(value) = &values[*number as usize] else {
                    continue;
                };
                let own_cells = self.layout.with_totals(*cell).into_iter();
                for cell in own_cells.filter(|cell| cell % width < returned) {
                    let cells = found.entry((kinds[cell / width].clone(), value.clone()));
                    cells
                        .or_default()
                        .insert((layer * returned + cell % width) as u32);
                }
            }
        }
        found
    }
}

impl Layer {
    /// Counts one row in each of `cells`.
    pub(super) fn add_rows(&mut self, cells: &[u32]) {
        let running = self.running.as_mut_slice();
        for cell in cells {
            running[*cell as usize].rows += 1;
        }
    }

    /// Counts the rows of `column` in their `cells`, and adds their numbers.
    pub(super) fn add_numbers(&mut self, column: &Column, cells: &[u32]) -> Result<(), Error> {
        let running = self.running.as_mut_slice();
        let rest = self.cells.as_mut_slice();
        let nulls = column.nulls.as_ref();
        let null_rows = nulls.map_or_else(Vec::new, |nulls| set_rows(&!nulls.inner()));
        for row in &null_rows {
            rest[cells[*row as usize] as usize].nulls += 1;
        }
        match &column.values {
            Values::Numbers(numbers) => {
                let mut numbers = numbers.map(|number| number);
                for row in null_rows {
                    numbers[row as usize] = 0;
                }
                add_narrow(running, rest, cells, &numbers);
                return Ok(());
            }
            Values::Other(array) if null_rows.len() < cells.len() => {
                let wide = array.as_primitive_opt::<Decimal128Type>();
                let wide = wide.ok_or(Error::Shape("a sum is not of numbers"))?;
                for row in column.valid_rows().set_indices() {
                    rest[cells[row] as usize].add_number(wide.value(row));
                }
            }
            _ if null_rows.len() < cells.len() => {
                return Err(Error::Shape("a sum is not of numbers"));
            }
            _ => {}
        }
        self.add_rows(cells);
        Ok(())
    }

    /// Moves `running` into `cells`, and adds each period to its totals.
    fn add_totals(&mut self, layout: &CellLayout) {
        for (cell, running) in (0..).zip(&self.running).filter(|(_, own)| own.rows > 0) {
            let [own, totals @ ..] = layout.with_totals(cell);
            self.cells[own].rows = running.rows;
            self.cells[own].add_number(running.sum.into());
            let own = self.cells[own];
            for total in totals {
                self.cells[total].add(own);
            }
        }
    }
}

/// As separate arguments, the slices are known not to overlap.
#[inline(never)]
fn add_narrow(running: &mut [Running], rest: &mut [EventCell], cells: &[u32], numbers: &[i64]) {
    for (cell, number) in cells.iter().zip(numbers) {
        let own = &mut running[*cell as usize];
        own.rows += 1;
        match own.sum.checked_add(*number) {
            Some(sum) => own.sum = sum,
            None => add_large(&mut rest[*cell as usize], *number),
        }
    }
}

#[cold]
fn add_large(cell: &mut EventCell, number: i64) {
    cell.add_number(number.into());
}
