//! `ShardScanExec`: the leaf of a plan that reads a table of a shard.
//!
//! Owns what the scan promises: one partition, ordered by (oneid, ts), unless its consumer
//! has requested windows of ordinals, no order, only the bounds of its times, or dictionary codes.

use std::fmt;
use std::future::ready;
use std::sync::Arc;

use arrow::compute::SortOptions;
use arrow::datatypes::{DataType, Field, Schema, SchemaRef};
use datafusion::common::stats::Precision;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{DataFusionError, Result, Statistics};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::logical_expr::Expr;
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_expr::{EquivalenceProperties, PhysicalExpr, PhysicalSortExpr};
use datafusion::physical_plan::coop::{CooperativeExec, make_cooperative};
use datafusion::physical_plan::execution_plan::{Boundedness, EmissionType};
use datafusion::physical_plan::filter::FilterExec;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, Partitioning, PlanProperties, StatisticsArgs,
};
use futures::{StreamExt, TryStreamExt};
use tagma_core::schema::TableSchema;

use super::combine::{Absent, Combine, Counting};
use super::event_filter::EventFilter;
use super::exposure::{Exposure, How, TS};
use super::rewind::Rewind;
use super::row_filter::{Condition, RowFilter};
use super::scan::{StoredRows, windowed, with_schema};
use super::shard_table::ShardTable;
use super::time_bounds::SeenTimes;
use super::windows::WindowSize;
use crate::arrow_types::ONEID;

/// What the planner has requested from a table. It is the same on every shard.
#[derive(Debug)]
pub(super) struct ScanRequest {
    /// Columns of the exposure.
    pub(super) projection: Vec<usize>,
    /// Rows for which one of these is not true may be skipped.
    pub(super) filters: Vec<Expr>,
}

/// What a scan reads and how it shows it.
#[derive(Debug, Clone)]
pub(super) struct ShardScan {
    /// The table as the query names it. `stored` may read another in its place.
    pub(super) table: Arc<TableSchema>,
    pub(super) request: Arc<ScanRequest>,
    pub(super) stored: Arc<StoredRows>,
    /// The stored columns to read, apart from those that only order the rows.
    pub(super) columns: Vec<usize>,
    /// Only the rows that pass all of these are returned.
    pub(super) conditions: Vec<Condition>,
    /// Rows among them that are not there.
    pub(super) absent: Absent,
    pub(super) exposure: Exposure,
    /// Columns of the exposure.
    pub(super) projection: Vec<usize>,
    pub(super) combine: Combine,
    /// Drops later versions before the rows are combined.
    pub(super) rewind: Option<Rewind>,
    /// Where rows without a time go.
    pub(super) time_options: SortOptions,
    /// Rows, at most.
    pub(super) rows: usize,
}

/// The leaf.
#[derive(Debug)]
pub(crate) struct ShardScanExec {
    scan: Arc<ShardScan>,
    order: RowOrder,
    /// An output column that is a dictionary.
    coded: Option<usize>,
    properties: Arc<PlanProperties>,
}

/// The order in which a scan returns its rows.
#[derive(Debug, Clone)]
enum RowOrder {
    /// By the table's sort columns.
    Table,
    /// Only by window of this size.
    Windows(WindowSize),
    Any,
    /// Any, and rows between these times may be skipped.
    Beyond(Arc<SeenTimes>),
}

impl ShardScanExec {
    pub(super) fn new(scan: ShardScan) -> Result<Self> {
        let schema = Arc::new(scan.exposure.schema.project(&scan.projection)?);
        let ordering = ordering(&scan, &schema);
        Ok(Self {
            scan: Arc::new(scan),
            order: RowOrder::Table,
            coded: None,
            properties: properties(EquivalenceProperties::new_with_orderings(schema, ordering)),
        })
    }

    /// The position of `oneid` among the output columns.
    pub(crate) fn oneid_column(&self) -> Option<usize> {
        let columns = &self.scan.exposure.columns;
        let mut projection = self.scan.projection.iter();
        projection.position(|number| columns[*number].source == ONEID)
    }

    /// The scan that `filter` reads. DataFusion makes it cooperative, but not in a union.
    pub(crate) fn below(filter: &FilterExec) -> Option<&Self> {
        let input = filter.input();
        let cooperative = input.downcast_ref::<CooperativeExec>();
        let input = cooperative.map_or(input, CooperativeExec::input);
        input.downcast_ref::<Self>()
    }

    /// A scan with the output of `filter` over this one, if it selects one event of an event table,
    /// or compares columns with constants in a scan that reads text.
    pub(crate) fn absorbing(&self, filter: &FilterExec) -> Result<Option<Self>> {
        let only = EventFilter::new(filter.predicate().as_ref(), &self.scan);
        let only = only.filter(|_| !self.scan.stored.is_derived());
        let is_plain = self.scan.combine == Combine::Each && self.scan.stored.only.is_none();
        if !is_plain || !self.scan.conditions.is_empty() {
            return Ok(None);
        }
        let mut scan = ShardScan::clone(&self.scan);
        if let Some(kept) = filter.projection() {
            scan.projection = kept.iter().map(|column| scan.projection[*column]).collect();
        }
        let Some(only) = only else {
            let gains = scan.reads_text() && scan.rewind.is_none();
            let conditions = Condition::all(filter.predicate(), &self.scan).filter(|_| gains);
            let scan = conditions.map(|conditions| ShardScan { conditions, ..scan });
            return scan.map(Self::new).transpose();
        };
        scan.keep_event(only);
        Self::new(scan).map(Some)
    }

    /// The name of its table.
    pub(crate) fn table(&self) -> &str {
        self.scan.table.name.as_str()
    }

    /// The same scan of `table`, which may be of another shard, index or row scope. `None` if that
    /// has another definition, or if the scan has state of one execution.
    pub(crate) fn over(&self, table: &ShardTable) -> Result<Option<Self>> {
        let own = self.scan.as_ref();
        let is_same = *own.table == *table.definition();
        if !is_same || matches!(self.order, RowOrder::Beyond(_)) || own.rewind.is_some() {
            return Ok(None);
        }
        let mut scan = table.shard_scan(Arc::clone(&own.request))?;
        scan.projection.clone_from(&own.projection);
        scan.conditions.clone_from(&own.conditions);
        if let Some(only) = &own.stored.only {
            scan.keep_event(only.clone());
        }
        Ok(Some(Self {
            scan: Arc::new(scan),
            order: self.order.clone(),
            coded: self.coded,
            properties: Arc::clone(&self.properties),
        }))
    }

    /// The same rows, ordered only by their window of `size`, which needs no merge. A table whose
    /// rows replace each other is merged all the same.
    pub(crate) fn in_windows(&self, size: WindowSize) -> Self {
        if self.scan.combine == Combine::Each {
            self.with_order(RowOrder::Windows(size))
        } else {
            self.with_order(RowOrder::Table)
        }
    }

    /// As [`Self::in_windows`], for a consumer that needs no order. Cached sections are then read
    /// one after the other, which saves copying their rows into windows.
    pub(crate) fn in_any_order(&self, size: WindowSize) -> Self {
        if self.scan.combine == Combine::Each && self.scan.stored.is_cached() {
            return self.with_order(RowOrder::Any);
        }
        self.in_windows(size)
    }

    /// The same scan, which promises its consumer no order.
    fn with_order(&self, order: RowOrder) -> Self {
        Self {
            scan: Arc::clone(&self.scan),
            order,
            coded: self.coded,
            properties: properties(EquivalenceProperties::new(self.schema())),
        }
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
        can_skip.then(|| self.with_order(RowOrder::Beyond(Arc::clone(seen))))
    }

    /// The same rows in no order, with the text `column` as dictionaries with `Int32` codes. A
    /// dictionary may repeat a string, or contain NULL. `None` if this scan is merged.
    pub(crate) fn with_codes(&self, column: usize) -> Option<Self> {
        let scan = &self.scan;
        let source = &scan.exposure.columns[scan.projection[column]].source;
        let stored = scan.stored.schema.field_with_name(source).ok()?;
        let mut fields = self.schema().fields().to_vec();
        let is_text = [stored.data_type(), fields[column].data_type()] == [&DataType::Utf8; 2];
        let is_unmerged = matches!(self.order, RowOrder::Windows(_) | RowOrder::Any);
        if !is_text || !is_unmerged || scan.rewind.is_some() {
            return None;
        }
        let name = fields[column].name().clone();
        let coded = Field::new_dictionary(name, DataType::Int32, DataType::Utf8, true);
        fields[column] = Arc::new(coded);
        Some(Self {
            scan: Arc::clone(scan),
            order: RowOrder::Any,
            coded: Some(column),
            properties: properties(EquivalenceProperties::new(Arc::new(Schema::new(fields)))),
        })
    }

    /// The stored rows that count, for a scan without conditions or codes.
    fn plain_rows(&self, context: &TaskContext) -> Result<Counting> {
        let stored = &self.scan.stored;
        let columns = &self.scan.columns;
        let mut rows = match &self.order {
            RowOrder::Table => stored.merged(columns, context)?,
            RowOrder::Windows(size) => stored.in_windows(columns, *size, context)?,
            RowOrder::Any => stored.unordered(columns, context)?,
            RowOrder::Beyond(seen) => stored.beyond(columns, seen, context)?,
        };
        if let Some(rewind) = &self.scan.rewind {
            rows = rewind.apply(rows);
        }
        let pool = context.memory_pool();
        self.scan.combine.counting(rows, &self.scan.absent, pool)
    }

    /// The stored rows that count and pass the conditions. Every row of such a scan counts by
    /// itself, so sections are filtered before they are put in order.
    fn filtered_rows(&self, context: &TaskContext) -> Result<SendableRecordBatchStream> {
        let scan = &self.scan;
        let pool = context.memory_pool();
        let has_windows = matches!(self.order, RowOrder::Windows(_));
        // The coded column is kept first.
        let coded = self.coded.map(|column| scan.projection[column]);
        let exposed = coded.iter().chain(&scan.projection);
        let sources = exposed.map(|number| scan.exposure.columns[*number].source.as_str());
        let mut kept = Vec::new();
        for source in sources.chain(has_windows.then_some(ONEID)) {
            let column = scan.stored.schema.index_of(source)?;
            if !kept.contains(&column) {
                kept.push(column);
            }
        }
        let kept = Arc::new(scan.stored.schema.project(&kept)?);
        let filtered = |rows: SendableRecordBatchStream| -> Result<SendableRecordBatchStream> {
            let mut filter = RowFilter::new(scan, &kept, coded.map(|_| 0));
            // Empty batches are skipped without yielding.
            let rows = make_cooperative(rows);
            let rows = scan.combine.counting(rows, &scan.absent, pool)?;
            let rows = rows.and_then(move |batch| ready(filter.apply(&batch)));
            let rows = rows.try_filter(|batch| ready(batch.num_rows() > 0));
            Ok(with_schema(&kept, rows))
        };
        let compact = Arc::clone(&scan.stored).with_dictionaries();
        match &self.order {
            RowOrder::Table => filtered(scan.stored.merged(&scan.columns, context)?),
            RowOrder::Windows(size) => {
                let parts = compact.parts_for_windows(&scan.columns, *size, context)?;
                let parts: Result<Vec<_>> = parts.into_iter().map(filtered).collect();
                Ok(windowed(parts?, &kept, *size, pool))
            }
            RowOrder::Any => filtered(compact.unordered(&scan.columns, context)?),
            RowOrder::Beyond(seen) => filtered(compact.beyond(&scan.columns, seen, context)?),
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
    fn keep_event(&mut self, only: EventFilter) {
        let event = self.stored.schema.field(only.column).name();
        let is_event = |column: &usize| self.exposure.columns[*column].source == *event;
        if !self.projection.iter().any(is_event) {
            self.columns.retain(|column| *column != only.column);
        }
        self.stored = self.stored.filtered(only);
    }

    /// Other scans may have a faster reader for integers.
    fn reads_text(&self) -> bool {
        let is_text =
            |column: &usize| *self.stored.schema.field(*column).data_type() == DataType::Utf8;
        self.columns.iter().any(is_text)
    }

    fn ts_is_time(&self) -> bool {
        self.exposure.time.as_deref() == Some(TS)
    }
}

impl DisplayAs for ShardScanExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "ShardScanExec: table={}, combine={:?}, order={:?}",
            self.scan.table.name, self.scan.combine, self.order
        )?;
        if !self.scan.conditions.is_empty() {
            write!(f, ", conditions={}", self.scan.conditions.len())?;
        }
        let only = self.scan.stored.only.as_ref();
        only.map_or(Ok(()), |only| write!(f, ", event={}", only.event))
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
        let rows = if self.scan.conditions.is_empty() && self.coded.is_none() {
            self.plain_rows(&context)?
        } else {
            self.filtered_rows(&context)?.boxed()
        };
        let (scan, schema) = (Arc::clone(&self.scan), self.schema());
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
