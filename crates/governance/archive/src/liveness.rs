//! Whether a cluster still runs on a store. A recovery creates an object, and a leader deletes it.
//!
//! This needs no connection to the cluster and no clock, and no cluster responds in a copy.

use std::time::Duration;

use tagma_core::ErrorKind;
use tagma_store::Store;
use tokio::time::sleep;

use crate::{
    Result, last_index,
    objects::{create, delete, key_part},
};

/// How often a leader looks for a probe.
pub const INTERVAL: Duration = Duration::from_secs(5);

/// A probe is checked this many times, which takes longer than [`INTERVAL`] and an election.
const CHECKS: usize = 16;
const CHECK_PAUSE: Duration = Duration::from_millis(500);

fn key(cluster: &str) -> String {
    format!("probe/alive-{}", key_part(cluster))
}

/// Whether a leader of `cluster` responds to a probe, or extends the archive, within 8 s.
///
/// # Errors
/// Those of the store.
#[tagma_macros::boxed]
pub async fn is_alive(store: &Store, cluster: &str) -> Result<bool> {
    let archived = last_index(store, cluster).await?;
    create(store, &key(cluster), b"").await?;
    for _ in 0..CHECKS {
        sleep(CHECK_PAUSE).await;
        if !is_probed(store, cluster).await? {
            return Ok(true);
        }
    }
    delete(store, key(cluster)).await?;
    // Version 0.4.0 ignores the probe.
    Ok(last_index(store, cluster).await? != archived)
}

/// Whether a probe waits for a response.
///
/// # Errors
/// Those of the store.
pub async fn is_probed(store: &Store, cluster: &str) -> Result<bool> {
    match store.head(&key(cluster)).await {
        Ok(_) => Ok(true),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error.into()),
    }
}

/// Reports that `cluster` has a leader with a quorum.
///
/// # Errors
/// Those of the store.
pub async fn respond(store: &Store, cluster: &str) -> Result<()> {
    delete(store, key(cluster)).await
}
