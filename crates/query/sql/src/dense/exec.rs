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

use super::direct::DirectWindow;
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
        )?;
        let direct = self.program.direct.as_ref();
        direct.map_or(Ok(()), |_| write!(f, ", direct"))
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
        let state = match &self.program.direct {
            Some(calls) => State::Direct(DirectWindow::new(calls, self.size)),
            None => State::Grouped(GroupedWindow {
                window: Window::new(Arc::clone(&self.program), self.size)?,
                buffered_rows: buffered_rows.min(BUFFERED_ROWS_MAX),
                is_unfiltered: self.program.is_unfiltered(),
            }),
        };
        let aggregation = Aggregation {
            memory: MemoryConsumer::new("GROUP BY oneid").register(context.memory_pool()),
            input: WindowedInput {
                batches: self.input.execute(partition, context)?.fuse(),
                key: self.program.key,
                size: self.size,
                current: 0..0,
                unread: None,
            },
            schema: self.schema(),
            state,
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
    input: WindowedInput,
    schema: SchemaRef,
    state: State,
    /// Results that have not been returned.
    output: Option<RecordBatch>,
    memory: MemoryReservation,
}

enum State {
    Direct(DirectWindow),
    Grouped(GroupedWindow),
}

/// Feeds the accumulators of a [`Window`].
struct GroupedWindow {
    window: Window,
    buffered_rows: usize,
    is_unfiltered: bool,
}

/// The input, one window at a time.
struct WindowedInput {
    batches: Fuse<SendableRecordBatchStream>,
    key: usize,
    size: WindowSize,
    /// The OneIDs of the current window.
    current: Range<i64>,
    /// Rows that have not been returned, at least one.
    unread: Option<RecordBatch>,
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
        let Some(start) = self.input.next_window().await? else {
            return Ok(None);
        };
        let (input, memory) = (&mut self.input, &self.memory);
        let (columns, state_bytes) = match &mut self.state {
            State::Direct(window) => {
                while let Some(batch) = input.next_rows().await? {
                    window.update(start, input.oneids(&batch), &batch)?;
                }
                (window.finish(start), window.bytes())
            }
            State::Grouped(own) => (own.read(start, input, memory).await?, own.window.bytes()),
        };
        let output = RecordBatch::try_new(Arc::clone(&self.schema), columns)?;
        reserve(memory, state_bytes + output.get_array_memory_size())?;
        // With many aggregates, the input's own limit on consecutive batches is too long a time.
        tokio::task::yield_now().await;
        Ok(Some(output))
    }
}

impl WindowedInput {
    /// Moves to the next window that has rows, and returns its first OneID.
    async fn next_window(&mut self) -> Result<Option<i64>> {
        self.fill().await?;
        let Some(batch) = &self.unread else {
            return Ok(None);
        };
        self.current = self.size.around(self.oneids(batch)[0]);
        Ok(Some(self.current.start))
    }

    /// More rows of the current window, at least one.
    async fn next_rows(&mut self) -> Result<Option<RecordBatch>> {
        self.fill().await?;
        let Some(batch) = self.unread.take() else {
            return Ok(None);
        };
        let oneids = self.oneids(&batch);
        let within = oneids.partition_point(|oneid| *oneid < self.current.end);
        if within == oneids.len() {
            return Ok(Some(batch));
        }
        self.unread = Some(batch.slice(within, oneids.len() - within));
        Ok((within > 0).then(|| batch.slice(0, within)))
    }

    async fn fill(&mut self) -> Result<()> {
        while self.unread.is_none()
            && let Some(batch) = self.batches.try_next().await?
        {
            self.unread = Some(batch).filter(|batch| batch.num_rows() > 0);
        }
        Ok(())
    }

    fn oneids<'b>(&self, batch: &'b RecordBatch) -> &'b [i64] {
        batch.column(self.key).as_primitive::<Int64Type>().values()
    }
}

impl GroupedWindow {
    /// The output columns of the current window of `input`, which begins at `start`.
    async fn read(
        &mut self,
        start: i64,
        input: &mut WindowedInput,
        memory: &MemoryReservation,
    ) -> Result<Vec<ArrayRef>> {
        let (mut buffer, mut rows, mut bytes) = (Vec::new(), 0, 0);
        let mut is_whole = self.is_unfiltered;
        while let Some(batch) = input.next_rows().await? {
            (rows, bytes) = (rows + batch.num_rows(), bytes + slice_bytes(&batch));
            buffer.push(batch);
            is_whole = is_whole
                && bytes <= input.size.0 as usize * WHOLE_BYTES_PER_PERSON
                && reserve(memory, self.window.bytes() + bytes).is_ok();
            if !is_whole && (rows >= self.buffered_rows || bytes >= BUFFERED_BYTES_MAX) {
                self.update(start, &std::mem::take(&mut buffer), memory)?;
                (rows, bytes) = (0, 0);
            }
        }
        if is_whole {
            return self.whole_window(start, &buffer, bytes, memory).await;
        }
        self.update(start, &buffer, memory)?;
        self.window.finish(start)
    }

    /// The output columns for all input of a window, which takes `bytes`.
    async fn whole_window(
        &mut self,
        start: i64,
        batches: &[RecordBatch],
        bytes: usize,
        memory: &MemoryReservation,
    ) -> Result<Vec<ArrayRef>> {
        let oneids = self.window.rank(start, batches)?;
        reserve(memory, self.window.bytes() + bytes)?;
        let mut yielded = Instant::now();
        for batch in batches {
            self.window.update_ranked(start, batch, oneids.len())?;
            reserve(memory, self.window.bytes() + bytes)?;
            if yielded.elapsed() >= YIELD_INTERVAL {
                tokio::task::yield_now().await;
                yielded = Instant::now();
            }
        }
        Ok([vec![oneids], self.window.finish_ranked()?].concat())
    }

    fn update(
        &mut self,
        start: i64,
        buffer: &[RecordBatch],
        memory: &MemoryReservation,
    ) -> Result<()> {
        let batch = match buffer {
            [] => return Ok(()),
            [batch] => batch.clone(),
            _ if self.is_unfiltered => {
                let mut batches = buffer.chunks(1);
                return batches.try_for_each(|one| self.update(start, one, memory));
            }
            [first, ..] => concat_batches(first.schema_ref(), buffer)?,
        };
        self.window.update(start, &batch)?;
        reserve(memory, self.window.bytes() + slice_bytes(&batch))
    }
}

/// The reservation never shrinks: an operator that spills could take what is released, and the
/// next window needs it again.
fn reserve(memory: &MemoryReservation, bytes: usize) -> Result<()> {
    memory.try_resize(bytes.max(memory.size()))
}
