//! The maintenance loop of an owned shard: flushes, updates live tags, compacts, deletes garbage,
//! purges, removes expired and undone rows, repartitions, and splits off superseded rows.
//!
//! Owns the order and the timing of these steps, but not what they do.

use std::time::{Duration, Instant};

use tagma_core::backoff::Backoff;

use crate::exec::keep_up_live;
use crate::metrics;
use crate::shard::{
    BulkLoad, CheckedRuns, Error, Maintenance, RemovalProgress, RepartitionProgress, Shard,
    SplitProgress, WriteLoad, adopt_conversions, clean, compact, drop_undone, expire_letters,
    flush, purge, remove_expired, repartition, split_superseded,
};
use crate::tags::Tags;

/// The longest time between two rounds for a shard that receives no entries.
const TICK: Duration = Duration::from_secs(1);
/// The longest time that maintenance waits for an update of live tags.
const LIVE_UPDATE_TIMEOUT: Duration = Duration::from_secs(5);
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(200), Duration::from_secs(10));

/// What the maintenance of a shard remembers between its rounds.
#[derive(Default)]
struct Progress {
    splits: SplitProgress,
    checked: CheckedRuns,
    removals: RemovalProgress,
    repartitions: RepartitionProgress,
    bulk_load: BulkLoad,
    /// Whether runs were added, or a table was converted, since the last compaction.
    needs_compaction: bool,
}

/// Maintains the shard until it is closed or its ownership is lost; `true` in the latter case.
pub(super) async fn keep_up(mut upkeep: Maintenance, tags: &Tags) -> bool {
    let closed = upkeep.shard.closed().clone();
    let mut news = upkeep.shard.news();
    let mut failures = 0;
    let mut progress = Progress::default();
    let tick = upkeep.limits.age.min(TICK);
    loop {
        tokio::select! {
            () = closed.cancelled() => return false,
            changed = news.changed() => if changed.is_err() { return false },
            () = tokio::time::sleep(tick) => {}
        }
        let error = match work(&mut upkeep, tags, &mut progress).await {
            Ok(()) => {
                failures = 0;
                continue;
            }
            Err(error) => error,
        };
        if closed.is_cancelled() {
            return false;
        }
        if matches!(error, Error::Lost { .. }) {
            return true;
        }
        metrics::upkeep_failed(error.kind());
        let cause = std::error::Error::source(&error).map(ToString::to_string);
        tracing::warn!(shard = %upkeep.shard.id(), %error, cause, "shard maintenance failed");
        failures += 1;
        tokio::select! {
            () = closed.cancelled() => return false,
            () = tokio::time::sleep(BACKOFF.delay(failures)) => {}
        }
    }
}

/// Updates live tags to the shard's applied index, waiting at most `LIVE_UPDATE_TIMEOUT`.
pub(super) async fn update_live_with_timeout(tags: &Tags, shard: &Shard) {
    tokio::select! {
        () = shard.closed().cancelled() => {}
        // An update in progress continues in its own task, so that it does not delay the next
        // flush.
        () = tokio::time::sleep(LIVE_UPDATE_TIMEOUT) => {}
        () = keep_up_live(tags, shard) => {}
    }
}

async fn work(upkeep: &mut Maintenance, tags: &Tags, progress: &mut Progress) -> Result<(), Error> {
    let flushes =
        upkeep.limits.reached(&upkeep.shard, Instant::now()) || upkeep.pins_overdue_journal();
    let since = upkeep.shard.unflushed_since();
    let load = if since.is_none_or(|since| since.elapsed() >= upkeep.limits.age) {
        WriteLoad::Light
    } else {
        WriteLoad::Heavy
    };
    if flushes {
        let start = Instant::now();
        flush(upkeep).await?;
        metrics::flushed(start.elapsed());
        progress.bulk_load.record_flush(load, &upkeep.limits);
        // Update live tags before a compaction mixes the new rows with old ones in one run.
        update_live_with_timeout(tags, &upkeep.shard).await;
    }
    if adopt_conversions(upkeep).await || flushes {
        progress.needs_compaction = true;
    }
    let is_deferred = progress.bulk_load.defers(&upkeep.shard, Instant::now());
    if !is_deferred && std::mem::take(&mut progress.needs_compaction) {
        let mut start = Instant::now();
        while compact(upkeep).await? {
            metrics::compacted(start.elapsed());
            start = Instant::now();
            // A due flush takes priority over further compactions.
            if upkeep.limits.reached(&upkeep.shard, start) {
                break;
            }
        }
    }
    // Clean up first, because a corrupt run can make the following steps fail in every round.
    let objects = clean(upkeep, Instant::now()).await?;
    if objects > 0 {
        tracing::info!(shard = %upkeep.shard.id(), objects, "deleted unreferenced objects");
    }
    purge(upkeep, &mut progress.checked).await?;
    let expired = upkeep.owned.borrow().letters_expired;
    if expire_letters(upkeep, expired).await? {
        tracing::info!(
            shard = %upkeep.shard.id(),
            through = %expired,
            "removed expired dead letters"
        );
    }
    if drop_undone(upkeep).await? {
        tracing::info!(shard = %upkeep.shard.id(), "removed rows of undone loads");
    }
    while remove_expired(upkeep, &mut progress.removals).await?
        && !upkeep.limits.reached(&upkeep.shard, Instant::now())
    {}
    if is_deferred {
        return Ok(());
    }
    let mut start = Instant::now();
    while !upkeep.limits.reached(&upkeep.shard, start)
        && repartition(upkeep, &mut progress.repartitions).await?
    {
        progress.needs_compaction = true;
        metrics::compacted(start.elapsed());
        start = Instant::now();
    }
    while !upkeep.limits.reached(&upkeep.shard, start)
        && split_superseded(upkeep, &mut progress.splits, load).await?
    {
        metrics::compacted(start.elapsed());
        start = Instant::now();
    }
    if !upkeep.limits.reached(&upkeep.shard, start) {
        progress.bulk_load.record_catch_up();
    }
    Ok(())
}
