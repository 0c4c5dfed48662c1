//! Deletes backups, and the objects that no remaining backup uses.

use std::{
    collections::BTreeSet,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use futures::{StreamExt, TryStreamExt, stream};
use serde::Serialize;
use tagma_client::{Failure, thousands};
use tagma_core::ErrorKind;

use super::{
    busy::{Busy, Work},
    place::BackupPlace,
    record::Backup,
};
use crate::output::quantity;

/// Objects that are deleted concurrently.
const CONCURRENCY: usize = 16;

/// Objects after which the [`Busy`] marker is renewed.
const BATCH: usize = 4_096;

/// Which backups to delete.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Selection {
    /// The one with this index.
    Index(u64),
    /// Those that are older than this, except the latest.
    OlderThan(Duration),
}

/// What was deleted.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Deleted {
    /// The indexes of the backups.
    pub(crate) deleted_backups: Vec<u64>,
    pub(crate) deleted_objects: u64,
    pub(crate) deleted_bytes: u64,
    /// The latest backup, if it was kept although it is too old.
    pub(crate) overdue_backup: Option<u64>,
}

impl Deleted {
    /// The result of pruning, as a sentence.
    pub(crate) fn summary(&self) -> String {
        format!(
            "pruned {} and {} ({} bytes)",
            quantity(self.deleted_backups.len() as u64, "backup", "backups"),
            quantity(self.deleted_objects, "object", "objects"),
            thousands(self.deleted_bytes)
        )
    }
}

/// Deletes the selected backups, and every copy that no other backup uses. The erasure log stays.
///
/// # Errors
/// NotFound for an unknown index; Conflict while a backup is being created; those of the location.
pub(crate) async fn delete(place: &BackupPlace, selection: Selection) -> Result<Deleted, Failure> {
    let mut busy = Busy::begin(place, Work::Delete).await?;
    let deleted = delete_selected(place, selection, &mut busy).await;
    let ended = busy.end().await;
    let deleted = deleted?;
    ended?;
    Ok(deleted)
}

async fn delete_selected(
    place: &BackupPlace,
    selection: Selection,
    busy: &mut Busy<'_>,
) -> Result<Deleted, Failure> {
    let mut backups = place.backups().await?;
    let mut deleted = select(place, &backups, selection)?;
    // The backups go first, so that none is ever listed without its objects.
    for index in &deleted.deleted_backups {
        place.forget(*index).await?;
    }
    backups.retain(|backup| !deleted.deleted_backups.contains(&backup.index));
    let objects = backups.iter().flat_map(|backup| &backup.objects);
    let needed: BTreeSet<&str> = objects.map(|object| object.key.as_str()).collect();
    let mut copies = place.copies().await?;
    copies.retain(|key, _| !needed.contains(key.as_str()));
    deleted.deleted_objects = copies.len() as u64;
    deleted.deleted_bytes = copies.values().sum();
    let keys: Vec<String> = copies.into_keys().collect();
    for batch in keys.chunks(BATCH) {
        let removals = stream::iter(batch.to_vec()).map(|key| remove(place, key));
        let removals = removals.buffer_unordered(CONCURRENCY);
        removals.try_collect::<()>().await?;
        busy.renew().await?;
    }
    Ok(deleted)
}

fn select(
    place: &BackupPlace,
    backups: &[Backup],
    selection: Selection,
) -> Result<Deleted, Failure> {
    let mut selected = Deleted::default();
    match selection {
        Selection::Index(index) if backups.iter().any(|backup| backup.index == index) => {
            selected.deleted_backups.push(index);
        }
        Selection::Index(index) => {
            let message = format!(
                "backup {index} does not exist in `{}`: see `tagma backup list`",
                place.shown()
            );
            return Err(Failure::local(ErrorKind::NotFound, message));
        }
        Selection::OlderThan(max_age) => {
            let now = SystemTime::now().duration_since(UNIX_EPOCH);
            let cutoff = now.unwrap_or_default().saturating_sub(max_age).as_micros();
            let cutoff = i64::try_from(cutoff).unwrap_or(i64::MAX);
            let old = backups.iter().filter(|backup| backup.as_of < cutoff);
            let mut old: Vec<u64> = old.map(|backup| backup.index).collect();
            let latest = backups.last().map(|backup| backup.index);
            selected.overdue_backup = old.pop_if(|index| Some(*index) == latest);
            selected.deleted_backups = old;
        }
    }
    Ok(selected)
}

async fn remove(place: &BackupPlace, key: String) -> Result<(), Failure> {
    place.remove(&key).await
}
