//! `ShardScanExec`: the leaf of a plan that reads a table of a shard.
//!
//! Owns what the scan promises: one partition, ordered by (oneid, ts), unless its consumer
//! has requested windows of ordinals instead.

use std::fmt;
use std::sync::Arc;

use arrow::compute::SortOptions;
use arrow::datatypes::SchemaRef;
use datafusion::common::stats::Precision;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{DataFusionError, Result, Statistics};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_expr::{EquivalenceProperties, PhysicalExpr, PhysicalSortExpr};
use datafusion::physical_plan::execution_plan::{Boundedness, EmissionType};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, Partitioning, PlanProperties, StatisticsArgs,
};
use futures::TryStreamExt;

use super::combine::{Absent, Combine};
use super::exposure::{Exposure, TS};
use super::scan::StoredRows;
use super::windows::WindowSize;
use crate::arrow_types::ONEID;

/// What a scan reads and how it shows it.
#[derive(Debug)]
pub(super) struct ShardScan {
    pub(super) table: String,
    pub(super) stored: Arc<StoredRows>,
    /// The stored columns to read, apart from those that only order the rows.
    pub(super) columns: Vec<usize>,
    /// Rows among them that are not there.
    pub(super) absent: Absent,
    pub(super) exposure: Exposure,
    /// Columns of the exposure.
    pub(super) projection: Vec<usize>,
    pub(super) combine: Combine,
    /// Where rows without a time go.
    pub(super) time_options: SortOptions,
    /// Rows, at most.
    pub(super) rows: usize,
}

/// The leaf.
#[derive(Debug)]
pub(crate) struct ShardScanExec {
    scan: Arc<ShardScan>,
    /// If set, rows are ordered only by their window of this size.
    windows: Option<WindowSize>,
    properties: Arc<PlanProperties>,
}

impl ShardScanExec {
    pub(super) fn new(scan: ShardScan) -> Result<Self> {
        let schema = Arc::new(scan.exposure.schema.project(&scan.projection)?);
        let ordering = ordering(&scan, &schema);
        Ok(Self {
            scan: Arc::new(scan),
            windows: None,
            properties: properties(EquivalenceProperties::new_with_orderings(schema, ordering)),
        })
    }

    /// The position of `oneid` among the output columns.
    pub(crate) fn oneid_column(&self) -> Option<usize> {
        let columns = &self.scan.exposure.columns;
        let mut projection = self.scan.projection.iter();
        projection.position(|number| columns[*number].source == ONEID)
    }

    /// The same rows, ordered only by their window of `size`, which needs no merge. A table whose
    /// rows replace each other is merged all the same.
    pub(crate) fn in_windows(&self, size: WindowSize) -> Self {
        Self {
            scan: Arc::clone(&self.scan),
            windows: Some(size).filter(|_| self.scan.combine == Combine::Each),
            properties: properties(EquivalenceProperties::new(self.schema())),
        }
    }
}

fn properties(equivalences: EquivalenceProperties) -> Arc<PlanProperties> {
    Arc::new(PlanProperties::new(
        equivalences,
        Partitioning::UnknownPartitioning(1),
        EmissionType::Incremental,
        Boundedness::Bounded,
    ))
}

fn ordering(scan: &ShardScan, schema: &SchemaRef) -> Option<Vec<PhysicalSortExpr>> {
    let sort = |name: &str, options| {
        let column = Column::new_with_schema(name, schema).ok()?;
        let expr = Arc::new(column) as Arc<dyn PhysicalExpr>;
        Some(PhysicalSortExpr { expr, options })
    };
    let mut keys = vec![sort(ONEID, SortOptions::new(false, false))?];
    if scan.combine != Combine::Latest {
        keys.extend(sort(TS, scan.time_options).filter(|_| {
            // A column named `ts` that is not the declared time has no order.
            scan.exposure
                .column(TS)
                .is_some_and(|c| c.source != c.name || scan.ts_is_time())
        }));
    }
    Some(keys)
}

impl ShardScan {
    fn ts_is_time(&self) -> bool {
        self.exposure.time.as_deref() == Some(TS)
    }
}

impl DisplayAs for ShardScanExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "ShardScanExec: table={}, combine={:?}, windows={:?}",
            self.scan.table, self.scan.combine, self.windows
        )
    }
}

impl ExecutionPlan for ShardScanExec {
    fn name(&self) -> &str {
        "ShardScanExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn children(&self) -> Vec<&Arc<dyn ExecutionPlan>> {
        Vec::new()
    }

    fn apply_expressions(
        &self,
        _f: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(
        self: Arc<Self>,
        _children: Vec<Arc<dyn ExecutionPlan>>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        Ok(self)
    }

    fn execute(
        &self,
        partition: usize,
        context: Arc<TaskContext>,
    ) -> Result<SendableRecordBatchStream> {
        if partition != 0 {
            return Err(DataFusionError::Internal(format!(
                "partition {partition} does not exist"
            )));
        }
        let (stored, columns) = (&self.scan.stored, &self.scan.columns);
        let rows = match self.windows {
            Some(size) => stored.in_windows(columns, size, &context)?,
            None => stored.merged(columns, &context)?,
        };
        let pool = context.memory_pool();
        let rows = self.scan.combine.counting(rows, &self.scan.absent, pool)?;
        let (scan, schema) = (Arc::clone(&self.scan), self.schema());
        let exposed = rows.and_then(move |batch| {
            let batch = scan.exposure.apply(&batch, &scan.projection, &schema);
            std::future::ready(batch.map_err(Into::into))
        });
        Ok(Box::pin(RecordBatchStreamAdapter::new(
            self.schema(),
            exposed,
        )))
    }

    fn statistics_from_inputs(
        &self,
        _input_stats: &[Arc<Statistics>],
        _args: &StatisticsArgs,
    ) -> Result<Arc<Statistics>> {
        let mut statistics = Statistics::new_unknown(&self.schema());
        statistics.num_rows = Precision::Inexact(self.scan.rows);
        Ok(Arc::new(statistics))
    }
}
