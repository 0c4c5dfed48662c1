//! Liveness and readiness of a worker.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use tagma_store::{HealthTracker, NodeHealth, Store, StoreMonitor, free_space};
use tokio::sync::watch;

use crate::agent::{BeatAnswer, Slot};
use crate::metrics;
use crate::service::Service;
use crate::shard::Status;
use crate::tasks::Supervisor;

/// With less free space than this in the spill directory, the disk counts as full.
const FREE_BYTES_MIN: u64 = 16 << 20;

/// Checks the store and the disk once per second. Never returns.
pub(crate) async fn watch_health(store: Store, spill: PathBuf, report: watch::Sender<NodeHealth>) {
    let mut store = StoreMonitor::new(store);
    let mut tracker = HealthTracker::with_idle_peers();
    loop {
        let mut check = store.check().await;
        let is_store_up = check.is_ok();
        let directory = spill.clone();
        let free = tokio::task::spawn_blocking(move || free_space(&directory)).await;
        if matches!(free, Ok(Ok(bytes)) if bytes < FREE_BYTES_MIN) {
            check = Err(format!("the disk of {} is full", spill.display()));
        }
        let health = tracker.observe(check);
        metrics::health(is_store_up, health.fault.is_some());
        report.send_replace(health);
    }
}

/// Reports the health of a running worker. An error is the reason, for an operator to read.
#[derive(Clone)]
pub struct HealthCheck {
    pub(crate) service: Arc<Service>,
    /// The newest heartbeat response.
    pub(crate) answers: watch::Receiver<Arc<BeatAnswer>>,
    pub(crate) supervisor: Supervisor,
    pub(crate) node: watch::Receiver<NodeHealth>,
}

impl HealthCheck {
    /// Checks for faults that a restart would repair.
    ///
    /// # Errors
    /// An essential task has panicked.
    pub fn liveness(&self) -> Result<(), String> {
        match self.supervisor.failed_task() {
            Some(task) => Err(format!("the {task} task panicked")),
            None => Ok(()),
        }
    }

    /// Checks that the worker serves every shard that is assigned to it.
    ///
    /// # Errors
    /// An essential task has panicked; the worker is not registered or has no contact with a
    /// leader; it is unhealthy and has lost its shards; or a shard is not served yet or is stalled.
    pub fn readiness(&self) -> Result<(), String> {
        self.liveness()?;
        let answer = Arc::clone(&self.answers.borrow());
        if self.service.cluster_id.get().is_none() || answer.is_removed {
            return Err("the worker is not registered with a coordinator".to_owned());
        }
        let has_assignments = answer.applied.0 > 0;
        if !has_assignments || !self.service.contact.is_fresh(Instant::now()) {
            return Err(
                "the worker has no contact with a coordinator that has a leader".to_owned(),
            );
        }
        if let Some(fault) = self.node.borrow().fault.as_ref()
            && answer.owned.is_empty()
            && answer.replicas.is_empty()
        {
            return Err(format!("the worker has stepped aside: {fault}"));
        }
        for (_, assigned) in answer.held() {
            let problem = match self.service.owned.slot(assigned.shard) {
                None | Some(Slot::Opening { .. }) => "is not open yet",
                Some(Slot::Open(shard)) => match shard.status() {
                    Status::Stopped(_) => "is stalled: see `tagma cluster status`",
                    Status::Running if !shard.is_caught_up() => "is catching up with the journal",
                    Status::Running => continue,
                },
            };
            return Err(format!("shard {} {problem}", assigned.shard));
        }
        Ok(())
    }
}
