//! When a connector reads its source: the schedule, and retries after errors.

use std::sync::Arc;

use tagma_client::{Connection, Failure};
use tagma_core::{
    ErrorKind, ErrorReason, LogIndex,
    schema::TableSchema,
    time::{MICROS_PER_SECOND, Zone},
};
use tokio::{runtime::Handle, task::JoinHandle};
use tokio_util::sync::CancellationToken;

use super::{
    ConnectorDocument, ConnectorEnvironment, ConnectorMonitor, ConnectorState, bucket::ObjectSet,
    document::SourceSettings, environment::invalid_setting, monitor::now,
};
use crate::{NoProgress, Session};

const BACKOFF_MIN: i64 = MICROS_PER_SECOND;
const BACKOFF_MAX: i64 = 60 * MICROS_PER_SECOND;

/// How long a failed connector without a schedule waits. A secret may have been corrected by then.
const FAILED_PAUSE: i64 = 300 * MICROS_PER_SECOND;

/// A connector with all that it needs to run.
pub struct ConnectorJob {
    /// What to read.
    pub document: ConnectorDocument,
    /// The destination; `None` if it does not exist.
    pub table: Option<TableSchema>,
    /// The table's generation.
    pub generation: LogIndex,
    /// The cluster's time zone.
    pub zone: Zone,
    /// When the last complete run of this document started. `None`: it runs immediately.
    pub last_run: Option<i64>,
    /// The cluster.
    pub connection: Arc<Connection>,
    /// Its secrets and allowed hosts.
    pub environment: Arc<dyn ConnectorEnvironment>,
    /// Where it reports.
    pub monitor: Arc<ConnectorMonitor>,
    /// Ends it.
    pub stop: CancellationToken,
}

impl ConnectorJob {
    /// Runs until `stop`, on a thread of its own, because it reads and writes local files.
    pub fn spawn(self) -> JoinHandle<()> {
        let runtime = Handle::current();
        tokio::task::spawn_blocking(move || {
            runtime.block_on(async {
                tokio::select! {
                    // A stopped job must leave a requested run to its successor.
                    biased;
                    () = self.stop.cancelled() => {}
                    () = Box::pin(self.run()) => {}
                }
            });
        })
    }

    async fn run(&self) {
        let schedule = self.document.schedule(self.zone).ok().flatten();
        let after = |time: i64| match &schedule {
            Some(schedule) => schedule.next_after(time),
            None => Some(time + FAILED_PAUSE),
        };
        let mut next = self.last_run.map_or(Some(now()), after);
        self.monitor
            .update(|status| status.state = ConnectorState::Waiting);
        let (mut backoff, mut done) = (BACKOFF_MIN, ObjectSet::new());
        loop {
            self.monitor.wait(next).await;
            let started = now();
            let result = self.read_source(&mut done).await;
            if self.stop.is_cancelled() {
                return;
            }
            let state = result
                .as_ref()
                .err()
                .map_or(ConnectorState::Waiting, state_after);
            next = after(now());
            if state == ConnectorState::Retrying {
                next = Some(now() + backoff);
                backoff = (backoff * 2).min(BACKOFF_MAX);
            } else {
                backoff = BACKOFF_MIN;
            }
            self.monitor.update(|status| {
                status.state = state;
                status.errors += u64::from(result.is_err());
                match result {
                    Ok(()) => status.synced = Some(started),
                    Err(error) => status.last_error = Some((now(), error.to_string())),
                }
            });
        }
    }

    async fn read_source(&self, done: &mut ObjectSet) -> Result<(), Failure> {
        let Some(table) = &self.table else {
            let problem = format!("table `{}` does not exist: declare it", self.document.table);
            return Err(invalid_setting("table", problem));
        };
        match &self.document.source {
            SourceSettings::Kafka(source) => source.run(self, table).await,
            SourceSettings::Database(source) => source.run(self, table).await,
            SourceSettings::Bucket(source) => source.run(self, done).await,
        }
    }

    pub(super) fn session(&self) -> Session<'_> {
        Session {
            connection: &self.connection,
            progress: &NoProgress,
            stop: self.stop.child_token(),
        }
    }
}

pub(super) fn state_after(failure: &Failure) -> ConnectorState {
    use ErrorKind::{Exhausted, NotLeader, Timeout, Unavailable};
    // A former leader can open a producer once more before it learns that it was replaced.
    let is_fenced =
        matches!(failure, Failure::Remote(error) if error.reason == Some(ErrorReason::Fenced));
    if is_fenced
        || matches!(
            failure.kind(),
            Exhausted | NotLeader | Timeout | Unavailable
        )
    {
        ConnectorState::Retrying
    } else {
        ConnectorState::Failed
    }
}
