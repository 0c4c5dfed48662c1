//! One partition: opened, read, cut into requests, sent.

use std::{sync::Arc, time::Duration};

use futures::{
    StreamExt,
    future::{BoxFuture, FutureExt},
    stream::FuturesOrdered,
};
use tagma_client::{Connection, Failure};
use tagma_core::{ErrorKind, ErrorReason};
use tagma_proto::pb::ingest::v1::{
    OpenProducerRequest, OpenProducerResponse, WriteRequest, WriteResponse,
};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{
    StartFrom, StreamOptions,
    change::{UnchangedState, UnchangedValues},
    converter::Converter,
    entry::Entry,
    log_source::{Bounds, FetchLimits, Fetched, LogSource, SourceError},
    metrics,
    position::{Position, TombstoneDefault},
    report::{Operation, StreamProgress},
    rewind::{LogState, Rewind},
    rows::Rows,
    send::{passes, send},
};

/// Requests on their way at the same time; one read may make a few more.
const IN_FLIGHT: usize = 4;
/// Bytes that one read waits for, up to the time that messages are collected for.
const READ_BYTES_MIN: i32 = 256 * 1024;
/// Bytes of one read.
const READ_BYTES_MAX: i32 = 4 * 1024 * 1024;
/// Reads in a row that bring nothing, where the log says that there is something.
const EMPTY_READS_MAX: u32 = 50;
/// The offsets before the position in which a source table's last row is looked for, by attempt.
const RECALL_OFFSETS: [i64; 2] = [100, 50_000];

/// A partition to stream, and all that takes.
pub(super) struct Partition<S> {
    pub(super) source: Arc<S>,
    pub(super) connection: Arc<Connection>,
    pub(super) options: Arc<StreamOptions>,
    pub(super) progressed: Arc<StreamProgress>,
    /// Asks to stop in order.
    pub(super) stop: CancellationToken,
    pub(super) partition: i32,
    /// Where to begin if it was never read.
    pub(super) from: StartFrom,
    /// Shared by all partitions.
    pub(super) tombstones: watch::Sender<TombstoneDefault>,
}

/// A request that was taken: its sequence, the offset behind it, what it did.
struct Taken {
    sequence: u64,
    position: i64,
    skipped: u64,
    outcome: WriteResponse,
}

/// How far one partition has come.
struct Running {
    producer: OpenProducerResponse,
    sequence: u64,
    /// Where to read next.
    next: Position,
    /// Why the stream stops once the requests in flight are committed.
    failure: Option<Failure>,
    /// Where to stop reading.
    until: Option<i64>,
    is_taken: watch::Sender<u64>,
    in_flight: FuturesOrdered<BoxFuture<'static, Result<Taken, Failure>>>,
    empty_reads: u32,
    unchanged: UnchangedState,
    /// The delay before the next read, after an error.
    delay: Duration,
}

impl<S: LogSource> Partition<S> {
    /// Streams until it is asked to stop, or until the end that the partition has now.
    ///
    /// # Errors
    /// Whatever does not pass by waiting.
    pub(super) async fn run(self) -> Result<(), Failure> {
        let started = tokio::select! {
            started = self.start() => started?,
            () = self.stop.cancelled() => return Ok(()),
        };
        self.stream(started).await
    }

    async fn start(&self) -> Result<Running, Failure> {
        let producer = self.open().await?;
        self.progressed.succeeded(Operation::Write(self.partition));
        let tombstones_delete = self.tombstone_default(&producer).await;
        let bounds = self.bounds().await?;
        self.progressed.succeeded(Operation::Read(self.partition));
        let known = !producer.position.is_empty();
        let at = |offset| Position::starting_at(offset, tombstones_delete);
        let stored = match (known, self.from) {
            (true, _) => self.position(&producer)?,
            (false, StartFrom::Earliest) => at(bounds.first),
            (false, StartFrom::Latest) => at(bounds.end),
        };
        self.progressed.update(self.partition, |standing| {
            standing.position = stored.offset;
            standing.end = bounds.end;
        });
        let mut running = Running {
            sequence: producer.last_sequence,
            is_taken: watch::Sender::new(producer.last_sequence),
            producer,
            next: stored,
            failure: None,
            until: self.options.until_end.then_some(bounds.end),
            in_flight: FuturesOrdered::new(),
            empty_reads: 0,
            unchanged: UnchangedState::default(),
            delay: Duration::ZERO,
        };
        self.follow_rewind(&mut running, bounds, None).await?;
        let topic_id = self.source.topic_id();
        let gains_id = running.next.topic_id.is_none() && topic_id.is_some();
        running.next.enter(topic_id, None);
        // A start at the end, and the topic's ID, must count even if no message follows.
        if known && gains_id || !known && self.from == StartFrom::Latest {
            self.launch(&mut running, Rows::default());
        }
        Ok(running)
    }

    /// Waits until the other partitions have shown whether the stream is new.
    async fn tombstone_default(&self, producer: &OpenProducerResponse) -> bool {
        self.tombstones.send_modify(|default| default.add(producer));
        let mut shared = self.tombstones.subscribe();
        // It cannot fail, because this partition has a sender.
        drop(shared.wait_for(TombstoneDefault::is_known).await);
        let mut deletes = false;
        self.tombstones
            .send_modify(|default| deletes = default.choose());
        deletes
    }

    async fn open(&self) -> Result<OpenProducerResponse, Failure> {
        loop {
            let request = OpenProducerRequest {
                name: self.options.producer(self.partition),
            };
            match self.connection.open_producer(request).await {
                Ok(opened) => return Ok(opened),
                Err(error) if passes(&error) => {
                    let operation = Operation::Write(self.partition);
                    let delay = self.progressed.failed(operation, &error.message);
                    tokio::time::sleep(delay).await;
                }
                Err(error) => return Err(error.into()),
            }
        }
    }

    fn position(&self, producer: &OpenProducerResponse) -> Result<Position, Failure> {
        Position::parse(&producer.position).ok_or_else(|| {
            let message = format!(
                "partition {}: the stored position `{}` is not an offset: check whether another \
                 program used this partition's producer",
                self.partition, producer.position
            );
            Failure::local(ErrorKind::Invalid, message)
        })
    }

    async fn bounds(&self) -> Result<Bounds, Failure> {
        loop {
            match self.source.bounds(self.partition).await {
                Ok(bounds) => return Ok(bounds),
                Err(error) => self.wait_to_retry(error).await?,
            }
        }
    }

    async fn wait_to_retry(&self, error: SourceError) -> Result<(), Failure> {
        match error {
            SourceError::Refused(why) => Err(self.refused(&why)),
            error if self.stop.is_cancelled() => Err(Failure::Interrupted(error.to_string())),
            error => {
                tokio::time::sleep(self.read_failed(&error)).await;
                Ok(())
            }
        }
    }

    /// Checks that the log continues the position, and returns whether the position has moved
    /// back. `fetched` is the response that raised the doubt, if any did.
    async fn follow_rewind(
        &self,
        running: &mut Running,
        bounds: Bounds,
        fetched: Option<&Fetched>,
    ) -> Result<bool, Failure> {
        let log = LogState {
            bounds,
            topic_id: self.source.topic_id(),
            next_epoch: fetched.and_then(|fetched| fetched.epoch),
        };
        let rewind = loop {
            match Rewind::find(self.source.as_ref(), self.partition, &running.next, log).await {
                Ok(Some(rewind)) => break rewind,
                Ok(None) => return Ok(false),
                Err(error) => self.wait_to_retry(error).await?,
            }
        };
        let what = rewind.describe(running.next.offset);
        let advice = match rewind.resumed(&running.next) {
            Some(resumed) if self.options.allows_rewind => {
                let (partition, offset) = (self.partition, resumed.offset);
                let warning = format!("partition {partition}: {what}; continuing at {offset}");
                self.progressed.warn(&warning);
                running.next = resumed;
                running.until = running.until.map(|_| bounds.end);
                self.launch(running, Rows::default());
                return Ok(true);
            }
            Some(resumed) => format!(
                "add --allow-rewind to keep the table's rows and continue at offset {}",
                resumed.offset
            ),
            None => "to read it from the start, use a different --cluster name".to_owned(),
        };
        let message = format!("partition {}: {what}; {advice}", self.partition);
        Err(Failure::local(ErrorKind::Expired, message))
    }

    async fn stream(&self, mut running: Running) -> Result<(), Failure> {
        let mut converter = Converter::new(&self.options, running.producer.position.is_empty());
        if self.options.changes.is_some() && !running.producer.position.is_empty() {
            let recalling = self.recall_columns(&mut converter, running.next.offset);
            self.stop.run_until_cancelled(recalling).await.transpose()?;
        }
        let mut reading: Option<BoxFuture<'static, Result<Fetched, SourceError>>> = None;
        let mut is_stopped = false;
        loop {
            let is_at_end = running.until.is_some_and(|end| running.next.offset >= end);
            if is_stopped || is_at_end || running.failure.is_some() {
                // What is being read is read again by whoever goes on here.
                reading = None;
                if running.in_flight.is_empty() {
                    return running.failure.map_or(Ok(()), Err);
                }
            } else if reading.is_none() && running.in_flight.len() < IN_FLIGHT {
                let delay = std::mem::take(&mut running.delay);
                reading = Some(self.read(running.next.offset, delay));
            }
            tokio::select! {
                biased;
                () = self.stop.cancelled(), if !is_stopped => is_stopped = true,
                Some(taken) = running.in_flight.next() => self.taken(&running, &taken?),
                fetched = poll(&mut reading) => {
                    reading = None;
                    let handled = self.fetched(&mut running, &mut converter, fetched).await;
                    running.failure = handled.err();
                }
            }
        }
    }

    /// Reads messages before the offset `end` again, to learn which columns the source had.
    async fn recall_columns(&self, converter: &mut Converter, end: i64) -> Result<(), Failure> {
        let limits = FetchLimits {
            bytes_min: 1,
            bytes_max: READ_BYTES_MAX,
            wait: Duration::ZERO,
        };
        let first = self.bounds().await?.first;
        for offsets in RECALL_OFFSETS {
            let mut next = first.max(end - offsets);
            let mut is_complete = next == first;
            while next < end {
                match self.source.fetch(self.partition, next, limits).await {
                    Ok(mut fetched) if fetched.next > next => {
                        fetched.messages.retain(|message| message.offset < end);
                        is_complete |= converter.recall_columns(&fetched.messages);
                        next = fetched.next;
                    }
                    Ok(_) | Err(SourceError::OutOfRange) => break,
                    Err(error) => self.wait_to_retry(error).await?,
                }
            }
            if is_complete {
                break;
            }
        }
        self.progressed.succeeded(Operation::Read(self.partition));
        Ok(())
    }

    /// Records an error, and returns the delay before the retry.
    fn read_failed(&self, error: &SourceError) -> Duration {
        self.progressed
            .failed(Operation::Read(self.partition), error)
    }

    fn read(
        &self,
        offset: i64,
        delay: Duration,
    ) -> BoxFuture<'static, Result<Fetched, SourceError>> {
        let (source, partition) = (self.source.clone(), self.partition);
        let limits = FetchLimits {
            bytes_min: READ_BYTES_MIN,
            bytes_max: READ_BYTES_MAX,
            wait: self.options.linger,
        };
        async move {
            if !delay.is_zero() {
                tokio::time::sleep(delay).await;
            }
            source.fetch(partition, offset, limits).await
        }
        .boxed()
    }

    async fn fetched(
        &self,
        running: &mut Running,
        converter: &mut Converter,
        fetched: Result<Fetched, SourceError>,
    ) -> Result<(), Failure> {
        match fetched {
            Ok(fetched) => {
                let end = fetched.end;
                self.progressed
                    .update(self.partition, |standing| standing.end = end);
                if running.next.differs_from(fetched.topic_id, fetched.epoch) {
                    let bounds = self.bounds().await?;
                    let has_moved = self.follow_rewind(running, bounds, Some(&fetched)).await?;
                    if has_moved || running.next.is_other_topic(fetched.topic_id) {
                        return Ok(());
                    }
                }
                running.next.enter(fetched.topic_id, fetched.epoch);
                self.judge_empty(running, &fetched)?;
                self.cut(running, converter, fetched).await?;
            }
            Err(SourceError::OutOfRange) => self.go_on_behind_deleted(running).await?,
            Err(SourceError::Refused(why)) => return Err(self.refused(&why)),
            Err(error) => running.delay = self.read_failed(&error),
        }
        Ok(())
    }

    /// Splits messages into requests and sends them. The position advances even if the last offsets
    /// hold no message.
    async fn cut(
        &self,
        running: &mut Running,
        converter: &mut Converter,
        fetched: Fetched,
    ) -> Result<(), Failure> {
        // A log may give whole blocks, which begin before the offset asked for.
        let wanted = running.next.offset..running.until.unwrap_or(i64::MAX);
        let mut messages = fetched.messages;
        messages.retain(|message| wanted.contains(&message.offset));
        if !messages.is_empty() {
            converter.refresh(&self.connection).await;
        }
        let (mut entries, halt) = converter.decode(&running.next, messages, &self.progressed);
        if self.options.changes.is_some()
            && let Some(values) =
                UnchangedValues::find(converter.rows.table(), &entries, &running.unchanged)
        {
            self.fill_unchanged(running, values, &mut entries).await?;
        }
        converter
            .add_columns(&self.connection, &entries, &self.stop)
            .await?;
        converter
            .widen_columns(&self.connection, &entries, &self.progressed, &self.stop)
            .await?;
        for entry in entries {
            converter.rows.push(&entry);
            if let Some(clock) = entry.clock {
                running.next.clock = clock;
            }
            if converter.rows.is_full() {
                running.next.offset = entry.offset + 1;
                self.launch(running, converter.rows.finish());
            }
        }
        let end = fetched.next.min(wanted.end);
        let end = halt.as_ref().map_or(end, |(offset, _)| *offset);
        if end > running.next.offset {
            running.next.offset = end;
            self.launch(running, converter.rows.finish());
        }
        halt.map_or(Ok(()), |(offset, why)| {
            Err(self.refused(&format!("offset {offset}: {why}")))
        })
    }

    /// Completes rows from the table, once the partition's earlier rows are committed.
    async fn fill_unchanged(
        &self,
        running: &mut Running,
        mut values: UnchangedValues<'_>,
        entries: &mut [Entry],
    ) -> Result<(), Failure> {
        while let Some(taken) = running.in_flight.next().await {
            // The requests behind a failed one would wait for it forever.
            let taken = taken.inspect_err(|_| running.in_flight = FuturesOrdered::new())?;
            self.taken(running, &taken);
        }
        let failure = loop {
            match values
                .read(&self.connection, self.options.zone.name())
                .await
            {
                Err(Failure::Remote(error)) if passes(&error) => {
                    self.wait_to_retry(SourceError::Unavailable(error.message))
                        .await?
                }
                other => break other.err(),
            }
        };
        self.progressed.succeeded(Operation::Read(self.partition));
        for warning in values.fill(entries, failure.as_ref(), &mut running.unchanged) {
            self.progressed.warn(&warning);
        }
        Ok(())
    }

    /// Sends rows with the position after them.
    fn launch(&self, running: &mut Running, rows: Rows) {
        let position = running.next.offset;
        let stored = running.next.to_string();
        running.sequence += 1;
        let sequence = running.sequence;
        let request = WriteRequest {
            producer: running.producer.producer,
            epoch: running.producer.epoch,
            sequence,
            table: self.options.table.name.to_string(),
            rows_ipc: rows.rows_ipc.into(),
            first_row: 0,
            source_rows: rows.source_rows,
            rejected: rows.rejected,
            rows: Vec::new(),
            position: Some(stored),
        };
        let (connection, progress) = (self.connection.clone(), self.progressed.clone());
        let (taken, stop) = (running.is_taken.subscribe(), self.stop.clone());
        let (skipped, partition) = (rows.skipped, self.partition);
        let sending = async move {
            let sent = send(&connection, request, taken, stop, &progress, partition).await;
            Ok(Taken {
                sequence,
                position,
                skipped,
                outcome: sent.map_err(|failure| explained(failure, partition))?,
            })
        };
        running.in_flight.push_back(sending.boxed());
    }

    fn taken(&self, running: &Running, taken: &Taken) {
        running.is_taken.send_replace(taken.sequence);
        self.progressed.succeeded(Operation::Write(self.partition));
        let outcome = &taken.outcome;
        metrics::taken(outcome.rows, outcome.rejected, taken.skipped);
        self.progressed.update(self.partition, |standing| {
            standing.position = taken.position;
            standing.end = standing.end.max(taken.position);
            standing.rows += outcome.rows;
            standing.rejected += outcome.rejected;
            standing.skipped += taken.skipped;
            standing.index = standing.index.max(outcome.log_index);
        });
    }

    /// Reports a log that keeps returning nothing before its own end.
    fn judge_empty(&self, running: &mut Running, fetched: &Fetched) -> Result<(), Failure> {
        let (next, end) = (running.next.offset, running.until.unwrap_or(fetched.end));
        if fetched.next > next || next >= end {
            running.empty_reads = 0;
            self.progressed.succeeded(Operation::Read(self.partition));
            return Ok(());
        }
        running.empty_reads += 1;
        if running.empty_reads < EMPTY_READS_MAX {
            return Ok(());
        }
        let why = format!("the broker returns nothing between offset {next} and the end, {end}");
        if running.until.is_some() {
            let message = format!("partition {}: {why}", self.partition);
            return Err(Failure::local(ErrorKind::Unavailable, message));
        }
        running.delay = self.read_failed(&SourceError::Unavailable(why));
        Ok(())
    }

    /// Messages were deleted before they were read, or the log is another one than it was.
    async fn go_on_behind_deleted(&self, running: &mut Running) -> Result<(), Failure> {
        let bounds = self.bounds().await?;
        if self.follow_rewind(running, bounds, None).await? {
            return Ok(());
        }
        let next = running.next.offset;
        if next < bounds.first && !self.options.skips_deleted {
            let message = format!(
                "partition {}: the messages from {next} to {} were deleted before they were read; \
                 add --skip-deleted to continue after them",
                self.partition,
                bounds.first - 1
            );
            return Err(Failure::local(ErrorKind::Expired, message));
        }
        if next < bounds.first {
            let (partition, last) = (self.partition, bounds.first - 1);
            tracing::warn!("partition {partition}: skipping the deleted offsets {next} to {last}");
            (running.next.offset, running.next.epoch) = (bounds.first, None);
            self.launch(running, Rows::default());
        } else {
            running.delay = self.read_failed(&SourceError::OutOfRange);
        }
        Ok(())
    }

    fn refused(&self, why: &str) -> Failure {
        let message = format!("partition {}: {why}", self.partition);
        Failure::local(ErrorKind::Invalid, message)
    }
}

/// Waits for what is being read; for ever where nothing is.
async fn poll<T>(reading: &mut Option<BoxFuture<'static, T>>) -> T {
    match reading {
        Some(reading) => reading.await,
        None => std::future::pending().await,
    }
}

fn explained(failure: Failure, partition: i32) -> Failure {
    let Failure::Remote(error) = &failure else {
        return failure;
    };
    if error.reason != Some(ErrorReason::Fenced) {
        return failure;
    }
    let message = format!(
        "partition {partition}: another process has taken over this partition; only the most \
         recently started process can stream it"
    );
    Failure::local(ErrorKind::Conflict, message)
}
