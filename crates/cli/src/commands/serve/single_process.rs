//! Starts a coordinator and a worker that reach each other within the process.

use std::sync::{Arc, OnceLock};

use tagma_client::Failure;
use tagma_coordinator::{Coordinator, HashKey, WorkerConnector};
use tagma_proto::channel::{GrpcChannel, in_process, in_process_routes};
use tagma_store::Store;
use tagma_worker::{GrpcCoordinatorClient, Worker, WorkerHandle, shard_service};

use crate::stores::failed;

/// Starts both roles. They share the coordinator's SQL memory.
///
/// # Errors
/// A role cannot start.
pub(super) async fn start_roles(
    settings: tagma_coordinator::Settings,
    store: Store,
    key: HashKey,
    mut worker_settings: tagma_worker::Settings,
    worker_store: Store,
) -> Result<(Coordinator, WorkerHandle), Failure> {
    let worker_channel: Arc<OnceLock<GrpcChannel>> = Arc::default();
    let channel = worker_channel.clone();
    let connector: WorkerConnector = Arc::new(move |_| {
        let channel = channel.get().cloned();
        channel.ok_or_else(|| "the worker has not started".to_owned())
    });
    let coordinator = Coordinator::start(settings, store, key, connector).await;
    let coordinator = coordinator
        .map_err(|error| failed("the coordinator cannot start", error.kind(), &error))?;
    let internal = in_process_routes(coordinator.internal_routes());
    let client = Arc::new(GrpcCoordinatorClient::new(vec![internal]));
    worker_settings.shared_sql = Some(coordinator.sql().clone());
    let worker = Worker::start(worker_settings, worker_store, client)
        .map_err(|error| failed("the worker cannot start", error.kind(), &error))?;
    worker_channel
        .set(in_process(shard_service(&worker)))
        .unwrap_or_else(|_| unreachable!("set once, here"));
    Ok((coordinator, worker))
}
