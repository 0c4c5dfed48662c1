//! Work that would hold up the consensus: files, and encoding what may be large.

use tokio::task::{JoinError, spawn_blocking};

/// Does it on a thread that nothing else waits for.
///
/// # Errors
/// It has panicked.
pub(super) async fn run_blocking<T, F>(work: F) -> Result<T, JoinError>
where
    T: Send + 'static,
    F: FnOnce() -> T + Send + 'static,
{
    // When another thread is done is up to the machine, and a simulation has to repeat itself.
    #[cfg(test)]
    if crate::simulation::is_simulated() {
        return Ok(work());
    }
    spawn_blocking(work).await
}
