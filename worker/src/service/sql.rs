//! Parts of queries over everybody.

use tagma_core::catalog::codec;
use tagma_core::{ShardEpoch, ShardId};

use super::admission::Address;
use super::error::{Error, Result};
use super::{Read, Service};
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
        let mut row_scope = None;
        if let Some(within) = &of.question.within {
            let read = Read {
                address,
                shards: vec![shard],
                plan: codec::encode(&within.plan).into(),
                tag_manifests: within.tag_manifests.clone(),
            };
            row_scope = Some(self.ordinals(read).await?);
        }
        Ok(exec::sql_part(&self.threads, &self.tags, &snapshot, of, row_scope).await?)
    }
}
