//! Sends the steps of a purge to the holders of a shard.

use futures::future::try_join_all;
use tagma_core::{ShardId, catalog::PurgeProgress};
use tokio::time::Instant;

use super::{DEADLINE, Router, within};
use crate::{error::Result, query::calls::PurgeCall};

impl Router {
    /// Requests a step of a purge from a shard's owner, and returns its progress. The step that
    /// rewrites runs is done only once the serving replicas have switched to the new runs too. Any
    /// other replica opens the newest manifest when it comes back.
    ///
    /// # Errors
    /// Unavailable if the shard has no owner, and those of the workers.
    #[tagma_macros::boxed]
    pub(crate) async fn purge_shard(
        &self,
        shard: ShardId,
        call: &PurgeCall,
    ) -> Result<PurgeProgress> {
        let deadline = Instant::now() + DEADLINE;
        let (owner, epoch) = self.holders.owner(shard)?;
        let requested = self.calls.purge_shard(&owner, (shard, epoch), call);
        let mut progress = within(deadline, requested).await?;
        if progress.done && !call.delete_objects {
            let replicas = self.holders.serving_replicas(shard);
            let mut requests = Vec::with_capacity(replicas.len());
            for address in &replicas {
                requests.push(self.calls.purge_shard(address, (shard, epoch), call));
            }
            let replicas = within(deadline, try_join_all(requests)).await?;
            progress.done = replicas.iter().all(|replica| replica.done);
        }
        Ok(progress)
    }
}
