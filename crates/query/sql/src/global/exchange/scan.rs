//! The leaf of a distributed plan: one part, of which each task reads some shards.

use std::fmt;
use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::SchemaRef;
use async_trait::async_trait;
use bytes::Bytes;
use datafusion::catalog::{Session, TableProvider};
use datafusion::common::{DataFusionError, Result, internal_err};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::logical_expr::{Expr, TableType};
use datafusion::physical_expr::EquivalenceProperties;
use datafusion::physical_plan::execution_plan::{Boundedness, EmissionType};
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, Partitioning, PlanProperties,
};
use datafusion_distributed::DistributedTaskContext;
use datafusion_proto::physical_plan::{PhysicalExtensionCodec, PhysicalProtoConverterExtension};
use futures::{StreamExt, stream};
use serde::{Deserialize, Serialize};
use tagma_core::catalog::codec;

use super::topology::{PartReader, ShardLocation};
use crate::global::gather::with_schema;
use crate::{from_ipc, to_ipc};

/// Partitions of each task. With one, DataFusion would plan no exchange at all.
pub(super) const PARTITIONS: usize = 4;

/// The serialized form of a [`PartScan`].
#[derive(Serialize, Deserialize)]
struct ScanSpec {
    schema_ipc: Vec<u8>,
    request: Vec<u8>,
    workers: Vec<Vec<ShardLocation>>,
}

/// A part as a table and as its operator.
#[derive(Clone)]
pub(super) struct PartScan {
    request: Bytes,
    workers: Vec<Vec<ShardLocation>>,
    properties: Arc<PlanProperties>,
    /// `None` on the coordinator, which only plans it.
    reader: Option<Arc<dyn PartReader>>,
}

impl PartScan {
    pub(super) fn new(schema: SchemaRef, request: Bytes, workers: Vec<Vec<ShardLocation>>) -> Self {
        // Never `Hash`: DataFusion would take the shards for its own hash partitions, skip the
        // exchange, and silently lose rows in joins.
        let properties = PlanProperties::new(
            EquivalenceProperties::new(schema),
            Partitioning::UnknownPartitioning(PARTITIONS),
            EmissionType::Incremental,
            Boundedness::Bounded,
        );
        Self {
            request,
            workers,
            properties: Arc::new(properties),
            reader: None,
        }
    }

    fn columns(&self) -> SchemaRef {
        Arc::clone(self.properties.eq_properties.schema())
    }
}

impl fmt::Debug for PartScan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PartScan: workers={}", self.workers.len())
    }
}

impl DisplayAs for PartScan {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}")
    }
}

#[async_trait]
impl TableProvider for PartScan {
    fn schema(&self) -> SchemaRef {
        self.columns()
    }

    fn table_type(&self) -> TableType {
        TableType::Temporary
    }

    async fn scan(
        &self,
        _state: &dyn Session,
        projection: Option<&Vec<usize>>,
        _filters: &[Expr],
        _limit: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        if projection.is_some() {
            return internal_err!("a part is always read with all its columns");
        }
        Ok(Arc::new(self.clone()))
    }
}

impl ExecutionPlan for PartScan {
    crate::plan_methods::leaf_methods!("PartScan");

    /// Task `i` runs on worker `i`, so it reads remote shards only in a stage with fewer tasks.
    fn execute(
        &self,
        partition: usize,
        context: Arc<TaskContext>,
    ) -> Result<SendableRecordBatchStream> {
        let Some(reader) = self.reader.clone() else {
            return internal_err!("a distributed scan must run on a worker");
        };
        let task = DistributedTaskContext::from_ctx(&context);
        let workers = self
            .workers
            .iter()
            .skip(task.task_index)
            .step_by(task.task_count.max(1));
        let shards = workers.flatten().skip(partition).step_by(PARTITIONS);
        let shards: Vec<ShardLocation> = shards.cloned().collect();
        let request = self.request.clone();
        let rows = stream::iter(shards).flat_map(move |shard| reader.read(&shard, request.clone()));
        Ok(with_schema(rows.boxed(), self.columns()))
    }
}

/// Serializes [`PartScan`], and gives decoded scans the worker's reader.
#[derive(Debug)]
pub(super) struct ScanCodec(pub(super) Option<Arc<dyn PartReader>>);

impl PhysicalExtensionCodec for ScanCodec {
    fn try_decode(
        &self,
        bytes: &[u8],
        _inputs: &[Arc<dyn ExecutionPlan>],
        _context: &TaskContext,
        _converter: &dyn PhysicalProtoConverterExtension,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let spec: ScanSpec = codec::decode(bytes, "distributed scan")
            .map_err(|error| DataFusionError::External(Box::new(error)))?;
        let schema = from_ipc(Bytes::from(spec.schema_ipc))?.schema();
        Ok(Arc::new(PartScan {
            reader: self.0.clone(),
            ..PartScan::new(schema, spec.request.into(), spec.workers)
        }))
    }

    fn try_encode(
        &self,
        node: Arc<dyn ExecutionPlan>,
        bytes: &mut Vec<u8>,
        _converter: &dyn PhysicalProtoConverterExtension,
    ) -> Result<()> {
        let Some(scan) = node.downcast_ref::<PartScan>() else {
            return internal_err!("{} cannot be serialized", node.name());
        };
        bytes.extend(codec::encode(&ScanSpec {
            schema_ipc: to_ipc(&RecordBatch::new_empty(scan.columns()))?.into(),
            request: scan.request.to_vec(),
            workers: scan.workers.clone(),
        }));
        Ok(())
    }
}
