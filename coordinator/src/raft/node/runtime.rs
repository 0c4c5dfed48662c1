//! The dedicated tokio runtime on which Raft runs.

use std::io;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::{Builder, Handle, Runtime};

/// One thread for Raft's main loop and one for the state machine.
const WORKERS: usize = 2;

/// How long shutdown waits for disk writes in progress.
const LAST_WRITES: Duration = Duration::from_secs(10);

/// Raft's tokio runtime. Dropping this shuts it down without waiting for its tasks.
pub(super) struct RaftRuntime {
    handle: Handle,
    runtime: Mutex<Option<Runtime>>,
}

impl RaftRuntime {
    /// Starts threads called `name`.
    pub(super) fn start(name: &str) -> io::Result<Self> {
        let runtime = Builder::new_multi_thread()
            .worker_threads(WORKERS)
            .thread_name(name)
            .enable_all()
            .build()?;
        Ok(Self {
            handle: runtime.handle().clone(),
            runtime: Mutex::new(Some(runtime)),
        })
    }

    /// Uses the caller's runtime: a simulated node shares the runtime of its host.
    #[cfg(test)]
    pub(super) fn of_the_host() -> Self {
        Self {
            handle: Handle::current(),
            runtime: Mutex::new(None),
        }
    }

    /// The handle for spawning tasks on this runtime.
    pub(super) fn handle(&self) -> &Handle {
        &self.handle
    }

    /// Ends the runtime; the first call returns once every task is gone.
    pub(super) async fn stop(&self) {
        let runtime = self.runtime.lock().take();
        if let Some(runtime) = runtime {
            let ending = move || runtime.shutdown_timeout(LAST_WRITES);
            if tokio::task::spawn_blocking(ending).await.is_err() {
                tracing::warn!("the Raft runtime did not shut down cleanly");
            }
        }
    }
}

impl Drop for RaftRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.lock().take() {
            runtime.shutdown_background();
        }
    }
}
