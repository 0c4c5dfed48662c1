//! `tagma backup delete`.

use std::collections::BTreeSet;

use futures::{StreamExt, TryStreamExt, stream};
use serde::Serialize;
use tagma_client::{Failure, thousands};
use tagma_core::ErrorKind;

use crate::{
    args::{BucketArgs, StorePlace, parse_store},
    backup::{BackupPlace, Busy, Work},
    console::Console,
};

/// Objects that are deleted at the same time.
const AT_ONCE: usize = 16;

/// Objects after which others are told that this goes on.
const BATCH: usize = 4_096;

/// Delete a backup and all objects that no other backup uses
#[derive(Debug, clap::Args)]
pub(crate) struct DeleteArgs {
    /// Backup location
    #[arg(value_name = "DIR|URL", value_parser = parse_store)]
    place: StorePlace,
    /// Index of the backup, as shown by `tagma backup list`
    #[arg(value_name = "INDEX")]
    index: u64,
    #[command(flatten)]
    bucket: BucketArgs,
}

#[derive(Debug, Serialize)]
struct Answer {
    index: u64,
    deleted_objects: u64,
    deleted_bytes: u64,
}

pub(crate) async fn run(args: &DeleteArgs, console: &mut Console) -> Result<(), Failure> {
    let place = BackupPlace::open(&args.place, &args.bucket).await?;
    let mut busy = Busy::begin(&place, Work::Delete).await?;
    let deleted = delete(&place, args.index, &mut busy).await;
    let ended = busy.end().await;
    let (deleted_objects, deleted_bytes) = deleted?;
    ended?;
    let answer = Answer {
        index: args.index,
        deleted_objects,
        deleted_bytes,
    };
    if console.json(&answer)? {
        return Ok(());
    }
    console.note(&format!(
        "deleted backup {} and {} objects ({} bytes) that no other backup uses",
        answer.index,
        thousands(deleted_objects),
        thousands(deleted_bytes)
    ));
    Ok(())
}

/// The backup goes first: one without its objects is never seen.
async fn delete(
    place: &BackupPlace,
    index: u64,
    busy: &mut Busy<'_>,
) -> Result<(u64, u64), Failure> {
    let mut backups = place.backups().await?;
    let before = backups.len();
    backups.retain(|backup| backup.index != index);
    if backups.len() == before {
        let message = format!(
            "backup {index} does not exist in `{}`: see `tagma backup list`",
            place.shown()
        );
        return Err(Failure::local(ErrorKind::NotFound, message));
    }
    place.forget(index).await?;
    let objects = backups.iter().flat_map(|backup| &backup.objects);
    let needed: BTreeSet<&str> = objects.map(|object| object.key.as_str()).collect();
    let mut copies = place.copies().await?;
    copies.retain(|key, _| !needed.contains(key.as_str()));
    let bytes: u64 = copies.values().sum();
    let keys: Vec<String> = copies.into_keys().collect();
    for batch in keys.chunks(BATCH) {
        let removals = stream::iter(batch.to_vec()).map(|key| remove(place, key));
        let removals = removals.buffer_unordered(AT_ONCE);
        removals.try_collect::<()>().await?;
        busy.renew().await?;
    }
    Ok((keys.len() as u64, bytes))
}

async fn remove(place: &BackupPlace, key: String) -> Result<(), Failure> {
    place.remove(&key).await
}
