//! Garbage collection of a shard's objects.
//!
//! Owns the read window: an object is deleted only after this owner has known it to be dead for
//! that long, so that readers of an older manifest can finish. An object is dead if the current
//! manifest lists it as garbage, which includes earlier manifests. So is an unreferenced object of
//! an earlier epoch, which can no longer be committed. Unreferenced objects of the current epoch
//! stay until the next one. Nothing is deleted during a backup, which reads the objects that were
//! referenced when it began. [`super::replaced`] finds the objects that need not wait for the
//! window.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tagma_core::{ErrorKind, ShardEpoch};
use tagma_store::crash_point;

use super::error::{Error, Result};
use super::maintenance::Maintenance;
use super::manifest::ShardManifest;
use super::replaced::ReplacedObjects;

/// Safety margin between the last known reader of an object and its deletion.
const UNUSED_GRACE: Duration = Duration::from_secs(60);

/// Dead objects, each with the time at which it was first seen to be dead.
#[derive(Debug, Default)]
pub struct Dead {
    since: BTreeMap<String, Instant>,
    listed: Option<Instant>,
    /// The replaced objects that may be deleted before the read window ends.
    pub(super) replaced: ReplacedObjects,
}

impl Dead {
    /// Whether `interval` has passed since the last listing; the first is due an interval after
    /// the shard was opened.
    fn is_due(&mut self, now: Instant, interval: Duration) -> bool {
        let last = *self.listed.get_or_insert(now);
        let is_due = now.saturating_duration_since(last) >= interval && now > last;
        if is_due {
            self.listed = Some(now);
        }
        is_due
    }

    /// Records the currently dead objects, and returns those that have been dead for `window`.
    fn due(&mut self, dead: Vec<String>, now: Instant, window: Duration) -> Vec<String> {
        let before = std::mem::take(&mut self.since);
        for key in dead {
            let since = before.get(&key).copied().unwrap_or(now);
            self.since.insert(key, since);
        }
        let due = self.since.iter();
        let due = due.filter(|(_, since)| now.saturating_duration_since(**since) >= window);
        due.map(|(key, _)| key.clone()).collect()
    }
}

/// Deletes the objects that have been dead for long enough, and returns their number. The store is
/// listed only once per cleanup interval.
///
/// # Errors
/// [`super::Error::Store`] or `Archive`. Objects that were deleted before the error stay deleted.
pub async fn clean(upkeep: &mut Maintenance, now: Instant) -> Result<usize> {
    let answer = Arc::clone(&upkeep.owned.borrow());
    if answer.keep_objects {
        return Ok(0);
    }
    let (shard, epoch) = (upkeep.shard.id(), upkeep.epoch);
    let mut deleted = 0;
    let mut owned = answer.owned.iter();
    if owned.any(|owned| owned.shard == shard && owned.epoch == epoch) {
        let grace = upkeep.limits.clean_window.min(UNUSED_GRACE);
        let due = upkeep.dead.replaced.due(&answer, now, grace);
        deleted += delete(upkeep, &due).await?;
    }
    if !upkeep.dead.is_due(now, upkeep.limits.clean_interval) {
        return Ok(deleted);
    }
    let listed = upkeep.store.list(&shard.object_prefix()).await?;
    let keys: BTreeSet<String> = listed.into_iter().map(|(key, _)| key).collect();
    let named = Named::new(&upkeep.checkpoint.manifest, upkeep.base.as_deref());
    let dead = keys.iter().filter(|key| named.is_dead(key, epoch));
    let dead = dead.cloned().collect();
    let due = upkeep.dead.due(dead, now, upkeep.limits.clean_window);
    deleted += delete(upkeep, &due).await?;
    // The next manifest also omits what was deleted before a crash.
    let garbage = &mut upkeep.checkpoint.manifest.garbage;
    garbage.retain(|garbage| keys.contains(&garbage.key));
    Ok(deleted)
}

/// Deletes every object that may hold purged data, without waiting for the read window: the garbage
/// from before the purge, and what no manifest has listed. This owner must have committed a
/// manifest. Returns `false` if a backup may still need them.
///
/// # Errors
/// As [`clean`].
pub(super) async fn delete_purged(upkeep: &mut Maintenance) -> Result<bool> {
    let answer = Arc::clone(&upkeep.owned.borrow());
    // A heartbeat response from before the last commit may not show a backup that uses an older
    // manifest.
    if answer.keep_objects || answer.applied < upkeep.base_since {
        return Ok(false);
    }
    let listed = upkeep
        .store
        .list(&upkeep.shard.id().object_prefix())
        .await?;
    let manifest = &upkeep.checkpoint.manifest;
    let garbage = |precedes_purge: bool| -> BTreeSet<&str> {
        let all = manifest.garbage.iter();
        let some = all.filter(|garbage| garbage.precedes_purge == precedes_purge);
        some.map(|garbage| garbage.key.as_str()).collect()
    };
    let (older, newer) = (garbage(true), garbage(false));
    let live = Named::new(manifest, upkeep.base.as_deref()).live;
    let is_due = |key: &str| {
        !live.contains(key)
            && (older.contains(key) || !newer.contains(key))
            && epoch_of(key).is_some_and(|written| written <= upkeep.epoch.0)
    };
    let keys = listed.into_iter().map(|(key, _)| key);
    let mut due: Vec<String> = keys.filter(|key| is_due(key)).collect();
    due.sort_unstable();
    delete(upkeep, &due).await?;
    Ok(true)
}

/// The epoch of the owner that wrote an object.
fn epoch_of(key: &str) -> Option<u64> {
    key.split('/').nth(2)?.parse().ok()
}

/// Deletes the objects `keys`, which are sorted, and omits them from the next manifest.
async fn delete(upkeep: &mut Maintenance, keys: &[String]) -> Result<usize> {
    if !keys.is_empty() {
        let archived = upkeep.home.sync_archive(&upkeep.cluster_id).await;
        archived.map_err(Error::Archive)?;
    }
    for key in keys {
        crash_point("clean.before_delete");
        match upkeep.store.delete(key).await {
            Ok(()) => {}
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(error.into()),
        }
        upkeep.dead.replaced.remove(key);
        crash_point("clean.after_delete");
    }
    let garbage = &mut upkeep.checkpoint.manifest.garbage;
    garbage.retain(|garbage| keys.binary_search(&garbage.key).is_err());
    Ok(keys.len())
}

/// The keys that the current manifest refers to, as live objects or as garbage.
struct Named<'a> {
    live: BTreeSet<&'a str>,
    garbage: BTreeSet<&'a str>,
}

impl<'a> Named<'a> {
    fn new(manifest: &'a ShardManifest, base: Option<&'a str>) -> Self {
        let live = manifest.run_keys().chain(base);
        let garbage = manifest.garbage.iter();
        Self {
            live: live.collect(),
            garbage: garbage.map(|garbage| garbage.key.as_str()).collect(),
        }
    }

    fn is_dead(&self, key: &str, epoch: ShardEpoch) -> bool {
        if self.live.contains(key) {
            return false;
        }
        self.garbage.contains(key) || epoch_of(key).is_some_and(|written| written < epoch.0)
    }
}
