//! The worker's side: a gRPC service that runs tasks under the worker's SQL limits.

use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};

use async_trait::async_trait;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::{DataFusionError, Result};
use datafusion::execution::SessionState;
use datafusion::physical_plan::repartition::RepartitionExec;
use datafusion_distributed::{
    DistributedExt, Worker, WorkerPlanRewriteEvent, WorkerPlanRewriteEventResponse,
    WorkerPlanRewriteHandler, WorkerQueryContext, WorkerSessionBuilder,
};
use futures::future::BoxFuture;
use futures::{StreamExt, TryFutureExt};
use http_body_util::{BodyExt, BodyStream, StreamBody};
use tokio_util::task::AbortOnDropHandle;
use tonic::body::Body;
use tonic::codegen::Service;
use tonic::server::NamedService;
use tonic::{Code, Status};

use super::headers;
use super::peers::Peers;
use super::scan::{PARTITIONS, ScanCodec};
use super::topology::PartReader;
use crate::session::{
    Late, SqlRuntime, SqlThreads, Stop, bounded, build_session, register_operators,
};
use crate::tables::BATCH_ROWS;

/// The status with which a worker ends the call of a task that it has evicted.
const EVICTED: Code = Code::Aborted;

/// The call that delivers a task. Its request stream stays open until the query ends.
const TASK_CALL: &str = "/CoordinatorChannel";

tokio::task_local! {
    /// The end of the task that the current call delivers.
    static STOP: Stop;
}

/// Runs the tasks of distributed queries. It accepts any plan, so only nodes may reach it.
#[derive(Clone)]
pub struct ExchangeServer {
    worker: Worker,
    threads: Arc<SqlThreads>,
}

impl ExchangeServer {
    /// A server that computes on `threads`, and reads shards through `reader`.
    pub fn new(threads: Arc<SqlThreads>, peers: Peers, reader: Arc<dyn PartReader>) -> Self {
        let runtime = threads.sql().clone();
        let worker = Worker::from_session_builder(TaskSessions {
            runtime,
            peers,
            reader,
        });
        Self { worker, threads }
    }
}

impl NamedService for ExchangeServer {
    const NAME: &'static str = "worker.WorkerService";
}

impl Service<http::Request<Body>> for ExchangeServer {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Self::Response, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let mut server = self.worker.clone().into_worker_server();
        let threads = self
            .threads
            .for_workload(headers::workload(request.headers()));
        let response: Self::Future = if request.uri().path().ends_with(TASK_CALL) {
            let stop = threads
                .sql()
                .stop_after(headers::timeout(request.headers()));
            let request = request.map(|body| ending(body, StopOnDrop(stop.clone())));
            let response = STOP.scope(stop.clone(), server.call(request));
            Box::pin(response.map_ok(|response| response.map(|body| until_evicted(body, stop))))
        } else {
            server.call(request)
        };
        // The library spawns a task's work on the runtime that handles its call.
        Box::pin(async move {
            let response = threads.run(response).await;
            response.unwrap_or_else(|error| Ok(Status::internal(error.to_string()).into_http()))
        })
    }
}

struct StopOnDrop(Stop);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.end();
    }
}

/// The same body, read on the caller's runtime: its end stops the task even if that keeps every
/// SQL thread busy.
fn ending(mut body: Body, guard: StopOnDrop) -> Body {
    let (sender, frames) = futures::channel::mpsc::unbounded();
    let reading = AbortOnDropHandle::new(tokio::spawn(async move {
        let _guard = guard;
        while let Some(frame) = body.frame().await {
            let failed = frame.is_err();
            if sender.unbounded_send(frame).is_err() || failed {
                break;
            }
        }
    }));
    Body::new(StreamBody::new(frames).map_frame(move |frame| {
        let _reading = &reading;
        frame
    }))
}

/// The response to a task's call, which fails when the task is evicted. An unread task is never
/// polled, so only the coordinator can free its memory, by ending the query.
fn until_evicted(body: Body, stop: Stop) -> Body {
    if tonic::codegen::Body::is_end_stream(&body) {
        return body;
    }
    let task = stop.clone();
    let frames = BodyStream::new(body).take_until(async move { task.evicted().await });
    Body::new(StreamBody::new(frames).with_trailers(async move {
        (stop.late() == Late::Evicted).then(|| {
            let mut trailers = http::HeaderMap::new();
            let status = Status::new(EVICTED, Late::Evicted.to_string());
            status.add_header(&mut trailers).map(|()| trailers)
        })
    }))
}

struct TaskSessions {
    runtime: SqlRuntime,
    peers: Peers,
    reader: Arc<dyn PartReader>,
}

#[async_trait]
impl WorkerSessionBuilder for TaskSessions {
    async fn build_session_state(&self, mut task: WorkerQueryContext) -> Result<SessionState> {
        let stop = STOP.try_with(Stop::clone);
        let stop = stop.map_err(|error| DataFusionError::External(Box::new(error)))?;
        let question = headers::read(&task.headers)?;
        let workload = headers::workload(&task.headers);
        let runtime = self.runtime.for_workload(workload);
        let mut state = build_session(&runtime, &question.of_nobody(), &stop)?.state();
        register_operators(&mut state, question.zone, &stop)?;
        let mut config = task.builder.config().take().unwrap_or_default();
        config.set_distributed_passthrough_headers(headers::of_workload(workload))?;
        config.set_distributed_channel_resolver(self.peers.clone());
        config.set_distributed_user_codec(ScanCodec(Some(Arc::clone(&self.reader))));
        config.set_distributed_worker_plan_rewrite_handler(TaskLimits(stop));
        config.options_mut().execution.sort_spill_reservation_bytes /= PARTITIONS;
        *state.config_mut() = config.with_batch_size(BATCH_ROWS);
        Ok(state)
    }
}

struct TaskLimits(Stop);

impl WorkerPlanRewriteHandler for TaskLimits {
    fn rewrite_worker_plan(
        &self,
        event: WorkerPlanRewriteEvent,
    ) -> Result<WorkerPlanRewriteEventResponse> {
        // The library replaces a repartition at the root, so that must stay the root.
        let plan = if event.plan.is::<RepartitionExec>() {
            let limit = |input| bounded(input, &self.0).map(Transformed::yes);
            event.plan.map_children(limit)?.data
        } else {
            bounded(event.plan, &self.0)?
        };
        Ok(WorkerPlanRewriteEventResponse::new(plan))
    }
}

/// Whether a call to a worker ended because it evicted the task.
pub(super) fn is_eviction(error: &(dyn std::error::Error + Send + Sync + 'static)) -> bool {
    error.downcast_ref::<Status>().map(Status::code) == Some(EVICTED)
}
