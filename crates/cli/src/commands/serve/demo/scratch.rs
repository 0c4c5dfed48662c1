//! A second cluster in this process, in which the demo's past weeks are replayed.
//!
//! A past week's figures need a cluster that has only the rows known by then, while users must see
//! today's. This one listens on no port, and only its trends are copied out of it.

use std::path::Path;

use tagma_client::Failure;
use tagma_coordinator::Coordinator;
use tagma_demo::{Settings, install_history};
use tagma_store::Store;
use tagma_worker::WorkerHandle;
use tokio::sync::Mutex;

use super::installation::connect;
use crate::{
    commands::serve::{key, memory::Pools, single_process::start_roles},
    output::DataDirectory,
    stores::failed,
};

/// Its directory in the data directory. It outlasts a restart, so that the replay continues.
const DIRECTORY: &str = "demo-history";

/// Nodes need an address, although nothing connects to these.
const ADDRESS: &str = "http://127.0.0.1:0";

/// The cluster, which runs only during [`Self::record_trends`].
pub(in super::super) struct ScratchCluster<'a> {
    data: &'a DataDirectory,
    key_file: Option<&'a Path>,
    zone: &'a str,
    pools: Pools,
    /// The roles are kept here so that they can be stopped after a signal has dropped the replay.
    roles: Mutex<Option<(Coordinator, WorkerHandle)>>,
}

impl<'a> ScratchCluster<'a> {
    /// The arguments are those of the served cluster.
    pub(in super::super) fn new(
        data: &'a DataDirectory,
        key_file: Option<&'a Path>,
        zone: &'a str,
        pools: Pools,
    ) -> Self {
        Self {
            data,
            key_file,
            zone,
            pools,
            roles: Mutex::new(None),
        }
    }

    /// Replays the past weeks, and copies their trends to `served`.
    pub(super) async fn record_trends(
        &self,
        served: &Coordinator,
        settings: Settings,
        report: &mut dyn FnMut(&str),
    ) -> Result<(), Failure> {
        let recorded = Box::pin(self.replay(served, settings, report)).await;
        self.stop().await;
        recorded
    }

    /// Stops the cluster, if it runs.
    pub(in super::super) async fn stop(&self) {
        let Some((coordinator, worker)) = self.roles.lock().await.take() else {
            return;
        };
        worker.shutdown().await;
        if let Err(error) = coordinator.shutdown().await {
            tracing::warn!(%error, "cannot close the log of the demo's history");
        }
    }

    /// Removes the files of the stopped cluster.
    pub(super) fn remove(&self) -> Result<(), Failure> {
        self.data.remove(DIRECTORY)
    }

    async fn replay(
        &self,
        served: &Coordinator,
        settings: Settings,
        report: &mut dyn FnMut(&str),
    ) -> Result<(), Failure> {
        let directory = DataDirectory::lock(&self.data.path().join(DIRECTORY))?;
        let started = Box::pin(self.start(directory.path())).await?;
        let mut roles = self.roles.lock().await;
        let (scratch, _) = &*roles.insert(started);
        let ready = scratch.ready().await;
        ready.map_err(|error| failed("the cluster did not become ready", error.kind(), &error))?;
        install_history(&connect(scratch.own_routes()), settings, report).await?;
        let copied = served.copy_trends_from(scratch).await;
        copied.map_err(|error| failed("cannot copy the trends", error.kind(), &error))
    }

    async fn start(&self, directory: &Path) -> Result<(Coordinator, WorkerHandle), Failure> {
        let store = Store::open_local(&directory.join("objects"))
            .map_err(|error| failed("cannot open the store", error.kind(), &error))?;
        let key = key::of_single(self.key_file, self.data.path())?;
        let mut settings = tagma_coordinator::Settings {
            // Each shard would plan every tag again in every week.
            shards: Some(1),
            zone: self.zone.to_owned(),
            archives: false,
            ..tagma_coordinator::Settings::single(directory.join("coordinator"), ADDRESS.to_owned())
        };
        self.pools.set_coordinator(&mut settings);
        settings.sql.memory_bytes = self.pools.sql;
        let mut worker = tagma_worker::Settings::new("local", ADDRESS, directory.join("spill"));
        self.pools.set_worker(&mut worker);
        start_roles(settings, store.clone(), key, worker, store).await
    }
}
