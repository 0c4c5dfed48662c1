//! The groups of people that a tag reads twice: for its thresholds, and for its values.
//!
//! RFM aggregates each buyer's orders for the means, and again to compare the buyer with those. A
//! shard keeps the groups while it computes the thresholds, and the tag's own part takes them. If
//! they are too large, or the shard has moved in between, that part reads the table again.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use arrow::array::RecordBatch;
use arrow::datatypes::{Field, Schema, SchemaRef};
use datafusion::catalog::streaming::StreamingTable;
use datafusion::catalog::{MemTable, TableProvider};
use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::utils::memory::RecordBatchMemoryCounter;
use datafusion::datasource::{provider_as_source, source_as_provider};
use datafusion::execution::memory_pool::{
    GreedyMemoryPool, MemoryConsumer, MemoryLimit, MemoryPool, MemoryReservation,
};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, col};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::streaming::PartitionStream;
use datafusion::physical_plan::{ExecutionPlan, execute_stream};
use datafusion::prelude::SessionContext;
use futures::{TryStreamExt, stream};
use tagma_core::job::Workload;
use tagma_core::{LogIndex, ShardId};

use super::combined::FIRST_COMBINED_QUERY;
use super::plan::{PlannedQuery, physical};
use super::plan_cache::is_same;
use super::two_phase::renamed;
use crate::arrow_types::ONEID;
use crate::runtime::Extension;
use crate::session::{Question, ShardAt, SqlRuntime, Stop};
use crate::tables::ShardTable;

/// All groups together use at most one part in so many of the memory for SQL.
const MEMORY_PARTS: usize = 8;

/// Groups wait this long for the tag's own part, which a failed run never requests.
const KEPT_MAX: Duration = Duration::from_secs(60);

/// An aggregation by person that is part of both a tag's plan and a combined subquery.
pub(super) struct SharedAggregate {
    /// The [`super::PartRef::query`] of that subquery.
    pub(super) query: u32,
    aggregate: LogicalPlan,
}

/// The groups between the two parts, for all shards of a node.
pub(crate) struct GroupStore {
    entries: Mutex<Vec<Entry>>,
    budget: Arc<dyn MemoryPool>,
}

struct Entry {
    key: Arc<GroupsKey>,
    groups: ShardGroups,
    since: Instant,
}

/// Everything that determines the rows of a [`SharedAggregate`].
pub(super) struct GroupsKey {
    question: Question,
    shard: ShardId,
    index: LogIndex,
    /// An erasure also changes earlier indexes.
    last_erasure: LogIndex,
}

/// Rows in the order of their OneIDs.
pub(super) struct ShardGroups {
    schema: SchemaRef,
    batches: Vec<RecordBatch>,
    /// In the budget of all groups, and in the query's pool.
    memory: [MemoryReservation; 2],
}

impl SharedAggregate {
    pub(super) fn of(planned: &PlannedQuery) -> Result<Option<Self>> {
        for (query, combined) in (FIRST_COMBINED_QUERY..).zip(&planned.combined) {
            if let Some(aggregate) = groups_by_person(combined)
                && !aggregate.exists(|node| Ok(reads_other_source(node)))?
                && planned.plan.exists(|node| Ok(node == aggregate))?
            {
                let aggregate = aggregate.clone();
                return Ok(Some(Self { query, aggregate }));
            }
        }
        Ok(None)
    }

    /// Whether `plan` contains the aggregation.
    pub(super) fn are_in(&self, plan: &LogicalPlan) -> Result<bool> {
        plan.exists(|node| Ok(*node == self.aggregate))
    }

    /// `plan`, a part of the subquery, changed so that it adds its groups to `kept`.
    pub(super) async fn recording(
        &self,
        plan: LogicalPlan,
        key: GroupsKey,
        kept: &Arc<GroupStore>,
        context: &SessionContext,
        stop: &Stop,
    ) -> Result<LogicalPlan> {
        let person = Expr::from(self.aggregate.schema().qualified_field(0));
        let sorted = LogicalPlanBuilder::from(self.aggregate.clone());
        let sorted = sorted.sort([person.sort(true, false)])?.build()?;
        let input = physical(context, sorted, stop).await?;
        self.replaced(plan, Recorder::new(input, key, kept).into_table()?)
    }

    /// `plan`, the tag's own part, changed so that it reads `groups`.
    pub(super) fn reading(&self, plan: LogicalPlan, groups: &ShardGroups) -> Result<LogicalPlan> {
        let by_person = col(groups.schema.field(0).name()).sort(true, false);
        let table = MemTable::try_new(Arc::clone(&groups.schema), vec![groups.batches.clone()])?;
        self.replaced(plan, Arc::new(table.with_sort_order(vec![vec![by_person]])))
    }

    /// `plan` with `table` in the place of the aggregation.
    fn replaced(&self, plan: LogicalPlan, table: Arc<dyn TableProvider>) -> Result<LogicalPlan> {
        let scan = LogicalPlanBuilder::scan("groups", provider_as_source(table), None)?.build()?;
        let columns = Vec::from_iter(scan.schema().columns().into_iter().map(Expr::Column));
        let groups = renamed(scan, columns, self.aggregate.schema())?;
        let replaced = plan.transform_down(|node| {
            Ok(if node == self.aggregate {
                Transformed::yes(groups.clone())
            } else {
                Transformed::no(node)
            })
        });
        Ok(replaced?.data)
    }
}

/// The aggregation by `oneid` whose rows `plan` maps, filters and aggregates.
fn groups_by_person(mut plan: &LogicalPlan) -> Option<&LogicalPlan> {
    loop {
        plan = match plan {
            LogicalPlan::Projection(projection) => &projection.input,
            LogicalPlan::Filter(filter) => &filter.input,
            LogicalPlan::SubqueryAlias(alias) => &alias.input,
            LogicalPlan::Aggregate(aggregate) => match aggregate.group_expr.as_slice() {
                [] => &aggregate.input,
                [Expr::Column(key)] if key.name == ONEID => return Some(plan),
                _ => return None,
            },
            _ => return None,
        };
    }
}

/// Whether `node` scans `people`. Its tags can differ between the steps of a run, at one index.
fn reads_other_source(node: &LogicalPlan) -> bool {
    let LogicalPlan::TableScan(scan) = node else {
        return false;
    };
    !source_as_provider(&scan.source).is_ok_and(|table| table.is::<ShardTable>())
}

impl GroupsKey {
    /// `None` unless the query is that of a tag run. Other work has too small a share of memory.
    pub(super) fn of(runtime: &SqlRuntime, question: &Question, shard: &ShardAt) -> Option<Self> {
        let table = shard.tables.first()?;
        let is_run = question.tag.is_some() && runtime.workload() == Workload::Batch;
        (is_run && shard.people.row_scope().is_none()).then(|| Self {
            question: question.clone(),
            shard: shard.shard,
            index: table.index,
            last_erasure: table.erased.last(),
        })
    }

    fn matches(&self, other: &Self) -> bool {
        self.shard == other.shard
            && self.index == other.index
            && self.last_erasure == other.last_erasure
            && self.question.as_of == other.question.as_of
            && is_same(&self.question, &other.question)
    }
}

impl GroupStore {
    /// For a node with this much memory for SQL.
    pub(crate) fn new(memory_bytes: usize) -> Self {
        Self {
            entries: Mutex::default(),
            budget: Arc::new(GreedyMemoryPool::new(memory_bytes / MEMORY_PARTS)),
        }
    }

    fn keep(&self, key: Arc<GroupsKey>, groups: ShardGroups) {
        let since = Instant::now();
        let mut entries = self.entries();
        entries.retain(|entry| !entry.key.matches(&key));
        entries.push(Entry { key, groups, since });
    }

    pub(super) fn take(&self, key: &GroupsKey) -> Option<ShardGroups> {
        let mut entries = self.entries();
        let position = entries.iter().position(|entry| entry.key.matches(key))?;
        Some(entries.swap_remove(position).groups)
    }

    fn entries(&self) -> MutexGuard<'_, Vec<Entry>> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Extension for GroupStore {
    fn trim(&self, now: Instant) {
        let is_recent = |entry: &Entry| now.saturating_duration_since(entry.since) < KEPT_MAX;
        self.entries().retain(is_recent);
    }

    fn clear(&self) {
        self.entries().clear();
    }
}

impl fmt::Debug for GroupStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("GroupStore")
    }
}

/// A table with the rows of `input`. They are kept once all of them have been read.
#[derive(Clone)]
struct Recorder {
    input: Arc<dyn ExecutionPlan>,
    schema: SchemaRef,
    key: Arc<GroupsKey>,
    kept: Arc<GroupStore>,
}

/// One execution of a [`Recorder`].
struct Recording {
    recorder: Recorder,
    rows: SendableRecordBatchStream,
    /// `None` once they have become too large.
    groups: Option<ShardGroups>,
    /// Several batches can be slices of the same buffers.
    counter: RecordBatchMemoryCounter,
    pool: Arc<dyn MemoryPool>,
}

impl Recorder {
    fn new(input: Arc<dyn ExecutionPlan>, key: GroupsKey, kept: &Arc<GroupStore>) -> Self {
        let mut fields = Vec::new();
        for (number, field) in input.schema().fields().iter().enumerate() {
            fields.push(Field::clone(field).with_name(format!("column_{number}")));
        }
        Self {
            input,
            schema: Arc::new(Schema::new(fields)),
            key: Arc::new(key),
            kept: Arc::clone(kept),
        }
    }

    fn into_table(self) -> Result<Arc<dyn TableProvider>> {
        let table = StreamingTable::try_new(Arc::clone(&self.schema), vec![Arc::new(self)]);
        Ok(Arc::new(table?))
    }

    fn start(&self, context: Arc<TaskContext>) -> Result<Recording> {
        // Frees the groups of an earlier attempt.
        self.kept.take(&self.key);
        let pools = [&self.kept.budget, context.memory_pool()];
        let groups = ShardGroups {
            schema: Arc::clone(&self.schema),
            batches: Vec::new(),
            memory: pools.map(|pool| MemoryConsumer::new("groups of a tag").register(pool)),
        };
        Ok(Recording {
            recorder: self.clone(),
            groups: Some(groups),
            counter: RecordBatchMemoryCounter::new(),
            pool: Arc::clone(context.memory_pool()),
            rows: execute_stream(Arc::clone(&self.input), context)?,
        })
    }
}

impl Recording {
    async fn next(mut self) -> Result<Option<(RecordBatch, Self)>> {
        let Some(batch) = self.rows.try_next().await? else {
            if let Some(groups) = self.groups {
                self.recorder.kept.keep(self.recorder.key, groups);
            }
            return Ok(None);
        };
        let schema = Arc::clone(&self.recorder.schema);
        let batch = RecordBatch::try_new(schema, batch.columns().to_vec())?;
        self.groups = self.added(&batch);
        Ok(Some((batch, self)))
    }

    /// The groups with `batch`; `None` if they do not fit. They cannot be spilled, so they leave at
    /// least half of the pool to operators.
    fn added(&mut self, batch: &RecordBatch) -> Option<ShardGroups> {
        let mut groups = self.groups.take()?;
        let bytes = self.counter.count_batch(batch);
        if let MemoryLimit::Finite(limit) = self.pool.memory_limit()
            && self.pool.reserved() + bytes > limit / 2
        {
            return None;
        }
        for memory in &groups.memory {
            memory.try_grow(bytes).ok()?;
        }
        groups.batches.push(batch.clone());
        Some(groups)
    }
}

impl PartitionStream for Recorder {
    fn schema(&self) -> &SchemaRef {
        &self.schema
    }

    fn execute(&self, context: Arc<TaskContext>) -> SendableRecordBatchStream {
        let started = stream::iter([self.start(context)]);
        let rows = started.map_ok(|recording| stream::try_unfold(recording, Recording::next));
        let schema = Arc::clone(&self.schema);
        Box::pin(RecordBatchStreamAdapter::new(schema, rows.try_flatten()))
    }
}

impl fmt::Debug for Recorder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Recorder")
    }
}
