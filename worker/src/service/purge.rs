//! The steps of a purge that a coordinator requests for one shard, and its effect on caches.

use std::collections::BTreeSet;
use std::sync::Arc;

use tagma_core::catalog::PurgeProgress;
use tagma_core::{LogIndex, ShardEpoch, ShardId};
use tokio::sync::watch;

use super::Service;
use super::error::{Error, Result};
use crate::agent::BeatAnswer;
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
            self.drop_purged();
        }
        let is_same_purge = state.purge.started == request.target.through;
        Ok(PurgeProgress {
            done,
            bytes_rewritten: if is_same_purge { state.purge.bytes } else { 0 },
        })
    }

    /// Cleans the caches at the end of each purge. Not every worker gets a purge's requests, but
    /// former holders of a shard have served queries too.
    pub(crate) async fn follow_purges(
        self: Arc<Self>,
        mut answers: watch::Receiver<Arc<BeatAnswer>>,
    ) {
        let mut last = LogIndex::ZERO;
        while answers.changed().await.is_ok() {
            let purge = answers.borrow_and_update().purge;
            if purge > last {
                last = purge;
                self.drop_purged();
                // The purge has replaced every tag version from before the erasure.
                self.tags.clear();
            }
        }
    }

    /// Drops all cached plans, and the cached rows of runs that no open shard has.
    fn drop_purged(&self) {
        let mut current = BTreeSet::<String>::new();
        for shard in self.owned.open() {
            let state = shard.state();
            let runs = state.tables.values().flat_map(|table| &table.runs);
            current.extend(runs.map(|run| run.key.clone()));
        }
        let is_replaced = |key: &str| !current.contains(key);
        self.threads.sql().reader().evict(&is_replaced);
        self.threads.sql().clear_caches();
        self.plans.clear();
    }
}
