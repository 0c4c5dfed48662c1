//! Admits the requests to one connector, and commits those that wait together.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use bytes::Bytes;
use tagma_client::Failure;
use tagma_core::{ErrorKind, ToMessage, message, time};
use tagma_proto::pb::ingest::v1::{OpenProducerRequest, WriteRequest};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

use super::{
    InboundRequest, RecentRequest, RecentRequests, RequestOutcome, missing_fields::MissingFields,
};
use crate::{
    connector::{ConnectorJob, job::is_fenced},
    stream::json_write,
};

/// Maximum size of all rows that are not committed yet.
const PENDING_BYTES_MAX: usize = 32 << 20;
/// A smaller request counts as this size, which limits the number of pending requests.
const REQUEST_BYTES_MIN: usize = 8 << 10;
/// A write includes no further request once it has this many rows, or bytes.
const WRITE_ROWS: usize = 8_192;
const WRITE_BYTES: usize = 4 << 20;
/// Another leader, or the inbox of an earlier revision, can have opened the producer.
const ATTEMPTS: usize = 3;

/// Where the requests to one revision of a connector arrive.
pub struct Inbox {
    job: ConnectorJob,
    zone: time::Zone,
    recent: Arc<RecentRequests>,
    budget: Arc<Semaphore>,
    queue: Mutex<VecDeque<PendingRows>>,
    missing_fields: Mutex<MissingFields>,
    /// `None` until it is opened, and after a write whose outcome is unknown.
    producer: tokio::sync::Mutex<Option<ProducerState>>,
}

struct PendingRows {
    rows: Vec<String>,
    reply: oneshot::Sender<Result<Committed, Failure>>,
    /// Held until the commit, even if the sender disconnects.
    permit: OwnedSemaphorePermit,
}

struct ProducerState {
    id: u64,
    epoch: u64,
    last_sequence: u64,
    next_row: u64,
}

#[derive(Clone, Copy)]
struct Committed {
    /// Whether the write had rows of erased people.
    has_suppressed: bool,
}

impl Inbox {
    /// `job` is not run. `recent` can outlive a revision.
    pub fn new(job: ConnectorJob, recent: Arc<RecentRequests>) -> Self {
        let own_zone = job
            .table
            .as_ref()
            .and_then(|table| table.timezone.as_deref());
        let zone = own_zone.and_then(|name| time::zone(name).ok());
        Self {
            zone: zone.unwrap_or(job.zone),
            job,
            recent,
            budget: Arc::new(Semaphore::new(PENDING_BYTES_MAX)),
            queue: Mutex::default(),
            missing_fields: Mutex::default(),
            producer: tokio::sync::Mutex::default(),
        }
    }

    /// Verifies a request and commits its rows. Returns their number.
    ///
    /// # Errors
    /// Invalid if the request is at fault. After any other error, the sender should retry.
    pub async fn receive(
        self: Arc<Self>,
        request: InboundRequest,
        is_paused: bool,
    ) -> Result<usize, Failure> {
        let erasure = self.job.host.catalog().erasures.last;
        let mut outcome = RequestOutcome::Unverified;
        let mut has_suppressed = false;
        let result = match self.verified_rows(&request, is_paused, &mut outcome) {
            Ok(rows) if rows.is_empty() => Ok(0),
            Ok(rows) => {
                let count = rows.len();
                let committed = Arc::clone(&self).commit(rows).await;
                has_suppressed = committed.as_ref().is_ok_and(|one| one.has_suppressed);
                committed.map(|_| count)
            }
            Err(error) => Err(error),
        };
        let body = Bytes::from(request.body);
        self.recent.record(RecentRequest {
            time: request.time,
            outcome: match result {
                Ok(0) => RequestOutcome::Ignored,
                Ok(_) => RequestOutcome::Stored,
                Err(_) => outcome,
            },
            error: result.as_ref().err().map(|error| error.to_message()),
            body: if has_suppressed { Bytes::new() } else { body },
            erasure,
        });
        result
    }

    /// Sets `on_error` once the request is verified.
    fn verified_rows(
        &self,
        request: &InboundRequest,
        is_paused: bool,
        on_error: &mut RequestOutcome,
    ) -> Result<Vec<String>, Failure> {
        let receiver = self.job.document.receiver()?;
        receiver.verify(request, self.job.environment.as_ref())?;
        *on_error = RequestOutcome::Failed;
        if is_paused {
            let problem = message!(
                "connector_paused",
                "connector `{name}` is paused: resume it first",
                name = self.job.document.name
            );
            return Err(Failure::local(ErrorKind::Unavailable, problem));
        }
        let table = self.job.destination().map_err(retryable)?;
        receiver.rows(request, table, self.zone)
    }

    /// Whether a request only tests the URL. It needs no verification, and is not recorded.
    pub fn is_ping(&self, request: &InboundRequest) -> bool {
        let receiver = self.job.document.receiver();
        receiver.is_ok_and(|receiver| receiver.is_ping(request))
    }

    async fn commit(self: Arc<Self>, rows: Vec<String>) -> Result<Committed, Failure> {
        let bytes = rows.iter().map(String::len).sum::<usize>();
        let bytes = bytes.clamp(REQUEST_BYTES_MIN, PENDING_BYTES_MAX) as u32;
        let permit = Arc::clone(&self.budget).try_acquire_many_owned(bytes);
        let permit = permit.map_err(|_| {
            Failure::local(
                ErrorKind::Exhausted,
                "too many requests are pending: retry shortly",
            )
        })?;
        let (reply, outcome) = oneshot::channel();
        self.queue().push_back(PendingRows {
            rows,
            reply,
            permit,
        });
        // One task per request, so that none is left waiting and no sender can cancel a write.
        tokio::spawn(self.commit_next());
        let lost = |_| Failure::local(ErrorKind::Unavailable, "the write was interrupted: retry");
        outcome.await.map_err(lost)?
    }

    /// Commits the oldest requests in one write, unless other tasks have taken them all.
    async fn commit_next(self: Arc<Self>) {
        let mut producer = self.producer.lock().await;
        let mut rows = Vec::new();
        let mut senders = Vec::new();
        let mut bytes = 0;
        while rows.len() < WRITE_ROWS && bytes < WRITE_BYTES {
            let Some(pending) = self.queue().pop_front() else {
                break;
            };
            bytes += pending.rows.iter().map(String::len).sum::<usize>();
            rows.extend(pending.rows);
            senders.push((pending.reply, pending.permit));
        }
        if senders.is_empty() {
            return;
        }
        self.warn_of_missing_fields(&rows);
        let mut result = self.write(&mut producer, rows.clone()).await;
        for _ in 1..ATTEMPTS {
            if result.as_ref().is_err_and(is_fenced) {
                result = self.write(&mut producer, rows.clone()).await;
            }
        }
        if let Err(error) = &result {
            let now = self.job.host.now();
            self.job.monitor.update(|status| {
                status.errors += 1;
                status.last_error = Some((now, error.to_message()));
            });
        }
        for (reply, _permit) in senders {
            let _disconnected = reply.send(result.clone().map_err(retryable));
        }
    }

    fn warn_of_missing_fields(&self, rows: &[String]) {
        let fields = self.missing_fields.lock();
        let mut fields = fields.unwrap_or_else(PoisonError::into_inner);
        let earlier = fields.warning();
        for row in rows {
            fields.add(row);
        }
        self.job.monitor.update(|status| {
            status.warnings.retain(|one| Some(one) != earlier.as_ref());
            status.warnings.extend(fields.warning());
        });
    }

    #[tagma_macros::boxed]
    async fn write(
        &self,
        producer: &mut Option<ProducerState>,
        rows: Vec<String>,
    ) -> Result<Committed, Failure> {
        let mut state = match producer.take() {
            Some(state) => state,
            None => self.open_producer().await?,
        };
        let first_row = state.next_row;
        state.next_row += rows.len() as u64;
        state.last_sequence += 1;
        let table = self.job.destination()?.clone();
        let zone = self.zone;
        let built = tokio::task::spawn_blocking(move || json_write(&table, zone, first_row, rows));
        let built = built.await;
        let request = WriteRequest {
            producer: state.id,
            epoch: state.epoch,
            sequence: state.last_sequence,
            ..built.map_err(|error| Failure::internal("cannot convert the rows", error))?
        };
        let written = self.job.connection.write(request).await?;
        *producer = Some(state);
        Ok(Committed {
            has_suppressed: written.suppressed > 0,
        })
    }

    /// Fences all earlier writes.
    async fn open_producer(&self) -> Result<ProducerState, Failure> {
        self.job.host.check_leadership()?;
        let name = self.job.document.position_name(self.job.generation);
        let opening = self
            .job
            .connection
            .open_producer(OpenProducerRequest { name });
        let opened = opening.await?;
        let totals = self.job.document.totals(&self.job.host.catalog());
        Ok(ProducerState {
            id: opened.producer,
            epoch: opened.epoch,
            last_sequence: opened.last_sequence,
            next_row: totals.rows + totals.rejected + totals.suppressed + 1,
        })
    }

    fn queue(&self) -> MutexGuard<'_, VecDeque<PendingRows>> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Senders discard a request after a client error, and this failure is not the request's fault.
/// The text of the result, which can name the server's settings, is hidden from senders.
pub(in crate::connector) fn retryable(error: Failure) -> Failure {
    Failure::local(ErrorKind::Unavailable, error.to_message())
}
