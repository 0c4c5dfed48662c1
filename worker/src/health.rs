//! Liveness and readiness of a worker.

use std::sync::Arc;
use std::time::Instant;

use tokio::sync::watch;

use crate::agent::{BeatAnswer, Slot};
use crate::service::Service;
use crate::shard::Status;
use crate::tasks::Supervisor;

/// Reports the health of a running worker. An error is the reason, for an operator to read.
#[derive(Clone)]
pub struct HealthCheck {
    pub(crate) service: Arc<Service>,
    /// The newest heartbeat response.
    pub(crate) answers: watch::Receiver<Arc<BeatAnswer>>,
    pub(crate) supervisor: Supervisor,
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
    /// It is not registered or has no contact with a leader, or a shard is not served yet or is
    /// stalled.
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
