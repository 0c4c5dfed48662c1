//! Turns the keys of `ORDER BY` into one integer for each row, and orders rows by person.

use arrow::compute::SortOptions;
use arrow::row::{RowConverter, SortField};

use crate::Result;
use crate::bits::{gather, replace_where};
use crate::column::{Column, Values};
use crate::numbers::Numbers;
use crate::simd::{ascends, count_rows, mask_neighbours, set_rows, zipped};

/// A counting sort may use so many buckets for each row, and always a chunk of people.
const BUCKETS_PER_ROW: usize = 4;
const BUCKETS_MIN: usize = 1 << 16;

/// For each of `rows` rows, a number that sorts as its `keys` do.
pub(crate) fn order_keys(keys: &[(Column, SortOptions)], rows: usize) -> Result<Vec<u64>> {
    let mut all: Option<(Vec<u64>, u32)> = None;
    for (column, options) in keys {
        let (mut own, mut own_bits) = ordinals(column, *options)?;
        let taken_bits = all.as_ref().map_or(0, |(_, bits)| *bits);
        if taken_bits + own_bits >= u64::BITS && column.numbers().is_some() {
            // Its bounds may be wide, or its instants whole seconds.
            (own, own_bits) = ordinals(&column.packed()?, *options)?;
        }
        let Some((numbers, bits)) = &mut all else {
            all = Some((own, own_bits));
            continue;
        };
        if *bits + own_bits >= u64::BITS && own_bits > u32::BITS - 1 {
            (own, own_bits) = with_bits(ranks(&own));
        }
        if *bits + own_bits >= u64::BITS {
            (*numbers, *bits) = with_bits(ranks(numbers));
        }
        *numbers = zipped(numbers, &own, |earlier, own| earlier << own_bits | own);
        *bits += own_bits;
    }
    Ok(all.map_or_else(|| vec![0; rows], |(numbers, _)| numbers))
}

/// The position of the first of `keys` that grows from each row to the next. The rows' own order
/// can stand for that key and all later ones.
pub(crate) fn rising_key(keys: &[(Column, SortOptions)]) -> Option<usize> {
    keys.iter().position(|(column, options)| {
        let numbers = column.numbers().filter(|_| column.nulls.is_none());
        !options.descending
            && numbers.is_some_and(|own| !own.descents().has_true() && !own.changes().has_false())
    })
}

/// Numbers that sort as `column` does, and the bits that they need.
fn ordinals(column: &Column, options: SortOptions) -> Result<(Vec<u64>, u32)> {
    let (mut numbers, mut greatest) = ascending(column)?;
    if greatest == u64::MAX {
        (numbers, greatest) = ranks(&numbers);
    }
    if options.descending {
        numbers.iter_mut().for_each(|own| *own = greatest - *own);
    }
    if let Some(nulls) = &column.nulls {
        greatest += 1;
        if options.nulls_first {
            numbers.iter_mut().for_each(|own| *own += 1);
        }
        let null = if options.nulls_first { 0 } else { greatest };
        replace_where(&mut numbers, &!nulls.inner(), |_| null);
    }
    Ok(with_bits((numbers, greatest)))
}

fn with_bits((numbers, greatest): (Vec<u64>, u64)) -> (Vec<u64>, u32) {
    (numbers, u64::BITS - greatest.leading_zeros())
}

/// Numbers that are ordered as the values of `column` are, and their upper bound.
pub(crate) fn ascending(column: &Column) -> Result<(Vec<u64>, u64)> {
    Ok(match &column.values {
        Values::Bools(bools) => (bools.iter().map(u64::from).collect(), 1),
        Values::Numbers(numbers) => numbers.ordinals(),
        Values::Texts(codes, dictionary) => {
            let ranks = dictionary.ranks();
            let numbers = codes.map(|code| ranks[code as usize].into());
            (numbers, ranks.len() as u64 - 1)
        }
        Values::Other(array) => {
            let converter = RowConverter::new(vec![SortField::new(array.data_type().clone())])?;
            let encoded = converter.convert_columns(std::slice::from_ref(array))?;
            ranks(&Vec::from_iter(&encoded))
        }
    })
}

/// The dense rank of each value, from 0, and the greatest.
fn ranks<T: Ord + Copy>(values: &[T]) -> (Vec<u64>, u64) {
    let mut sorted = Vec::from_iter(values.iter().copied().zip(0_usize..));
    sorted.sort_unstable();
    let mut ranks = vec![0; values.len()];
    let mut greatest = 0;
    for (equal, rank) in sorted.chunk_by(|a, b| a.0 == b.0).zip(0..) {
        equal.iter().for_each(|(_, row)| ranks[*row] = rank);
        greatest = rank;
    }
    (ranks, greatest)
}

/// The rows in the order of their `people`, and then in their own; `None` if they are so already.
pub fn person_order(people: &Numbers) -> Option<Vec<u32>> {
    let oneids = people.values();
    if oneids.is_sorted() {
        return None;
    }
    let (min, max) = people.bounds();
    let range = max.abs_diff(min);
    if range > BUCKETS_MIN.max(BUCKETS_PER_ROW * oneids.len()) as u64 {
        let mut order = Vec::from_iter(0..oneids.len() as u32);
        order.sort_by_key(|row| oneids[*row as usize]);
        return Some(order);
    }
    Some(Buckets::new(&people.distances(min), range as usize + 1).rows)
}

/// Rows, sorted by a number below some count.
#[derive(Debug)]
pub(crate) struct Buckets {
    /// Those with each number in turn, ascending.
    pub(crate) rows: Vec<u32>,
    /// Where those of each number start, and then their end.
    pub(crate) starts: Vec<u32>,
}

impl Buckets {
    pub(crate) fn new(numbers: &[u32], count: usize) -> Self {
        if ascends(numbers) {
            return Self::of_sorted(numbers, count);
        }
        // While rows are placed, each start moves one entry to the left.
        let mut starts = vec![0_u32; count + 2];
        for number in numbers {
            starts[*number as usize + 2] += 1;
        }
        let mut total = 0;
        for start in &mut starts {
            total += *start;
            *start = total;
        }
        let mut rows = vec![0; numbers.len()];
        for (number, row) in numbers.iter().zip(0..) {
            let next = &mut starts[*number as usize + 1];
            rows[*next as usize] = row;
            *next += 1;
        }
        starts.pop();
        Self { rows, starts }
    }

    fn of_sorted(numbers: &[u32], count: usize) -> Self {
        let mut starts = vec![0_u32; count + 1];
        for (number, end) in numbers.iter().zip(1..=numbers.len() as u32) {
            starts[*number as usize + 1] = end;
        }
        let mut last = 0;
        for start in &mut starts {
            last = last.max(*start);
            *start = last;
        }
        let rows = Vec::from_iter(0..numbers.len() as u32);
        Self { rows, starts }
    }

    /// The rows with `number`; none if that is not below the count.
    #[inline]
    pub(crate) fn of(&self, number: u32) -> &[u32] {
        match self.starts.get(number as usize..number as usize + 2) {
            Some([start, end]) => &self.rows[*start as usize..*end as usize],
            _ => &[],
        }
    }

    /// Sorts the rows of each of its `numbers` by their `keys`, and then by their position. Returns
    /// the number and the key of each in that order.
    ///
    /// Rows are mostly in the order of their times already, or in its reverse. So only the buckets
    /// that are in neither are sorted.
    pub(crate) fn sort_by(&mut self, numbers: &[u32], keys: &[u64]) -> (Vec<u32>, Vec<u64>) {
        let numbers = gather(numbers, &self.rows);
        let mut sorted = gather(keys, &self.rows);
        let together = mask_neighbours(&numbers, |a, b| a == b);
        let mut disordered = &together & &mask_neighbours(&sorted, |a, b| a > b);
        if 2 * count_rows(&disordered) > count_rows(&together) {
            let mirrored = numbers.iter().zip(1..).map(|(number, end)| {
                let number = *number as usize;
                self.rows[(self.starts[number] + self.starts[number + 1] - end) as usize]
            });
            self.rows = mirrored.collect();
            sorted = gather(keys, &self.rows);
            disordered = &together & &mask_neighbours(&sorted, |a, b| a >= b);
        }
        let mut buckets = gather(&numbers, &set_rows(&disordered));
        buckets.dedup();
        let mut pairs: Vec<u128> = Vec::new();
        for bucket in buckets {
            let places =
                self.starts[bucket as usize] as usize..self.starts[bucket as usize + 1] as usize;
            let (keys, rows) = (&mut sorted[places.clone()], &mut self.rows[places]);
            let pair = |(key, row): (&u64, &u32)| u128::from(*key) << 64 | u128::from(*row);
            pairs.clear();
            pairs.extend(keys.iter().zip(&*rows).map(pair));
            pairs.sort_unstable();
            for ((key, row), pair) in keys.iter_mut().zip(rows).zip(&pairs) {
                (*key, *row) = ((pair >> 64) as u64, *pair as u32);
            }
        }
        (numbers, sorted)
    }
}
