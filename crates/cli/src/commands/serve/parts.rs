//! What the roles have in common: reporting readiness, and stopping.

use std::future::Future;

use tagma_client::Failure;

use super::{grpc::RunningListener, signals};
use crate::console::Console;

/// Waits until `ready`, says so, waits to be asked to stop, then lets calls finish; `farewell`
/// comes between being asked to stop and taking no new calls.
///
/// # Errors
/// Of `ready`; where signals cannot be received.
pub(super) async fn run_until_left(
    listener: RunningListener,
    ready: impl Future<Output = Result<(), Failure>>,
    line: &str,
    console: &mut Console,
    farewell: impl Future<Output = ()>,
) -> Result<(), Failure> {
    let stopped = signals::asked_to_stop();
    tokio::pin!(stopped);
    let outcome = tokio::select! {
        outcome = &mut stopped => outcome,
        became = ready => match became {
            Ok(()) => {
                listener.is_ready().await;
                console.note(line);
                stopped.await
            }
            Err(failure) => Err(failure),
        },
    };
    console.note("stopping");
    listener.is_leaving().await;
    farewell.await;
    // Being asked to stop once more ends the wait for answers.
    tokio::select! {
        () = listener.shutdown() => {}
        Ok(()) = signals::asked_to_stop() => {}
    }
    outcome
}
