//! `count(DISTINCT x)`, by the numbers of the values or over rows that arrive person by person.
//!
//! In the second case, values are compared as bytes, in place. Only a person whose rows may span
//! batches has them copied into a set, so the memory in use is that of one person.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, Int64Array};
use arrow::datatypes::{DataType, UInt32Type};
use datafusion::common::{HashSet, Result, internal_err};
use datafusion::logical_expr::{EmitTo, GroupsAccumulator};

use super::keys::KeyNumbers;

/// Up to this many values are compared with each other, which is faster than hashing them.
const UNHASHED_VALUES_MAX: usize = 8;

/// Whether values of this type are equal exactly if their bytes are.
pub(crate) fn is_compared_as_bytes(data_type: &DataType) -> bool {
    matches!(data_type, DataType::Utf8 | DataType::Utf8View)
        || (data_type.is_primitive() && !data_type.is_floating())
}

/// The accumulator. The rows of a group must be adjacent, also across batches.
#[derive(Debug, Default)]
pub(super) struct DistinctCounts {
    /// By group index.
    counts: Vec<i64>,
    open: OpenGroup,
}

/// The values of the group at the start or the end of a batch.
#[derive(Debug, Default)]
struct OpenGroup {
    index: usize,
    values: HashSet<Box<[u8]>>,
    value_bytes: usize,
}

impl OpenGroup {
    /// Adds values of group `index`, and returns the number of its distinct values.
    fn add<'v>(&mut self, index: usize, values: impl Iterator<Item = &'v [u8]>) -> usize {
        if index != self.index {
            *self = Self {
                index,
                ..Self::default()
            };
        }
        for value in values {
            if !self.values.contains(value) {
                self.values.insert(Box::from(value));
                self.value_bytes += value.len();
            }
        }
        self.values.len()
    }
}

impl DistinctCounts {
    /// Adds a row for each of `groups`. `value` returns the bytes of a row that is not NULL.
    fn add<'v>(&mut self, groups: &[usize], value: impl Fn(usize) -> Option<&'v [u8]>) {
        let mut few: Vec<&[u8]> = Vec::new();
        let mut many: HashSet<&[u8]> = HashSet::default();
        let mut end = 0;
        for rows in groups.chunk_by(|left, right| left == right) {
            let start = end;
            end += rows.len();
            let values = (start..end).filter_map(&value);
            let count = if start == 0 || end == groups.len() {
                self.open.add(rows[0], values)
            } else if rows.len() <= UNHASHED_VALUES_MAX {
                few.clear();
                few.extend(values);
                let is_first = |at: &usize| !few[..*at].contains(&few[*at]);
                (0..few.len()).filter(is_first).count()
            } else {
                many.clear();
                many.extend(values);
                many.len()
            };
            self.counts[rows[0]] = count as i64;
        }
    }
}

impl GroupsAccumulator for DistinctCounts {
    fn update_batch(
        &mut self,
        values: &[ArrayRef],
        groups: &[usize],
        filter: Option<&BooleanArray>,
        group_count: usize,
    ) -> Result<()> {
        self.counts.resize(group_count, 0);
        let column = &values[0];
        let is_counted = |row: usize| column.is_valid(row) && filter.is_none_or(|f| f.value(row));
        if let Some(texts) = column.as_string_opt::<i32>() {
            self.add(groups, |row| {
                is_counted(row).then(|| texts.value(row).as_bytes())
            });
        } else if let Some(texts) = column.as_string_view_opt() {
            self.add(groups, |row| {
                is_counted(row).then(|| texts.value(row).as_bytes())
            });
        } else if let Some(width) = column.data_type().primitive_width() {
            let data = column.to_data();
            let bytes = &data.buffers()[0].as_slice()[data.offset() * width..];
            self.add(groups, |row| {
                is_counted(row).then(|| &bytes[row * width..][..width])
            });
        } else {
            return internal_err!(
                "values of type {} are not compared as bytes",
                column.data_type()
            );
        }
        Ok(())
    }

    fn evaluate(&mut self, emit_to: EmitTo) -> Result<ArrayRef> {
        if !matches!(emit_to, EmitTo::All) {
            return internal_err!("distinct counts are returned for a whole window");
        }
        let counts = std::mem::take(self).counts;
        Ok(Arc::new(Int64Array::from(counts)))
    }

    fn state(&mut self, _: EmitTo) -> Result<Vec<ArrayRef>> {
        single_phase()
    }

    fn merge_batch(&mut self, _: &[ArrayRef], _: &[usize], _: usize) -> Result<()> {
        single_phase()
    }

    fn convert_to_state(&self, _: &[ArrayRef], _: Option<&BooleanArray>) -> Result<Vec<ArrayRef>> {
        single_phase()
    }

    fn size(&self) -> usize {
        self.counts.capacity() * size_of::<i64>()
            + self.open.values.capacity() * size_of::<Box<[u8]>>()
            + self.open.value_bytes
    }
}

/// The accumulator for rows in any order.
#[derive(Debug, Default)]
pub(super) struct NumberedCounts {
    /// Numbers the values; `None` if the argument is already their numbers.
    own: Option<KeyNumbers>,
    /// By number: whether it has been counted.
    counted: Vec<bool>,
    /// By group index.
    counts: Vec<i64>,
}

impl NumberedCounts {
    /// An accumulator whose argument is the values themselves.
    pub(super) fn of_values() -> Self {
        Self {
            own: Some(KeyNumbers::default()),
            ..Self::default()
        }
    }
}

impl GroupsAccumulator for NumberedCounts {
    fn update_batch(
        &mut self,
        values: &[ArrayRef],
        groups: &[usize],
        filter: Option<&BooleanArray>,
        group_count: usize,
    ) -> Result<()> {
        let column = match &mut self.own {
            Some(own) => own.number(groups, values[0].as_ref())?,
            None => values[0].as_primitive::<UInt32Type>().clone(),
        };
        let numbers: &[u32] = column.values();
        let needed = numbers.iter().copied().max().unwrap_or(0) as usize + 1;
        self.counted.resize(needed.max(self.counted.len()), false);
        self.counts.resize(group_count, 0);
        let counted = self.counted.as_mut_slice();
        let counts = self.counts.as_mut_slice();
        let is_complete = column.null_count() == 0 && filter.is_none();
        for (row, (number, group)) in numbers.iter().zip(groups).enumerate() {
            if is_complete || (column.is_valid(row) && filter.is_none_or(|f| f.value(row))) {
                let was_counted = std::mem::replace(&mut counted[*number as usize], true);
                counts[*group] += i64::from(!was_counted);
            }
        }
        Ok(())
    }

    fn evaluate(&mut self, emit_to: EmitTo) -> Result<ArrayRef> {
        if !matches!(emit_to, EmitTo::All) {
            return internal_err!("distinct counts are returned for a whole window");
        }
        if let Some(own) = &mut self.own {
            own.clear();
        }
        self.counted.clear();
        Ok(Arc::new(Int64Array::from(std::mem::take(&mut self.counts))))
    }

    fn state(&mut self, _: EmitTo) -> Result<Vec<ArrayRef>> {
        single_phase()
    }

    fn merge_batch(&mut self, _: &[ArrayRef], _: &[usize], _: usize) -> Result<()> {
        single_phase()
    }

    fn convert_to_state(&self, _: &[ArrayRef], _: Option<&BooleanArray>) -> Result<Vec<ArrayRef>> {
        single_phase()
    }

    fn size(&self) -> usize {
        self.own.as_ref().map_or(0, KeyNumbers::bytes)
            + self.counted.capacity()
            + self.counts.capacity() * size_of::<i64>()
    }
}

pub(super) fn single_phase<T>() -> Result<T> {
    internal_err!("a dense aggregation has no partial states")
}
