//! The two ways to ask a server to stop.

use tagma_client::Failure;
use tokio::signal::unix::{Signal, SignalKind, signal};

/// Receives SIGTERM and SIGINT. A signal that arrives while nothing waits for it is kept.
pub(super) struct StopSignals {
    terminate: Signal,
    interrupt: Signal,
}

impl StopSignals {
    /// Installs the handlers.
    ///
    /// # Errors
    /// Signals cannot be received.
    pub(super) fn install() -> Result<Self, Failure> {
        let failed = |error| Failure::internal("cannot install signal handlers", error);
        Ok(Self {
            terminate: signal(SignalKind::terminate()).map_err(failed)?,
            interrupt: signal(SignalKind::interrupt()).map_err(failed)?,
        })
    }

    /// Runs `work` unless a signal arrives first, which drops it and returns `None`.
    pub(super) async fn interrupt<T>(&mut self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            output = work => Some(output),
            _ = self.terminate.recv() => None,
            _ = self.interrupt.recv() => None,
        }
    }
}

/// Returns at the first SIGTERM or SIGINT after the call.
///
/// # Errors
/// Where signals cannot be received.
pub(crate) async fn asked_to_stop() -> Result<(), Failure> {
    let never = std::future::pending::<()>();
    StopSignals::install()?.interrupt(never).await;
    Ok(())
}
