//! Tag runs over one shard.

use std::collections::BTreeSet;

use bytes::Bytes;
use tagma_core::catalog::{JobId, codec};
use tagma_core::job::TagJobSpec;
use tagma_core::{AsOf, ShardEpoch, ShardId};
use tagma_engine::section::SectionFormat;

use super::Service;
use super::admission::Address;
use super::error::{Error, Result};
use crate::exec::{self, JobOf, Pack};

/// A request to run tags over one shard.
#[derive(Debug, Clone)]
pub struct RunTags {
    /// The cluster, the index at which the tags are computed, and the deadline.
    pub address: Address,
    /// The shard.
    pub shard: (ShardId, ShardEpoch),
    /// The job.
    pub job: JobId,
    /// The value of `now()`.
    pub as_of: AsOf,
    /// [`TagJobSpec`] as bytes of the core's codec.
    pub spec: Bytes,
    /// The manifest key of each published tag in the spec; empty if it was never published.
    pub tag_manifests: Vec<String>,
    /// The cluster's feature level, which selects the format of the tag sections.
    pub feature_level: u32,
}

impl Service {
    /// Computes the tags of a job over one shard and stores their sections.
    ///
    /// # Errors
    /// See [`Error`]. After an error, no manifest refers to the packs that were already stored.
    pub async fn run_tags(&self, run: RunTags) -> Result<Pack> {
        let spec: TagJobSpec = codec::decode(&run.spec, "tag job").map_err(exec::Error::from)?;
        if spec.published.len() != run.tag_manifests.len() {
            return Err(Error::Request(
                "each published tag must have exactly one manifest",
            ));
        }
        // Only owners run tags, so replicas get no share of the threads and memory.
        let owned = self
            .owned
            .open()
            .into_iter()
            .filter(|shard| shard.unflushed_limit().is_owner())
            .count();
        let permit = self.gates.tag_runs.acquire(run.job, owned).await;
        let snapshot = self.admit(&run.address, run.shard).await?;
        let job = JobOf {
            job: run.job,
            epoch: run.shard.1,
            as_of: run.as_of,
            spec,
            manifests: run.tag_manifests,
            format: SectionFormat::at_level(run.feature_level),
            local_shards: permit.shares,
        };
        let names = BTreeSet::from_iter(job.spec.tags.iter().map(|tag| tag.name.clone()));
        let pack = exec::run_tags(&self.threads, &self.store, &self.tags, &snapshot, job).await?;
        self.tags.live().record_run(run.shard.0, &names);
        Ok(pack)
    }
}
