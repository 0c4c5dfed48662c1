//! Registers the worker, retrying until a coordinator assigns its node ID.

use std::sync::Arc;
use std::time::Duration;

use tagma_core::ErrorKind;
use tagma_core::backoff::Backoff;
use tokio_util::sync::CancellationToken;

use super::coordinator_client::{Announcement, CoordinatorClient, Registration};

const BACKOFF: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(2));

/// Retries the registration until it succeeds; `None` if `stop` is cancelled first.
#[tagma_macros::boxed]
pub async fn register(
    home: &Arc<dyn CoordinatorClient>,
    worker: &Announcement,
    stop: &CancellationToken,
) -> Option<Registration> {
    let mut failures = 0;
    let mut is_refused = false;
    loop {
        let answer = tokio::select! {
            () = stop.cancelled() => return None,
            answer = home.register(worker) => answer,
        };
        match answer {
            Ok(registration) => {
                let node = registration.node.0;
                tracing::info!(node, cluster = registration.cluster_id, "worker registered");
                return Some(registration);
            }
            // Keep retrying instead of exiting, so that the process stays alive for inspection.
            Err(error) if !is_refused && needs_operator(error.kind) => {
                is_refused = true;
                tracing::error!(%error, "the cluster rejected this worker's registration");
            }
            Err(error) => tracing::debug!(%error, "worker registration failed, retrying"),
        }
        failures += 1;
        tokio::select! {
            () = stop.cancelled() => return None,
            () = tokio::time::sleep(BACKOFF.delay(failures)) => {}
        }
    }
}

/// Whether the rejection lasts until an operator changes a flag or upgrades the coordinators.
fn needs_operator(kind: ErrorKind) -> bool {
    matches!(kind, ErrorKind::Invalid | ErrorKind::Incompatible)
}
