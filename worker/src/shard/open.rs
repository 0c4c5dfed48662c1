//! Opens a shard from its manifest, after a restart or a new assignment.
//!
//! Owns the checks before a shard is served: the manifest is verified as a whole, and every run
//! that it lists must exist with its full length. Rows are verified block by block when read.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::{StreamExt, TryStreamExt};
use tagma_core::{ShardEpoch, ShardId};
use tagma_store::{Error as StoreError, Store};

use super::error::Result;
use super::handle::Shard;
use super::manifest::Checkpoint;

const CHECKS_IN_FLIGHT: usize = 16;

/// Loads the shard from the manifest `key`, or starts an empty one for `None`. Runs in `checked`
/// are known to exist and are skipped; newly checked ones are added to it.
///
/// # Errors
/// Corrupt, naming the corrupt, truncated or missing object; Unavailable if the object store is
/// unavailable.
pub async fn open(
    store: &Store,
    (shard, epoch): (ShardId, ShardEpoch),
    key: Option<&str>,
    checked: &mut BTreeSet<String>,
) -> Result<(Arc<Shard>, Checkpoint)> {
    let checkpoint = match key {
        None => Checkpoint::empty(shard, epoch),
        Some(key) => read_checkpoint(store, shard, key).await?,
    };
    check_runs(store, &checkpoint, checked).await?;
    let shard = Shard::new(shard, epoch, checkpoint.state());
    Ok((Arc::new(shard), checkpoint))
}

/// Reads and decodes the manifest `key` of a shard.
///
/// # Errors
/// Corrupt, naming the corrupt or missing object; Unavailable if the object store is unavailable.
pub async fn read_checkpoint(store: &Store, shard: ShardId, key: &str) -> Result<Checkpoint> {
    let object = store.read(key).await.map_err(missing)?;
    Checkpoint::decode(shard, object, key)
}

async fn check_runs(
    store: &Store,
    checkpoint: &Checkpoint,
    checked: &mut BTreeSet<String>,
) -> Result<()> {
    let runs = checkpoint
        .manifest
        .tables
        .iter()
        .flat_map(|table| &table.runs);
    let new = runs.filter(|run| !checked.contains(&run.key));
    let ends = new.map(|run| (run.key.clone(), run.offset.saturating_add(run.bytes)));
    let ends: Vec<(String, u64)> = ends.collect();
    let keys: Vec<String> = ends.iter().map(|(key, _)| key.clone()).collect();
    let checks = futures::stream::iter(ends).map(|(key, end)| check_run(store.clone(), key, end));
    let checks = checks.buffer_unordered(CHECKS_IN_FLIGHT);
    checks.try_collect::<()>().await?;
    checked.extend(keys);
    Ok(())
}

async fn check_run(store: Store, key: String, end: u64) -> Result<(), StoreError> {
    let size = store.head(&key).await.map_err(missing)?;
    if size < end {
        return Err(StoreError::Corrupt {
            object: key,
            what: format!("it has {size} bytes, but its run ends at offset {end}"),
        });
    }
    Ok(())
}

/// Reports a missing object as corruption, because the catalog or a manifest refers to it.
fn missing(error: StoreError) -> StoreError {
    match error {
        StoreError::NotFound { key } => StoreError::Corrupt {
            object: key,
            what: "it is referenced but does not exist".to_owned(),
        },
        other => other,
    }
}
