//! Starts a node in a simulation: the real Raft code with a simulated disk and network, on the
//! runtime of its host. Its snapshots are real files.

use tagma_core::error::chain;

use super::handle::RaftNode;
use super::runtime::RaftRuntime;
use super::start::Parts;
use crate::raft::error::{Error, Result};
use crate::raft::log_store::Snapshots;
use crate::raft::network::simulated_link::Line;
use crate::raft::settings::RaftSettings;
use crate::raft::simulated::Disk;
use crate::raft::types::Raft;
use crate::simulation::Net;

impl RaftNode {
    /// Starts a simulated node. Dropping the host's runtime stops it as in a crash.
    pub(crate) async fn start_simulated(
        settings: RaftSettings,
        net: Net,
        disk: Disk,
    ) -> Result<Self> {
        let config = settings.config()?;
        let snapshots = Snapshots::open(&settings.folder, &settings.cluster_id)?;
        let line = Line::new(settings.node_id, net);
        let parts = Parts::new(settings, line);
        let (callers, machine) = (parts.callers(), parts.machine(snapshots));
        let raft = Raft::new(parts.node_id(), config, callers, disk.log(), machine).await;
        let raft = raft.map_err(|fatal| Error::Stopped {
            reason: chain(&fatal),
        })?;
        Ok(parts.node(raft, RaftRuntime::of_the_host(), None))
    }
}
