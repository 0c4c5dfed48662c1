//! Admits batches of SDK events, and commits those that wait for the same table together.

use std::{
    collections::{HashMap, VecDeque},
    sync::Arc,
};

use bytes::Bytes;
use parking_lot::Mutex;
use tagma_core::{ErrorKind, ErrorReason, LogIndex, schema::Name};
use tagma_load::events::{EventFormat, EventTable, Link, Records, decode};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

use super::{links::Linker, tables::EventSource, writer::Writer};
use crate::{
    clock::now_micros,
    error::{Error, Result, for_public},
    service::Context,
};

/// Maximum size of a batch's JSON.
pub(crate) const REQUEST_BYTES_MAX: usize = 4 << 20;
/// Maximum size of all batches that are not committed yet.
const PENDING_BYTES_MAX: usize = 32 << 20;
/// A smaller batch counts as this size, which limits the number of pending batches.
const REQUEST_BYTES_MIN: usize = 8 << 10;
/// Number of messages after which a write includes no further batch.
const WRITE_MESSAGES: usize = 16_384;
const RETRY_MS: u64 = 1_000;

const MESSAGES: &str = "tagma_events_messages_total";
const PROBLEMS: &str = "tagma_events_problems_total";

/// The content of one request.
pub(crate) struct EventBatch {
    pub(crate) format: EventFormat,
    pub(crate) json: Bytes,
    pub(crate) default_type: String,
    pub(crate) project: String,
}

/// The outcome of a batch.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Collected {
    pub(crate) accepted: u64,
    pub(crate) duplicates: u64,
    /// The number of values that did not fit their column.
    pub(crate) unparsed: u64,
    pub(crate) rejected_merges: u64,
    pub(crate) index: LogIndex,
}

/// The pending batches and the writers of all tables of SDK events.
pub(crate) struct Collector {
    budget: Arc<Semaphore>,
    queues: Mutex<HashMap<Name, Arc<TableQueue>>>,
}

struct TableQueue {
    jobs: Mutex<VecDeque<Job>>,
    writer: tokio::sync::Mutex<Writer>,
}

struct Job {
    records: Records,
    reply: oneshot::Sender<Result<Collected>>,
    /// The batch's share of [`PENDING_BYTES_MAX`]. It is held until the commit, even if the client
    /// disconnects.
    permit: Arc<OwnedSemaphorePermit>,
}

impl Default for Collector {
    fn default() -> Self {
        Self {
            budget: Arc::new(Semaphore::new(PENDING_BYTES_MAX)),
            queues: Mutex::default(),
        }
    }
}

impl Collector {
    /// The instance of this coordinator.
    pub(crate) fn shared(context: &Context) -> Arc<Self> {
        context.state()
    }

    /// Commits a batch to the tables of `source`. `context` must act for Tagma itself.
    ///
    /// # Errors
    /// Invalid for a malformed batch. After any other error, the client should retry.
    pub(crate) async fn collect(
        &self,
        context: &Context,
        source: &EventSource,
        batch: EventBatch,
    ) -> Result<Collected> {
        let arrived_us = now_micros();
        let permit = Arc::new(self.admit(batch.json.len())?);
        let decoding = move || {
            (
                decode(
                    batch.format,
                    &batch.json,
                    &batch.default_type,
                    &batch.project,
                    arrived_us,
                ),
                permit,
            )
        };
        let decoded = tokio::task::spawn_blocking(decoding).await;
        let (decoded, permit) =
            decoded.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
        let decoded = decoded.map_err(|why| Error::new(ErrorKind::Invalid, why))?;
        let committed = self.commit(context, &source.name, decoded.records, &permit);
        let mut total = committed.await?;
        let count = |metric: &'static str, label: (&'static str, &'static str), count: u64| {
            metrics::counter!(metric, "source" => source.name.to_string(), label.0 => label.1)
                .increment(count);
        };
        count(MESSAGES, ("outcome", "accepted"), total.accepted);
        count(MESSAGES, ("outcome", "duplicate"), total.duplicates);
        count(PROBLEMS, ("problem", "unparsed_value"), total.unparsed);
        if !decoded.links.is_empty() {
            let linker = Linker {
                context: context.clone(),
                source: source.clone(),
            };
            let linked = self.link(&linker, decoded.links, &permit, &mut total);
            Box::pin(linked).await.map_err(retryable)?;
        }
        count(
            PROBLEMS,
            ("problem", "rejected_merge"),
            total.rejected_merges,
        );
        // The number would tell the holder of a public key which IDs belong to customers.
        if !source.is_trusted {
            total.rejected_merges = 0;
        }
        Ok(total)
    }

    /// Applies the identity links that a committed batch declares. Those of repeated messages are
    /// included, because their first request may have failed at this point.
    async fn link(
        &self,
        linker: &Linker,
        links: Vec<Link>,
        permit: &Arc<OwnedSemaphorePermit>,
        total: &mut Collected,
    ) -> Result<()> {
        let (context, source) = (&linker.context, &linker.source.name);
        let (open, rows) = linker.open(links, total.index).await?;
        if !rows.is_empty() {
            let written = self.commit(context, source, vec![rows], permit).await?;
            total.index = total.index.max(written.index);
        }
        let merged = linker.merge(&open, total.index).await?;
        let rejected = self
            .commit(context, source, merged.rejected, permit)
            .await?;
        total.rejected_merges = rejected.accepted + rejected.duplicates;
        total.index = total.index.max(merged.index).max(rejected.index);
        Ok(())
    }

    async fn commit(
        &self,
        context: &Context,
        source: &Name,
        tables: Vec<Records>,
        permit: &Arc<OwnedSemaphorePermit>,
    ) -> Result<Collected> {
        let mut outcomes = Vec::new();
        for records in tables {
            let queue = self.queue(source, records.table())?;
            let (reply, outcome) = oneshot::channel();
            queue.jobs.lock().push_back(Job {
                records,
                reply,
                permit: Arc::clone(permit),
            });
            // One task per job, so that none is left waiting and no client can cancel a write.
            tokio::spawn(queue.commit_next(context.clone()));
            outcomes.push(outcome);
        }
        let mut total = Collected::default();
        for outcome in outcomes {
            let lost = |_| Error::new(ErrorKind::Unavailable, "the write was interrupted: retry");
            let part = outcome.await.map_err(lost)??;
            total.accepted += part.accepted;
            total.duplicates += part.duplicates;
            total.unparsed += part.unparsed;
            total.index = total.index.max(part.index);
        }
        Ok(total)
    }

    fn admit(&self, bytes: usize) -> Result<OwnedSemaphorePermit> {
        if bytes > REQUEST_BYTES_MAX {
            let message = "the batch is larger than 4 MiB: send smaller batches";
            return Err(Error::new(ErrorKind::Invalid, message).because(ErrorReason::TooLarge));
        }
        let bytes = bytes.max(REQUEST_BYTES_MIN) as u32;
        let permit = Arc::clone(&self.budget).try_acquire_many_owned(bytes);
        permit.map_err(|_| {
            Error::new(
                ErrorKind::Exhausted,
                "too many events are pending: retry shortly",
            )
            .because(ErrorReason::QueueFull)
            .retry_after_ms(RETRY_MS)
        })
    }

    fn queue(&self, source: &Name, kind: EventTable) -> Result<Arc<TableQueue>> {
        let name = Name::new(&format!("{source}{}", kind.suffix()));
        let name = name.map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
        let mut queues = self.queues.lock();
        let queue = queues.entry(name.clone()).or_insert_with(|| {
            Arc::new(TableQueue {
                jobs: Mutex::default(),
                writer: tokio::sync::Mutex::new(Writer::new(name, kind)),
            })
        });
        Ok(Arc::clone(queue))
    }
}

impl TableQueue {
    /// Commits the oldest jobs in one write, unless other tasks have taken them all.
    async fn commit_next(self: Arc<Self>, context: Context) {
        let mut writer = self.writer.lock().await;
        let (mut group, mut clients, mut messages) = (Vec::new(), Vec::new(), 0);
        while messages < WRITE_MESSAGES {
            let Some(job) = self.jobs.lock().pop_front() else {
                break;
            };
            messages += job.records.len();
            group.push(job.records);
            clients.push((job.reply, job.permit));
        }
        if group.is_empty() {
            return;
        }
        let outcome = Box::pin(writer.write(&context, group))
            .await
            .map_err(retryable);
        for (position, (reply, _permit)) in clients.into_iter().enumerate() {
            let own = outcome.as_ref().map(|all| all[position]);
            let _disconnected = reply.send(own.map_err(Error::clone));
        }
    }
}

/// Makes the error of a write retryable. SDKs discard a batch after a client error, and a failed
/// write is never the batch's fault.
fn retryable(error: Error) -> Error {
    let error = match error.kind() {
        ErrorKind::NotLeader => return error,
        ErrorKind::Exhausted => error,
        _ => Error::new(ErrorKind::Unavailable, error.to_string()),
    };
    for_public(error).retry_after_ms(RETRY_MS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pending_batches_are_limited_until_they_are_committed() {
        let collector = Collector::default();
        let admit = |_| collector.admit(REQUEST_BYTES_MAX).unwrap();
        let pending: Vec<_> = (0..PENDING_BYTES_MAX / REQUEST_BYTES_MAX)
            .map(admit)
            .collect();
        let error = collector.admit(1).unwrap_err();
        assert_eq!(
            (error.kind(), error.retry_after()),
            (ErrorKind::Exhausted, Some(RETRY_MS))
        );
        drop(pending);
        assert!(collector.admit(1).is_ok());
    }

    #[test]
    fn a_failed_write_does_not_name_the_bucket() {
        for kind in [
            ErrorKind::Unavailable,
            ErrorKind::Timeout,
            ErrorKind::Invalid,
            ErrorKind::NotFound,
            ErrorKind::Exhausted,
        ] {
            let error = retryable(Error::new(
                kind,
                "cannot create http://127.0.0.1/bucket/key",
            ));
            assert!(!error.to_string().contains("bucket"), "{error}");
            assert_eq!(error.retry_after(), Some(RETRY_MS));
        }
    }
}
