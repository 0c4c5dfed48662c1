//! Runs work that would block Raft's async threads: file I/O, and encoding large values.

use tokio::task::{JoinError, spawn_blocking};

/// Runs `work` on tokio's blocking thread pool.
///
/// # Errors
/// If `work` panics.
pub(super) async fn run_blocking<T, F>(work: F) -> Result<T, JoinError>
where
    T: Send + 'static,
    F: FnOnce() -> T + Send + 'static,
{
    // A simulation must be deterministic, and the timing of another thread is not.
    #[cfg(test)]
    if crate::simulation::is_simulated() {
        return Ok(work());
    }
    spawn_blocking(work).await
}
