//! Upkeep of one shard by its owner: flush when due, bring live tags up to it, merge what has
//! become too many, move superseded rows aside; delete what is left.
//!
//! Owns the pace. Must not decide what a flush or a merge does.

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

/// How often a shard without news is looked at, at most.
const TICK: Duration = Duration::from_secs(1);
/// Longest time that live tags may hold a shard's upkeep up.
const LIVE_PATIENCE: Duration = Duration::from_secs(5);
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

/// Keeps the shard in shape until it is closed or lost; whether it was lost.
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

/// Brings live tags up to the shard, unless that takes too long.
pub(super) async fn keep_up_live_for_a_while(tags: &Tags, shard: &Shard) {
    tokio::select! {
        () = shard.closed().cancelled() => {}
        // What goes on by then goes on by itself: new rows do not wait for it.
        () = tokio::time::sleep(LIVE_PATIENCE) => {}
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
        // Before new rows lie in one run with old ones.
        keep_up_live_for_a_while(tags, &upkeep.shard).await;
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
            // New rows do not wait in memory for the next merge, which comes after them.
            if upkeep.limits.reached(&upkeep.shard, start) {
                break;
            }
        }
    }
    // Before what a damaged run may make fail again and again.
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
