//! Connections to workers for the exchange.

use std::collections::HashMap;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

use arrow::array::RecordBatch;
use async_trait::async_trait;
use datafusion::common::{DataFusionError, Result};
use datafusion::execution::TaskContext;
use datafusion::physical_plan::metrics::ExecutionPlanMetricsSet;
use datafusion_distributed::grpc::{BoxCloneSyncChannel, create_worker_client};
use datafusion_distributed::{
    ChannelResolver, CoordinatorToWorkerMsg, ExecuteTaskRequest, GetWorkerInfoRequest,
    GetWorkerInfoResponse, SetPlanRequest, WorkerChannel, WorkerToCoordinatorMsg,
};
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use http::HeaderMap;
use tagma_core::ErrorKind;
use tokio::runtime::Handle;
use url::Url;

use super::server::is_eviction;
use crate::global::GatherError;
use crate::metrics;
use crate::session::Stop;

/// A gRPC channel to a worker.
pub type PeerChannel = BoxCloneSyncChannel;

type Connect = dyn Fn(&str) -> Result<PeerChannel, String> + Send + Sync;

/// Channels by worker URL; cheap to clone.
#[derive(Clone)]
pub struct Peers {
    connect: Arc<Connect>,
    channels: Arc<Mutex<HashMap<String, PeerChannel>>>,
    /// Connections must not run on the SQL threads, where a query would delay their keepalives.
    runtime: Option<Handle>,
}

impl Peers {
    /// Opens channels with `connect` on first use, on the current tokio runtime.
    pub fn new(
        connect: impl Fn(&str) -> Result<PeerChannel, String> + Send + Sync + 'static,
    ) -> Self {
        Self {
            connect: Arc::new(connect),
            channels: Arc::default(),
            runtime: Handle::try_current().ok(),
        }
    }

    /// The channel to a worker.
    ///
    /// # Errors
    /// Unavailable if the address cannot be used.
    pub fn channel(&self, address: &str) -> Result<PeerChannel, GatherError> {
        let address = address.trim_end_matches('/');
        let mut channels = self.channels.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(channel) = channels.get(address) {
            return Ok(channel.clone());
        }
        let _runtime = self.runtime.as_ref().map(Handle::enter);
        let channel = (self.connect)(address).map_err(|reason| GatherError {
            kind: ErrorKind::Unavailable,
            message: format!("worker {address}: {reason}"),
        })?;
        channels.insert(address.to_owned(), channel.clone());
        Ok(channel)
    }
}

impl fmt::Debug for Peers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Peers")
    }
}

#[async_trait]
impl ChannelResolver for Peers {
    async fn get_worker_client_for_url(&self, url: &Url) -> Result<Box<dyn WorkerChannel>> {
        let channel = self.channel(url.as_str()).map_err(DataFusionError::from)?;
        Ok(Box::new(StreamPerPartition(create_worker_client(channel))))
    }
}

/// Requests each partition separately. The library interleaves them in one stream with one buffer
/// limit, so a merge that waits for one partition would deadlock once the others fill the buffer.
struct StreamPerPartition(Box<dyn WorkerChannel>);

#[async_trait]
impl WorkerChannel for StreamPerPartition {
    async fn coordinator_channel(
        &mut self,
        headers: HeaderMap,
        request: SetPlanRequest,
        messages: BoxStream<'static, CoordinatorToWorkerMsg>,
        metrics: ExecutionPlanMetricsSet,
        context: &Arc<TaskContext>,
    ) -> Result<BoxStream<'static, Result<WorkerToCoordinatorMsg>>> {
        let stop = context.session_config().get_extension::<Stop>();
        let call = self
            .0
            .coordinator_channel(headers, request, messages, metrics, context);
        // The library reads this stream at all times, but ignores its errors until the last row.
        let responses = call.await?.inspect_err(move |error| {
            if let DataFusionError::External(source) = error
                && is_eviction(source.as_ref())
                && let Some(stop) = &stop
            {
                stop.evict();
            }
        });
        Ok(responses.boxed())
    }

    async fn execute_task(
        &mut self,
        headers: HeaderMap,
        request: ExecuteTaskRequest,
        plan_metrics: ExecutionPlanMetricsSet,
        context: &Arc<TaskContext>,
    ) -> Result<Vec<BoxStream<'static, Result<RecordBatch>>>> {
        let mut streams = Vec::new();
        for partition in request.target_partition_start..request.target_partition_end {
            let one = ExecuteTaskRequest {
                task_key: request.task_key,
                target_partition_start: partition,
                target_partition_end: partition + 1,
                producer_head: request.producer_head.clone(),
            };
            let opened = self
                .0
                .execute_task(headers.clone(), one, plan_metrics.clone(), context);
            for rows in opened.await? {
                streams.push(
                    rows.inspect_ok(|batch| metrics::received(batch.num_rows()))
                        .boxed(),
                );
            }
        }
        Ok(streams)
    }

    async fn get_worker_info(
        &mut self,
        request: GetWorkerInfoRequest,
    ) -> Result<GetWorkerInfoResponse> {
        self.0.get_worker_info(request).await
    }
}
