//! `Held`: tells the memory pool of rows that an operator holds without saying so.
//!
//! A pair of them stands around the operator: the one below counts what goes in, the one above
//! gives it back when it comes out, or when the operator has ended.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use arrow::array::RecordBatch;
use datafusion::common::Result;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties};
use futures::StreamExt;

use crate::tables::slice_bytes;

/// An operator that holds rows makes one batch of them before it computes.
const COPIES: usize = 2;

/// Rows that the operator holds.
#[derive(Debug, Clone)]
pub(super) struct Rows {
    /// What the one above has for the one below, by partition.
    run: Arc<Mutex<BTreeMap<usize, Arc<Run>>>>,
    /// Whether those that come out are held no more; else all come out at the end, together.
    for_a_while: bool,
}

impl Rows {
    /// All of them, until the operator ends.
    pub(super) fn to_the_end() -> Self {
        Self {
            run: Arc::default(),
            for_a_while: false,
        }
    }

    /// Each until it comes out.
    pub(super) fn for_a_while() -> Self {
        Self {
            for_a_while: true,
            ..Self::to_the_end()
        }
    }
}

/// One run of the operator.
#[derive(Debug)]
struct Run {
    memory: MemoryReservation,
    rows: AtomicUsize,
}

impl Run {
    fn new(context: &TaskContext) -> Arc<Self> {
        let consumer = MemoryConsumer::new("a window over many rows");
        Arc::new(Self {
            memory: consumer.register(context.memory_pool()),
            rows: AtomicUsize::new(0),
        })
    }

    fn goes_in(&self, batch: &RecordBatch) -> Result<()> {
        self.rows.fetch_add(batch.num_rows(), Ordering::Relaxed);
        self.memory.try_grow(COPIES * slice_bytes(batch))
    }

    /// Input and output are the same thread's: nothing comes in meanwhile.
    fn comes_out(&self, rows: usize) {
        let held = self.rows.load(Ordering::Relaxed);
        if rows >= held {
            self.memory.free();
        } else {
            self.memory.shrink(self.memory.size() / held * rows);
        }
        self.rows
            .store(held.saturating_sub(rows), Ordering::Relaxed);
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Side {
    Below,
    Above,
}

/// One of the pair.
#[derive(Debug)]
pub(super) struct Held {
    input: Arc<dyn ExecutionPlan>,
    properties: Arc<PlanProperties>,
    side: Side,
    rows: Rows,
}

impl Held {
    /// Rows of `input`, which has these `properties`, are held from here on.
    pub(super) fn from_here(
        input: Arc<dyn ExecutionPlan>,
        properties: PlanProperties,
        rows: &Rows,
    ) -> Arc<dyn ExecutionPlan> {
        Arc::new(Self {
            input,
            properties: Arc::new(properties),
            side: Side::Below,
            rows: rows.clone(),
        })
    }

    /// When `input` has ended its rows are held no more.
    pub(super) fn to_here(input: Arc<dyn ExecutionPlan>, rows: &Rows) -> Arc<dyn ExecutionPlan> {
        Self::around(input, Side::Above, rows)
    }

    fn around(input: Arc<dyn ExecutionPlan>, side: Side, rows: &Rows) -> Arc<dyn ExecutionPlan> {
        let rows = rows.clone();
        let properties = Arc::clone(input.properties());
        Arc::new(Self {
            input,
            properties,
            side,
            rows,
        })
    }

    /// What both share; the one above asks first.
    fn run(&self, partition: usize, context: &TaskContext) -> Arc<Run> {
        let mut run = self.rows.run.lock().unwrap_or_else(PoisonError::into_inner);
        match self.side {
            Side::Above => Arc::clone(run.entry(partition).or_insert_with(|| Run::new(context))),
            Side::Below => run.remove(&partition).unwrap_or_else(|| Run::new(context)),
        }
    }
}

impl DisplayAs for Held {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Held: {:?}", self.side)
    }
}

impl ExecutionPlan for Held {
    fn name(&self) -> &str {
        "Held"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn maintains_input_order(&self) -> Vec<bool> {
        vec![true]
    }

    fn children(&self) -> Vec<&Arc<dyn ExecutionPlan>> {
        vec![&self.input]
    }

    crate::plan_methods::no_expressions!();

    fn with_new_children(
        self: Arc<Self>,
        mut children: Vec<Arc<dyn ExecutionPlan>>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let input = children.pop().unwrap_or_else(|| Arc::clone(&self.input));
        Ok(Self::around(input, self.side, &self.rows))
    }

    fn execute(
        &self,
        partition: usize,
        context: Arc<TaskContext>,
    ) -> Result<SendableRecordBatchStream> {
        let run = self.run(partition, &context);
        let rows = self.input.execute(partition, context)?;
        let (side, for_a_while) = (self.side, self.rows.for_a_while);
        let counted = rows.map(move |batch| {
            let batch = batch?;
            match side {
                Side::Below => run.goes_in(&batch)?,
                Side::Above if for_a_while => run.comes_out(batch.num_rows()),
                Side::Above => {}
            }
            Ok(batch)
        });
        let schema = self.input.schema();
        Ok(Box::pin(RecordBatchStreamAdapter::new(schema, counted)))
    }
}
