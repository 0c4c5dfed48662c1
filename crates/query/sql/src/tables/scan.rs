//! The stored rows of a table that are visible at its index: as separate ordered streams, or merged
//! into one. A derived table has one stream, which the order scan computes.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::SchemaRef;
use datafusion::common::{DataFusionError, Result};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::logical_expr::Expr;
use datafusion::physical_plan::coop::make_cooperative;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use futures::{Stream, StreamExt, stream};
use tagma_core::schema::{Derivation, LineLink, Name, TableSchema};

use super::early_filter::EarlyFilter;
use super::exposure::Exposure;
use super::feed::Feeds;
use super::hidden::HiddenSeqs;
use super::hot::HotRows;
use super::merge::merge;
use super::orders::{DerivedOrder, DerivedRead, derived_rows};
use super::outcome_filter::{FILTER_COLUMNS, shown_rows};
use super::predicate::{
    ColumnRanges, column_ranges, events_wanted, intersection, null_columns, rows_within,
};
use super::section_rows::SectionScan;
use super::sections::{Section, needed_sections};
use super::table_at::TableAt;
use super::time_bounds::{SeenTimes, outer_and_inner_periods};
use crate::arrow_types::{ONEID, stored_schema};
use crate::run::{BlockReader, Bounds, sort_columns};

/// The maximum number of rows in a batch.
pub(crate) const BATCH_ROWS: usize = 8_192;

/// A batch with this many rows is returned as it is, and not copied together with others.
pub(super) const UNCOPIED_ROWS_MIN: usize = BATCH_ROWS / 4;

/// What a scan of one table reads. Columns are given by their position in the stored schema, and
/// must include `oneid`.
#[derive(Debug, Clone)]
pub(super) struct StoredRows {
    pub(super) at: TableAt,
    /// Rows that are omitted, although they are visible.
    pub(super) hidden: HiddenSeqs,
    /// The table's reading schema.
    table: Arc<TableSchema>,
    /// Its stored columns.
    pub(super) schema: SchemaRef,
    sections: Vec<Section>,
    /// The filters that a derived table passes to its inputs. Empty for a stored table.
    input_filters: Vec<Expr>,
    /// Applied to the sections before they are merged.
    early_filter: Option<Arc<EarlyFilter>>,
    pub(super) ranges: ColumnRanges,
    /// If set, the rows of others than these ascending people may be skipped.
    pub(super) among: Option<Arc<[i64]>>,
    /// Stored columns that are NULL in all matching rows.
    pub(super) null_columns: Vec<String>,
    /// Whether sections may return dictionaries in the place of the schema's strings, and decimals
    /// with 64 bits.
    pub(super) keeps_dictionaries: bool,
    /// Whether the rows in memory are sorted for the consumer.
    sorts_hot_rows: bool,
}

impl StoredRows {
    /// The visible rows of `at`. Rows for which one of `filters` is not true may be skipped.
    pub(super) fn new(at: &TableAt, exposure: &Exposure, filters: &[Expr]) -> Arc<Self> {
        let event = at.schema.event.as_ref().map(|event| event.as_str());
        let events = events_wanted(filters, exposure, event);
        let owners = at.owner_bounds().map(|bounds| (ONEID.to_owned(), bounds));
        let ranges = intersection(
            column_ranges(filters, exposure),
            owners.into_iter().collect(),
        );
        let table = at.reading_schema();
        let input_filters = filters.iter().filter(|_| table.derivation.is_some());
        let input_filters = input_filters.cloned().collect();
        Arc::new(Self {
            at: at.clone(),
            hidden: HiddenSeqs::of(at),
            schema: stored_schema(&table),
            table: Arc::new(table),
            sections: needed_sections(at, events.as_ref(), &ranges),
            input_filters,
            early_filter: None,
            ranges,
            among: None,
            null_columns: null_columns(filters, exposure),
            keeps_dictionaries: false,
            sorts_hot_rows: true,
        })
    }

    /// The same rows, for a consumer of [`Self::parts`] that also reads the compact types.
    pub(super) fn with_dictionaries(self: Arc<Self>) -> Arc<Self> {
        let mut rows = Arc::unwrap_or_clone(self);
        // That filter reads plain strings.
        rows.keeps_dictionaries = rows.at.schema.outcome_filter.is_none();
        Arc::new(rows)
    }

    /// The same rows, of which a merge may omit those that fail `filter`.
    pub(super) fn with_early_filter(self: Arc<Self>, filter: Option<EarlyFilter>) -> Arc<Self> {
        let mut rows = Arc::unwrap_or_clone(self);
        rows.early_filter = filter.map(Arc::new);
        Arc::new(rows)
    }

    /// The same rows, for a consumer of [`Self::parts`] that needs no order.
    fn with_unsorted_hot_rows(&self) -> Arc<Self> {
        Arc::new(Self {
            sorts_hot_rows: false,
            ..self.clone()
        })
    }

    /// The number of stored rows that it may have to read.
    pub(super) fn row_count(&self) -> u64 {
        let all = self.at.runs_to_read().map(|run| run.rows).sum::<u64>();
        let needed = self.sections.iter().map(|(run, at)| run.sections[*at].rows);
        self.at.row_count() - all + needed.sum::<u64>()
    }

    /// `columns`, followed by those of the table's sort columns that are not among them.
    pub(super) fn with_sort_columns(&self, columns: &[usize]) -> Result<Vec<usize>> {
        let mut all = columns.to_vec();
        for (name, _) in sort_columns(&self.table) {
            let key = self.schema.index_of(&name)?;
            all.extend(Some(key).filter(|key| !columns.contains(key)));
        }
        Ok(all)
    }

    /// Whether the order scan computes the rows.
    pub(super) fn is_derived(&self) -> bool {
        self.at.schema.derivation.is_some()
    }

    /// The rows of a derived table.
    fn derived(
        &self,
        columns: &[usize],
        order: DerivedOrder,
        context: &TaskContext,
    ) -> Result<SendableRecordBatchStream> {
        let schema = self.projected(columns)?;
        if !self.at.may_have_rows() {
            return Ok(with_schema(&schema, stream::empty()));
        }
        let time = self.table.time.as_ref();
        let read = DerivedRead {
            at: &self.at,
            schema,
            oneids: self.ranges.get(ONEID).copied(),
            times: time.and_then(|time| self.ranges.get(time.as_str()).copied()),
            filters: self.input_filters.clone(),
            order,
        };
        derived_rows(read, context)
    }

    /// One stream for each section and one for the hot rows, each in the table's order, unless
    /// the hot rows are left unsorted. In the stream of a derived table, only the chunks ascend,
    /// and the OneIDs of each batch.
    pub(super) fn parts(
        self: &Arc<Self>,
        columns: &[usize],
        context: &TaskContext,
    ) -> Result<Vec<SendableRecordBatchStream>> {
        if self.is_derived() {
            return Ok(vec![self.derived(
                columns,
                DerivedOrder::Chunks,
                context,
            )?]);
        }
        let batch_rows = BATCH_ROWS.min(context.session_config().batch_size());
        self.parts_in_batches(columns, batch_rows, context)
    }

    /// Every scan reads stored rows here, so that none can miss the table's outcome filter.
    fn parts_in_batches(
        self: &Arc<Self>,
        columns: &[usize],
        batch_rows: usize,
        context: &TaskContext,
    ) -> Result<Vec<SendableRecordBatchStream>> {
        let Some(filter) = &self.at.schema.outcome_filter else {
            return self.stored_parts(columns, batch_rows, context);
        };
        let (schema, kept, mut read) = (self.projected(columns)?, columns.len(), columns.to_vec());
        for name in FILTER_COLUMNS {
            let column = self.schema.index_of(name)?;
            read.extend(Some(column).filter(|column| !columns.contains(column)));
        }
        let parts = self.stored_parts(&read, batch_rows, context)?.into_iter();
        let shown = parts.map(|rows| {
            let filter = Arc::clone(filter);
            // A consumer skips empty batches without yielding.
            let rows = make_cooperative(rows).map(move |batch| shown_rows(&filter, &batch?, kept));
            with_schema(&schema, rows)
        });
        Ok(shown.collect())
    }

    fn stored_parts(
        self: &Arc<Self>,
        columns: &[usize],
        batch_rows: usize,
        context: &TaskContext,
    ) -> Result<Vec<SendableRecordBatchStream>> {
        let schema = self.projected(columns)?;
        let reader = context.session_config().get_extension::<BlockReader>();
        let mut parts = Vec::with_capacity(self.sections.len() + 1);
        for (run, section) in &self.sections {
            let Some(reader) = &reader else {
                let reason = "this session cannot read runs";
                return Err(DataFusionError::Internal(reason.into()));
            };
            let scan = SectionScan {
                stored: Arc::clone(self),
                run: Arc::clone(run),
                section: *section,
                batch_rows,
                schema: Arc::clone(&schema),
            };
            parts.push(with_schema(&schema, scan.rows(BlockReader::clone(reader))));
        }
        let hot = HotRows {
            at: &self.at,
            table: &self.table,
            hidden: &self.hidden,
            oneids: self.ranges.get(ONEID).copied(),
        };
        let hot = if self.sorts_hot_rows {
            hot.sorted(columns)
        } else {
            hot.unsorted(columns)
        };
        let hot = hot.map_err(|error| DataFusionError::External(Box::new(error)))?;
        if !hot.is_empty() {
            let batches = stream::iter(hot).map(Ok);
            parts.push(with_schema(&schema, batches));
        }
        Ok(parts)
    }

    /// All rows in the table's order, with the sort columns.
    pub(super) fn merged(
        self: &Arc<Self>,
        columns: &[usize],
        context: &TaskContext,
    ) -> Result<SendableRecordBatchStream> {
        let columns = self.with_sort_columns(columns)?;
        if self.is_derived() {
            return self.derived(&columns, DerivedOrder::Table, context);
        }
        let mut parts = self.chained(self.parts(&columns, context)?);
        if parts.len() == 1 {
            return Ok(parts.remove(0));
        }
        let parts = parts.into_iter().map(|rows| self.in_time_range(rows));
        let parts = parts.map(|rows| match self.early_filter.clone() {
            Some(filter) => with_schema(&rows.schema(), filter.apply(rows)),
            None => rows,
        });
        let feeds = Feeds::new(parts.collect(), context.memory_pool());
        let rows = merge(feeds, Arc::clone(&self.table));
        Ok(with_schema(&self.projected(&columns)?, rows))
    }

    /// `rows` without those outside the wanted times, which then need not be merged. Pages cannot
    /// be skipped by time, because rows are sorted by person.
    fn in_time_range(&self, rows: SendableRecordBatchStream) -> SendableRecordBatchStream {
        let time = self.table.time.as_ref();
        let range = time.and_then(|time| self.ranges.get_key_value(time.as_str()));
        let Some((time, &bounds)) = range else {
            return rows;
        };
        let time = time.clone();
        let schema = rows.schema();
        // A consumer skips empty batches without yielding.
        let within = make_cooperative(rows)
            .map(move |batch| -> Result<_> { Ok(rows_within(&batch?, &time, bounds)?) });
        with_schema(&schema, within)
    }

    /// Concatenates the `parts` of sections whose people follow each other, as after a load of new
    /// people. A merge holds a row group of each of its streams, which could be the whole table.
    fn chained(&self, mut parts: Vec<SendableRecordBatchStream>) -> Vec<SendableRecordBatchStream> {
        let hot = parts.split_off(self.sections.len());
        let sections = self.sections.iter().map(|(run, at)| &run.sections[*at]);
        let mut sections: Vec<_> = sections.zip(parts).collect();
        sections.sort_by_key(|(section, _)| section.oneid.min);
        let mut streams = Vec::new();
        // Each with its last OneID.
        let mut chains: Vec<(i64, Vec<SendableRecordBatchStream>)> = Vec::new();
        for (section, part) in sections {
            let people = section.oneid;
            // Small sections are opened concurrently, because their latency matters more.
            if section.rows < BATCH_ROWS as u64 {
                streams.push(part);
            } else if let Some(chain) = chains.iter_mut().find(|chain| chain.0 < people.min) {
                chain.0 = people.max;
                chain.1.push(part);
            } else {
                chains.push((people.max, vec![part]));
            }
        }
        for (_, parts) in chains {
            let schema = parts[0].schema();
            streams.push(with_schema(&schema, stream::iter(parts).flatten()));
        }
        streams.extend(hot);
        streams
    }

    /// The bounds of the declared time in each of the first [`Self::parts`], which are sections.
    pub(super) fn section_times(&self) -> impl Iterator<Item = Option<Bounds>> {
        self.sections.iter().map(|(run, at)| run.sections[*at].time)
    }

    /// At least the rows that are not between the `seen` times, in no order.
    pub(super) fn beyond(
        self: &Arc<Self>,
        columns: &[usize],
        seen: &Arc<SeenTimes>,
        context: &TaskContext,
    ) -> Result<SendableRecordBatchStream> {
        let parts = if let Some((time, periods)) = self.order_periods() {
            let part = |period| {
                Ok((
                    Some(period),
                    self.in_period(time, period, columns, context)?,
                ))
            };
            periods.into_iter().map(part).collect::<Result<_>>()?
        } else {
            // The hot rows come last.
            let times = self.section_times().chain([None]);
            let parts = self.with_unsorted_hot_rows().parts(columns, context)?;
            times.zip(parts).collect()
        };
        let rows = Arc::clone(seen).uncovered(parts).flatten();
        Ok(with_schema(&self.projected(columns)?, rows))
    }

    /// Whether [`Self::beyond`] may skip any rows.
    pub(super) fn has_inner_times(&self) -> bool {
        self.sections.len() > 2 || self.order_periods().is_some()
    }

    /// The time column of orders with child lines, and the periods that replace their sections.
    /// Other derived tables read all their inputs for any period.
    fn order_periods(&self) -> Option<(&Name, [Bounds; 3])> {
        let Some(Derivation::Lines(join)) = self.table.derivation.as_deref() else {
            return None;
        };
        let name = &join.orders.rows.sources.first()?.table.name;
        let orders = self.at.inputs.iter().find(|at| at.schema.name == *name)?;
        let time = self.table.time.as_ref()?;
        if join.link != LineLink::Child || orders.schema.time.as_ref() != Some(time) {
            return None;
        }
        let sections = needed_sections(orders, None, &self.ranges);
        let times = sections
            .iter()
            .filter_map(|(run, at)| run.sections[*at].time);
        Some((time, outer_and_inner_periods(&Vec::from_iter(times))?))
    }

    /// Exactly the rows of a derived table whose `time`, one of `columns`, is within `period`.
    fn in_period(
        &self,
        time: &Name,
        period: Bounds,
        columns: &[usize],
        context: &TaskContext,
    ) -> Result<SendableRecordBatchStream> {
        let time = time.to_string();
        let mut narrowed = self.clone();
        narrowed.ranges = intersection(narrowed.ranges, [(time.clone(), period)].into());
        let rows = narrowed.derived(columns, DerivedOrder::Chunks, context)?;
        let rows = rows.map(move |batch| Ok(rows_within(&batch?, &time, period)?));
        Ok(with_schema(&self.projected(columns)?, rows))
    }

    fn projected(&self, columns: &[usize]) -> Result<SchemaRef> {
        Ok(Arc::new(self.schema.project(columns)?))
    }
}

pub(super) fn with_schema(
    schema: &SchemaRef,
    rows: impl Stream<Item = Result<RecordBatch>> + Send + 'static,
) -> SendableRecordBatchStream {
    Box::pin(RecordBatchStreamAdapter::new(Arc::clone(schema), rows))
}
