//! `ValueTable`: a result for each possible code or number, from which those of rows are read.

use std::sync::Arc;

use arrow::buffer::{BooleanBuffer, NullBuffer};

use crate::Result;
use crate::column::{Column, Values};
use crate::numbers::Numbers;
use crate::simd::mask_where;

/// Bits that are set in at most so many ranges are tested by comparisons.
const COMPARED_RANGES_MAX: usize = 4;

/// A column with a row for each value from `first` on.
#[derive(Debug)]
pub(crate) struct ValueTable {
    first: i64,
    results: Column,
    /// The values of `results`, if they are booleans.
    bools: Option<BitTable>,
    valid: Option<BitTable>,
}

#[derive(Debug)]
enum BitTable {
    /// The first and the last value of each range whose bits are set.
    Ranges(Vec<(i64, i64)>),
    Flags(Vec<bool>),
}

impl ValueTable {
    pub(crate) fn new(mut results: Column, first: i64) -> Self {
        let mut bools = None;
        match &mut results.values {
            Values::Bools(own) => bools = Some(BitTable::new(own, first)),
            Values::Numbers(own) | Values::Texts(own, _) => *own = own.packed(),
            Values::Other(_) => {}
        }
        let nulls = results.nulls.as_ref();
        Self {
            valid: nulls.map(|nulls| BitTable::new(nulls.inner(), first)),
            first,
            results,
            bools,
        }
    }

    /// The result for each of `keys`, and NULL for their `nulls`.
    pub(crate) fn read(&self, keys: &Numbers, nulls: Option<&NullBuffer>) -> Result<Column> {
        let first = self.first;
        let values = match (&self.bools, &self.results.values) {
            (Some(bools), _) => Values::Bools(bools.read(keys, first)),
            (_, Values::Numbers(numbers)) => Values::Numbers(numbers.at(keys, first)),
            (_, Values::Texts(codes, own)) => Values::Texts(codes.at(keys, first), Arc::clone(own)),
            _ => self.results.take(&keys.distances(first))?.values,
        };
        let valid = self.valid.as_ref();
        let own = valid.map(|valid| NullBuffer::new(valid.read(keys, first)));
        let nulls = NullBuffer::union(own.as_ref(), nulls);
        Ok(Column::new(self.results.data_type.clone(), values, nulls))
    }
}

impl BitTable {
    fn new(bits: &BooleanBuffer, first: i64) -> Self {
        if bits.set_slices().nth(COMPARED_RANGES_MAX).is_some() {
            return Self::Flags(bits.iter().collect());
        }
        let value = |position: usize| first + position as i64;
        let ranges = bits.set_slices();
        Self::Ranges(
            ranges
                .map(|(start, end)| (value(start), value(end - 1)))
                .collect(),
        )
    }

    fn read(&self, keys: &Numbers, first: i64) -> BooleanBuffer {
        match self {
            Self::Flags(flags) => mask_where(&keys.looked_up(flags, first), |flag| flag),
            Self::Ranges(ranges) => {
                let each = ranges.iter().map(|(low, high)| keys.within(*low, *high));
                let inside = each.reduce(|all, own| &all | &own);
                inside.unwrap_or_else(|| BooleanBuffer::new_unset(keys.rows()))
            }
        }
    }
}
