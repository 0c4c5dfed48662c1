//! Parts of queries over everybody.

use tagma_core::{ShardEpoch, ShardId};

use super::Service;
use super::admission::Address;
use super::error::{Error, Result};
use crate::exec::{self, PartOf, PartStream};

impl Service {
    /// The rows of one part over one shard; see [`exec::sql_part`].
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn sql_part(
        &self,
        address: Address,
        shard: (ShardId, ShardEpoch),
        of: PartOf,
    ) -> Result<PartStream> {
        if of.question.published.len() != of.manifests.len() {
            return Err(Error::Request(
                "each published tag must have exactly one manifest",
            ));
        }
        let snapshot = self.admit(&address, shard).await?;
        Ok(exec::sql_part(&self.threads, &self.tags, &snapshot, of).await?)
    }
}
