//! `RowNumberExec`: `row_number() OVER (PARTITION BY oneid ORDER BY …)` on a shard.
//!
//! DataFusion sorts the whole input and keeps a state per partition, which for a few rows per
//! person costs far more than the numbering. Here, input that is ordered by `oneid` is sorted one
//! person at a time, and a counter numbers the rows. From a person with too many rows for that
//! on, DataFusion sorts the rest of the input, and spills if it must.

use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

use arrow::array::{AsArray, Int64Array, RecordBatch, UInt64Array};
use arrow::compute::{LexicographicalComparator, concat_batches, take_record_batch};
use arrow::datatypes::{DataType, Int64Type, SchemaRef};
use datafusion::common::Result;
use datafusion::common::tree_node::{TreeNode, TreeNodeRecursion};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_expr::LexOrdering;
use datafusion::physical_expr::window::StandardWindowExpr;
use datafusion::physical_plan::sorts::sort::SortExec;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::streaming::{PartitionStream, StreamingTableExec};
use datafusion::physical_plan::windows::{BoundedWindowAggExec, WindowUDFExpr};
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, InputOrderMode, PhysicalExpr, PlanProperties,
};
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt, stream};

use super::expressions::column_index;
use super::person_order::{Plan, partition_count};
use crate::arrow_types::ONEID;
use crate::tables::{ShardScanExec, slice_bytes};

/// Rows that are being sorted exist as input, concatenated and sorted.
const SORTED_COPIES: usize = 3;

/// The most memory that is reserved for such rows, which cannot be spilled.
const RESERVED_BYTES_MAX: usize = 16 << 20;

type Batches = BoxStream<'static, Result<RecordBatch>>;

/// Appends the row number to its input, in which the rows of a person are adjacent.
#[derive(Debug, Clone)]
pub(super) struct RowNumberExec {
    input: Plan,
    /// The position of `oneid` in the input.
    key: usize,
    /// `oneid`, and then the order within a person; `None` if the input has it already.
    order: Option<LexOrdering>,
    /// Those of the window operator that it replaces.
    properties: Arc<PlanProperties>,
}

impl RowNumberExec {
    /// The replacement of `plan`, and of the sort below it if that is possible.
    pub(super) fn new(plan: &Plan) -> Result<Option<Self>> {
        let Some(window) = plan.downcast_ref::<BoundedWindowAggExec>() else {
            return Ok(None);
        };
        let Some(key) = numbered_key(window) else {
            return Ok(None);
        };
        // A plan that reads a shard's table is never serialized for other workers.
        if !plan.exists(|node| Ok(node.is::<ShardScanExec>()))? {
            return Ok(None);
        }
        let mut numbered = Self {
            input: Arc::clone(window.input()),
            key,
            order: None,
            properties: Arc::clone(plan.properties()),
        };
        if let Some(sort) = window.input().downcast_ref::<SortExec>()
            && let [first, ..] = &sort.expr()[..]
            && column_index(&first.expr) == Some(key)
            && sort.fetch().is_none()
            && partition_count(sort.input()) == 1
        {
            let known = sort.input().properties().equivalence_properties();
            if known.ordering_satisfy([first.clone()])? {
                numbered.input = Arc::clone(sort.input());
                numbered.order = Some(sort.expr().clone());
            }
        }
        Ok(Some(numbered))
    }
}

/// The position of `oneid`, if `window` only numbers the adjacent rows of each person.
fn numbered_key(window: &BoundedWindowAggExec) -> Option<usize> {
    let [call] = window.window_expr() else {
        return None;
    };
    let [key] = call.partition_by() else {
        return None;
    };
    let standard = call.as_any().downcast_ref::<StandardWindowExpr>()?;
    let function = standard.get_standard_func_expr().as_any();
    let function = function.downcast_ref::<WindowUDFExpr>()?.fun();
    let key = column_index(key)?;
    let schema = window.input().schema();
    let is_numbered = function.name() == "row_number"
        && matches!(window.input_order_mode, InputOrderMode::Sorted)
        && schema.field(key).name() == ONEID
        && *schema.field(key).data_type() == DataType::Int64;
    is_numbered.then_some(key)
}

impl DisplayAs for RowNumberExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let keys = self.order.as_ref().map_or(0, |order| order.len() - 1);
        write!(f, "RowNumberExec: sort_keys={keys}")
    }
}

impl ExecutionPlan for RowNumberExec {
    fn name(&self) -> &str {
        "RowNumberExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn children(&self) -> Vec<&Plan> {
        vec![&self.input]
    }

    fn apply_expressions(
        &self,
        _f: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(self: Arc<Self>, mut children: Vec<Plan>) -> Result<Plan> {
        let mut changed = Arc::unwrap_or_clone(self);
        if let Some(input) = children.pop() {
            changed.input = input;
        }
        Ok(Arc::new(changed))
    }

    fn execute(
        &self,
        partition: usize,
        context: Arc<TaskContext>,
    ) -> Result<SendableRecordBatchStream> {
        let input = self.input.execute(partition, Arc::clone(&context))?;
        let numbering = Numbering {
            memory: MemoryConsumer::new("row_number by oneid").register(context.memory_pool()),
            context,
            input: input.fuse().boxed(),
            input_schema: self.input.schema(),
            schema: self.schema(),
            key: self.key,
            order: self.order.clone(),
            unsorted: Vec::new(),
            unsorted_person: None,
            numbered_person: None,
            number: 0,
        };
        let batches = stream::try_unfold(numbering, |mut numbering| async move {
            let batch = numbering.next_batch().await?;
            Ok(batch.map(|batch| (batch, numbering)))
        });
        let batches = RecordBatchStreamAdapter::new(self.schema(), batches);
        Ok(Box::pin(batches))
    }
}

/// One execution of the operator.
struct Numbering {
    context: Arc<TaskContext>,
    input: Batches,
    input_schema: SchemaRef,
    schema: SchemaRef,
    key: usize,
    order: Option<LexOrdering>,
    /// The rows of `unsorted_person`, who may have more in the next batch.
    unsorted: Vec<RecordBatch>,
    unsorted_person: Option<i64>,
    /// The OneID and the number of the last row that was returned.
    numbered_person: Option<i64>,
    number: u64,
    memory: MemoryReservation,
}

impl Numbering {
    async fn next_batch(&mut self) -> Result<Option<RecordBatch>> {
        let Some(rows) = self.next_sorted().await? else {
            return Ok(None);
        };
        let mut numbers = Vec::with_capacity(rows.num_rows());
        for person in oneids(&rows, self.key) {
            if person != self.numbered_person {
                self.numbered_person = person;
                self.number = 0;
            }
            self.number += 1;
            numbers.push(self.number);
        }
        let mut columns = rows.columns().to_vec();
        columns.push(Arc::new(UInt64Array::from(numbers)));
        Ok(Some(RecordBatch::try_new(
            Arc::clone(&self.schema),
            columns,
        )?))
    }

    /// More rows in their final order.
    async fn next_sorted(&mut self) -> Result<Option<RecordBatch>> {
        let Some(order) = self.order.clone() else {
            return self.input.try_next().await;
        };
        while let Some(batch) = self.input.try_next().await? {
            let bytes = self.memory.size() + SORTED_COPIES * slice_bytes(&batch);
            if bytes > RESERVED_BYTES_MAX || self.memory.try_resize(bytes).is_err() {
                self.unsorted.push(batch);
                self.sort_remaining_input(order)?;
                return self.input.try_next().await;
            }
            let people = oneids(&batch, self.key);
            let Some(last) = people.iter().next_back() else {
                continue;
            };
            let other = people.iter().rposition(|person| person != last);
            let complete = other.map_or(0, |row| row + 1);
            let rest = batch.slice(complete, batch.num_rows() - complete);
            if complete == 0 && last == self.unsorted_person {
                self.unsorted.push(rest);
                continue;
            }
            self.unsorted.push(batch.slice(0, complete));
            let sorted = self.take_sorted(&order)?;
            self.memory.try_resize(SORTED_COPIES * slice_bytes(&rest))?;
            self.unsorted.push(rest);
            self.unsorted_person = last;
            if sorted.is_some() {
                return Ok(sorted);
            }
        }
        self.take_sorted(&order)
    }

    /// Replaces the input by DataFusion's sort of all rows that have not been returned.
    fn sort_remaining_input(&mut self, order: LexOrdering) -> Result<()> {
        let unsorted: Vec<Result<RecordBatch>> = self.unsorted.drain(..).map(Ok).collect();
        let unread = std::mem::replace(&mut self.input, stream::empty().boxed());
        let rows: Arc<dyn PartitionStream> = Arc::new(RemainingRows {
            schema: Arc::clone(&self.input_schema),
            batches: Mutex::new(Some(stream::iter(unsorted).chain(unread).boxed())),
        });
        let schema = Arc::clone(&self.input_schema);
        let no_order: Vec<LexOrdering> = Vec::new();
        let source = StreamingTableExec::try_new(schema, vec![rows], None, no_order, false, None)?;
        let sort = SortExec::new(order, Arc::new(source));
        self.input = sort.execute(0, Arc::clone(&self.context))?.fuse().boxed();
        self.order = None;
        self.memory.free();
        Ok(())
    }

    /// Takes the unsorted rows, if there are any. Equal rows of a person keep their order.
    fn take_sorted(&mut self, order: &LexOrdering) -> Result<Option<RecordBatch>> {
        let unsorted = std::mem::take(&mut self.unsorted);
        if unsorted.iter().all(|batch| batch.num_rows() == 0) {
            return Ok(None);
        }
        let rows = concat_batches(&self.input_schema, &unsorted)?;
        let keys = order.iter().skip(1);
        let keys = keys.map(|key| key.evaluate_to_sort_column(&rows));
        let comparator = LexicographicalComparator::try_new(&keys.collect::<Result<Vec<_>>>()?)?;
        let people = Vec::from_iter(oneids(&rows, self.key));
        let mut indexes = Vec::from_iter(0..rows.num_rows());
        for person in indexes.chunk_by_mut(|left, right| people[*left] == people[*right]) {
            person.sort_by(|left, right| comparator.compare(*left, *right));
        }
        let indexes = UInt64Array::from_iter_values(indexes.into_iter().map(|row| row as u64));
        Ok(Some(take_record_batch(&rows, &indexes)?))
    }
}

/// The rest of a running stream as the input of a plan, which reads it once.
struct RemainingRows {
    schema: SchemaRef,
    batches: Mutex<Option<Batches>>,
}

impl fmt::Debug for RemainingRows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RemainingRows")
    }
}

impl PartitionStream for RemainingRows {
    fn schema(&self) -> &SchemaRef {
        &self.schema
    }

    fn execute(&self, _context: Arc<TaskContext>) -> SendableRecordBatchStream {
        let mut unread = self.batches.lock().unwrap_or_else(PoisonError::into_inner);
        let batches = unread.take().expect("the plan is executed once");
        let schema = Arc::clone(&self.schema);
        Box::pin(RecordBatchStreamAdapter::new(schema, batches))
    }
}

fn oneids(batch: &RecordBatch, key: usize) -> &Int64Array {
    batch.column(key).as_primitive::<Int64Type>()
}
