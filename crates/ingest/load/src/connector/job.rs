//! When a connector reads its source: the schedule, and retries after errors.

use std::{sync::Arc, time::Duration};

use tagma_client::{Connection, Failure};
use tagma_core::{
    ErrorKind, ErrorReason, LogIndex, Message, ToMessage,
    backoff::Backoff,
    schema::{TableKind, TableSchema},
    time::{MICROS_PER_SECOND, Zone},
};
use tagma_proto::pb::ingest::v1::ListQualityRequest;
use tokio::{runtime::Handle, task::JoinHandle};
use tokio_util::sync::CancellationToken;

use super::{
    ConnectorDocument, ConnectorEnvironment, ConnectorHost, ConnectorMonitor, ConnectorState,
    RunRequest, environment::invalid_setting, monitor::now, source::RunMemory,
};
use crate::{NoProgress, Session};

const BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));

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
    /// When the last complete run of any version of the document started.
    pub synced: Option<i64>,
    /// The server that runs it.
    pub host: Arc<dyn ConnectorHost>,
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
        *self.monitor.current_job() = self.stop.clone();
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
        let schedules = self.document.schedules(self.zone);
        let after = |time: i64| match schedules.as_slice() {
            [] => Some(time + FAILED_PAUSE),
            all => all.iter().filter_map(|one| one.next_after(time)).min(),
        };
        let mut next = self.last_run.map_or(Some(now()), after);
        self.monitor
            .update(|status| status.state = ConnectorState::Waiting);
        let mut failures = 0;
        let mut memory = RunMemory::default();
        loop {
            self.monitor.wait(next).await;
            let (started, request) = (now(), self.monitor.status().active);
            let result = self.read_source(&mut memory, &request).await;
            if self.stop.is_cancelled() {
                return;
            }
            let state = result
                .as_ref()
                .err()
                .map_or(ConnectorState::Waiting, state_after);
            next = after(now());
            if state == ConnectorState::Retrying {
                failures += 1;
                next = Some(now() + BACKOFF.delay_micros(failures));
            } else {
                failures = 0;
            }
            self.monitor.update(|status| {
                status.state = state;
                // A confirmation is for the source as it was, so a retry does not inherit it.
                status.active.allows_deletions = false;
                if state != ConnectorState::Retrying {
                    status.active = RunRequest::default();
                }
                status.errors += u64::from(result.is_err());
                let redact = |message| self.redact(message);
                match result {
                    Ok(warnings) => {
                        status.synced = Some(started);
                        status.warnings = warnings.into_iter().map(redact).collect();
                    }
                    Err(error) => status.last_error = Some((now(), redact(error.to_message()))),
                }
            });
        }
    }

    /// Removes secrets from the text. If it had any, the diagnostic is dropped too.
    fn redact(&self, message: Message) -> Message {
        let redacted = self.environment.redact(message.text.clone());
        if redacted == message.text {
            message
        } else {
            redacted.into()
        }
    }

    /// Returns warnings.
    async fn read_source(
        &self,
        memory: &mut RunMemory,
        request: &RunRequest,
    ) -> Result<Vec<Message>, Failure> {
        let mut warnings = self.document.source.read(self, memory, request).await?;
        // Its table may be newer than this job, and has keys per person on purpose.
        if self.document.kind.created_table.is_some() {
            return Ok(warnings);
        }
        let table = self.destination()?;
        if table.kind == TableKind::Keyed && table.key_scope.is_none() {
            let table = table.name.to_string();
            let listing = self.connection.list_quality(ListQualityRequest { table });
            // The run is complete, with or without them.
            if let Some(Ok(listed)) = self.stop.run_until_cancelled(listing).await {
                warnings.retain(|warning| !listed.warnings.contains(&warning.text));
                warnings.extend(listed.warnings.into_iter().map(Message::from));
            }
        }
        Ok(warnings)
    }

    pub(super) fn destination(&self) -> Result<&TableSchema, Failure> {
        self.table.as_ref().ok_or_else(|| {
            let problem = format!("table `{}` does not exist: declare it", self.document.table);
            invalid_setting("table", problem)
        })
    }

    /// Whether the table has rows, and all of them came from this connector.
    pub(super) fn is_only_writer(&self) -> bool {
        let catalog = self.host.catalog();
        let own_rows = self.document.totals(&catalog).rows;
        own_rows > 0 && catalog.rows_of(&self.document.table).rows <= own_rows
    }

    pub(super) fn session(&self) -> Session<'_> {
        Session {
            connection: &self.connection,
            progress: &NoProgress,
            stop: self.stop.child_token(),
        }
    }
}

pub(super) fn is_fenced(failure: &Failure) -> bool {
    matches!(failure, Failure::Remote(error) if error.reason == Some(ErrorReason::Fenced))
}

pub(super) fn state_after(failure: &Failure) -> ConnectorState {
    use ErrorKind::{Exhausted, NotLeader, Timeout, Unavailable};
    // A former leader can open a producer once more before it learns that it was replaced.
    if is_fenced(failure)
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
