//! `ShardScanExec`: the leaf of a plan that reads a table of a shard.
//!
//! Owns what the scan promises: one partition, ordered by (oneid, ts), unless its consumer needs
//! only the bounds of its times.

use std::fmt;
use std::future::ready;
use std::sync::Arc;

use arrow::compute::SortOptions;
use arrow::datatypes::SchemaRef;
use datafusion::common::stats::Precision;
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
use tagma_core::schema::Name;

use super::combine::{Absent, Combine};
use super::exposure::{Exposure, How, TS};
use super::rewind::Rewind;
use super::scan::StoredRows;
use super::time_bounds::SeenTimes;
use crate::arrow_types::ONEID;

/// What a scan reads and how it shows it.
#[derive(Debug, Clone)]
pub(super) struct ShardScan {
    /// The table as the query names it. `stored` may read another in its place.
    pub(super) table: Name,
    pub(super) stored: Arc<StoredRows>,
    /// The stored columns to read, apart from those that only order the rows.
    pub(super) columns: Vec<usize>,
    /// Rows among them that are not there.
    pub(super) absent: Absent,
    pub(super) exposure: Exposure,
    /// Columns of the exposure.
    pub(super) projection: Vec<usize>,
    pub(super) combine: Combine,
    /// Drops later versions before the rows are combined.
    pub(super) rewind: Option<Rewind>,
    /// Set if each person's rows are ordered by `ts`.
    pub(super) time_order: Option<SortOptions>,
    /// Rows, at most.
    pub(super) rows: usize,
}

/// The leaf.
#[derive(Debug)]
pub(super) struct ShardScanExec {
    scan: Arc<ShardScan>,
    /// If set, rows come in any order, and those between these times may be skipped.
    seen: Option<Arc<SeenTimes>>,
    properties: Arc<PlanProperties>,
}

impl ShardScanExec {
    pub(super) fn new(scan: ShardScan) -> Result<Self> {
        let schema = Arc::new(scan.exposure.schema.project(&scan.projection)?);
        let ordering = ordering(&scan, &schema);
        Ok(Self {
            scan: Arc::new(scan),
            seen: None,
            properties: properties(EquivalenceProperties::new_with_orderings(schema, ordering)),
        })
    }

    /// A scan that may skip rows whose `column` is between the `seen` times. `None` unless that is
    /// the table's time, and there are sections to skip.
    pub(super) fn beyond(&self, column: usize, seen: &Arc<SeenTimes>) -> Option<Self> {
        let scan = &self.scan;
        let exposed = &scan.exposure.columns[scan.projection[column]];
        let is_time = scan.exposure.time.as_ref() == Some(&exposed.source);
        let is_stored_time = is_time && exposed.how != How::Midnight;
        let is_plain = scan.combine == Combine::Each && scan.rewind.is_none();
        let can_skip = is_stored_time && is_plain && scan.stored.has_inner_times();
        can_skip.then(|| Self {
            scan: Arc::clone(scan),
            seen: Some(Arc::clone(seen)),
            properties: properties(EquivalenceProperties::new(self.schema())),
        })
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
    keys.extend(scan.time_order.and_then(|options| sort(TS, options)));
    Some(keys)
}

impl DisplayAs for ShardScanExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ShardScan { table, combine, .. } = self.scan.as_ref();
        let order = self.seen.as_ref().map_or("Table", |_| "Beyond");
        write!(
            f,
            "ShardScanExec: table={table}, combine={combine:?}, order={order}"
        )
    }
}

impl ExecutionPlan for ShardScanExec {
    crate::plan_methods::leaf_methods!("ShardScanExec");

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
        let scan = Arc::clone(&self.scan);
        let mut rows = match &self.seen {
            Some(seen) => scan.stored.beyond(&scan.columns, seen, &context)?,
            None => scan.stored.merged(&scan.columns, &context)?,
        };
        if let Some(rewind) = &scan.rewind {
            rows = rewind.apply(rows);
        }
        let pool = context.memory_pool();
        let rows = scan.combine.counting(rows, &scan.absent, pool)?;
        let schema = self.schema();
        let exposed = rows.and_then(move |batch| {
            let batch = scan.exposure.apply(&batch, &scan.projection, &schema);
            ready(batch.map_err(Into::into))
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
