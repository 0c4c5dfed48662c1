//! Numbers each person's keys once for all aggregates of a window, and aggregates by those numbers.
//!
//! The numbers of a key become a further column of the input, which counts of that key read in its
//! place. A *subgroup* is the rows of one person with one key, as in `GROUP BY oneid, order_no`.

use std::sync::Arc;

use arrow::array::{ArrayRef, Int64Array, RecordBatch, UInt32Array};
use arrow::compute::take;
use arrow::datatypes::{DataType, Field, Schema, SchemaRef};
use datafusion::common::{DataFusionError, Result};
use datafusion::execution::memory_pool::MemoryReservation;
use datafusion::logical_expr::{EmitTo, GroupsAccumulator};

use super::exec::reserve;
use super::expressions::Expression;
use super::keys::{KeyNumbers, is_key_type};
use super::program::Call;
use crate::arrow_types::ONEID;
use crate::session::with_column_casts;
use crate::tables::WindowSize;

/// A key is numbered on all rows, whatever the filters of its counts. More would cost more than
/// the merge that they avoid.
const DISTINCT_KEYS_MAX: usize = 4;

/// A key, and the aggregates of its subgroups.
#[derive(Debug)]
pub(crate) struct KeyColumn {
    pub(crate) key: Expression,
    /// `None` if the subgroups are not returned.
    pub(crate) calls: Option<Vec<Call>>,
}

/// The keys that the distinct counts among `calls` need in addition to `known`; `None` if they
/// cannot be numbered.
pub(super) fn distinct_keys(
    calls: &[Call],
    known: &[KeyColumn],
    input: &Schema,
) -> Option<Vec<KeyColumn>> {
    let mut keys: Vec<KeyColumn> = Vec::new();
    for call in calls.iter().filter(|call| call.function.is_distinct()) {
        let mut all = known.iter().chain(&keys);
        if all.any(|column| call.has_argument(&column.key)) {
            continue;
        }
        let data_type = call.argument.data_type(input).ok()?;
        if !is_key_type(&data_type) || keys.len() == DISTINCT_KEYS_MAX {
            return None;
        }
        keys.push(KeyColumn {
            key: Arc::clone(&call.argument),
            calls: None,
        });
    }
    Some(keys)
}

/// The columns of a result: `oneid`, the key of subgroups if there is one, and the aggregates.
pub(super) fn result_schema(key: Option<DataType>, calls: &[Call]) -> SchemaRef {
    let mut fields = vec![Field::new(ONEID, DataType::Int64, false)];
    for data_type in key.into_iter().chain(calls.iter().map(Call::result_type)) {
        fields.push(Field::new(format!("_{}", fields.len()), data_type, true));
    }
    Arc::new(Schema::new(fields))
}

/// The keys of one operator.
#[derive(Debug)]
pub(super) struct Numbering {
    keys: Vec<KeyColumn>,
    /// The columns of the input, and then the numbers of each key.
    pub(super) schema: SchemaRef,
    /// The columns of the subgroups of each key that returns them.
    pub(super) subgroups: Vec<SchemaRef>,
    /// A window that needs more memory fails.
    bytes_max: usize,
}

impl Numbering {
    /// Makes the counts of `keys` among `calls` read their numbers.
    pub(super) fn new(
        mut keys: Vec<KeyColumn>,
        calls: &mut [Call],
        input: &Schema,
        bytes_max: usize,
    ) -> Result<Self> {
        let mut fields = input.fields().to_vec();
        let mut subgroups = Vec::new();
        for column in &mut keys {
            let name = format!("__number_{}", fields.len());
            for call in calls.iter_mut() {
                call.count_numbers(&column.key, &name, fields.len());
            }
            fields.push(Arc::new(Field::new(name, DataType::UInt32, true)));
            if let Some(own) = &column.calls {
                subgroups.push(result_schema(Some(column.key.data_type(input)?), own));
            }
            column.key = with_column_casts(Arc::clone(&column.key))?;
        }
        Ok(Self {
            keys,
            schema: Arc::new(Schema::new(fields)),
            subgroups,
            bytes_max,
        })
    }
}

/// The state of all keys. It is reused for one window after the other.
pub(super) struct NumberedWindow {
    numbering: Arc<Numbering>,
    size: WindowSize,
    keys: Vec<KeyState>,
    memory: MemoryReservation,
}

#[derive(Default)]
struct KeyState {
    numbers: KeyNumbers,
    accumulators: Vec<Box<dyn GroupsAccumulator>>,
}

impl NumberedWindow {
    pub(super) fn new(
        numbering: Arc<Numbering>,
        size: WindowSize,
        memory: MemoryReservation,
    ) -> Result<Self> {
        let mut keys = Vec::with_capacity(numbering.keys.len());
        for column in &numbering.keys {
            let calls = column.calls.iter().flatten();
            keys.push(KeyState {
                accumulators: calls.map(Call::accumulator).collect::<Result<_>>()?,
                ..KeyState::default()
            });
        }
        Ok(Self {
            numbering,
            size,
            keys,
            memory,
        })
    }

    /// Adds `batch`, whose `oneids` are all in the window that begins at the OneID `start`, and
    /// returns it with its numbers.
    pub(super) fn update(
        &mut self,
        start: i64,
        oneids: &[i64],
        batch: &RecordBatch,
    ) -> Result<RecordBatch> {
        let offsets = Vec::from_iter(oneids.iter().map(|oneid| (oneid - start) as usize));
        let mut columns = batch.columns().to_vec();
        for (column, state) in self.numbering.keys.iter().zip(&mut self.keys) {
            let keys = column.key.evaluate(batch)?.into_array(batch.num_rows())?;
            let numbers = state.numbers.number(&offsets, keys.as_ref())?;
            if let Some(calls) = &column.calls {
                state.accumulate(calls, batch, numbers.values())?;
            }
            columns.push(Arc::new(numbers));
        }
        self.reserve_with(0)?;
        let schema = Arc::clone(&self.numbering.schema);
        Ok(RecordBatch::try_new(schema, columns)?)
    }

    /// The subgroups of each key that returns them, ordered by OneID. The window must have a row,
    /// and is empty afterwards.
    pub(super) fn finish(&mut self, start: i64) -> Result<Vec<RecordBatch>> {
        let states = self.numbering.keys.iter().zip(&self.keys);
        let returned = states.filter(|(column, _)| column.calls.is_some());
        self.reserve_with(returned.map(|(_, state)| state.numbers.value_bytes()).sum())?;
        let mut results = Vec::with_capacity(self.numbering.subgroups.len());
        for (column, state) in self.numbering.keys.iter().zip(&mut self.keys) {
            if column.calls.is_some() {
                let schema = Arc::clone(&self.numbering.subgroups[results.len()]);
                let columns =
                    state.take_subgroups(start, self.size, schema.field(1).data_type())?;
                results.push(RecordBatch::try_new(schema, columns)?);
            }
            state.numbers.clear();
        }
        Ok(results)
    }

    /// Reserves the memory of all keys, and `more_bytes`.
    fn reserve_with(&self, more_bytes: usize) -> Result<()> {
        let bytes = more_bytes + self.keys.iter().map(KeyState::bytes).sum::<usize>();
        if bytes > self.numbering.bytes_max {
            let reason = "the keys of a window of people exceed its memory limit";
            return Err(DataFusionError::ResourcesExhausted(reason.into()));
        }
        reserve(&self.memory, bytes)
    }
}

impl KeyState {
    fn accumulate(&mut self, calls: &[Call], batch: &RecordBatch, numbers: &[u32]) -> Result<()> {
        let groups = Vec::from_iter(numbers.iter().map(|number| *number as usize));
        for (call, accumulator) in calls.iter().zip(&mut self.accumulators) {
            call.update(accumulator.as_mut(), batch, &groups, self.numbers.count())?;
        }
        Ok(())
    }

    fn take_subgroups(
        &mut self,
        start: i64,
        size: WindowSize,
        key_type: &DataType,
    ) -> Result<Vec<ArrayRef>> {
        let order = UInt32Array::from(self.numbers.by_group(size.0 as usize));
        let oneid = |number: &u32| start + i64::from(self.numbers.group(*number));
        let oneids = Int64Array::from_iter_values(order.values().iter().map(oneid));
        let keys = self.numbers.values(order.values(), key_type)?;
        let mut columns: Vec<ArrayRef> = vec![Arc::new(oneids), keys];
        for accumulator in &mut self.accumulators {
            let values = accumulator.evaluate(EmitTo::All)?;
            columns.push(take(values.as_ref(), &order, None)?);
        }
        Ok(columns)
    }

    fn bytes(&self) -> usize {
        let accumulators = self.accumulators.iter();
        let accumulated: usize = accumulators.map(|accumulator| accumulator.size()).sum();
        accumulated + self.numbers.bytes()
    }
}
