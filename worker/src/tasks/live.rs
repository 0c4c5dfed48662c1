//! Updates live tags ahead of requests, on owners and replicas: the recently counted ones before
//! each heartbeat, and all that are in use in the background.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::join_all;
use tagma_core::LogIndex;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::agent::{Owned, PreparedIndex};
use crate::exec::{keep_up_live, update_live_at};
use crate::shard::Shard;
use crate::tags::Tags;

/// The pause between two background updates. A request computes the people who changed during it.
const PAUSE: Duration = Duration::from_secs(2);

/// After a slow update, as during a bulk load, the pause is this many times its duration.
const PAUSE_FACTOR: u32 = 3;

/// A shard counts as being loaded while its unflushed rows change by at least [`LOAD_BYTES`] in
/// this interval.
const LOAD_INTERVAL: Duration = Duration::from_millis(250);
const LOAD_BYTES: usize = 256 << 10;

/// A [`PreparedIndex`] limits heartbeats for at most this many heartbeat intervals, counted from
/// the start of its update.
const PREPARED_INTERVALS: u32 = 3;

/// How long an update waits for a shard to apply an index that another shard has applied.
const APPLY_TIMEOUT: Duration = Duration::from_millis(20);

/// Updates the tags of one shard in the background. Runs until it is dropped.
pub(super) async fn update_live_tags(tags: &Tags, shard: &Shard) -> Infallible {
    let mut pause = PAUSE;
    loop {
        tokio::time::sleep(pause.saturating_sub(LOAD_INTERVAL)).await;
        // Wait for a load to end: halfway through it, the rows that it repeats are in another order
        // and count as changes.
        let _elapsed = timeout(PAUSE, wait_for_end_of_load(shard)).await;
        let _permit = tags.live().background.acquire().await;
        let start = Instant::now();
        keep_up_live(tags, shard).await;
        pause = PAUSE.max(start.elapsed() * PAUSE_FACTOR);
    }
}

/// Returns after the first [`LOAD_INTERVAL`] in which the shard is not being loaded.
async fn wait_for_end_of_load(shard: &Shard) {
    loop {
        let before = shard.state().hot_bytes();
        tokio::time::sleep(LOAD_INTERVAL).await;
        if shard.state().hot_bytes().abs_diff(before) < LOAD_BYTES {
            return;
        }
    }
}

/// Once per heartbeat `interval`, brings the recently counted tags of all shards to one index, and
/// sends that to `prepared`. Runs until `stop`.
pub async fn prepare_counts(
    tags: Arc<Tags>,
    owned: Arc<Owned>,
    interval: Duration,
    prepared: watch::Sender<Option<PreparedIndex>>,
    stop: CancellationToken,
) {
    let rounds = async {
        loop {
            let start = Instant::now();
            let expires = start + interval * PREPARED_INTERVALS;
            let index = update_counted(&tags, &owned.open()).await;
            let next = index.map(|index| PreparedIndex { index, expires });
            prepared.send_if_modified(|last| {
                *last = next;
                next.is_some()
            });
            let period = interval.max(start.elapsed() * PAUSE_FACTOR);
            tokio::time::sleep_until((start + period).into()).await;
        }
    };
    tokio::select! {
        () = stop.cancelled() => {}
        () = rounds => {}
    }
}

/// Updates the recently counted live tags of `shards` to one index, and returns that index; `None`
/// if there are no such tags.
async fn update_counted(tags: &Tags, shards: &[Arc<Shard>]) -> Option<LogIndex> {
    // The highest, so that a lagging shard does not hold back the reports of the others.
    let index = shards.iter().map(|shard| shard.state().applied).max()?;
    let mut updates = Vec::new();
    for shard in shards {
        let counted = tags.live().counted(shard.id());
        if counted.is_empty() {
            continue;
        }
        updates.push(async move {
            let mut news = shard.news();
            let is_applied = async { news.wait_for(|news| news.0 >= index).await.is_ok() };
            if timeout(APPLY_TIMEOUT, is_applied).await == Ok(true) {
                update_live_at(tags, shard, &counted, index).await;
            }
        });
    }
    (!join_all(updates).await.is_empty()).then_some(index)
}
