//! Parts of global SQL queries, and the scans of keys, of parent and child rows, and for models.

use tagma_core::catalog::codec;
use tagma_core::job::SqlRowScope;
use tagma_core::{ShardEpoch, ShardId};
use tagma_engine::OrdinalSet;
use tagma_ml::scan::Scan;

use super::admission::Address;
use super::error::{Error, Result};
use super::{Read, Service};
use crate::exec::{self, PartOf, PartStream};

impl Service {
    /// The keys of a table on one shard. `scan` is an encoded `KeyScan`.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn scan_keys(
        &self,
        address: Address,
        shard: (ShardId, ShardEpoch),
        scan: &[u8],
    ) -> Result<PartStream> {
        let scan = codec::decode(scan, "key scan").map_err(exec::Error::from)?;
        let snapshot = self.admit(&address, shard).await?;
        Ok(exec::scan_keys(&self.threads, &snapshot, scan).await?)
    }

    /// Rows of a parent table or its child on one shard. `scan` is an encoded `RelatedScan`.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn scan_related(
        &self,
        address: Address,
        shard: (ShardId, ShardEpoch),
        scan: &[u8],
    ) -> Result<PartStream> {
        let scan = codec::decode(scan, "related scan").map_err(exec::Error::from)?;
        let snapshot = self.admit(&address, shard).await?;
        Ok(exec::scan_related(&self.threads, &snapshot, scan).await?)
    }

    /// Streams the result of a model's scan over one shard. `scan` is an encoded [`Scan`].
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn scan_for_model(
        &self,
        address: Address,
        shard: (ShardId, ShardEpoch),
        scan: &[u8],
    ) -> Result<PartStream> {
        let scan: Scan = codec::decode(scan, "model scan").map_err(exec::Error::from)?;
        let (snapshot, mut groups) = (self.admit(&address, shard).await?, Vec::new());
        for group in &scan.groups {
            groups.push(self.people_of(address.clone(), shard, group).await?);
        }
        Ok(exec::scan_for_model(&self.threads, snapshot, scan, groups))
    }

    async fn people_of(
        &self,
        address: Address,
        shard: (ShardId, ShardEpoch),
        set: &SqlRowScope,
    ) -> Result<OrdinalSet> {
        let read = Read {
            address,
            shards: vec![shard],
            plan: codec::encode(&set.plan).into(),
            tag_manifests: set.tag_manifests.clone(),
        };
        self.ordinals(read).await
    }

    /// The rows of one part of a global SQL query over one shard; see [`exec::sql_part`].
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
        let mut segments = Vec::new();
        for (_, members) in &of.question.segments {
            segments.push(self.people_of(address.clone(), shard, members).await?);
        }
        let mut row_scope = None;
        if let Some(within) = &of.question.within {
            row_scope = Some(self.people_of(address, shard, within).await?);
        }
        let threads = self.threads.for_workload(of.question.workload);
        Ok(exec::sql_part(&threads, &self.tags, &snapshot, of, row_scope, segments).await?)
    }
}
