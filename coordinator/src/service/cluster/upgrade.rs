//! Raises the feature level, and finalizes an upgrade that is held at the old level.

use tagma_core::{
    ErrorKind,
    catalog::{Command, FEATURE_LEVEL, MIN_SERVING_LEVEL, SAFE_DEFAULTS_LEVEL, WorkerState},
    message,
};

use super::{
    status::ClusterService,
    upgrade_review::{self, UpgradeChange},
};
use crate::error::{Error, Result};

impl ClusterService {
    /// The restrictions that apply because the cluster was restored or recovered, if it was.
    pub(crate) fn provenance(&self) -> tagma_core::catalog::Provenance {
        self.context.catalog().provenance()
    }

    /// The feature level that waits for [`Self::finalize_upgrade`], or 0.
    pub(crate) fn pending_level(&self) -> u32 {
        if self.context.raft.is_level_held() {
            FEATURE_LEVEL
        } else {
            0
        }
    }

    /// Raises the feature level to that of this version, and returns it. Leader only.
    ///
    /// # Errors
    /// Conflict if a node runs an older version, or is down: it may be restarting with one.
    pub(crate) async fn finalize_upgrade(&self) -> Result<u32> {
        let context = &self.context;
        context.leads().await;
        // The review of the upgrade needs the jobs that start at this level.
        context.reaches(MIN_SERVING_LEVEL).await;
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
        self.raise_level(level).await?;
        Ok(level)
    }

    /// What the upgrade to this version's feature level changes, or has changed. Leader only.
    ///
    /// # Errors
    /// Unavailable below the serving level; Corrupt if a campaign or a delivery cannot be read.
    pub(crate) async fn upgrade_changes(&self) -> Result<Vec<UpgradeChange>> {
        self.context.await_serving_level().await?;
        let catalog = self.context.catalog();
        if catalog.level < SAFE_DEFAULTS_LEVEL {
            return upgrade_review::review(&self.context, false).await;
        }
        upgrade_review::stored(&catalog)
    }

    /// Commits a higher feature level. Campaigns and deliveries whose audience would change at that
    /// level are paused first, so that nothing is sent if the leader changes in between.
    ///
    /// # Errors
    /// NotLeader; Corrupt if a campaign or a delivery cannot be read.
    pub(crate) async fn raise_level(&self, level: u32) -> Result<()> {
        let context = &self.context;
        if context.catalog().level < SAFE_DEFAULTS_LEVEL && level >= SAFE_DEFAULTS_LEVEL {
            self.prepare_new_meanings().await?;
        }
        self.take(Command::RaiseLevel { level }).await?;
        tracing::info!(level, "raised the feature level");
        Ok(())
    }

    async fn prepare_new_meanings(&self) -> Result<()> {
        let changes = upgrade_review::review(&self.context, true).await?;
        if changes.is_empty() {
            return Ok(());
        }
        for change in &changes {
            let kind = change.kind.name();
            let cause = &change.cause.text;
            tracing::warn!(kind, name = change.name, cause, "changed by the upgrade");
        }
        let record = upgrade_review::record(&changes);
        self.take(Command::ChangeRecords(vec![record])).await?;
        upgrade_review::pause(&self.context, &changes).await
    }
}
