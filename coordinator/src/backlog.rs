//! Backpressure: writers wait while a worker flushes rows more slowly than they arrive.
//!
//! Owns the limit on a shard's unflushed bytes. Rows stay in the workers' memory until their
//! shard's owner has flushed them. Without a limit, a long compaction or a slow object store would
//! make one worker after another run out of memory.

use std::time::Duration;

use tagma_core::{ErrorKind, ErrorReason, limits::FLUSH_BYTES};
use tokio::time::{Instant, sleep};

use crate::{
    error::{Error, Result},
    served::Served,
};

/// Unflushed bytes of one shard at which writes pause. It is eight times the flush threshold, so
/// that a shard that compacts for a while does not block writers. A worker with little memory
/// reports a lower limit.
const UNSTORED_BYTES_MAX: u64 = 8 * FLUSH_BYTES as u64;

/// Interval between checks of the backlog.
const PAUSE: Duration = Duration::from_millis(100);

/// The retry delay for a rejected write.
const RETRY_MS: u64 = 1_000;

/// Waits up to `patience` until no live worker has too many unflushed rows.
///
/// # Errors
/// Exhausted, with a retry delay. The write has not started.
pub(crate) async fn until_stored(served: &Served, patience: Duration) -> Result<()> {
    let begun = Instant::now();
    loop {
        let Some((worker, bytes)) = served.full_worker(UNSTORED_BYTES_MAX) else {
            return Ok(());
        };
        if begun.elapsed() >= patience {
            let message = format!(
                "worker {} has {} MiB of unflushed rows in one shard: retry shortly, and check the \
                 worker's log if this persists",
                worker.0,
                bytes >> 20
            );
            return Err(Error::new(ErrorKind::Exhausted, message)
                .retry_after_ms(RETRY_MS)
                .because(ErrorReason::QueueFull));
        }
        sleep(PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::{LogIndex, NodeId, ShardEpoch, ShardId, catalog::Catalog};
    use tokio::time::pause;

    use super::*;
    use crate::served::Progress;

    fn report(served: &Served, hot_bytes: u64, stopped: Option<String>) {
        report_with_limit(served, hot_bytes, None, stopped);
    }

    fn report_with_limit(
        served: &Served,
        hot_bytes: u64,
        hot_bytes_limit: Option<u64>,
        stopped: Option<String>,
    ) {
        let progress = Progress {
            epoch: ShardEpoch(1),
            applied: LogIndex(1),
            hot_bytes,
            hot_bytes_limit,
            stopped,
        };
        let shard = ShardId::new(1).expect("a shard");
        served.report(NodeId(7), false, [(shard, progress)], &Catalog::default());
    }

    #[tokio::test]
    async fn rows_wait_for_a_worker_that_does_not_store_them() {
        pause();
        let (served, second) = (Served::new(), Duration::from_secs(1));
        assert_eq!(until_stored(&served, second).await, Ok(()));
        report(&served, UNSTORED_BYTES_MAX, None);
        let refused = until_stored(&served, second).await.expect_err("too many");
        assert_eq!(refused.reason(), Some(ErrorReason::QueueFull));
        assert!(refused.retry_after().is_some());
        assert!(
            refused.to_string().contains("worker 7 has 512 MiB"),
            "{refused}"
        );
        report(&served, UNSTORED_BYTES_MAX - 1, None);
        assert_eq!(until_stored(&served, second).await, Ok(()));
    }

    #[tokio::test]
    async fn a_worker_can_lower_the_limit_but_not_raise_it() {
        let served = Served::new();
        for (bytes, limit, is_full) in [
            (999, 1_000, false),
            (1_000, 1_000, true),
            (UNSTORED_BYTES_MAX, u64::MAX, true),
        ] {
            report_with_limit(&served, bytes, Some(limit), None);
            let waited = until_stored(&served, Duration::ZERO).await;
            assert_eq!(waited.is_err(), is_full, "{bytes} of {limit}");
        }
    }

    #[tokio::test]
    async fn nobody_waits_for_a_worker_that_is_gone_or_a_shard_that_takes_nothing() {
        pause();
        let (served, minute) = (Served::new(), Duration::from_secs(60));
        report(&served, UNSTORED_BYTES_MAX, None);
        assert_eq!(until_stored(&served, minute).await, Ok(()));
        report(&served, UNSTORED_BYTES_MAX, Some("damaged".to_owned()));
        assert_eq!(until_stored(&served, Duration::ZERO).await, Ok(()));
    }
}
