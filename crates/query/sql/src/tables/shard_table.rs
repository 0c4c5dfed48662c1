//! `ShardTable`: one table of one shard at one index, as DataFusion reads it.

use std::sync::Arc;

use arrow::compute::SortOptions;
use arrow::datatypes::SchemaRef;
use async_trait::async_trait;
use datafusion::catalog::{Session, TableProvider};
use datafusion::common::Result;
use datafusion::execution::TaskContext;
use datafusion::logical_expr::{Expr, TableProviderFilterPushDown, TableType};
use datafusion::physical_plan::ExecutionPlan;
use tagma_core::schema::{CLEAR_COLUMN, TableSchema};
use tagma_core::time::Zone;
use tagma_engine::OrdinalSet;

use super::combine::{Absent, Combine, Counting};
use super::early_filter::EarlyFilter;
use super::exec::{ShardScan, ShardScanExec};
use super::exposure::{Exposure, How, TS};
use super::predicate::column_ranges;
use super::rewind::{Rewind, TimeLimit};
use super::scan::StoredRows;
use super::table_at::TableAt;
use crate::arrow_types::{FROM, IDS, ONEID, ORIGIN, SEQ, stored_schema};
use crate::run::sort_columns;

/// A scan of a smaller range of `oneid`s finds their pages, and needs no blocks.
const FEW_OWNERS: i64 = 1_024;

/// A table of a shard: `oneid` (but for a reference table), the declared columns, and `ts` and
/// `event` where the table declares them and no column has that name.
#[derive(Debug)]
pub struct ShardTable {
    definition: Arc<TableSchema>,
    /// See [`TableAt::resolved`].
    at: TableAt,
    exposure: Exposure,
    row_scope: Option<Arc<OrdinalSet>>,
    rewind: Option<Rewind>,
    keeps_dictionaries: bool,
    among: Option<Arc<[i64]>>,
}

impl ShardTable {
    /// `at`, its timestamps labelled `zone` (the reader's).
    pub fn new(at: TableAt, zone: Zone) -> Self {
        let exposure = Exposure::new(&at.schema, at.zone, zone);
        let definition = Arc::clone(&at.schema);
        let mut at = at.resolved();
        let limit = TimeLimit::of(&at).filter(|limit| limit.is_rank);
        at.before = at.before.or(limit.map(|limit| limit.time.before));
        let rewind = at.before.and_then(|before| Rewind::of(&mut at, before));
        Self {
            definition,
            at,
            exposure,
            row_scope: None,
            rewind,
            keeps_dictionaries: false,
            among: None,
        }
    }

    /// The same table, but any batch of [`Self::streams`] may have a text column as a dictionary
    /// with `Int32` codes. Rows in memory and rows that must be merged keep plain strings.
    /// `_seq` and the time may be missing unless they are named.
    pub(crate) fn with_dictionaries(mut self) -> Self {
        self.keeps_dictionaries = true;
        self
    }

    /// The same table, but [`Self::streams`] may skip the rows of others than these ascending
    /// people.
    pub(crate) fn among(self, among: Option<Arc<[i64]>>) -> Self {
        Self { among, ..self }
    }

    /// The same table with only these people's rows. A reference table stays whole.
    pub(crate) fn within(self, row_scope: Option<Arc<OrdinalSet>>) -> Self {
        let row_scope = row_scope.filter(|_| self.at.schema.kind.is_of_people());
        Self { row_scope, ..self }
    }

    /// The table's definition.
    pub(crate) fn definition(&self) -> &TableSchema {
        &self.definition
    }

    /// The only people whose rows it has; `None`: all people.
    pub(crate) fn row_scope(&self) -> Option<&Arc<OrdinalSet>> {
        self.row_scope.as_ref()
    }

    /// The table whose blocks have its rows. `None` if it is read at an earlier time, or if the
    /// rows that `filters` leave are those of a few owners.
    pub(crate) fn for_blocks(&self, filters: &[Expr]) -> Option<&TableAt> {
        let at = &self.at;
        let is_rewound = self.rewind.is_some() || at.inputs.iter().any(|own| own.before.is_some());
        let ranges = column_ranges(filters, &self.exposure);
        let oneids = ranges.get(ONEID).copied().or(at.owner_bounds());
        let is_narrow = oneids.is_some_and(|own| own.max.saturating_sub(own.min) < FEW_OWNERS);
        (!is_rewound && !is_narrow && at.before.is_none()).then_some(at)
    }

    /// Those of `filters` by which a scan may skip rows.
    pub(crate) fn pushed_filters(&self, filters: &[Expr]) -> Vec<Expr> {
        // A filter must not see rows outside the row scope: its errors could quote their values.
        let is_pushed = |filter: &&Expr| self.row_scope.is_none() && self.may_skip_by(filter);
        filters.iter().filter(is_pushed).cloned().collect()
    }

    /// The stored column of its column `name`, and how that is converted.
    pub(crate) fn source_of(&self, name: &str) -> Option<(&str, How)> {
        let column = self.exposure.column(name)?;
        Some((&column.source, column.how))
    }

    /// Its column by which each person's rows are ordered.
    pub(crate) fn time_order(&self) -> Option<(&str, SortOptions)> {
        // A column named `ts` that is not the declared time has no order.
        let is_time = self.exposure.time.as_ref() == Some(&self.exposure.column(TS)?.source);
        (is_time && self.combine() != Combine::Latest).then(|| (TS, self.time_options()))
    }

    /// Under table-wide keys, all versions of a key but one are hidden as outranked (ADR 78). Such
    /// rows need no key, no merge and no ranking, and any filter can skip them.
    fn combine(&self) -> Combine {
        if self.at.schema.has_table_keys() && self.rewind.is_none() {
            return Combine::Each;
        }
        Combine::of(&self.at.schema)
    }

    /// Whether rows may be left out by `filter` before they are combined.
    fn may_skip_by(&self, filter: &Expr) -> bool {
        match self.combine() {
            Combine::Each => true,
            // A row of an attribute table that fails a condition may still hold another column's
            // latest value of the same person.
            Combine::Latest => filter.column_refs().iter().all(|c| c.name == ONEID),
            // A row that fails a condition may still replace another; not where the condition
            // looks at the key alone, which both have.
            Combine::Newest(key) => filter.column_refs().into_iter().all(|column| {
                let exposed = self.exposure.column(&column.name);
                exposed.is_some_and(|exposed| key.contains(&exposed.source))
            }),
        }
    }

    /// The stored columns that `projection` and the choice of the rows that count need.
    fn stored_columns(&self, projection: &[usize]) -> Result<Vec<usize>> {
        let schema = stored_schema(&self.at.schema);
        let mut columns = Vec::new();
        let mut need = |name: &str| -> Result<()> {
            let column = schema.index_of(name)?;
            if !columns.contains(&column) {
                columns.push(column);
            }
            Ok(())
        };
        need(ONEID)?;
        let at = &self.at;
        // A table with a key either hides its deletion markers, or is merged by `_seq`.
        let has_markers = !at.schema.kind.has_key() && !at.hidden.deletions().is_empty();
        if !at.departed.is_empty() || has_markers {
            need(SEQ)?;
        }
        if !at.erased.unpurged().rows.is_empty() {
            need(SEQ)?;
        }
        if !self.at.departed.is_empty() {
            need(FROM)?;
            need(ORIGIN)?;
        }
        if at.needs_identifiers() {
            need(IDS)?;
        }
        match self.combine() {
            Combine::Newest(key) => key.needs().try_for_each(&mut need)?,
            Combine::Latest if self.at.schema.column(CLEAR_COLUMN).is_some() => {
                need(CLEAR_COLUMN)?;
            }
            Combine::Latest | Combine::Each => {}
        }
        if at.schema.kind.has_key() && at.hidden.cutoff().is_some() {
            need(SEQ)?;
            at.expiry_column().into_iter().try_for_each(&mut need)?;
        }
        if let Some(limit) = TimeLimit::of(at) {
            need(limit.time.column.as_str())?;
            if let Some(version) = limit.version {
                need(version.column.as_str())?;
            }
        }
        for number in projection {
            need(&self.exposure.columns[*number].source)?;
        }
        Ok(columns)
    }

    /// The rows of people that count, as streams that are each in the order of OneIDs: stored
    /// columns `names`, with `oneid`, `_seq` and the declared time. Several streams hold different
    /// rows, which nobody merges. `filters` may skip rows.
    pub(crate) fn streams(
        &self,
        context: &TaskContext,
        names: &[&str],
        filters: &[Expr],
    ) -> Result<Vec<Counting>> {
        let schema = stored_schema(&self.at.schema);
        let mut columns = self.stored_columns(&[])?;
        for name in names {
            let column = schema.index_of(name)?;
            if !columns.contains(&column) {
                columns.push(column);
            }
        }
        let filters = filters.iter().filter(|filter| self.may_skip_by(filter));
        let filters: Vec<Expr> = filters.cloned().collect();
        let combine = self.combine();
        let mut stored = StoredRows::new(&self.at, &self.exposure, &filters);
        Arc::make_mut(&mut stored).among.clone_from(&self.among);
        if self.keeps_dictionaries && combine == Combine::Each {
            stored = stored.with_dictionaries();
        }
        let parts = match combine {
            Combine::Each if self.keeps_dictionaries => stored.parts(&columns, context)?,
            Combine::Each if stored.is_derived() => {
                vec![stored.merged(&columns, context)?]
            }
            Combine::Each => stored.parts(&stored.with_sort_columns(&columns)?, context)?,
            _ => vec![stored.merged(&columns, context)?],
        };
        let absent = Absent::after_scan(&self.at, self.row_scope.clone());
        let mut streams = Vec::with_capacity(parts.len());
        for mut rows in parts {
            if let Some(rewind) = &self.rewind {
                rows = rewind.apply(rows);
            }
            streams.push(combine.counting(rows, &absent, context.memory_pool())?);
        }
        Ok(streams)
    }

    /// The scan of the columns `projection`, which may skip rows by `filters`.
    fn shard_scan(
        &self,
        state: &dyn Session,
        projection: Vec<usize>,
        filters: &[Expr],
    ) -> Result<ShardScan> {
        let filters = self.pushed_filters(filters);
        let early_filter = EarlyFilter::new(state, &self.exposure, &filters);
        let stored = StoredRows::new(&self.at, &self.exposure, &filters);
        Ok(ShardScan {
            table: self.definition.name.clone(),
            stored: stored.with_early_filter(early_filter),
            columns: self.stored_columns(&projection)?,
            absent: Absent::after_scan(&self.at, self.row_scope.clone()),
            exposure: self.exposure.clone(),
            projection,
            combine: self.combine(),
            rewind: self.rewind.clone(),
            time_order: self.time_order().map(|(_, options)| options),
            rows: usize::try_from(self.at.row_count()).unwrap_or(usize::MAX),
        })
    }

    fn time_options(&self) -> SortOptions {
        let time = self.at.schema.time.as_ref();
        let columns = sort_columns(&self.at.schema);
        let column = columns
            .iter()
            .find(|(name, _)| Some(name.as_str()) == time.map(|t| t.as_str()));
        column.map_or(SortOptions::new(false, false), |(_, options)| *options)
    }
}

#[async_trait]
impl TableProvider for ShardTable {
    fn schema(&self) -> SchemaRef {
        Arc::clone(&self.exposure.schema)
    }

    fn table_type(&self) -> TableType {
        TableType::Base
    }

    fn supports_filters_pushdown(
        &self,
        filters: &[&Expr],
    ) -> Result<Vec<TableProviderFilterPushDown>> {
        // Every node must make the same plan, so only `scan` may depend on the shard's rows.
        let support = filters.iter().map(|filter| {
            if self.at.schema.has_table_keys() || self.may_skip_by(filter) {
                TableProviderFilterPushDown::Inexact
            } else {
                TableProviderFilterPushDown::Unsupported
            }
        });
        Ok(support.collect())
    }

    async fn scan(
        &self,
        state: &dyn Session,
        projection: Option<&Vec<usize>>,
        filters: &[Expr],
        _limit: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let all = || (0..self.exposure.columns.len()).collect();
        let scan = self.shard_scan(state, projection.cloned().unwrap_or_else(all), filters)?;
        Ok(Arc::new(ShardScanExec::new(scan)?))
    }
}
