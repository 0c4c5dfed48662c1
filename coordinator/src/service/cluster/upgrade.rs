//! Finalizes an upgrade whose feature level is held.

use tagma_core::{
    ErrorKind,
    catalog::{Command, FEATURE_LEVEL, WorkerState},
    message,
};

use super::status::ClusterService;
use crate::error::{Error, Result};

impl ClusterService {
    /// What restricts a restored or recovered cluster.
    pub(crate) fn provenance(&self) -> tagma_core::catalog::Provenance {
        self.context.catalog().provenance()
    }

    /// The level that waits for [`Self::finalize_upgrade`], or 0.
    pub(crate) fn pending_level(&self) -> u32 {
        if self.context.raft.is_level_held() {
            FEATURE_LEVEL
        } else {
            0
        }
    }

    /// Raises the feature level to that of this version, and returns it. Only the leader can.
    ///
    /// # Errors
    /// Conflict if a node runs an older version, or is down: it may be restarting with one.
    pub(crate) async fn finalize_upgrade(&self) -> Result<u32> {
        let context = &self.context;
        context.leads().await;
        let catalog = context.catalog();
        let level = FEATURE_LEVEL;
        if catalog.level >= level {
            return Ok(catalog.level);
        }
        let mut behind = Vec::new();
        for member in context.raft.members() {
            if !member.is_alive()
                || member
                    .introduction
                    .is_none_or(|own| own.feature_level < level)
            {
                behind.push(member.address);
            }
        }
        let live = context.served.live_workers();
        for (node, worker) in &catalog.workers {
            let is_upgraded = live.contains(node) && context.served.level_of(*node) >= level;
            if worker.state != WorkerState::Removed && !is_upgraded {
                behind.push(worker.name.clone());
            }
        }
        if !behind.is_empty() {
            let nodes = behind.join(", ");
            let message = message!(
                "upgrade_incomplete",
                "these nodes are down or run an older version: {nodes}; upgrade, start or remove \
                 them first",
                nodes
            );
            return Err(Error::new(ErrorKind::Conflict, message));
        }
        self.take(Command::RaiseLevel { level }).await?;
        Ok(level)
    }
}
