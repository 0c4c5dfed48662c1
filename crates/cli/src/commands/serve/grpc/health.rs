//! The status that `grpc.health.v1.Health` reports on all listeners of a process.

use std::sync::Arc;

use tokio::sync::Mutex;
use tonic_health::{
    ServingStatus,
    pb::health_server::HealthServer,
    server::{HealthReporter, HealthService},
};

/// A request holds only a service name, and needs no credentials.
const REQUEST_BYTES_MAX: usize = 1024;

/// The health status of this process; clones share it.
#[derive(Clone)]
pub(in super::super) struct Health {
    reporter: HealthReporter,
    is_serving: Arc<Mutex<bool>>,
}

impl Health {
    /// Starts as `NOT_SERVING`.
    pub(in super::super) async fn new() -> Self {
        let reporter = HealthReporter::new();
        let status = ServingStatus::NotServing;
        reporter.set_service_status("", status).await;
        Self {
            reporter,
            is_serving: Arc::default(),
        }
    }

    /// Sets the status. Watchers are notified only if it changes, and calls are served either way.
    pub(in super::super) async fn set_serving(&self, is_serving: bool) {
        let mut current = self.is_serving.lock().await;
        if *current == is_serving {
            return;
        }
        let status = if is_serving {
            ServingStatus::Serving
        } else {
            ServingStatus::NotServing
        };
        self.reporter.set_service_status("", status).await;
        *current = is_serving;
    }

    pub(super) fn service(&self) -> HealthServer<HealthService> {
        HealthServer::new(HealthService::from_health_reporter(self.reporter.clone()))
            .max_decoding_message_size(REQUEST_BYTES_MAX)
    }
}
