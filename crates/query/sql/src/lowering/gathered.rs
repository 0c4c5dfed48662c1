//! `GatheredTable`: the rows that all shards return for one part of a query.
//!
//! They have no owning person, so they are one block. The operators thus also add up the shards'
//! groups and rank across people. Rows beyond the limits here are left to DataFusion, which spills.

use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch};
use arrow::datatypes::{DataType, SchemaRef};
use async_trait::async_trait;
use datafusion::catalog::streaming::StreamingTable;
use datafusion::catalog::{Session, TableProvider};
use datafusion::common::{DataFusionError, Result};
use datafusion::datasource::source_as_provider;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryLimit, MemoryReservation};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::logical_expr::{Expr, LogicalPlan, TableType};
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::streaming::PartitionStream;
use futures::{StreamExt, TryStreamExt, future, stream};
use tagma_blocks::{Block, Column, Numbers};

use crate::blocks::BlockSource;
use crate::tables::slice_bytes;

/// The rows of a block take at most one part in so many of the query's memory pool.
const MEMORY_PARTS: usize = 8;

/// Their maximum size in any pool, because a query cannot be cancelled during a block.
const BYTES_MAX: usize = 512 << 20;

/// The number of shards that are read concurrently.
const CONCURRENT_SHARDS: usize = 8;

/// Rows that come from several shards.
pub(crate) trait ShardStreams: PartitionStream {
    /// The rows of [`PartitionStream::execute`], as streams that can be read together.
    fn by_shard(&self) -> Vec<SendableRecordBatchStream>;
}

#[derive(Debug, Clone)]
pub(crate) struct GatheredTable(pub(crate) Arc<dyn ShardStreams>);

/// Whether `plan` reads only such tables, without a join.
pub(super) fn is_gathered(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::TableScan(scan) => {
            source_as_provider(&scan.source).is_ok_and(|own| own.is::<GatheredTable>())
        }
        LogicalPlan::Join(_) => false,
        other => {
            let inputs = other.inputs();
            !inputs.is_empty() && inputs.into_iter().all(is_gathered)
        }
    }
}

impl GatheredTable {
    /// Whether each of its columns has the same type again after it was in a block.
    pub(super) fn has_plain_types(&self) -> bool {
        let mut types = self.0.schema().fields().iter().map(|own| own.data_type());
        !types.any(|own| matches!(own, DataType::Dictionary(..) | DataType::Decimal64(..)))
    }

    /// Its one block, which is read when the stream is polled.
    pub(super) fn blocks(&self, context: &TaskContext) -> Result<BlockSource> {
        let schema = self.schema();
        let empty = block_of(&schema, &[RecordBatch::new_empty(Arc::clone(&schema))])?;
        let pool = context.memory_pool();
        let memory = Arc::new(MemoryConsumer::new("gathered rows").register(pool));
        let reserved = Arc::clone(&memory);
        let limit = match pool.memory_limit() {
            MemoryLimit::Finite(bytes) => BYTES_MAX.min(bytes / MEMORY_PARTS),
            MemoryLimit::Infinite | MemoryLimit::Unknown => BYTES_MAX,
        };
        let shards = self.0.by_shard();
        let reading = async move {
            let batches = collected(shards, &memory, limit).await?;
            let has_rows = batches.iter().any(|batch| batch.num_rows() > 0);
            has_rows.then(|| block_of(&schema, &batches)).transpose()
        };
        let blocks = stream::once(reading).try_filter_map(future::ok);
        // The block's memory stays reserved until the stream is dropped.
        let blocks = blocks.inspect(move |_| {
            let _reserved = &reserved;
        });
        let blocks = blocks.boxed();
        Ok(BlockSource { empty, blocks })
    }
}

/// The batches of `shards` in turn, if they have at most `limit` bytes.
async fn collected(
    shards: Vec<SendableRecordBatchStream>,
    memory: &MemoryReservation,
    limit: usize,
) -> Result<Vec<RecordBatch>> {
    let mut readers = Vec::with_capacity(shards.len());
    for rows in shards {
        readers.push(collected_shard(rows, memory, limit));
    }
    let batches = stream::iter(readers).buffered(CONCURRENT_SHARDS);
    batches.try_concat().await
}

async fn collected_shard(
    mut rows: SendableRecordBatchStream,
    memory: &MemoryReservation,
    limit: usize,
) -> Result<Vec<RecordBatch>> {
    let mut batches = Vec::new();
    while let Some(batch) = rows.try_next().await? {
        memory.try_grow(slice_bytes(&batch))?;
        if memory.size() > limit {
            let reason = format!("the shards' rows exceed the {limit} bytes of a block");
            return Err(DataFusionError::ResourcesExhausted(reason));
        }
        batches.push(batch);
    }
    Ok(batches)
}

/// `batches` must not be empty.
fn block_of(schema: &SchemaRef, batches: &[RecordBatch]) -> Result<Block> {
    let mut columns = Vec::with_capacity(schema.fields().len());
    for position in 0..schema.fields().len() {
        let parts = batches.iter().map(|own| Arc::clone(own.column(position)));
        columns.push(Column::from_parts(&parts.collect::<Vec<ArrayRef>>())?);
    }
    let rows = batches.iter().map(RecordBatch::num_rows).sum();
    let people = Numbers::constant(0, rows);
    Ok(Block { people, columns })
}

#[async_trait]
impl TableProvider for GatheredTable {
    fn schema(&self) -> SchemaRef {
        Arc::clone(self.0.schema())
    }

    fn table_type(&self) -> TableType {
        TableType::View
    }

    async fn scan(
        &self,
        state: &dyn Session,
        projection: Option<&Vec<usize>>,
        filters: &[Expr],
        limit: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let rows: Arc<dyn PartitionStream> = self.0.clone();
        let table = StreamingTable::try_new(self.schema(), vec![rows])?;
        table.scan(state, projection, filters, limit).await
    }
}
