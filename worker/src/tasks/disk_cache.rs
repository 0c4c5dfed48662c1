//! Removes deleted objects from the disk cache, periodically and at the end of each purge.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tagma_core::LogIndex;
use tagma_store::Store;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::agent::{BeatAnswer, Contact};
use crate::metrics;
use crate::tags::Tags;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Bounds how long the copy of an object that another node has deleted stays.
const SWEEP_INTERVAL: Duration = Duration::from_secs(600);

/// The time without a leader after which the cache is emptied, because a purge does not wait for an
/// unreachable worker. Also the timeout for listing the bucket.
const ISOLATION_MAX: Duration = Duration::from_secs(30);

/// Keeps removing deleted objects from the disk cache of `store`, and reports in `purged` the last
/// purge of which nothing is left there.
pub(crate) async fn sweep_disk_cache(
    store: Store,
    tags: Arc<Tags>,
    contact: Arc<Contact>,
    answers: watch::Receiver<Arc<BeatAnswer>>,
    purged: watch::Sender<Option<LogIndex>>,
) {
    let Some(cache) = store.disk_cache() else {
        return;
    };
    let mut swept = LogIndex::ZERO;
    let mut last_sweep = Instant::now();
    let mut last_contact = Instant::now();
    loop {
        let purge = answers.borrow().purge;
        let is_isolated = last_contact.elapsed() > ISOLATION_MAX;
        if is_isolated {
            cache.clear().await;
        } else if purge > swept || last_sweep.elapsed() > SWEEP_INTERVAL {
            let listed = timeout(ISOLATION_MAX, cache.remove_deleted(&store)).await;
            // Without a purge, the cache keeps serving while the bucket is down.
            if purge > swept && !matches!(listed, Ok(Ok(()))) {
                cache.clear().await;
            }
            swept = purge;
            last_sweep = Instant::now();
        }
        if !cache.has_removed_bytes() {
            purged.send_replace(Some(swept));
        } else if is_isolated || *purged.borrow() < Some(swept) {
            tags.unmap_sections();
        }
        metrics::disk_cache(cache.bytes());
        sleep(POLL_INTERVAL).await;
        if contact.is_fresh(Instant::now()) {
            last_contact = Instant::now();
        }
    }
}
