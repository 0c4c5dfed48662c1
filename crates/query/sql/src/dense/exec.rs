//! `DenseAggregateExec`: the operator, which aggregates its input one window at a time.

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, Instant};

use arrow::array::{ArrayRef, RecordBatch};
use arrow::compute::concat_batches;
use arrow::datatypes::SchemaRef;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{DataFusionError, Result};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, PhysicalExpr, PlanProperties,
};
use futures::stream::BoxStream;
use futures::{StreamExt, stream};

use super::direct::DirectWindow;
use super::fallback::with_fallback;
use super::input::WindowedInput;
use super::numbering::{NumberedWindow, Numbering};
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

/// Aggregates by `oneid`. Each partition of the input is ordered by window, and the output by
/// `oneid`.
#[derive(Debug, Clone)]
pub(super) struct DenseAggregateExec {
    pub(super) input: Arc<dyn ExecutionPlan>,
    pub(super) program: Arc<Program>,
    /// Adds columns to the input of `program`.
    pub(super) numbering: Option<Arc<Numbering>>,
    pub(super) size: WindowSize,
    /// The same aggregation over merged scans, if this one can fail without them.
    pub(super) fallback: Option<Arc<dyn ExecutionPlan>>,
    /// Those of the `AggregateExec` that it replaces.
    pub(super) properties: Arc<PlanProperties>,
}

impl DenseAggregateExec {
    /// For each window that has rows: its people, and then the subgroups of the numbering.
    pub(super) fn windows(
        &self,
        context: &Arc<TaskContext>,
    ) -> Result<BoxStream<'static, Result<Vec<RecordBatch>>>> {
        let windows = stream::try_unfold(self.start(context)?, |mut aggregation| async move {
            let batches = aggregation.next_window().await?;
            Ok::<_, DataFusionError>(batches.map(|batches| (batches, aggregation)))
        });
        Ok(windows.boxed())
    }

    fn start(&self, context: &Arc<TaskContext>) -> Result<Aggregation> {
        let memory = MemoryConsumer::new("GROUP BY oneid").register(context.memory_pool());
        let numbered = self.numbering.clone();
        let numbered = numbered.map(|own| NumberedWindow::new(own, self.size, memory.new_empty()));
        let buffered_rows = self.program.selections.len() * BUFFERED_ROWS_PER_SELECTION;
        let state = match &self.program.direct {
            Some(calls) => State::Direct(DirectWindow::new(calls, self.size)),
            None => State::Grouped(Box::new(GroupedWindow {
                window: Window::new(Arc::clone(&self.program), self.size)?,
                buffered_rows: buffered_rows.min(BUFFERED_ROWS_MAX),
                is_unfiltered: self.program.is_unfiltered(),
            })),
        };
        Ok(Aggregation {
            memory,
            input: WindowedInput::new(&self.input, self.program.key, self.size, context)?,
            numbered: numbered.transpose()?,
            schema: self.schema(),
            state,
            output: None,
        })
    }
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
        _partition: usize,
        context: Arc<TaskContext>,
    ) -> Result<SendableRecordBatchStream> {
        let batches = stream::try_unfold(self.start(&context)?, |mut aggregation| async move {
            let batch = aggregation.next_batch().await?;
            Ok(batch.map(|batch| (batch, aggregation)))
        });
        let batches = RecordBatchStreamAdapter::new(self.schema(), batches);
        let batches: SendableRecordBatchStream = Box::pin(batches);
        Ok(match &self.fallback {
            Some(fallback) => with_fallback(batches, Arc::clone(fallback), context),
            None => batches,
        })
    }
}

/// One execution of the operator.
struct Aggregation {
    input: WindowedInput,
    numbered: Option<NumberedWindow>,
    schema: SchemaRef,
    state: State,
    /// Results that have not been returned.
    output: Option<RecordBatch>,
    memory: MemoryReservation,
}

enum State {
    Direct(DirectWindow),
    Grouped(Box<GroupedWindow>),
}

/// Feeds the accumulators of a [`Window`].
struct GroupedWindow {
    window: Window,
    buffered_rows: usize,
    is_unfiltered: bool,
}

impl Aggregation {
    async fn next_batch(&mut self) -> Result<Option<RecordBatch>> {
        let output = match self.output.take() {
            Some(output) => Some(output),
            None => self.next_window().await?.map(|mut all| all.swap_remove(0)),
        };
        Ok(output.map(|output| {
            if output.num_rows() <= BATCH_ROWS {
                return output;
            }
            self.output = Some(output.slice(BATCH_ROWS, output.num_rows() - BATCH_ROWS));
            output.slice(0, BATCH_ROWS)
        }))
    }

    /// The results of the next window that has rows, as in [`DenseAggregateExec::windows`].
    async fn next_window(&mut self) -> Result<Option<Vec<RecordBatch>>> {
        let Some(start) = self.input.next_window().await? else {
            return Ok(None);
        };
        let (input, memory) = (&mut self.input, &self.memory);
        let numbered = &mut self.numbered;
        let (columns, state_bytes) = match &mut self.state {
            State::Direct(window) => {
                while let Some(batch) = next_rows(start, input, numbered).await? {
                    window.update(start, input.oneids(&batch), &batch)?;
                }
                (window.finish(start), window.bytes())
            }
            State::Grouped(own) => {
                let columns = own.read(start, input, numbered, memory).await?;
                (columns, own.window.bytes())
            }
        };
        let output = RecordBatch::try_new(Arc::clone(&self.schema), columns)?;
        reserve(memory, state_bytes + output.get_array_memory_size())?;
        let mut batches = vec![output];
        if let Some(numbered) = &mut self.numbered {
            batches.extend(numbered.finish(start)?);
        }
        // With many aggregates, the input's own limit on consecutive batches is too long a time.
        tokio::task::yield_now().await;
        Ok(Some(batches))
    }
}

/// More rows of the window that begins at `start`, with the numbers of their keys.
async fn next_rows(
    start: i64,
    input: &mut WindowedInput,
    numbered: &mut Option<NumberedWindow>,
) -> Result<Option<RecordBatch>> {
    match (input.next_rows().await?, numbered) {
        (Some(batch), Some(own)) => own.update(start, input.oneids(&batch), &batch).map(Some),
        (batch, _) => Ok(batch),
    }
}

impl GroupedWindow {
    /// The output columns of the current window of `input`, which begins at `start`.
    async fn read(
        &mut self,
        start: i64,
        input: &mut WindowedInput,
        numbered: &mut Option<NumberedWindow>,
        memory: &MemoryReservation,
    ) -> Result<Vec<ArrayRef>> {
        let (mut buffer, mut rows, mut bytes) = (Vec::new(), 0, 0);
        let mut is_whole = self.is_unfiltered;
        while let Some(batch) = next_rows(start, input, numbered).await? {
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
pub(super) fn reserve(memory: &MemoryReservation, bytes: usize) -> Result<()> {
    memory.try_resize(bytes.max(memory.size()))
}
