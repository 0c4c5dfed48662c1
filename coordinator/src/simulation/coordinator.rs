//! A simulated coordinator: the real Raft node and context, and the leader's jobs that manage
//! workers and coordinators.

use std::{collections::BTreeMap, path::PathBuf, sync::Arc, time::Duration};

use futures::future::join_all;
use tagma_core::catalog::FEATURE_LEVEL;
use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;

use super::{
    client::Client,
    furniture::Furniture,
    net::Desk,
    numbers::{CLUSTER, LATE_ADDRESS},
};
use crate::{
    raft::{Disk, RaftNode, RaftSettings},
    service::{Admission, Context, CoordinatorService, JoinApplication},
    tasks::cluster_jobs,
};

/// Log entries between snapshots: few enough that every run creates some.
const SNAPSHOT_ENTRIES: u64 = 120;
const KEPT_ENTRIES: u64 = 40;

/// Everything needed to start a simulated coordinator.
pub(super) struct Coordinator {
    pub(super) client: Client,
    /// The initial members of the cluster and their addresses.
    pub(super) founders: BTreeMap<u64, String>,
    pub(super) disk: Disk,
    pub(super) folder: PathBuf,
    pub(super) furniture: Arc<Furniture>,
}

impl Coordinator {
    /// Runs the coordinator until its host crashes or the simulation ends.
    pub(super) async fn run(self) {
        let (number, net) = (self.client.number, self.client.net.clone());
        let is_founder = self.founders.contains_key(&number);
        let incarnation = 100 + number;
        if !is_founder {
            let seated = self.client.ask(move |context| admit(context, incarnation));
            assert_eq!(seated.await, number, "the place that waits for it");
        }
        let mut settings = RaftSettings::new(CLUSTER, number, self.founders, self.folder);
        settings.incarnation = incarnation;
        settings.snapshot_entries = SNAPSHOT_ENTRIES;
        settings.kept_entries = KEPT_ENTRIES;
        let raft = RaftNode::start_simulated(settings, net.clone(), self.disk).await;
        let raft = raft.expect("its files are whole");
        if is_founder {
            raft.bootstrap().await.expect("it is among the founders");
        }
        let context = self.furniture.context(raft);
        let desk = Desk {
            runtime: Handle::current(),
            context: context.clone(),
        };
        net.open(number, desk);
        let stop = CancellationToken::new();
        // One task polls both jobs in a fixed order. Separate tasks would be woken in a random
        // order.
        let jobs = cluster_jobs(Duration::ZERO);
        join_all(jobs.map(|job| job.run(context.clone(), stop.clone()))).await;
    }
}

/// Admits the replacement coordinator to the cluster, and returns its node ID.
async fn admit(context: Context, incarnation: u64) -> Option<u64> {
    let application = JoinApplication {
        cluster_id: CLUSTER.to_owned(),
        node: 0,
        address: LATE_ADDRESS.to_owned(),
        incarnation,
        feature_level: FEATURE_LEVEL,
        ordinal: None,
        assigned_node: None,
    };
    match CoordinatorService::new(context).admit(application).await {
        Ok(Admission::Admitted(node)) => Some(node),
        _ => None,
    }
}
