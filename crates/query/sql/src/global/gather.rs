//! How rows of a part come from all shards to whoever asks.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use arrow::array::{RecordBatch, RecordBatchOptions};
use arrow::datatypes::SchemaRef;
use bytes::Bytes;
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::streaming::PartitionStream;
use futures::StreamExt;
use futures::stream::BoxStream;

use super::exchange::Topology;
use crate::errors::GatherError;
use crate::lowering::ShardStreams;

/// Which rows are wanted.
#[derive(Debug, Clone, PartialEq)]
pub struct PartRef {
    /// 0: the question itself, else which of the subqueries that are answered before it, from 1.
    /// Queries that combine several subqueries are numbered from 2²⁴. The number before
    /// those is a tag's whole query, as in [`Gather::tag_rows`].
    pub query: u32,
    /// Which part of its plan.
    pub number: u32,
    /// Of what the part says, so that two versions never take one for another.
    pub checksum: u32,
    /// Whether every shard has rows of its own; else all have the same, and one is to be asked.
    pub of_people: bool,
    /// Whether it returns every row of a table, so that its reader sets the pace.
    pub is_full_scan: bool,
    /// Tags whose values it reads.
    pub reads_tags: BTreeSet<String>,
    /// The answers of the subqueries, a column each.
    pub scalars: Option<RecordBatch>,
    /// The part as a filter and aggregates of tags, which a shard can run without planning the
    /// SQL. Empty if the part has another form.
    pub people_aggregate: Bytes,
}

impl PartRef {
    /// The name of the table as which the rest of the plan reads it.
    pub(super) fn table(&self) -> String {
        format!("part_{}_{}", self.query, self.number)
    }
}

/// Where the rows of child tables are stored at the index of a query (ADR 135).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChildRows {
    /// Each is with its parent, so a shard can join them by their key.
    WithParents,
    /// Some may not have followed their parent to another owner yet.
    Anywhere,
}

/// Rows of a part, those of one shard together.
pub type GatheredRows = BoxStream<'static, Result<RecordBatch, GatherError>>;

/// Asks the shards.
pub trait Gather: fmt::Debug + Send + Sync {
    /// The rows of all shards, shard by shard in ascending order: so the same question has the
    /// same bytes for an answer.
    fn rows(&self, part: PartRef) -> GatheredRows;

    /// The same rows in the same order, as streams that can be read together.
    fn rows_by_shard(&self, part: PartRef) -> Vec<GatheredRows> {
        vec![self.rows(part)]
    }

    /// The rows of a part that is a tag's whole query, which each shard orders by OneID. `None` if
    /// a worker may not know such parts.
    fn tag_rows(&self, _part: PartRef) -> Option<GatheredRows> {
        None
    }

    /// Where the rows of the child tables that the query reads are stored.
    fn child_rows(&self) -> ChildRows {
        ChildRows::Anywhere
    }

    /// The workers that can run the query together; `None` if it must run on this node.
    fn topology(&self) -> Option<Topology> {
        None
    }
}

/// A part as a table.
#[derive(Debug)]
pub(super) struct PartTable {
    pub(super) schema: SchemaRef,
    pub(super) part: PartRef,
    /// `None` where only the plan is wanted.
    pub(super) gather: Option<Arc<dyn Gather>>,
}

impl PartitionStream for PartTable {
    fn schema(&self) -> &SchemaRef {
        &self.schema
    }

    fn execute(&self, _context: Arc<TaskContext>) -> SendableRecordBatchStream {
        let rows = match &self.gather {
            Some(gather) => gather.rows(self.part.clone()),
            None => futures::stream::empty().boxed(),
        };
        with_schema(rows, Arc::clone(&self.schema))
    }
}

impl ShardStreams for PartTable {
    fn by_shard(&self) -> Vec<SendableRecordBatchStream> {
        let gather = self.gather.iter();
        let shards = gather.flat_map(|gather| gather.rows_by_shard(self.part.clone()));
        Vec::from_iter(shards.map(|rows| with_schema(rows, Arc::clone(&self.schema))))
    }
}

/// The rows of a part under the column names of its table.
pub(super) fn with_schema(rows: GatheredRows, schema: SchemaRef) -> SendableRecordBatchStream {
    let names = Arc::clone(&schema);
    let rows = rows.map(move |batch| {
        let (_, columns, count) = batch?.into_parts();
        let options = RecordBatchOptions::new().with_row_count(Some(count));
        Ok(RecordBatch::try_new_with_options(
            Arc::clone(&names),
            columns,
            &options,
        )?)
    });
    Box::pin(RecordBatchStreamAdapter::new(schema, rows))
}
