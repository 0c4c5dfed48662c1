//! `BlockExec`: the leaf that runs a [`Program`], and DataFusion's own plan where that fails.

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;

use arrow::array::{RecordBatch, RecordBatchOptions};
use arrow::compute::SortOptions;
use arrow::datatypes::SchemaRef;
use datafusion::common::stats::Precision;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::{DataFusionError, Result, Statistics};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryLimit, MemoryReservation};
use datafusion::execution::{SendableRecordBatchStream, SessionState, TaskContext};
use datafusion::logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, TableScan, lit};
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_expr::{EquivalenceProperties, PhysicalSortExpr};
use datafusion::physical_plan::execution_plan::{Boundedness, EmissionType};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, Partitioning, PlanProperties, StatisticsArgs,
    execute_stream,
};
use futures::{FutureExt, TryStreamExt, stream};
use tagma_blocks::{Block, Frame, Inputs, LookupTable, SharedTable, Totals};

use super::planner::physical_plan;
use super::program::{Program, Scan};
use crate::arrow_types::ONEID;
use crate::blocks::{Frames, table_blocks};
use crate::metrics;
use crate::session::{Stop, bounded};

/// The values of a frame's widest operator, at most.
const FRAME_VALUES_MAX: usize = 1 << 22;

/// A frame has one batch of the session for each `MEMORY_PER_BATCH` of the pool, within the limits
/// below. Large frames are faster, because each passes through every operator.
const MEMORY_PER_BATCH: usize = 64 << 20;
const FRAME_BATCHES_MIN: usize = 4;
const FRAME_BATCHES_MAX: usize = 16;

/// The memory for a value of that operator, including its copies in the others.
const VALUE_BYTES: usize = 16;

/// A lowered subtree.
#[derive(Debug)]
pub(super) struct BlockQuery {
    pub(super) program: Program,
    /// If set, the program's rows are grouped across people.
    pub(super) totals: Option<Totals>,
    /// The columns by which its rows are ordered.
    pub(super) order: Vec<(usize, SortOptions)>,
    /// Whether a batch may have a dictionary in the place of text.
    pub(super) keeps_codes: bool,
    pub(super) plan: LogicalPlan,
    pub(super) state: SessionState,
    pub(super) stop: Stop,
}

#[derive(Debug)]
pub(super) struct BlockExec {
    pub(super) query: Arc<BlockQuery>,
    properties: Arc<PlanProperties>,
}

/// One execution.
struct Execution {
    query: Arc<BlockQuery>,
    context: Arc<TaskContext>,
    stage: Stage,
    totals: Option<Totals>,
    /// The results that have not been returned.
    ready: VecDeque<Block>,
    /// The people below this `oneid` are done.
    done: i64,
}

enum Stage {
    Unopened,
    Blocks(Box<Running>),
    /// A frame has failed.
    Failed,
    Fallback(SendableRecordBatchStream),
    Ended,
}

/// A program whose scans are open.
struct Running {
    frames: Frames,
    tables: Vec<SharedTable>,
    table_bytes: usize,
    memory: MemoryReservation,
}

impl BlockExec {
    pub(super) fn new(query: BlockQuery) -> Self {
        let schema: SchemaRef = Arc::clone(query.plan.schema().inner());
        let keys = query.order.iter().map(|(position, options)| {
            let column = Column::new(schema.field(*position).name(), *position);
            PhysicalSortExpr::new(Arc::new(column), *options)
        });
        let ordering = Some(Vec::from_iter(keys)).filter(|keys| !keys.is_empty());
        let properties = PlanProperties::new(
            EquivalenceProperties::new_with_orderings(schema, ordering),
            Partitioning::UnknownPartitioning(1),
            EmissionType::Incremental,
            Boundedness::Bounded,
        );
        Self {
            query: Arc::new(query),
            properties: Arc::new(properties),
        }
    }
}

impl Running {
    async fn open(program: &Program, context: &Arc<TaskContext>) -> Result<Self> {
        let memory = MemoryConsumer::new("blocks of people").register(context.memory_pool());
        let mut tables = Vec::with_capacity(program.lookups.len());
        for lookup in &program.lookups {
            // Rows of nobody all have one `oneid`, and so are in one frame.
            let mut own = Box::pin(Self::open(&lookup.program, context)).await?;
            let frames = own.frames.next(i64::MAX).await?;
            let frames = frames.map_or_else(|| own.frames.empty(), |(frames, _)| frames);
            let rows = own.rows(&lookup.program, &frames)?;
            memory.try_grow(rows.rows() * (lookup.program.width + 1) * VALUE_BYTES)?;
            tables.push(LookupTable::new(rows, &lookup.keys)?.into());
        }
        let sources = program.scans.iter().map(|scan| match scan {
            Scan::Table(read) => table_blocks(*read.clone(), context),
            Scan::People(people) => people.clone().blocks(),
            Scan::Gathered(table) => table.blocks(context),
        });
        let batches = match context.memory_pool().memory_limit() {
            MemoryLimit::Finite(bytes) => bytes / MEMORY_PER_BATCH,
            MemoryLimit::Infinite | MemoryLimit::Unknown => FRAME_BATCHES_MIN,
        };
        let batches = batches.clamp(FRAME_BATCHES_MIN, FRAME_BATCHES_MAX);
        let rows = batches * context.session_config().batch_size();
        let rows = rows.min(FRAME_VALUES_MAX.div_ceil(program.width));
        Ok(Self {
            frames: Frames::new(sources.collect::<Result<_>>()?, rows),
            tables,
            table_bytes: memory.size(),
            memory,
        })
    }

    fn rows(&self, program: &Program, frames: &[Frame]) -> Result<Frame> {
        let rows: usize = frames.iter().map(Frame::rows).sum();
        let bytes = self.table_bytes + rows * program.width * VALUE_BYTES;
        if bytes > self.memory.size() {
            self.memory.try_resize(bytes)?;
        }
        let tables = &self.tables;
        Ok(program.plan.rows(Inputs { frames, tables })?)
    }
}

impl Execution {
    async fn next_batch(mut self) -> Result<Option<(RecordBatch, Self)>> {
        loop {
            self.query.stop.check()?;
            if let Some(batch) = self.take_ready()? {
                return Ok(Some((batch, self)));
            }
            match &mut self.stage {
                Stage::Ended => return Ok(None),
                Stage::Fallback(rows) => {
                    return Ok(rows.try_next().await?.map(|batch| (batch, self)));
                }
                Stage::Failed => {
                    let planning = fallback(&self.query, self.done, &self.context).boxed();
                    self.stage = Stage::Fallback(planning.await?);
                }
                Stage::Unopened | Stage::Blocks(_) => match self.step().boxed().await {
                    Err(error) if may_recover(&error) => {
                        tracing::debug!(%error, "continuing a query without blocks");
                        metrics::block_fallback();
                        self.end(Stage::Failed);
                    }
                    other => other?,
                },
            }
        }
    }

    /// Computes the next frame.
    async fn step(&mut self) -> Result<()> {
        let program = &self.query.program;
        let Stage::Blocks(running) = &mut self.stage else {
            self.stage = Stage::Blocks(Box::new(Running::open(program, &self.context).await?));
            return Ok(());
        };
        let Some((frames, end)) = running.frames.next(i64::MAX).await? else {
            self.end(Stage::Ended);
            return Ok(());
        };
        let rows = running.rows(program, &frames)?;
        match &mut self.totals {
            Some(totals) => {
                totals.add(&rows)?;
                self.ready.extend(totals.take_surplus());
            }
            None => self.ready.push_back(rows.to_block()?),
        }
        self.done = end;
        Ok(())
    }

    fn end(&mut self, stage: Stage) {
        self.stage = stage;
        self.ready
            .extend(self.totals.iter_mut().flat_map(Totals::take_all));
    }

    fn take_ready(&mut self) -> Result<Option<RecordBatch>> {
        while self.ready.pop_front_if(|block| block.rows() == 0).is_some() {}
        let Some(block) = self.ready.front_mut() else {
            return Ok(None);
        };
        let rows = block.rows().min(self.context.session_config().batch_size());
        let columns = block.slice(0, rows).columns.into_iter();
        let columns = columns.map(|column| {
            if self.query.keeps_codes {
                column.to_coded_arrow()
            } else {
                column.to_arrow()
            }
        });
        let columns = columns.collect::<Result<Vec<_>, _>>()?;
        *block = block.slice(rows, block.rows() - rows);
        let schema = Arc::clone(self.query.plan.schema().inner());
        if self.query.keeps_codes {
            let names = schema.fields().iter().map(|field| field.name());
            return Ok(Some(RecordBatch::try_from_iter(names.zip(columns))?));
        }
        let options = RecordBatchOptions::new().with_row_count(Some(rows));
        Ok(Some(RecordBatch::try_new_with_options(
            schema, columns, &options,
        )?))
    }
}

/// Whether DataFusion's operators may succeed, or report the error for the right row. They can
/// spill, and they evaluate a branch only for the rows that take it.
fn may_recover(error: &DataFusionError) -> bool {
    matches!(error, DataFusionError::ArrowError(..))
        || matches!(error.find_root(), DataFusionError::ResourcesExhausted(_))
}

/// The rows of the people from `first` on, by DataFusion's operators.
async fn fallback(
    query: &BlockQuery,
    first: i64,
    context: &Arc<TaskContext>,
) -> Result<SendableRecordBatchStream> {
    let remaining = query.plan.clone().transform_up(|node| match node {
        LogicalPlan::TableScan(scan) if first > 0 => from_person(scan, first).map(Transformed::yes),
        other => Ok(Transformed::no(other)),
    });
    let mut plan = LogicalPlanBuilder::from(remaining?.data);
    let keys = query.order.iter().map(|(position, options)| {
        let column = Expr::from(query.plan.schema().qualified_field(*position));
        column.sort(true, options.nulls_first)
    });
    if !query.order.is_empty() {
        plan = plan.sort(keys)?;
    }
    let plan = plan.build()?;
    let plan = physical_plan(&plan, &query.state).await?;
    execute_stream(bounded(plan, &query.stop)?, Arc::clone(context))
}

/// `scan` without the people below `first`.
fn from_person(scan: TableScan, first: i64) -> Result<LogicalPlan> {
    if scan.source.schema().index_of(ONEID).is_err() {
        return Ok(LogicalPlan::TableScan(scan));
    }
    let table = scan.table_name;
    let oneid = Expr::Column(datafusion::common::Column::new(Some(table.clone()), ONEID));
    let columns = scan
        .projected_schema
        .columns()
        .into_iter()
        .map(Expr::Column);
    let all = scan.source.schema();
    let mut read = scan
        .projection
        .unwrap_or_else(|| (0..all.fields().len()).collect());
    let position = all.index_of(ONEID)?;
    read.extend(Some(position).filter(|own| !read.contains(own)));
    let rows = LogicalPlanBuilder::scan_with_filters(table, scan.source, Some(read), scan.filters)?;
    rows.filter(oneid.gt_eq(lit(first)))?
        .project(columns)?
        .build()
}

impl DisplayAs for BlockExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "BlockExec: scans={}", self.query.program.scans.len())
    }
}

impl ExecutionPlan for BlockExec {
    crate::plan_methods::leaf_methods!("BlockExec");

    fn execute(&self, _: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let execution = Execution {
            query: Arc::clone(&self.query),
            context,
            stage: Stage::Unopened,
            totals: self.query.totals.clone(),
            ready: VecDeque::new(),
            done: 0,
        };
        let rows = stream::try_unfold(execution, Execution::next_batch);
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), rows)))
    }

    fn statistics_from_inputs(
        &self,
        _input_stats: &[Arc<Statistics>],
        _args: &StatisticsArgs,
    ) -> Result<Arc<Statistics>> {
        let rows = self.query.program.scans.iter().map(|scan| match scan {
            Scan::Table(read) => read.at.row_count() as usize,
            Scan::People(_) | Scan::Gathered(_) => 0,
        });
        let mut statistics = Statistics::new_unknown(&self.schema());
        statistics.num_rows = Precision::Inexact(rows.sum());
        Ok(Arc::new(statistics))
    }
}
