//! The memory that all compactions of a worker share.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::limits::RUN_BYTES_MAX;

/// Peak memory per byte of a run being written: the sections, the run and the framed object.
const COPIES: usize = 3;

/// Bytes per permit.
const PERMIT_BYTES: usize = 64 * 1024;

/// One shard is purged at a time per this many processor cores. All shards of a purge start
/// together, and would otherwise leave no core for queries.
const CORES_PER_PURGE: usize = 4;

/// Limits the total size of the runs that are being merged or rewritten. Clones share the limit.
#[derive(Debug, Clone)]
pub struct CompactionMemory {
    permits: Arc<Semaphore>,
    total: u32,
    purges: Arc<Semaphore>,
}

impl CompactionMemory {
    /// A pool of `bytes`.
    pub fn new(bytes: usize) -> Self {
        let total = (bytes / PERMIT_BYTES).clamp(1, 1 << 24);
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self {
            purges: Arc::new(Semaphore::new(cores.div_ceil(CORES_PER_PURGE))),
            permits: Arc::new(Semaphore::new(total)),
            total: total as u32,
        }
    }

    /// Waits until a shard may run a step of its purge, which lasts until the result is dropped.
    pub(super) async fn purge_permit(&self) -> OwnedSemaphorePermit {
        let permit = Arc::clone(&self.purges).acquire_owned();
        permit.await.expect("the semaphore is never closed")
    }

    /// The largest run that can be written within a pool of `bytes`.
    pub fn max_run_bytes(bytes: usize) -> usize {
        (bytes / COPIES).min(RUN_BYTES_MAX)
    }

    /// Waits for the memory to write a run of `run_bytes`, which is reserved until the result is
    /// dropped. A run that needs more than the pool waits for all of it.
    pub(super) async fn reserve(&self, run_bytes: u64) -> OwnedSemaphorePermit {
        let needed = run_bytes.saturating_mul(COPIES as u64);
        let needed = u32::try_from(needed.div_ceil(PERMIT_BYTES as u64)).unwrap_or(u32::MAX);
        let reserved = Arc::clone(&self.permits).acquire_many_owned(needed.min(self.total));
        reserved.await.expect("the semaphore is never closed")
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn compactions_wait_until_their_memory_is_free() {
        let memory = CompactionMemory::new(6 << 20);
        let both = (memory.reserve(1 << 20).await, memory.reserve(1 << 20).await);
        assert!(memory.reserve(1).now_or_never().is_none());
        drop(both);
        assert!(memory.reserve(1 << 40).now_or_never().is_some());
    }
}
