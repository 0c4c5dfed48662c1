//! Liveness and readiness of a coordinator.
//!
//! Liveness fails only for faults that a restart repairs. A lost quorum is not one of them.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use parking_lot::Mutex;
use tagma_core::{LogIndex, NodeId};
use tokio::{
    task::JoinSet,
    time::{Instant, sleep},
};
use tokio_util::sync::CancellationToken;
use tracing::error;

use crate::{
    error::Result,
    raft::RaftNode,
    service::{Context, Sickness},
};

/// Time without progress after which Raft counts as hung.
const HANG_TIMEOUT: Duration = Duration::from_secs(60);

/// Interval between probes of Raft.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

/// Interval between checks of the conditions for readiness.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Maximum wait of a starting follower for heartbeats. Workers may resolve its previous address
/// until their DNS cache expires, usually after 30 s, and its queries would fail meanwhile.
const WORKER_TIMEOUT: Duration = Duration::from_secs(45);

const CATCHING_UP: &str = "this coordinator is catching up with the log";
const AWAITING_WORKERS: &str = "this coordinator is waiting for heartbeats from the workers";

/// Reports the health of a running coordinator. An error is the reason, for an operator to read.
#[derive(Clone)]
pub struct HealthCheck {
    context: Context,
    liveness: Arc<Liveness>,
    /// Why the node is not ready yet; `None` if it waits for nothing.
    waiting_for: Arc<Mutex<Option<&'static str>>>,
}

impl HealthCheck {
    pub(crate) fn new(context: Context) -> Self {
        Self {
            context,
            liveness: Arc::new(Liveness::new()),
            waiting_for: Arc::new(Mutex::new(Some(CATCHING_UP))),
        }
    }

    /// Starts to watch Raft and every task in `tasks`, until `stop`. Joining `tasks` still waits
    /// for all of them.
    pub(crate) fn start(&self, tasks: &mut JoinSet<()>, stop: &CancellationToken) {
        let (check, stop) = (self.clone(), stop.clone());
        tasks.spawn(async move {
            tokio::select! {
                () = stop.cancelled() => {}
                () = check.liveness.probe(&check.context.raft) => {}
                () = check.track_catch_up() => {}
            }
        });
        let (supervised, liveness) = (std::mem::take(tasks), self.liveness.clone());
        tasks.spawn(async move { liveness.supervise(supervised).await });
    }

    /// Checks for faults that a restart would repair.
    ///
    /// # Errors
    /// Raft has stopped or hangs, or a background task has panicked.
    pub fn liveness(&self) -> Result<(), String> {
        if let Some(reason) = &self.context.raft.leadership().borrow().stopped {
            return Err(format!("Raft has stopped: {reason}"));
        }
        self.liveness.check()
    }

    /// Checks that the coordinator is live, is in contact with a leader, is a member, has not left
    /// its clients to the leader because of a fault, has caught up, and can answer queries.
    ///
    /// # Errors
    /// The first of these conditions that does not hold.
    pub fn readiness(&self) -> Result<(), String> {
        self.liveness()?;
        self.context.in_touch().map_err(|error| error.to_string())?;
        let members = self.context.raft.members();
        let own = self.context.node;
        if members.iter().all(|member| member.node != own) {
            return Err("this coordinator is not a member of the cluster".to_owned());
        }
        // A node without its store cannot catch up, and the fault is what an operator must see.
        self.check_not_aside()?;
        let waiting_for = *self.waiting_for.lock();
        waiting_for.map_or(Ok(()), |reason| Err(reason.to_owned()))?;
        self.check_workers()
    }

    fn check_not_aside(&self) -> Result<(), String> {
        let is_aside = self
            .context
            .state::<Sickness>()
            .substitute
            .borrow()
            .is_some();
        match self.context.raft.health_of(self.context.node).fault {
            Some(fault) if is_aside => Err(format!("this coordinator has stepped aside: {fault}")),
            _ => Ok(()),
        }
    }

    /// Checks that the workers serve this coordinator's queries. Once they have opened their
    /// shards, a leader stays ready without them. Otherwise, neither a worker nor an operator could
    /// reach the cluster through a load balancer to end that state.
    fn check_workers(&self) -> Result<(), String> {
        let raft = &self.context.raft;
        let served = &self.context.served;
        let has_served = *served.watch().borrow() > LogIndex::ZERO;
        if !has_served && served.takers(&raft.catalog(), NodeId(0)) > 0 {
            return Err("the workers are opening their shards".to_owned());
        }
        let is_leader = raft.leadership().borrow().is_leader;
        let fault = self
            .context
            .state::<Sickness>()
            .query_fault
            .borrow()
            .clone();
        fault.filter(|_| !is_leader).map_or(Ok(()), Err)
    }

    /// Checks that queries still work, after [`crate::Coordinator::ready`] has returned.
    ///
    /// # Errors
    /// There is no contact with a leader, this coordinator has left its clients to the leader
    /// because of a fault, or a shard has no worker.
    pub fn serves_queries(&self) -> Result<(), String> {
        self.context.in_touch().map_err(|error| error.to_string())?;
        self.check_not_aside()?;
        self.context.served.check_shards(&self.context.catalog())
    }

    /// Keeps `waiting_for` up to date. After each loss of contact, the node must catch up again.
    async fn track_catch_up(&self) {
        let index = self.catch_up().await;
        *self.waiting_for.lock() = Some(AWAITING_WORKERS);
        self.wait_for_workers(index).await;
        loop {
            *self.waiting_for.lock() = None;
            while self.context.in_touch().is_ok() {
                sleep(POLL_INTERVAL).await;
            }
            *self.waiting_for.lock() = Some(CATCHING_UP);
            self.catch_up().await;
        }
    }

    /// Waits until the catalog and the identity map have reached the leader's commit index.
    async fn catch_up(&self) -> LogIndex {
        loop {
            if let Ok(index) = self.try_catch_up().await {
                return index;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn try_catch_up(&self) -> Result<LogIndex> {
        self.context.in_touch()?;
        self.context.cluster()?;
        let index = self.context.read_index().await?;
        self.context.directory.reached(index).await?;
        Ok(index)
    }

    /// Waits until `index` is served, for at most [`WORKER_TIMEOUT`]. A cluster without workers
    /// does not wait, and neither does the leader: if workers do not reach it, no other coordinator
    /// is a better choice.
    async fn wait_for_workers(&self, index: LogIndex) {
        let raft = &self.context.raft;
        let served = &self.context.served;
        let has_owners = || raft.catalog().shards.values().any(|s| s.owner.is_some());
        let is_leader = || raft.leadership().borrow().is_leader;
        let is_served = || *served.watch().borrow() >= index;
        let deadline = Instant::now() + WORKER_TIMEOUT;
        while has_owners() && !is_leader() && !is_served() && Instant::now() < deadline {
            sleep(POLL_INTERVAL).await;
        }
    }
}

/// Evidence of faults that a restart would repair.
struct Liveness {
    /// Why the first failed task ended.
    failed_task: OnceLock<String>,
    /// When Raft last responded, and either applied entries or had none to apply.
    raft_progress: Mutex<Instant>,
}

impl Liveness {
    fn new() -> Self {
        Self {
            failed_task: OnceLock::new(),
            raft_progress: Mutex::new(Instant::now()),
        }
    }

    fn check(&self) -> Result<(), String> {
        if let Some(reason) = self.failed_task.get() {
            return Err(format!("a background task has failed: {reason}"));
        }
        let stalled = self.raft_progress.lock().elapsed();
        if stalled >= HANG_TIMEOUT {
            let seconds = stalled.as_secs();
            return Err(format!("Raft has made no progress for {seconds} s"));
        }
        Ok(())
    }

    /// Joins all tasks. A task that returns has finished its work; one that panics has failed.
    async fn supervise(&self, mut tasks: JoinSet<()>) {
        while let Some(joined) = tasks.join_next().await {
            if let Err(error) = joined {
                error!(%error, "a background task has failed: restart this coordinator");
                self.failed_task.get_or_init(|| error.to_string());
            }
        }
    }

    /// Records Raft's progress for as long as it runs.
    async fn probe(&self, raft: &RaftNode) {
        let mut previous = LogIndex::ZERO;
        while raft.responds().await {
            let applied = *raft.applied().borrow();
            if applied > previous || applied >= raft.committed() {
                *self.raft_progress.lock() = Instant::now();
            }
            previous = applied;
            sleep(PROBE_INTERVAL).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::{advance, pause};

    use super::*;

    #[tokio::test]
    async fn a_task_that_panics_fails_liveness_and_one_that_returns_does_not() {
        let liveness = Liveness::new();
        liveness.supervise(JoinSet::from_iter([async {}])).await;
        assert_eq!(liveness.check(), Ok(()));
        let mut tasks = JoinSet::new();
        tasks.spawn(async { panic!("a bug") });
        liveness.supervise(tasks).await;
        let reason = liveness.check().expect_err("a task has panicked");
        assert!(reason.contains("a bug"), "{reason}");
    }

    #[tokio::test]
    async fn raft_without_progress_fails_liveness_after_the_timeout() {
        pause();
        let liveness = Liveness::new();
        advance(HANG_TIMEOUT - PROBE_INTERVAL).await;
        assert_eq!(liveness.check(), Ok(()));
        advance(PROBE_INTERVAL).await;
        let reason = liveness.check().expect_err("Raft hangs");
        assert_eq!(reason, "Raft has made no progress for 60 s");
    }
}
