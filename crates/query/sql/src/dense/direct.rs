//! Counts, also of numbered keys, and sums, minima and maxima of 64-bit values, in plain arrays.
//!
//! Rows are added as they arrive, without a buffer. A person gets the next free slot of the arrays
//! with their first row, so that the arrays of a sparse window stay in the processor's cache. None
//! of these aggregates can fail: a sum of 64-bit values has fewer than 38 digits.

use std::hint::select_unpredictable;
use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, Date32Array, Decimal128Array, Int64Array, RecordBatch,
    TimestampMicrosecondArray,
};
use arrow::buffer::{BooleanBuffer, NullBuffer};
use arrow::datatypes::{
    DataType, Date32Type, Decimal128Type, Int64Type, Schema, TimeUnit, TimestampMicrosecondType,
    UInt32Type,
};
use datafusion::common::Result;
use datafusion::physical_expr::aggregate::AggregateFunctionExpr;
use datafusion::physical_expr::expressions::Literal;

use super::expressions::Expression;
use crate::session::with_column_casts;
use crate::tables::WindowSize;

/// Decimals of up to this many digits fit 64 bits.
const DECIMAL_DIGITS_MAX: u8 = 18;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Function {
    Count,
    /// Of the numbers of a key, which ascend from 0 in the order of their first rows.
    CountDistinct,
    Sum,
    Min,
    Max,
}

impl Function {
    fn identity(self) -> i64 {
        match self {
            Self::Count | Self::CountDistinct | Self::Sum => 0,
            Self::Min => i64::MAX,
            Self::Max => i64::MIN,
        }
    }
}

/// An aggregate without a filter that a [`DirectWindow`] computes.
#[derive(Debug, Clone)]
pub(super) struct DirectCall {
    function: Function,
    /// `None` for `count(*)`.
    argument: Option<Expression>,
    result: DataType,
}

impl DirectCall {
    /// `None` for any other function or type. If `is_numbered`, `argument` is the numbers of a key.
    pub(super) fn new(
        call: &AggregateFunctionExpr,
        argument: &Expression,
        is_numbered: bool,
        input: &Schema,
    ) -> Option<Self> {
        let (data_type, field) = (argument.data_type(input).ok()?, call.field());
        let (is_number, is_time) = match data_type {
            DataType::Int64 => (true, false),
            DataType::Decimal128(digits, _) => (digits <= DECIMAL_DIGITS_MAX, false),
            DataType::Date32 | DataType::Timestamp(TimeUnit::Microsecond, _) => (false, true),
            _ => (false, false),
        };
        let is_ordered = (is_number || is_time) && *field.data_type() == data_type;
        let function = match (call.fun().name(), field.data_type()) {
            ("count", DataType::Int64) if call.is_distinct() && is_numbered => {
                Function::CountDistinct
            }
            _ if call.is_distinct() => return None,
            ("count", DataType::Int64) => Function::Count,
            ("sum", DataType::Decimal128(..)) if is_number => Function::Sum,
            ("min", _) if is_ordered => Function::Min,
            ("max", _) if is_ordered => Function::Max,
            _ => return None,
        };
        let literal = argument.downcast_ref::<Literal>();
        let counts_rows = function == Function::Count
            && literal.is_some_and(|literal| !literal.value().is_null());
        let argument = with_column_casts(Arc::clone(argument)).ok()?;
        Some(Self {
            function,
            argument: (!counts_rows).then_some(argument),
            result: field.data_type().clone(),
        })
    }
}

/// The state of one aggregate. Each array is by slot, and empty until it is needed.
struct Cells {
    call: DirectCall,
    values: Vec<i64>,
    /// Multiples of 2⁶⁴ by which a sum differs from its value.
    carries: Vec<i64>,
    /// Rows whose argument is NULL.
    nulls: Vec<i64>,
    /// For a distinct count: the number that the next new key has.
    next_number: u32,
}

/// The state of all aggregates. It is reused for one window after the other.
pub(super) struct DirectWindow {
    /// By offset: whether the person has a row.
    present: Vec<u64>,
    /// By offset: the slot of a person who is present.
    slots: Vec<u16>,
    /// By slot: the person's rows.
    rows: Vec<i64>,
    aggregates: Vec<Cells>,
}

impl DirectWindow {
    pub(super) fn new(calls: &[DirectCall], size: WindowSize) -> Self {
        let size = size.0 as usize;
        let cells = |call: &DirectCall| Cells {
            call: call.clone(),
            values: Vec::new(),
            carries: Vec::new(),
            nulls: Vec::new(),
            next_number: 0,
        };
        Self {
            present: vec![0; size.div_ceil(64)],
            slots: vec![0; size],
            rows: Vec::new(),
            aggregates: calls.iter().map(cells).collect(),
        }
    }

    /// The memory in use.
    pub(super) fn bytes(&self) -> usize {
        let cells = self.aggregates.iter();
        let arrays = cells.flat_map(|own| [&own.values, &own.carries, &own.nulls]);
        let words: usize = arrays.chain([&self.rows]).map(Vec::capacity).sum();
        (words + self.present.len()) * size_of::<i64>() + size_of_val(self.slots.as_slice())
    }

    /// Adds `batch`, whose `oneids` are all in the window that begins at the OneID `start`.
    pub(super) fn update(&mut self, start: i64, oneids: &[i64], batch: &RecordBatch) -> Result<()> {
        let (present, by_offset) = (self.present.as_mut_slice(), self.slots.as_mut_slice());
        let (mut slots, mut people) = (vec![0_u16; oneids.len()], self.rows.len());
        for (slot, oneid) in slots.iter_mut().zip(oneids) {
            let offset = (oneid - start) as usize;
            let (word, bit) = (&mut present[offset / 64], 1_u64 << (offset % 64));
            let is_new = *word & bit == 0;
            *word |= bit;
            *slot = select_unpredictable(is_new, people as u16, by_offset[offset]);
            by_offset[offset] = *slot;
            people += usize::from(is_new);
        }
        self.rows.resize(people, 0);
        let rows = self.rows.as_mut_slice();
        for slot in &slots {
            rows[usize::from(*slot)] += 1;
        }
        for cells in &mut self.aggregates {
            if let Some(argument) = &cells.call.argument {
                let values = argument.evaluate(batch)?.into_array(batch.num_rows())?;
                cells.update(&slots, values.as_ref(), people);
            }
        }
        Ok(())
    }

    /// The ascending OneIDs of the window that begins at `start`, followed by the aggregates.
    /// The window is empty afterwards.
    pub(super) fn finish(&mut self, start: i64) -> Vec<ArrayRef> {
        let (mut offsets, mut found) = (vec![0_u16; self.rows.len()], 0);
        for (number, word) in self.present.iter_mut().enumerate() {
            let mut bits = std::mem::take(word);
            while bits != 0 {
                offsets[found] = (number * 64) as u16 + bits.trailing_zeros() as u16;
                found += 1;
                bits &= bits - 1;
            }
        }
        let oneids = Vec::from_iter(offsets.iter().map(|offset| start + i64::from(*offset)));
        let slots = Vec::from_iter(offsets.iter().map(|at| self.slots[usize::from(*at)]));
        let rows = Int64Array::from(taken(&mut self.rows, &slots));
        let mut columns: Vec<ArrayRef> = vec![Arc::new(Int64Array::from(oneids))];
        let aggregates = self.aggregates.iter_mut();
        columns.extend(aggregates.map(|cells| cells.finish(&slots, &rows)));
        columns
    }
}

impl Cells {
    /// Adds an argument for each of `slots`, which are below `size`.
    fn update(&mut self, slots: &[u16], column: &dyn Array, size: usize) {
        let nulls = column.logical_nulls().filter(|own| own.null_count() > 0);
        if self.call.function == Function::CountDistinct {
            let numbers = column.as_primitive::<UInt32Type>().values();
            self.count_new(slots, numbers, nulls.as_ref(), size);
            return;
        }
        if let Some(nulls) = &nulls {
            self.nulls.resize(size, 0);
            for row in (!nulls.inner()).set_indices() {
                self.nulls[usize::from(slots[row])] += 1;
            }
        }
        if self.call.function == Function::Count {
            return;
        }
        self.values.resize(size, self.call.function.identity());
        let nulls = nulls.as_ref();
        match column.data_type() {
            DataType::Decimal128(..) => {
                let values = column.as_primitive::<Decimal128Type>().values();
                self.add_valid(slots, values, nulls, |value| value as i64);
            }
            DataType::Date32 => {
                let values = column.as_primitive::<Date32Type>().values();
                self.add_valid(slots, values, nulls, i64::from);
            }
            DataType::Timestamp(..) => {
                let values = column.as_primitive::<TimestampMicrosecondType>().values();
                self.add_valid(slots, values, nulls, std::convert::identity);
            }
            _ => {
                let values = column.as_primitive::<Int64Type>().values();
                self.add_valid(slots, values, nulls, std::convert::identity);
            }
        }
    }

    /// Counts the first row of each number. A NULL key has a number too, but does not count.
    fn count_new(
        &mut self,
        slots: &[u16],
        numbers: &[u32],
        nulls: Option<&NullBuffer>,
        size: usize,
    ) {
        self.values.resize(size, 0);
        let counts = self.values.as_mut_slice();
        let mut next = self.next_number;
        for (row, (slot, number)) in slots.iter().zip(numbers).enumerate() {
            let is_new = *number == next;
            next += u32::from(is_new);
            if nulls.is_none_or(|nulls| nulls.is_valid(row)) {
                counts[usize::from(*slot)] += i64::from(is_new);
            }
        }
        self.next_number = next;
    }

    fn add_valid<T: Copy>(
        &mut self,
        slots: &[u16],
        values: &[T],
        nulls: Option<&NullBuffer>,
        to_integer: impl Fn(T) -> i64,
    ) {
        let pair = |slot: u16, value: T| (usize::from(slot), to_integer(value));
        match nulls {
            None => self.add(slots.iter().zip(values).map(|(at, own)| pair(*at, *own))),
            Some(nulls) => self.add(nulls.valid_indices().map(|n| pair(slots[n], values[n]))),
        }
    }

    /// Adds values by slot.
    fn add(&mut self, rows: impl Iterator<Item = (usize, i64)>) {
        let cells = self.values.as_mut_slice();
        match self.call.function {
            Function::Count | Function::CountDistinct => {}
            Function::Min => rows.for_each(|(at, value)| cells[at] = cells[at].min(value)),
            Function::Max => rows.for_each(|(at, value)| cells[at] = cells[at].max(value)),
            Function::Sum => {
                for (at, value) in rows {
                    let (sum, has_wrapped) = cells[at].overflowing_add(value);
                    cells[at] = sum;
                    if has_wrapped {
                        self.carries.resize(cells.len(), 0);
                        self.carries[at] += value.signum();
                    }
                }
            }
        }
    }

    /// Takes the results of the people at `slots`, who have `rows`.
    fn finish(&mut self, slots: &[u16], rows: &Int64Array) -> ArrayRef {
        self.next_number = 0;
        let counts = (!self.nulls.is_empty()).then(|| {
            let pairs = rows.values().iter().zip(taken(&mut self.nulls, slots));
            Int64Array::from_iter_values(pairs.map(|(rows, nulls)| rows - nulls))
        });
        if self.call.function == Function::Count {
            return Arc::new(counts.unwrap_or_else(|| rows.clone()));
        }
        let nulls = counts.map(|counts| {
            let has_value = |person: usize| counts.value(person) > 0;
            NullBuffer::new(BooleanBuffer::collect_bool(counts.len(), has_value))
        });
        let values = taken(&mut self.values, slots);
        let result = self.call.result.clone();
        match result {
            DataType::Decimal128(..) => {
                let mut values = Vec::from_iter(values.into_iter().map(i128::from));
                if !self.carries.is_empty() {
                    for (sum, carry) in values.iter_mut().zip(taken(&mut self.carries, slots)) {
                        *sum += i128::from(carry) << 64;
                    }
                }
                Arc::new(Decimal128Array::new(values.into(), nulls).with_data_type(result))
            }
            DataType::Date32 => {
                let days = Vec::from_iter(values.iter().map(|day| *day as i32));
                Arc::new(Date32Array::new(days.into(), nulls))
            }
            DataType::Timestamp(..) => {
                let times = TimestampMicrosecondArray::new(values.into(), nulls);
                Arc::new(times.with_data_type(result))
            }
            _ => Arc::new(Int64Array::new(values.into(), nulls)),
        }
    }
}

/// The cells in the order of `slots`, which has each slot once. Missing cells are 0, and `cells` is
/// empty afterwards.
fn taken(cells: &mut Vec<i64>, slots: &[u16]) -> Vec<i64> {
    cells.resize(slots.len(), 0);
    let all = cells.as_slice();
    let ordered = Vec::from_iter(slots.iter().map(|slot| all[usize::from(*slot)]));
    cells.clear();
    ordered
}
