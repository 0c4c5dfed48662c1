//! `LookupExec`: a `LEFT JOIN` that finds at most one row for each row of its input.
//!
//! Unlike a hash join, it keeps the order of rows that declare none, and does not copy their
//! columns. It fails if a key of the joined table repeats; the aggregation then uses the hash join.

use std::fmt;
use std::sync::Arc;

use arrow::array::{Array, RecordBatch, UInt32Array, new_null_array};
use arrow::buffer::{BooleanBuffer, NullBuffer};
use arrow::compute::{concat_batches, take};
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{DataFusionError, HashMap, JoinType, NullEquality, Result, exec_err};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_plan::joins::HashJoinExec;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, PhysicalExpr, PlanProperties,
};
use futures::{StreamExt, TryStreamExt, stream};

use super::expressions::Expression;
use super::keys::{KeyPacker, NULL_KEY, is_key_type};
use super::person_order::{Plan, partition_count, unordered};
use crate::tables::slice_bytes;

/// Approximate bytes of a row's packed key and its entry in the map.
const INDEX_BYTES_PER_ROW: usize = 96;

const NO_MATCH: u32 = u32::MAX;

/// Adds the columns of `table` to the rows of `input`.
#[derive(Debug, Clone)]
pub(super) struct LookupExec {
    table: Plan,
    table_key: Expression,
    input: Plan,
    input_key: Expression,
    /// Positions among the columns of `table`, followed by those of `input`.
    columns: Vec<usize>,
    properties: Arc<PlanProperties>,
}

/// The rows of the joined table.
struct LookupTable {
    rows: RecordBatch,
    packer: KeyPacker,
    /// The row of each packed key.
    index: HashMap<u128, u32>,
    _memory: MemoryReservation,
}

impl LookupExec {
    /// The replacement of `join`, with `input` in the place of its probe side.
    pub(super) fn new(join: &HashJoinExec, input: Plan) -> Option<Self> {
        let [(table_key, input_key)] = join.on() else {
            return None;
        };
        let key_type = table_key.data_type(&join.left().schema()).ok()?;
        let is_lookup = *join.join_type() == JoinType::Right
            && join.filter().is_none()
            && join.fetch().is_none()
            && join.null_equality() == NullEquality::NullEqualsNothing
            && partition_count(join.left()) == 1
            && partition_count(&input) == 1
            && is_key_type(&key_type)
            && input_key.data_type(&input.schema()).ok()? == key_type;
        let columns = match &join.projection {
            Some(kept) => kept.to_vec(),
            None => (0..join.schema().fields().len()).collect(),
        };
        is_lookup.then(|| Self {
            table: Arc::clone(join.left()),
            table_key: Arc::clone(table_key),
            input,
            input_key: Arc::clone(input_key),
            columns,
            properties: unordered(join.schema()),
        })
    }

    async fn load(
        &self,
        mut batches: SendableRecordBatchStream,
        memory: MemoryReservation,
    ) -> Result<LookupTable> {
        let mut parts = Vec::new();
        while let Some(batch) = batches.try_next().await? {
            // The rows exist twice while they are concatenated.
            memory.try_grow(2 * slice_bytes(&batch) + batch.num_rows() * INDEX_BYTES_PER_ROW)?;
            parts.push(batch);
        }
        let rows = concat_batches(&self.table.schema(), &parts)?;
        let keys = self.table_key.evaluate(&rows)?;
        let keys = keys.into_array(rows.num_rows())?;
        let mut packer = KeyPacker::default();
        let mut index: HashMap<u128, u32> = HashMap::default();
        for (row, key) in (0_u32..).zip(packer.pack(keys.as_ref())?) {
            if key != NULL_KEY && index.insert(key, row).is_some() {
                return exec_err!("the key of a lookup is not unique");
            }
        }
        memory.try_grow(packer.bytes())?;
        Ok(LookupTable {
            rows,
            packer,
            index,
            _memory: memory,
        })
    }

    fn joined(&self, table: &LookupTable, batch: &RecordBatch) -> Result<RecordBatch> {
        let count = batch.num_rows();
        let keys = self.input_key.evaluate(batch)?.into_array(count)?;
        let keys = table.packer.pack_known(keys.as_ref())?;
        let find = |key: &u128| table.index.get(key).copied().unwrap_or(NO_MATCH);
        let rows = Vec::from_iter(keys.iter().map(find));
        let found = BooleanBuffer::collect_bool(count, |row| rows[row] != NO_MATCH);
        let rows = rows.iter().map(|row| u32::from(*row != NO_MATCH) * row);
        let rows = UInt32Array::new(rows.collect(), Some(NullBuffer::new(found)));
        let mut columns = Vec::with_capacity(self.columns.len());
        for position in &self.columns {
            columns.push(match table.rows.columns().get(*position) {
                Some(values) if values.is_empty() => new_null_array(values.data_type(), count),
                Some(values) => take(values.as_ref(), &rows, None)?,
                None => Arc::clone(batch.column(position - table.rows.num_columns())),
            });
        }
        Ok(RecordBatch::try_new(self.schema(), columns)?)
    }
}

impl DisplayAs for LookupExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "LookupExec: key={}", self.input_key)
    }
}

impl ExecutionPlan for LookupExec {
    fn name(&self) -> &str {
        "LookupExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn children(&self) -> Vec<&Plan> {
        vec![&self.table, &self.input]
    }

    fn apply_expressions(
        &self,
        _f: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(self: Arc<Self>, children: Vec<Plan>) -> Result<Plan> {
        let mut changed = Arc::unwrap_or_clone(self);
        if let Ok([table, input]) = <[Plan; 2]>::try_from(children) {
            changed.table = table;
            changed.input = input;
        }
        Ok(Arc::new(changed))
    }

    fn execute(
        &self,
        partition: usize,
        context: Arc<TaskContext>,
    ) -> Result<SendableRecordBatchStream> {
        let memory = MemoryConsumer::new("lookup").register(context.memory_pool());
        let table = self.table.execute(0, Arc::clone(&context))?;
        let input = self.input.execute(partition, context)?;
        let lookup = self.clone();
        let loading = async move {
            let table = lookup.load(table, memory).await?;
            let joined = move |batch: Result<RecordBatch>| lookup.joined(&table, &batch?);
            Ok::<_, DataFusionError>(input.map(joined))
        };
        let batches = stream::once(loading).try_flatten();
        let batches = RecordBatchStreamAdapter::new(self.schema(), batches);
        Ok(Box::pin(batches))
    }
}
