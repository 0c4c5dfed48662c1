//! What a running connector reports about itself. Times are microseconds since the Unix epoch.

use std::{
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, SystemTime},
};

use tagma_core::catalog::Producer;
use tokio::sync::Notify;

/// What a connector is doing.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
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
        match self {
            Self::Running => "running",
            Self::Waiting => "waiting",
            Self::Retrying => "retrying",
            Self::Failed => "failed",
            Self::Paused => "paused",
        }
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
    pub last_error: Option<(i64, String)>,
    /// The number of errors.
    pub errors: u64,
    /// Whether a user has asked for a run that has not started yet.
    is_requested: bool,
}

/// The state that a job shares with its server.
#[derive(Debug, Default)]
pub struct ConnectorMonitor {
    status: Mutex<ConnectorStatus>,
    requested: Notify,
}

impl ConnectorMonitor {
    /// The current status.
    pub fn status(&self) -> ConnectorStatus {
        let mut status = self.lock().clone();
        if status.is_requested {
            status.state = ConnectorState::Running;
        }
        status
    }

    /// Starts a run now, or after the current one.
    pub fn request_run(&self) {
        self.lock().is_requested = true;
        self.requested.notify_waiters();
    }

    pub(super) fn update(&self, change: impl FnOnce(&mut ConnectorStatus)) {
        change(&mut self.lock());
    }

    /// Waits until `time`, or until a run is requested.
    pub(super) async fn wait(&self, time: Option<i64>) {
        let requested = self.requested.notified();
        self.lock().next_run = time;
        if !self.status().is_requested {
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
        if std::mem::take(&mut self.is_requested) || self.state == ConnectorState::Waiting {
            self.state = ConnectorState::Running;
        }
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
    /// Its position, for users.
    pub position: String,
}

impl Totals {
    pub(super) fn add(&mut self, producer: &Producer) {
        self.rows += producer.rows;
        self.rejected += producer.rejected;
    }
}

pub(super) fn now() -> i64 {
    let elapsed = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    i64::try_from(elapsed.as_micros()).unwrap_or(i64::MAX)
}
