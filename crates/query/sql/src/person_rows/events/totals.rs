//! The cells of an event analysis: rows, exact sums and distinct values, in one layer per figure.

use std::collections::{BTreeMap, BTreeSet};

use arrow::array::{Array, ArrayRef, AsArray};
use arrow::datatypes::{Decimal64Type, Int64Type};
use datafusion::common::HashSet;
use tagma_core::Value;
use tagma_core::insight::{EventCell, EventFigure, EventSpec, EventTally, SeriesKind, VALUES_MAX};
use tagma_core::segment::scalar::EvalError;
use tagma_core::segment::{Node, NodeKind};

use super::groups::{ADJUSTMENT, ALL, Groups, NO_MATCH, NO_VALUE, OTHER};
use super::visits::Visits;
use crate::person_rows::batch::RowBatch;
use crate::person_rows::cells::{Cell, Cells};
use crate::person_rows::error::Error;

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
struct Layer {
    running: Vec<Running>,
    /// What `running` does not hold.
    cells: Vec<EventCell>,
}

/// The values of one [`EventFigure::Distinct`].
struct DistinctValues {
    /// Numbers the values.
    numbers: Groups<'static>,
    /// The number of a value, and a cell in which it occurs.
    seen: HashSet<(u32, u32)>,
}

pub(super) struct Totals {
    pub(super) layout: CellLayout,
    pub(super) visits: Visits,
    /// False for guests, who are never counted as people.
    pub(super) has_people: bool,
    layers: Vec<Layer>,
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
    pub(super) fn new(spec: &EventSpec) -> Self {
        Self {
            layout: CellLayout::new(spec),
            visits: Visits::new(spec),
            has_people: true,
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

    /// Adds `rows` of a branch to their `cells`, except for what [`Visits`] counts.
    pub(super) fn add(
        &mut self,
        branch: &EventSpec,
        batch: &RowBatch,
        rows: &[u32],
        cells: &[u32],
    ) -> Result<(), Error> {
        match branch.value {
            Some(place) => self.layers[0].add_numbers(&batch.columns[place], rows, cells)?,
            None if branch.is_refund => {}
            None => self.layers[0].add_rows(cells),
        }
        for (number, figure) in (1_usize..).zip(&branch.figures) {
            match figure {
                EventFigure::Sum(node) => self.layers[number].add_sum(batch, node, rows, cells)?,
                EventFigure::Distinct(node) => {
                    let own = self
                        .distinct
                        .entry(number)
                        .or_insert_with(|| DistinctValues {
                            numbers: Groups::new(None, VALUES_MAX),
                            seen: HashSet::default(),
                        });
                    let mut values = vec![0; rows.len()];
                    own.numbers
                        .add_computed(batch, node, rows, &mut values, 1)?;
                    own.seen
                        .extend(values.into_iter().zip(cells.iter().copied()));
                }
                EventFigure::Occurrences | EventFigure::Repeaters(_) => {}
            }
        }
        Ok(())
    }

    /// The result, without the number of people in the audience.
    pub(super) fn finish(mut self, spec: &EventSpec, groups: Groups<'_>) -> EventTally {
        if groups.has_too_many || self.has_too_many() {
            return EventTally {
                has_too_many: true,
                ..EventTally::default()
            };
        }
        self.grow(groups.series());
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
        for (cell, counts) in self.visits.counts.iter().enumerate() {
            if self.has_people {
                self.layers[0].cells[cell].people = counts.people.into();
            }
            let mut repeaters = self.visits.repeaters.iter().map(|(_, people)| people[cell]);
            for (layer, figure) in self.layers[1..].iter_mut().zip(&spec.figures) {
                layer.cells[cell].sum = match figure {
                    EventFigure::Occurrences => counts.occurrences.into(),
                    EventFigure::Repeaters(_) if !self.has_people => 0,
                    EventFigure::Repeaters(_) => repeaters.next().map_or(0, i128::from),
                    EventFigure::Sum(_) | EventFigure::Distinct(_) => continue,
                };
            }
        }
    }

    /// See [`EventTally::distinct`].
    fn distinct_cells(&self, groups: &Groups<'_>) -> BTreeMap<(SeriesKind, Value), BTreeSet<u32>> {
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
    fn add_rows(&mut self, cells: &[u32]) {
        let running = self.running.as_mut_slice();
        for cell in cells {
            running[*cell as usize].rows += 1;
        }
    }

    /// Counts `rows` in their `cells`, and adds their numbers.
    fn add_numbers(&mut self, column: &ArrayRef, rows: &[u32], cells: &[u32]) -> Result<(), Error> {
        let pairs = rows.iter().zip(cells);
        let pairs = pairs.map(|(row, cell)| (*row as usize, *cell as usize));
        let ints = column.as_primitive_opt::<Int64Type>();
        let decimals = column.as_primitive_opt::<Decimal64Type>();
        let narrow = ints.map(|array| array.values());
        let Some(numbers) = narrow.or(decimals.map(|array| array.values())) else {
            return self.add_values(&Cells::of(column)?, rows, cells);
        };
        let running = self.running.as_mut_slice();
        let rest = self.cells.as_mut_slice();
        let numbers: &[i64] = numbers;
        let Some(nulls) = column.nulls().filter(|nulls| nulls.null_count() > 0) else {
            pairs.for_each(|(row, cell)| add(running, rest, cell, numbers[row]));
            return Ok(());
        };
        for (row, cell) in pairs {
            let is_valid = nulls.is_valid(row);
            add(running, rest, cell, numbers[row] * i64::from(is_valid));
            rest[cell].nulls += u64::from(!is_valid);
        }
        Ok(())
    }

    fn add_sum(
        &mut self,
        batch: &RowBatch,
        node: &Node,
        rows: &[u32],
        cells: &[u32],
    ) -> Result<(), Error> {
        match &node.kind {
            NodeKind::Column(place) => self.add_numbers(&batch.columns[*place], rows, cells),
            NodeKind::Literal(Value::Null) => Ok(()),
            _ => self.add_values(&evaluate(batch, node, rows)?, rows, cells),
        }
    }

    fn add_values(&mut self, values: &Cells<'_>, rows: &[u32], cells: &[u32]) -> Result<(), Error> {
        let running = self.running.as_mut_slice();
        let rest = self.cells.as_mut_slice();
        let mut failed = None;
        let mut fail = |_: usize, error: EvalError| {
            failed.get_or_insert(error);
        };
        // The index in `rows` after the last number. The rows between two numbers are NULL.
        let mut next = 0;
        values.for_each(rows, &mut fail, |row, value| {
            let Cell::Number(number) = value else {
                return;
            };
            while rows[next] as usize != row {
                add_null(running, rest, cells[next] as usize);
                next += 1;
            }
            add_wide(running, rest, cells[next] as usize, number);
            next += 1;
        });
        for cell in &cells[next..] {
            add_null(running, rest, *cell as usize);
        }
        match failed {
            Some(error) => Err(Error::Row(error)),
            None => Ok(()),
        }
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

/// The values of an expression for `rows`. An error in any of them fails the analysis.
pub(super) fn evaluate<'b>(
    batch: &'b RowBatch,
    node: &Node,
    rows: &[u32],
) -> Result<Cells<'b>, Error> {
    let mut failed = None;
    let values = batch.cells(node, rows, &mut |_, error| {
        failed.get_or_insert(error);
    })?;
    match failed {
        Some(error) => Err(Error::Row(error)),
        None => Ok(values),
    }
}

#[inline]
fn add(running: &mut [Running], rest: &mut [EventCell], cell: usize, number: i64) {
    let own = &mut running[cell];
    own.rows += 1;
    match own.sum.checked_add(number) {
        Some(sum) => own.sum = sum,
        None => add_large(rest, cell, number.into()),
    }
}

#[inline]
fn add_wide(running: &mut [Running], rest: &mut [EventCell], cell: usize, number: i128) {
    if let Ok(narrow) = i64::try_from(number) {
        add(running, rest, cell, narrow);
    } else {
        running[cell].rows += 1;
        add_large(rest, cell, number);
    }
}

#[inline]
fn add_null(running: &mut [Running], rest: &mut [EventCell], cell: usize) {
    running[cell].rows += 1;
    rest[cell].nulls += 1;
}

#[cold]
fn add_large(rest: &mut [EventCell], cell: usize, number: i128) {
    rest[cell].add_number(number);
}
