//! `Grouping`: aggregates by person and any keys, or by keys alone.

use std::fmt;
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, Decimal128Array, ListArray};
use arrow::buffer::{NullBuffer, OffsetBuffer, ScalarBuffer};
use arrow::compute::{SortOptions, cast};
use arrow::datatypes::{DataType, Decimal128Type};
use arrow::error::ArrowError;
use hashbrown::HashMap;

use crate::column::{Column, Values};
use crate::expr::Expr;
use crate::frame::{Frame, LazyColumn};
use crate::groups::Groups;
use crate::kernel::magnitude;
use crate::numbers::Numbers;
use crate::order::{Buckets, order_keys};
use crate::simd::{ascends, bounds_of, mask_where};
use crate::{NONE, Result};

/// The digits of an exact sum.
const SUM_DIGITS: u8 = 38;

/// An aggregate that the caller computes.
pub trait GroupFunction: fmt::Debug + Send + Sync {
    /// The result for each of `count` groups. `groups` has that of each row of `arguments`.
    ///
    /// # Errors
    /// A group has no result.
    fn call(&self, arguments: &[ArrayRef], groups: &[usize], count: usize) -> Result<ArrayRef>;
}

/// What is computed from the arguments of a group's rows.
#[derive(Debug, Clone)]
pub enum Fold {
    /// The number of rows.
    Count,
    /// The exact sum of the first argument, which has the scale of the result.
    Sum,
    /// The least value of the first argument.
    Min,
    /// The greatest.
    Max,
    /// The first argument of the first row, in the order of the other arguments and then of rows.
    First(Vec<SortOptions>),
    /// The same of the last row.
    Last(Vec<SortOptions>),
    /// A list of the first argument, in the order of the other arguments. Without rows, it is
    /// empty if this is set, and else NULL.
    List(Vec<SortOptions>, bool),
    /// Anything else.
    Other(Arc<dyn GroupFunction>),
}

/// One call of an aggregate. Without rows, a count is 0 and the other known folds are NULL.
#[derive(Debug, Clone)]
pub struct Aggregate {
    /// What it computes.
    pub fold: Fold,
    /// They are evaluated only for the rows that pass the filter.
    pub arguments: Vec<Expr>,
    /// The position of an argument whose NULLs are ignored.
    pub required: Option<usize>,
    /// Only the rows for which it is TRUE count.
    pub filter: Option<Expr>,
    /// Whether only the first of one person's rows with the same group and arguments counts.
    pub is_distinct: bool,
    /// Whether the arguments are the same in all rows of a person, unless they are ignored.
    pub is_of_person: bool,
    /// The type of the result.
    pub data_type: DataType,
}

/// `GROUP BY`. Its columns are the keys and then the aggregates.
#[derive(Debug, Clone)]
pub struct Grouping {
    /// Whether each person has groups of their own. Otherwise a group has its first row's person.
    pub is_by_person: bool,
    /// The other keys.
    pub keys: Vec<Expr>,
    /// What is computed for each group.
    pub aggregates: Vec<Aggregate>,
}

impl Fold {
    /// Whether the order of rows may affect the result.
    pub fn depends_on_order(&self) -> bool {
        matches!(
            self,
            Self::First(_) | Self::Last(_) | Self::List(..) | Self::Other(_)
        )
    }
}

impl Grouping {
    pub(crate) fn apply(&self, frame: &Frame) -> Result<Frame> {
        let keys = self.keys.iter().map(|key| key.evaluate(frame));
        let keys = keys.collect::<Result<Vec<_>>>()?;
        let Groups { of_row, firsts } = if self.is_by_person {
            Groups::by_person_and(frame.people()?, &keys)?
        } else {
            Groups::of_all(frame.rows()).divided(&keys)?
        };
        let has_keys = !keys.is_empty();
        let results = aggregated(&self.aggregates, frame, of_row, firsts.len(), has_keys)?;
        let keys = frame.with_columns(keys.into_iter().map(LazyColumn::new).collect());
        let mut groups = keys.selected(firsts);
        let results = results.into_iter().map(LazyColumn::new);
        groups.columns.extend(results);
        Ok(groups)
    }
}

/// The result of each of `aggregates` for each of `count` groups. `of_row` has the group of each
/// row. Unless it `has_keys`, a person has only one.
pub(crate) fn aggregated(
    aggregates: &[Aggregate],
    frame: &Frame,
    of_row: Vec<u32>,
    count: usize,
    has_keys: bool,
) -> Result<Vec<Column>> {
    let group = frame.columns.len();
    let mut all = frame.clone();
    let of_row = Column::of_integers(Numbers::of_codes(of_row, count));
    all.columns.push(LazyColumn::new(of_row));
    // Aggregates with one filter are computed in turn, and share the rows that it selects.
    let mut firsts: HashMap<Option<usize>, usize> = HashMap::new();
    let mut order = Vec::with_capacity(aggregates.len());
    for (position, aggregate) in aggregates.iter().enumerate() {
        let first = match aggregate.filter.as_ref().map(Expr::address) {
            Some(None) => position,
            address => *firsts.entry(address.flatten()).or_insert(position),
        };
        order.push((first, position));
    }
    order.sort_unstable();
    let mut results = Vec::with_capacity(aggregates.len());
    for alike in order.chunk_by(|a, b| a.0 == b.0) {
        let rows = match &aggregates[alike[0].0].filter {
            Some(filter) => all.filtered(&filter.evaluate(&all)?.true_rows()),
            None => all.clone(),
        };
        for (_, position) in alike {
            let aggregate = &aggregates[*position];
            let counted = aggregate.counted(&rows, group, has_keys)?;
            let has_all_rows = counted.rows() == frame.rows();
            results.push((*position, aggregate.result(&counted, count, has_all_rows)?));
        }
    }
    results.sort_unstable_by_key(|(position, _)| *position);
    Ok(results.into_iter().map(|(_, column)| column).collect())
}

impl Aggregate {
    /// The rows that count, with the arguments and then the column at `group`.
    fn counted(&self, rows: &Frame, group: usize, has_keys: bool) -> Result<Frame> {
        let mut counted = Expr::project(&self.arguments, rows)?;
        counted.columns.push(Arc::clone(&rows.columns[group]));
        if let Some(required) = self.required
            && let Some(nulls) = counted.column(required)?.nulls.clone()
        {
            counted = counted.filtered(nulls.inner());
        }
        if !self.is_distinct {
            return Ok(counted);
        }
        let arity = self.arguments.len();
        let first = if self.is_of_person { arity } else { 0 };
        let keys = first..arity + usize::from(has_keys);
        let keys = keys.map(|position| counted.column(position).cloned());
        let keys = keys.collect::<Result<Vec<_>>>()?;
        Groups::first_rows(&counted, &keys)
    }

    fn result(&self, counted: &Frame, count: usize, has_all_rows: bool) -> Result<Column> {
        let arity = self.arguments.len();
        let groups = counted.column(arity)?.numbers();
        let groups = groups.map_or_else(|| Vec::new().into(), |groups| groups.distances(0));
        let argument = || counted.column(0);
        let ordered = |options: &[SortOptions], first_key: usize| {
            let keys = (first_key..).zip(options);
            let keys = keys.map(|(key, options)| Ok((counted.column(key)?.clone(), *options)));
            order_keys(&keys.collect::<Result<Vec<_>>>()?, counted.rows())
        };
        let picked = |options: &[SortOptions], first_key: usize, takes_last: bool| {
            let keys = ordered(options, first_key)?;
            argument()?.take_or_null(&picked_rows(&keys, &groups, count, takes_last))
        };
        let values = match &self.fold {
            Fold::Count => return Ok(Column::of_integers(counts(&groups, count))),
            Fold::Sum => summed(argument()?, &groups, count, &self.data_type)?,
            Fold::Min | Fold::Max => {
                let is_max = matches!(self.fold, Fold::Max);
                let Some(numbers) = argument()?.numbers() else {
                    return picked(&[SortOptions::default()], 0, is_max);
                };
                Values::Numbers(extremes(numbers, &groups, count, is_max))
            }
            Fold::First(options) => return picked(options, 1, false),
            Fold::Last(options) => return picked(options, 1, true),
            Fold::List(options, has_empty_lists) => {
                let mut buckets = Buckets::new(&groups, count);
                buckets.sort_by(&groups, &ordered(options, 1)?);
                let nulls = (!has_empty_lists).then(|| with_rows(&groups, count));
                return listed(argument()?, &buckets, &self.data_type, nulls);
            }
            Fold::Other(_) if count == 0 => return Column::of_nulls(&self.data_type, 0),
            Fold::Other(function) => {
                let arguments = (0..arity).map(|own| counted.column(own)?.to_arrow());
                let arguments = arguments.collect::<Result<Vec<_>>>()?;
                let groups = Vec::from_iter(groups.iter().map(|group| *group as usize));
                return Column::from_arrow(&function.call(&arguments, &groups, count)?);
            }
        };
        let nulls = (!has_all_rows).then(|| with_rows(&groups, count));
        Ok(Column::new(self.data_type.clone(), values, nulls))
    }
}

/// A list of `values` for each of `buckets`.
fn listed(
    values: &Column,
    buckets: &Buckets,
    data_type: &DataType,
    nulls: Option<NullBuffer>,
) -> Result<Column> {
    let DataType::List(item) = data_type else {
        return Err(ArrowError::SchemaError(format!(
            "{data_type} is not a list"
        )));
    };
    let offsets = OffsetBuffer::new(buckets.starts.iter().map(|own| own.cast_signed()).collect());
    let values = values.take(&buckets.rows)?.to_arrow()?;
    let lists: ArrayRef = Arc::new(ListArray::try_new(
        Arc::clone(item),
        offsets,
        values,
        nulls,
    )?);
    Column::from_arrow(&lists)
}

/// The groups that have a row.
fn with_rows(groups: &[u32], count: usize) -> NullBuffer {
    let mut has_row = vec![false; count];
    for group in groups {
        has_row[*group as usize] = true;
    }
    NullBuffer::new(mask_where(&has_row, |has_row| has_row))
}

/// Folds the values of each group into its entry of `results`, which are all equal at first.
#[inline]
fn folded<T: Copy>(
    groups: &[u32],
    values: &[T],
    mut results: Vec<T>,
    fold: impl Fn(T, T) -> T,
) -> Vec<T> {
    let Some(first) = results.first().copied().filter(|_| ascends(groups)) else {
        for (group, value) in groups.iter().zip(values) {
            let result = &mut results[*group as usize];
            *result = fold(*result, *value);
        }
        return results;
    };
    // The rows of a group are adjacent, so its result need not be read back.
    let mut last = (0, first);
    for (group, value) in groups.iter().zip(values) {
        let earlier = std::hint::select_unpredictable(*group == last.0, last.1, first);
        last = (*group, fold(earlier, *value));
        results[*group as usize] = last.1;
    }
    results
}

fn counts(groups: &[u32], count: usize) -> Numbers {
    if count == 1 {
        return Numbers::constant(groups.len() as i64, 1);
    }
    let counts = folded(groups, groups, vec![0; count], |count, _| count + 1);
    Numbers::of_codes(counts, groups.len() + 1)
}

/// A bound of the magnitude of any sum of `numbers`, if it fits 64 bits.
pub(crate) fn sum_bound(numbers: &Numbers) -> Option<i64> {
    magnitude(numbers)?.checked_mul(numbers.rows() as i64)
}

fn summed(column: &Column, groups: &[u32], count: usize, data_type: &DataType) -> Result<Values> {
    if let Some(numbers) = column.numbers()
        && let Some(bound) = sum_bound(numbers)
    {
        let sums = folded(groups, &numbers.values(), vec![0; count], i64::wrapping_add);
        let min = if numbers.bounds().0 < 0 { -bound } else { 0 };
        return Ok(Values::Numbers(Numbers::bounded(sums, min, bound)));
    }
    let values: ScalarBuffer<i128> = match column.numbers() {
        Some(numbers) => numbers.map(i128::from).into(),
        None => {
            let wide = cast(&column.to_arrow()?, data_type)?;
            wide.as_primitive::<Decimal128Type>().values().clone()
        }
    };
    let overflow = || ArrowError::ArithmeticOverflow("a sum exceeds 38 digits".into());
    let mut sums = vec![0_i128; count];
    for (group, value) in groups.iter().zip(values.iter()) {
        let sum = &mut sums[*group as usize];
        *sum = sum.checked_add(*value).ok_or_else(overflow)?;
    }
    let sums = Decimal128Array::from(sums);
    sums.validate_decimal_precision(SUM_DIGITS)?;
    let sums: ArrayRef = match data_type {
        DataType::Decimal128(..) => Arc::new(sums.with_data_type(data_type.clone())),
        _ => cast(&sums.with_precision_and_scale(SUM_DIGITS, 0)?, data_type)?,
    };
    Ok(Column::from_arrow(&sums)?.values)
}

fn extremes(numbers: &Numbers, groups: &[u32], count: usize, is_max: bool) -> Numbers {
    let (min, max) = numbers.bounds();
    if count == 1 {
        // The result stays in a register.
        let (least, greatest) = bounds_of(&numbers.values());
        return Numbers::constant(if is_max { greatest } else { least }, 1);
    }
    let extremes = if is_max {
        folded(groups, &numbers.values(), vec![min; count], i64::max)
    } else {
        folded(groups, &numbers.values(), vec![max; count], i64::min)
    };
    Numbers::bounded(extremes, min, max)
}

/// For each group, its first row with the least key or its last with the greatest, or [`NONE`].
fn picked_rows(keys: &[u64], groups: &[u32], count: usize, takes_last: bool) -> Vec<u32> {
    let mut best = vec![0_u64; count];
    let mut rows = vec![NONE; count];
    let mut offer = |row: usize, key: u64| {
        let group = groups[row] as usize;
        let is_better = key >= best[group];
        best[group] = best[group].max(key);
        rows[group] = std::hint::select_unpredictable(is_better, row as u32, rows[group]);
    };
    if takes_last {
        (0..keys.len()).for_each(|row| offer(row, keys[row]));
    } else {
        (0..keys.len()).rev().for_each(|row| offer(row, !keys[row]));
    }
    rows
}
