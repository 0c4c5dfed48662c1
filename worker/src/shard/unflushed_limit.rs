//! The memory limit for one shard's unflushed rows, and the three thresholds derived from it.
//!
//! The owner flushes at a third of the limit. At three quarters of the owner's limit, coordinators
//! pause writes. At the limit, any holder stops reading the journal, which bounds the memory of a
//! replica and of a shard that replays a long backlog.

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use tagma_core::LogIndex;

/// Lower bound of the limit, so that every threshold is above 0 with any number of shards.
const BYTES_MIN: usize = 4 * 1024;

/// A shard's part of the worker's memory for unflushed rows. Unlimited until it is set.
#[derive(Debug)]
pub struct UnflushedLimit {
    bytes: AtomicUsize,
    /// The index that the shard's newest committed manifest covers.
    manifest_index: AtomicU64,
    is_owner: AtomicBool,
}

impl Default for UnflushedLimit {
    fn default() -> Self {
        Self {
            bytes: AtomicUsize::new(usize::MAX),
            manifest_index: AtomicU64::new(0),
            is_owner: AtomicBool::new(false),
        }
    }
}

impl UnflushedLimit {
    /// Sets the limit, and the index that the shard's newest committed manifest covers.
    pub fn update(&self, bytes: usize, manifest_index: LogIndex) {
        self.bytes.store(bytes.max(BYTES_MIN), Ordering::Relaxed);
        self.manifest_index
            .fetch_max(manifest_index.0, Ordering::Relaxed);
    }

    /// Sets whether this worker owns the shard.
    pub fn set_owner(&self, is_owner: bool) {
        self.is_owner.store(is_owner, Ordering::Relaxed);
    }

    /// Whether this worker owns the shard.
    pub fn is_owner(&self) -> bool {
        self.is_owner.load(Ordering::Relaxed)
    }

    /// Unflushed bytes at which the owner flushes.
    pub fn flush_bytes(&self) -> usize {
        self.bytes() / 3
    }

    /// Unflushed bytes at which coordinators should pause writes. A replica sets no limit: it
    /// cannot flush, and the owner may be far from its own threshold.
    pub fn backpressure_bytes(&self) -> u64 {
        if !self.is_owner() {
            return u64::MAX;
        }
        (self.bytes() / 4 * 3) as u64
    }

    /// Whether a shard at `applied` must wait for a flush before it reads more of the journal.
    ///
    /// A replica frees memory by adopting the owner's manifest, and must first reach that
    /// manifest's index. It therefore never waits below that index.
    pub fn pauses_journal(&self, unflushed_bytes: usize, applied: LogIndex) -> bool {
        unflushed_bytes >= self.bytes() && applied.0 >= self.manifest_index.load(Ordering::Relaxed)
    }

    fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_flush_comes_before_backpressure_and_backpressure_before_the_pause() {
        let limit = UnflushedLimit::default();
        assert!(!limit.pauses_journal(1 << 40, LogIndex(5)));
        limit.update(12_000, LogIndex::ZERO);
        assert_eq!(limit.flush_bytes(), 4_000);
        assert_eq!(limit.backpressure_bytes(), u64::MAX, "a replica");
        limit.set_owner(true);
        assert_eq!(limit.backpressure_bytes(), 9_000);
        assert!(!limit.pauses_journal(11_999, LogIndex(5)));
        assert!(limit.pauses_journal(12_000, LogIndex(5)));
        limit.update(0, LogIndex::ZERO);
        assert!(limit.flush_bytes() > 0);
    }

    #[test]
    fn a_full_replica_continues_up_to_the_manifest_that_frees_its_memory() {
        let limit = UnflushedLimit::default();
        limit.update(12_000, LogIndex(9));
        assert!(!limit.pauses_journal(20_000, LogIndex(8)));
        assert!(limit.pauses_journal(20_000, LogIndex(9)));
    }
}
