//! `Window`: functions over the partitions of each person's rows.
//!
//! Rows keep their order. Only their positions are sorted, and rows with equal keys stay in turn.

use std::sync::Arc;

use arrow::array::Float64Array;
use arrow::buffer::NullBuffer;
use arrow::compute::SortOptions;
use arrow::datatypes::DataType;
use arrow::error::ArrowError;

use crate::aggregate::{Aggregate, Fold, aggregated, sum_bound};
use crate::bits::{gather, replace_where};
use crate::column::{Column, Values};
use crate::expr::Expr;
use crate::frame::{Frame, LazyColumn};
use crate::groups::Groups;
use crate::numbers::Numbers;
use crate::order::{Buckets, order_keys, rising_key};
use crate::simd::{mask_neighbours, mask_where, zipped};
use crate::{NONE, Result};

/// Calls with the same `PARTITION BY` and `ORDER BY`. Each adds a column.
#[derive(Debug, Clone)]
pub struct Window {
    /// The keys of a partition besides the person.
    pub keys: Vec<Expr>,
    /// The order within a partition.
    pub order: Vec<(Expr, SortOptions)>,
    /// What is computed for each row.
    pub calls: Vec<WindowCall>,
}

/// A function over the frame of each row.
#[derive(Debug, Clone)]
pub struct WindowCall {
    /// What it computes.
    pub function: WindowFunction,
    /// The first row of the frame.
    pub start: Bound,
    /// Its last row.
    pub end: Bound,
}

/// One end of a row's frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bound {
    /// That of the partition.
    Partition,
    /// That of the rows with the same keys of `ORDER BY`.
    Peers,
    /// So many rows after the row itself.
    Rows(i64),
}

/// What a [`WindowCall`] computes.
#[derive(Debug, Clone)]
pub enum WindowFunction {
    /// The number of rows in the frame, as `UInt64`.
    Rows,
    /// The position of the frame's first row in the partition, from 1, as `UInt64`.
    Rank,
    /// The number of different keys up to the row, as `UInt64`.
    DenseRank,
    /// `ntile`: the row's number among this positive number of parts of its partition, as `UInt64`.
    Tile(u32),
    /// `percent_rank`: the share of the partition's other rows that precede the frame.
    ShareBefore,
    /// `cume_dist`: the share of the partition's rows that are in the frame.
    ShareWithin,
    /// The value of the frame's first row, or the second expression if it has none.
    First(Expr, Option<Expr>),
    /// The value of the frame's last row.
    Last(Expr),
    /// Any aggregate if the frame is the partition. Otherwise a count or a sum without `DISTINCT`,
    /// or a minimum or maximum of frames that start with their partition.
    Aggregate(Aggregate),
}

/// The rows of a frame, sorted by partition and then by keys.
struct Sorted {
    buckets: Buckets,
    /// The partition and the key of each position.
    partitions: Vec<u32>,
    keys: Vec<u64>,
}

impl WindowCall {
    /// Whether it can be computed.
    pub fn is_supported(&self) -> bool {
        let WindowFunction::Aggregate(aggregate) = &self.function else {
            return true;
        };
        let is_running = match aggregate.fold {
            Fold::Count | Fold::Sum => true,
            Fold::Min | Fold::Max => self.start == Bound::Partition,
            _ => false,
        };
        self.is_whole() || (is_running && !aggregate.is_distinct)
    }

    fn is_whole(&self) -> bool {
        self.start == Bound::Partition && self.end == Bound::Partition
    }
}

impl Window {
    pub(crate) fn apply(&self, frame: &Frame) -> Result<Frame> {
        let keys = self.keys.iter().map(|key| key.evaluate(frame));
        let keys = keys.collect::<Result<Vec<_>>>()?;
        let groups = Groups::by_person(frame.people()?).divided(&keys)?;
        let count = groups.firsts.len();
        let mut sorted = None;
        let mut columns = frame.columns.clone();
        for call in &self.calls {
            if let (WindowFunction::Aggregate(aggregate), true) = (&call.function, call.is_whole())
            {
                let aggregates = std::slice::from_ref(aggregate);
                let results = aggregated(aggregates, frame, groups.of_row.clone(), count, true)?;
                columns.push(LazyColumn::new(results[0].take(&groups.of_row)?));
                continue;
            }
            let sorted = match &mut sorted {
                Some(sorted) => sorted,
                unsorted => unsorted.insert(Sorted::new(evaluated(&self.order, frame)?, &groups)?),
            };
            columns.push(LazyColumn::new(sorted.column(call, frame)?));
        }
        Ok(frame.with_columns(columns))
    }
}

/// The rows of `frame`, with those of each person in this `order`.
pub(crate) fn ordered(frame: &Frame, order: &[(Expr, SortOptions)]) -> Result<Frame> {
    let keys = evaluated(order, frame)?;
    if rising_key(&keys) == Some(0) {
        return Ok(frame.clone());
    }
    let sorted = Sorted::new(keys, &Groups::by_person(frame.people()?))?;
    Ok(frame.selected(sorted.buckets.rows))
}

fn evaluated(order: &[(Expr, SortOptions)], frame: &Frame) -> Result<Vec<(Column, SortOptions)>> {
    let keys = order.iter();
    keys.map(|(key, options)| Ok((key.evaluate(frame)?, *options)))
        .collect()
}

impl Sorted {
    fn new(mut keys: Vec<(Column, SortOptions)>, groups: &Groups) -> Result<Self> {
        let rows = groups.of_row.len();
        let rising = rising_key(&keys);
        keys.truncate(rising.unwrap_or(keys.len()));
        let mut buckets = Buckets::new(&groups.of_row, groups.firsts.len());
        let (partitions, mut keys) = buckets.sort_by(&groups.of_row, &order_keys(&keys, rows)?);
        if rising.is_some() {
            // No two rows are peers.
            keys = Vec::from_iter(0..rows as u64);
        }
        Ok(Self {
            buckets,
            partitions,
            keys,
        })
    }

    /// The rows with equal keys in each partition, by position.
    fn peers(&self) -> Groups {
        let partitions = mask_neighbours(&self.partitions, |a, b| a != b);
        let mut peers =
            Groups::of_runs(&(&partitions | &mask_neighbours(&self.keys, |a, b| a != b)));
        peers.of_row.truncate(self.keys.len());
        peers
    }

    /// For each position, that at which its frame starts or, if it `is_end`, the one after it.
    fn positions(&self, bound: Bound, is_end: bool) -> Vec<u32> {
        let side = usize::from(is_end);
        let rows = self.keys.len() as i64;
        match bound {
            Bound::Partition => gather(&self.buckets.starts[side..], &self.partitions),
            Bound::Peers => {
                let Groups { of_row, mut firsts } = self.peers();
                firsts.push(rows as u32);
                gather(&firsts[side..], &of_row)
            }
            Bound::Rows(offset) => {
                let first = offset.clamp(-rows, rows) + side as i64;
                let all = Vec::from_iter((first..first + rows).map(|own| own.max(0) as u32));
                match first {
                    0 | 1 => all,
                    ..0 => zipped(&all, &self.positions(Bound::Partition, false), u32::max),
                    2.. => zipped(&all, &self.positions(Bound::Partition, true), u32::min),
                }
            }
        }
    }

    /// For each position, the number of rows of its partition that precede [`Self::positions`].
    fn before(&self, bound: Bound, is_end: bool) -> Vec<u32> {
        let firsts = self.positions(Bound::Partition, false);
        zipped(&self.positions(bound, is_end), &firsts, u32::wrapping_sub)
    }

    /// For each position, the number of rows in its partition.
    fn sizes(&self) -> Vec<u32> {
        self.before(Bound::Partition, true)
    }

    /// For each row, the count of its position as a share of all but `omitted` rows of its
    /// partition.
    fn shares(&self, counts: &[u32], omitted: u32) -> Column {
        let share = |count, rows: u32| f64::from(count) / f64::from((rows - omitted).max(1));
        let shares = Float64Array::from(self.by_row(&zipped(counts, &self.sizes(), share)));
        Column::new(DataType::Float64, Values::Other(Arc::new(shares)), None)
    }

    /// For each row, `compute` of the first position of its frame and of the one after it.
    #[inline]
    fn by_frame<T: Copy + Default>(
        &self,
        call: &WindowCall,
        compute: impl Fn(u32, u32) -> T,
    ) -> Vec<T> {
        let starts = self.positions(call.start, false);
        let ends = self.positions(call.end, true);
        self.by_row(&zipped(&starts, &ends, |start, end| {
            compute(start.min(end), end)
        }))
    }

    /// The values of positions, in the order of their rows.
    fn by_row<T: Copy + Default>(&self, values: &[T]) -> Vec<T> {
        let mut results = vec![T::default(); values.len()];
        for (row, value) in self.buckets.rows.iter().zip(values) {
            results[*row as usize] = *value;
        }
        results
    }

    /// For each row, that of `rows` at the first or the last position of its frame, or [`NONE`].
    fn frame_rows(&self, call: &WindowCall, rows: &[u32], takes_last: bool) -> Vec<u32> {
        let none = rows.len() as u32;
        let positions = self.by_frame(call, |start, end| {
            let own = if takes_last {
                end.wrapping_sub(1)
            } else {
                start
            };
            if start < end { own } else { none }
        });
        gather(&[rows, &[NONE]].concat(), &positions)
    }

    fn column(&self, call: &WindowCall, frame: &Frame) -> Result<Column> {
        let rows = &self.buckets.rows;
        let unsigned = |numbers: Vec<u32>| {
            let numbers = Numbers::of_codes(numbers, rows.len() + 1);
            Column::new(DataType::UInt64, Values::Numbers(numbers), None)
        };
        let rank = |numbers: &[u32], firsts: &[u32]| {
            unsigned(self.by_row(&zipped(numbers, firsts, |own, first| own - first + 1)))
        };
        let partitions = || self.positions(Bound::Partition, false);
        Ok(match &call.function {
            WindowFunction::Rows => unsigned(self.by_frame(call, |start, end| end - start)),
            WindowFunction::Rank => rank(&self.positions(call.start, false), &partitions()),
            WindowFunction::DenseRank => {
                let peers = self.peers().of_row;
                rank(&peers, &gather(&peers, &partitions()))
            }
            WindowFunction::Tile(tiles) => {
                let before = self.before(Bound::Rows(0), false);
                let tile = |before, rows| tile_of(before, rows, *tiles);
                unsigned(self.by_row(&zipped(&before, &self.sizes(), tile)))
            }
            WindowFunction::ShareBefore => self.shares(&self.before(call.start, false), 1),
            WindowFunction::ShareWithin => self.shares(&self.before(call.end, true), 0),
            WindowFunction::First(value, default) => {
                let mut found = self.frame_rows(call, rows, false);
                let mut values = value.evaluate(frame)?;
                if let Some(default) = default {
                    let missing = mask_where(&found, |row| row == NONE);
                    replace_where(&mut found, &missing, |row| (rows.len() + row) as u32);
                    values = Column::concat(&[&values, &default.evaluate(frame)?])?;
                }
                values.take_or_null(&found)?
            }
            WindowFunction::Last(value) => {
                let found = self.frame_rows(call, rows, true);
                value.evaluate(frame)?.take_or_null(&found)?
            }
            WindowFunction::Aggregate(aggregate) => self.running(call, aggregate, frame)?,
        })
    }

    fn running(&self, call: &WindowCall, aggregate: &Aggregate, frame: &Frame) -> Result<Column> {
        let rows = &self.buckets.rows;
        let mut argument = match aggregate.arguments.first() {
            Some(argument) => argument.evaluate(frame)?,
            None => Column::of_integers(Numbers::constant(1, rows.len())),
        };
        if let Some(filter) = &aggregate.filter {
            let passed = NullBuffer::new(filter.evaluate(frame)?.true_rows());
            argument.nulls = NullBuffer::union(argument.nulls.as_ref(), Some(&passed));
        }
        if matches!(aggregate.fold, Fold::Min | Fold::Max) {
            let options = SortOptions::new(matches!(aggregate.fold, Fold::Max), false);
            let keys = order_keys(&[(argument.clone(), options)], rows.len())?;
            let best = self.running_least(&keys);
            return argument.take_or_null(&self.frame_rows(call, &best, true));
        }
        let valid = argument.valid_rows();
        let is_valid = || rows.iter().map(|row| valid.value(*row as usize));
        let counts = prefix_sums(is_valid().map(i64::from));
        let counts = self.by_frame(call, |start, end| {
            counts[end as usize] - counts[start as usize]
        });
        if matches!(aggregate.fold, Fold::Count) {
            let counts = Numbers::bounded(counts, 0, rows.len() as i64);
            return Ok(Column::of_integers(counts));
        }
        let numbers = argument.numbers();
        let Some((numbers, bound)) = numbers.zip(numbers.and_then(sum_bound)) else {
            let reason = "a running sum may exceed 64 bits";
            return Err(ArrowError::ArithmeticOverflow(reason.into()));
        };
        let values = gather(&numbers.values(), rows).into_iter().zip(is_valid());
        let sums = prefix_sums(values.map(|(value, is_valid)| value * i64::from(is_valid)));
        let sums = self.by_frame(call, |start, end| sums[end as usize] - sums[start as usize]);
        let values = Values::Numbers(Numbers::bounded(sums, -bound, bound));
        let nulls = NullBuffer::new(mask_where(&counts, |count| count > 0));
        Ok(Column::new(
            aggregate.data_type.clone(),
            values,
            Some(nulls),
        ))
    }

    /// For each position, the row with the least of `keys` from the start of its partition on.
    fn running_least(&self, keys: &[u64]) -> Vec<u32> {
        let mut best = self.buckets.rows.clone();
        for position in 1..best.len() {
            let has_earlier = self.partitions[position - 1] == self.partitions[position];
            if has_earlier && keys[best[position - 1] as usize] <= keys[best[position] as usize] {
                best[position] = best[position - 1];
            }
        }
        best
    }
}

/// The tile, from 1, of the row that follows `before` of `rows` rows. The first `rows % tiles`
/// tiles have one more row.
fn tile_of(before: u32, rows: u32, tiles: u32) -> u32 {
    let (size, larger) = (rows / tiles, rows % tiles);
    match before.checked_sub(larger * (size + 1)) {
        None => before / (size + 1) + 1,
        Some(later) => larger + later / size + 1,
    }
}

/// The sum of the values before each position, and then of all.
fn prefix_sums(values: impl Iterator<Item = i64>) -> Vec<i64> {
    let mut total = 0;
    let sums = values.map(|value| {
        total += value;
        total
    });
    std::iter::once(0).chain(sums).collect()
}
