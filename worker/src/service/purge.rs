//! The steps of a purge that a coordinator requests for one shard.

use std::collections::BTreeSet;

use tagma_core::catalog::PurgeProgress;
use tagma_core::{ShardEpoch, ShardId};

use super::Service;
use super::error::{Error, Result};
use crate::shard::PurgeRequest;

impl Service {
    /// Hands `request` to the shard's maintenance, and returns its progress without waiting.
    ///
    /// # Errors
    /// See [`Error`]; `Purge` if the last attempt failed.
    pub fn purge_shard(
        &self,
        cluster_id: &str,
        (shard, epoch): (ShardId, ShardEpoch),
        request: PurgeRequest,
    ) -> Result<PurgeProgress> {
        self.check_cluster(cluster_id)?;
        let open = self.open_shard(shard, epoch)?;
        let done = open.request_purge(request);
        let done = done.map_err(|reason| Error::Purge { shard, reason })?;
        let state = open.state();
        if done {
            let runs = state.tables.values().flat_map(|table| &table.runs);
            let current: BTreeSet<&str> = runs.map(|run| run.key.as_str()).collect();
            let prefix = shard.object_prefix();
            let is_replaced = |key: &str| key.starts_with(&prefix) && !current.contains(key);
            self.threads.sql().reader().evict(&is_replaced);
            self.plans.clear();
        }
        let is_same_purge = state.purge.started == request.target.through;
        Ok(PurgeProgress {
            done,
            bytes_rewritten: if is_same_purge { state.purge.bytes } else { 0 },
        })
    }
}
