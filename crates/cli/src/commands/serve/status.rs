//! The health of a server process from start to stop, combined from the checks of its roles.

use std::sync::{
    OnceLock,
    atomic::{AtomicBool, Ordering},
};

/// The health checks of the roles that a process runs.
pub(super) enum Roles {
    Coordinator(tagma_coordinator::HealthCheck),
    Worker(tagma_worker::HealthCheck),
    Both(tagma_coordinator::HealthCheck, tagma_worker::HealthCheck),
}

/// A process is alive but not ready until its roles have started. Errors are the reasons.
#[derive(Default)]
pub(super) struct Status {
    roles: OnceLock<Roles>,
    has_served: AtomicBool,
    is_stopping: AtomicBool,
}

impl Status {
    /// The roles have started.
    pub(super) fn set_started(&self, roles: Roles) {
        self.roles.get_or_init(|| roles);
    }

    /// Queries have started to work.
    pub(super) fn set_has_served(&self) {
        self.has_served.store(true, Ordering::Relaxed);
    }

    /// The process is about to stop.
    pub(super) fn set_stopping(&self) {
        self.is_stopping.store(true, Ordering::Relaxed);
    }

    /// The result for `/healthz`. A process that is starting or stopping must not be restarted.
    pub(super) fn liveness(&self) -> Result<(), String> {
        match self.running_roles() {
            Err(_) => Ok(()),
            Ok(Roles::Coordinator(coordinator)) => coordinator.liveness(),
            Ok(Roles::Worker(worker)) => worker.liveness(),
            Ok(Roles::Both(coordinator, worker)) => coordinator.liveness().and(worker.liveness()),
        }
    }

    /// The result for `/readyz`.
    pub(super) fn readiness(&self) -> Result<(), String> {
        match self.running_roles()? {
            Roles::Coordinator(coordinator) => coordinator.readiness(),
            Roles::Worker(_) | Roles::Both(..) => self.serving(),
        }
    }

    /// The result for the gRPC health service: whether queries work.
    pub(super) fn serving(&self) -> Result<(), String> {
        self.liveness()?;
        match self.running_roles()? {
            Roles::Worker(worker) => worker.readiness(),
            Roles::Coordinator(coordinator) | Roles::Both(coordinator, _) => {
                if !self.has_served.load(Ordering::Relaxed) {
                    return Err("not every shard is served yet".to_owned());
                }
                coordinator.serves_queries()
            }
        }
    }

    fn running_roles(&self) -> Result<&Roles, &'static str> {
        if self.is_stopping.load(Ordering::Relaxed) {
            return Err("the server is stopping");
        }
        let starting = "the server is starting, or waiting to be admitted to the cluster";
        self.roles.get().ok_or(starting)
    }
}
