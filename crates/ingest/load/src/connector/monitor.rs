//! What a running connector reports about itself. Times are microseconds since the Unix epoch.

use std::{
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, SystemTime},
};

use tagma_core::{Message, catalog::Producer};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

/// What a connector is doing.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum ConnectorState {
    /// Connecting or reading.
    #[default]
    Running,
    /// Waiting for the next scheduled time.
    Waiting,
    /// Its last attempt had a transient error.
    Retrying,
    /// The source or a setting must be corrected.
    Failed,
    /// A user has stopped it.
    Paused,
}

impl ConnectorState {
    /// Its name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// A snapshot of a [`ConnectorMonitor`].
#[derive(Debug, Clone, Default)]
pub struct ConnectorStatus {
    /// What it is doing. A retry keeps the state of the error until it makes progress.
    pub state: ConnectorState,
    /// Messages or objects that are not loaded yet.
    pub backlog: Option<u64>,
    /// Everything that the source had at this time has been loaded.
    pub synced: Option<i64>,
    /// The time of the next run or retry.
    pub next_run: Option<i64>,
    /// The time and message of the last error.
    pub last_error: Option<(i64, Message)>,
    /// The number of errors.
    pub errors: u64,
    /// What the last run has left out or found doubtful.
    pub warnings: Vec<Message>,
    /// Deletions that the last run has held, apart from those in [`Totals`].
    pub held_deletions: u64,
    /// The run that a user has asked for, if it has not started yet.
    requested: Option<RunRequest>,
    /// What the current run does, or what an interrupted one has left to do.
    pub(super) active: RunRequest,
}

/// What a run does besides reading new data.
#[derive(Debug, Clone, Default)]
pub struct RunRequest {
    /// It compares all rows of a database with the table.
    pub compares: bool,
    /// It does not hold deletions.
    pub allows_deletions: bool,
    /// It loads objects again whose loads were undone, if their URL is greater than this.
    pub reloads_after: Option<String>,
}

impl RunRequest {
    fn add(&mut self, other: Self) {
        self.compares |= other.compares;
        self.allows_deletions |= other.allows_deletions;
        self.reloads_after = other.reloads_after.or(self.reloads_after.take());
    }
}

/// The state that a job shares with its server.
#[derive(Debug, Default)]
pub struct ConnectorMonitor {
    status: Mutex<ConnectorStatus>,
    requested: Notify,
    /// Ends the current job.
    stop: Mutex<CancellationToken>,
}

impl ConnectorMonitor {
    /// The current status.
    pub fn status(&self) -> ConnectorStatus {
        let mut status = self.lock().clone();
        if status.requested.is_some() {
            status.state = ConnectorState::Running;
        }
        status
    }

    /// Starts a run now, or after the current one.
    pub fn request_run(&self) {
        self.request(RunRequest::default());
    }

    /// As [`Self::request_run`], for a run that does more.
    pub fn request(&self, request: RunRequest) {
        self.lock().requested.get_or_insert_default().add(request);
        self.requested.notify_waiters();
    }

    /// Ends the current job, which may remember an old position. Its successor runs immediately.
    pub(super) fn restart(&self, request: RunRequest) {
        self.current_job().cancel();
        self.request(request);
    }

    pub(super) fn current_job(&self) -> MutexGuard<'_, CancellationToken> {
        self.stop.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn update(&self, change: impl FnOnce(&mut ConnectorStatus)) {
        change(&mut self.lock());
    }

    /// Waits until `time`, or until a run is requested.
    pub(super) async fn wait(&self, time: Option<i64>) {
        let requested = self.requested.notified();
        self.lock().next_run = time;
        if self.status().requested.is_none() {
            let micros = time.map_or(i64::MAX, |time| time - now());
            let pause = Duration::from_micros(u64::try_from(micros).unwrap_or(0));
            let _is_due = tokio::time::timeout(pause, requested).await;
        }
        self.update(ConnectorStatus::start);
    }

    fn lock(&self) -> MutexGuard<'_, ConnectorStatus> {
        self.status.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ConnectorStatus {
    pub(super) fn start(&mut self) {
        if self.requested.is_some() || self.state == ConnectorState::Waiting {
            self.state = ConnectorState::Running;
        }
        self.active.add(self.requested.take().unwrap_or_default());
        self.next_run = None;
    }
}

/// What a connector has committed, according to the catalog.
#[derive(Debug, Default)]
pub struct Totals {
    /// Rows in the table.
    pub rows: u64,
    /// Dead letters.
    pub rejected: u64,
    /// Rows of erased people that were dropped.
    pub suppressed: u64,
    /// Its position, for users.
    pub position: String,
    /// Whether the position records which query and database it refers to.
    pub knows_source: bool,
    /// When the last complete comparison started.
    pub compared: Option<i64>,
    /// The deletions that this comparison has held.
    pub held_deletions: u64,
    /// Lasting differences between the table and the source.
    pub warnings: Vec<Message>,
}

impl Totals {
    pub(super) fn add(&mut self, producer: &Producer) {
        self.rows += producer.rows;
        self.rejected += producer.rejected;
        self.suppressed += producer.suppressed;
    }
}

pub(super) fn now() -> i64 {
    let elapsed = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    i64::try_from(elapsed.as_micros()).unwrap_or(i64::MAX)
}
