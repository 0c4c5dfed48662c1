//! `DenseAggregateExec`: the operator, and the stream that cuts its input into windows.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use arrow::array::{ArrayRef, AsArray, RecordBatch};
use arrow::compute::concat_batches;
use arrow::datatypes::{Int64Type, SchemaRef};
use datafusion::common::Result;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, PhysicalExpr, PlanProperties,
};
use futures::stream::Fuse;
use futures::{StreamExt, TryStreamExt, stream};

use super::program::{Program, WHOLE_BYTES_PER_PERSON};
use super::window::Window;
use crate::tables::{BATCH_ROWS, WindowSize, slice_bytes};

/// Input rows that are buffered for each selection before the accumulators are updated, so that a
/// selective filter still gets several rows per call.
const BUFFERED_ROWS_PER_SELECTION: usize = 64;
const BUFFERED_ROWS_MAX: usize = 32_768;
const BUFFERED_BYTES_MAX: usize = 4 << 20;

/// After this time within a window, other tasks get a turn and the query can be cancelled.
const YIELD_INTERVAL: Duration = Duration::from_millis(5);

/// Aggregates by `oneid`. The input is ordered by window, and the output by `oneid`.
#[derive(Debug, Clone)]
pub(super) struct DenseAggregateExec {
    pub(super) input: Arc<dyn ExecutionPlan>,
    pub(super) program: Arc<Program>,
    pub(super) size: WindowSize,
    /// Those of the `AggregateExec` that it replaces.
    pub(super) properties: Arc<PlanProperties>,
}

impl DisplayAs for DenseAggregateExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let selections = &self.program.selections;
        let routed = selections.iter().filter(|one| one.is_routed).count();
        let (selections, window) = (selections.len(), self.size.0);
        write!(
            f,
            "DenseAggregateExec: selections={selections}, routed={routed}, window={window}"
        )
    }
}

impl ExecutionPlan for DenseAggregateExec {
    fn name(&self) -> &str {
        "DenseAggregateExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn children(&self) -> Vec<&Arc<dyn ExecutionPlan>> {
        vec![&self.input]
    }

    fn apply_expressions(
        &self,
        _f: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(
        self: Arc<Self>,
        mut children: Vec<Arc<dyn ExecutionPlan>>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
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
        let buffered_rows = self.program.selections.len() * BUFFERED_ROWS_PER_SELECTION;
        let aggregation = Aggregation {
            memory: MemoryConsumer::new("GROUP BY oneid").register(context.memory_pool()),
            input: self.input.execute(partition, context)?.fuse(),
            schema: self.schema(),
            key: self.program.key,
            size: self.size,
            window: Window::new(Arc::clone(&self.program), self.size)?,
            buffered_rows: buffered_rows.min(BUFFERED_ROWS_MAX),
            is_unfiltered: self.program.is_unfiltered(),
            unread: None,
            output: None,
        };
        let batches = stream::try_unfold(aggregation, |mut aggregation| async move {
            let batch = aggregation.next_batch().await?;
            Ok(batch.map(|batch| (batch, aggregation)))
        });
        let batches = RecordBatchStreamAdapter::new(self.schema(), batches);
        Ok(Box::pin(batches))
    }
}

/// One execution of the operator.
struct Aggregation {
    input: Fuse<SendableRecordBatchStream>,
    schema: SchemaRef,
    key: usize,
    size: WindowSize,
    window: Window,
    buffered_rows: usize,
    is_unfiltered: bool,
    /// Input rows of later windows.
    unread: Option<RecordBatch>,
    /// Results that have not been returned.
    output: Option<RecordBatch>,
    memory: MemoryReservation,
}

impl Aggregation {
    async fn next_batch(&mut self) -> Result<Option<RecordBatch>> {
        let output = match self.output.take() {
            Some(output) => Some(output),
            None => self.next_window().await?,
        };
        Ok(output.map(|output| {
            if output.num_rows() <= BATCH_ROWS {
                return output;
            }
            self.output = Some(output.slice(BATCH_ROWS, output.num_rows() - BATCH_ROWS));
            output.slice(0, BATCH_ROWS)
        }))
    }

    /// The results of the next window that has rows.
    async fn next_window(&mut self) -> Result<Option<RecordBatch>> {
        let mut current: Option<Range<i64>> = None;
        let (mut buffer, mut rows, mut bytes) = (Vec::new(), 0, 0);
        let mut is_whole = self.is_unfiltered;
        while self.unread.is_none() || current.is_none() {
            let Some(batch) = self.next_input().await? else {
                break;
            };
            let oneids = batch.column(self.key).as_primitive::<Int64Type>().values();
            let Some(first) = oneids.first() else {
                continue;
            };
            let window = current.get_or_insert(self.size.around(*first));
            let within = oneids.partition_point(|oneid| *oneid < window.end);
            if within < oneids.len() {
                self.unread = Some(batch.slice(within, oneids.len() - within));
            }
            let batch = batch.slice(0, within);
            (rows, bytes) = (rows + within, bytes + slice_bytes(&batch));
            buffer.push(batch);
            is_whole = is_whole
                && bytes <= self.size.0 as usize * WHOLE_BYTES_PER_PERSON
                && self.reserve(bytes).is_ok();
            if !is_whole && (rows >= self.buffered_rows || bytes >= BUFFERED_BYTES_MAX) {
                self.update(window.start, &std::mem::take(&mut buffer))?;
                (rows, bytes) = (0, 0);
            }
        }
        let Some(window) = current else {
            return Ok(None);
        };
        let columns = if is_whole {
            self.whole_window(window.start, &buffer, bytes).await?
        } else {
            self.update(window.start, &buffer)?;
            self.window.finish(window.start)?
        };
        drop(buffer);
        let output = RecordBatch::try_new(Arc::clone(&self.schema), columns)?;
        self.reserve(output.get_array_memory_size())?;
        // With many aggregates, the input's own limit on consecutive batches is too long a time.
        tokio::task::yield_now().await;
        Ok(Some(output))
    }

    /// The output columns for all input of a window, which takes `bytes`.
    async fn whole_window(
        &mut self,
        start: i64,
        batches: &[RecordBatch],
        bytes: usize,
    ) -> Result<Vec<ArrayRef>> {
        let oneids = self.window.rank(start, batches)?;
        self.reserve(bytes)?;
        let mut yielded = Instant::now();
        for batch in batches {
            if batch.num_rows() > 0 {
                self.window.update_ranked(start, batch, oneids.len())?;
            }
            if yielded.elapsed() >= YIELD_INTERVAL {
                tokio::task::yield_now().await;
                yielded = Instant::now();
            }
        }
        Ok([vec![oneids], self.window.finish_ranked()?].concat())
    }

    async fn next_input(&mut self) -> Result<Option<RecordBatch>> {
        match self.unread.take() {
            Some(batch) => Ok(Some(batch)),
            None => self.input.try_next().await,
        }
    }

    fn update(&mut self, start: i64, buffer: &[RecordBatch]) -> Result<()> {
        let batch = match buffer {
            [] => return Ok(()),
            [batch] => batch.clone(),
            _ if self.is_unfiltered => {
                return buffer.chunks(1).try_for_each(|one| self.update(start, one));
            }
            [first, ..] => concat_batches(first.schema_ref(), buffer)?,
        };
        if batch.num_rows() > 0 {
            self.window.update(start, &batch)?;
        }
        self.reserve(slice_bytes(&batch))
    }

    /// Accounts for the window and `other_bytes`. The reservation never shrinks: an operator that
    /// spills could take what is released, and the next window needs it again.
    fn reserve(&self, other_bytes: usize) -> Result<()> {
        let bytes = self.window.bytes() + other_bytes;
        self.memory.try_resize(bytes.max(self.memory.size()))
    }
}
