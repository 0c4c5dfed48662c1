//! Runs the scans of predicted tags on shards.

use bytes::Bytes;
use futures::{TryStreamExt, future::try_join_all};
use tagma_core::{ErrorKind, LogIndex, ShardId};

use super::{LOST_OWNERS_MAX, Router};
use crate::error::{Error, Result};

impl Router {
    /// Runs an encoded scan on every shard, or on `only` if it is set. Returns each shard's encoded
    /// result.
    ///
    /// # Errors
    /// The workers' errors; Unavailable if a shard has no holder, or loses several during the scan;
    /// Exhausted if the scan exceeds its time limit.
    #[tagma_macros::boxed]
    pub(crate) async fn scan_for_model(
        &self,
        cluster_id: &str,
        index: LogIndex,
        only: Option<ShardId>,
        scan: Bytes,
    ) -> Result<Vec<Vec<u8>>> {
        let shards = only.map_or_else(|| self.shards(index), |shard| vec![shard]);
        let mut scans = Vec::with_capacity(shards.len());
        for shard in shards {
            scans.push(self.scan_shard(cluster_id, index, shard, scan.clone()));
        }
        try_join_all(scans).await
    }

    #[tagma_macros::boxed]
    async fn scan_shard(
        &self,
        cluster_id: &str,
        index: LogIndex,
        shard: ShardId,
        scan: Bytes,
    ) -> Result<Vec<u8>> {
        let mut lost_holders = 0;
        loop {
            let opened = self.ask(shard, index, |address, epoch| {
                let (calls, cluster, scan) =
                    (self.calls.clone(), cluster_id.to_owned(), scan.clone());
                async move {
                    let parts =
                        calls.scan_for_model(&address, &cluster, index, (shard, epoch), scan);
                    parts.await
                }
            });
            match opened.await?.try_collect::<Vec<Bytes>>().await {
                Ok(parts) => return Ok(parts.concat()),
                Err(error)
                    if error.kind() == ErrorKind::Unavailable && lost_holders < LOST_OWNERS_MAX =>
                {
                    lost_holders += 1;
                }
                // A retry would take as long again.
                Err(error) if error.kind() == ErrorKind::Timeout => {
                    return Err(Error::new(ErrorKind::Exhausted, error.to_string()));
                }
                Err(error) => return Err(error),
            }
        }
    }
}
