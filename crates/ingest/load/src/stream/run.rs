//! All partitions of a log, those that are added too, until the end.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use tagma_client::{Connection, Failure};
use tagma_core::ErrorKind;
use tagma_proto::pb::ingest::v1::ListProducersRequest;
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{Instant, sleep_until},
};
use tokio_util::sync::CancellationToken;
use tracing::Instrument;

use super::{
    ChangeOptions, StartFrom, StreamOptions, StreamProgress, StreamReport,
    log_source::{LogSource, SourceError},
    partition::Partition,
    position::TombstoneDefault,
    report::Operation,
};

/// How often it is told where everything stands.
const TELL_EVERY: Duration = Duration::from_secs(10);
/// How long a log that is unreachable at the start is retried.
const FIRST_ANSWER: Duration = Duration::from_secs(3);

/// A log to stream, and all that takes.
pub struct Streaming<S> {
    /// The log.
    pub source: Arc<S>,
    /// The cluster.
    pub connection: Arc<Connection>,
    /// How.
    pub options: Arc<StreamOptions>,
    /// Asks to stop in order.
    pub stop: CancellationToken,
}

/// Streams until it is asked to stop, or until the end; answers where everything stands, also
/// where it failed.
pub async fn stream<S: LogSource>(
    streaming: Streaming<S>,
    tell: &mut (dyn FnMut(&StreamReport) + Send),
) -> (StreamReport, Result<(), Failure>) {
    let progress = Arc::new(StreamProgress::with_gauges());
    let outcome = run_to_end(streaming, Arc::clone(&progress), tell).await;
    (progress.report(), outcome)
}

/// As [`stream`], for a caller that reads `progress` meanwhile and exports its own gauges.
///
/// # Errors
/// Unavailable if the log is unreachable at the start; otherwise errors that a retry cannot fix.
pub async fn stream_with_progress<S: LogSource>(
    streaming: Streaming<S>,
    progress: Arc<StreamProgress>,
) -> Result<(), Failure> {
    let span = tracing::info_span!("stream", log = %streaming.options.log_name);
    run_to_end(streaming, progress, &mut |_| {})
        .instrument(span)
        .await
}

async fn run_to_end<S: LogSource>(
    streaming: Streaming<S>,
    progressed: Arc<StreamProgress>,
    tell: &mut (dyn FnMut(&StreamReport) + Send),
) -> Result<(), Failure> {
    let mut run = Run {
        // Whoever fails stops the others, and that alone.
        stop: streaming.stop.child_token(),
        streaming,
        progressed,
        known: BTreeSet::new(),
        tombstones: watch::Sender::new(TombstoneDefault::default()),
        tasks: JoinSet::new(),
    };
    let mut outcome = run.serve(tell).await;
    run.stop.cancel();
    while let Some(ended) = run.tasks.join_next().await {
        let ended = flat(ended);
        if outcome.is_ok() {
            outcome = ended;
        }
    }
    outcome.inspect_err(|_| run.progressed.count_error())
}

struct Run<S> {
    streaming: Streaming<S>,
    stop: CancellationToken,
    progressed: Arc<StreamProgress>,
    known: BTreeSet<i32>,
    tombstones: watch::Sender<TombstoneDefault>,
    tasks: JoinSet<Result<(), Failure>>,
}

impl<S: LogSource> Run<S> {
    async fn serve(&mut self, tell: &mut (dyn FnMut(&StreamReport) + Send)) -> Result<(), Failure> {
        let options = &self.streaming.options;
        if options.changes.is_some() {
            ChangeOptions::check(&options.table).map_err(Failure::invalid)?;
            if let Some(warning) = ChangeOptions::warning(&options.table) {
                self.progressed.warn(&warning);
            }
        }
        let stop = self.stop.clone();
        let from = tokio::select! {
            from = self.start_from() => from?,
            () = stop.cancelled() => return Ok(()),
        };
        let partitions = tokio::select! {
            partitions = self.first_answer() => partitions?,
            () = stop.cancelled() => return Ok(()),
        };
        self.add(partitions, from);
        let mut tell_at = Instant::now() + TELL_EVERY;
        let mut look_at = Instant::now() + self.streaming.options.discover_every;
        loop {
            tokio::select! {
                () = stop.cancelled() => return Ok(()),
                ended = self.tasks.join_next() => match ended {
                    Some(ended) => flat(ended)?,
                    None => return Ok(()),
                },
                () = sleep_until(look_at), if !self.streaming.options.until_end => {
                    let delay = tokio::select! {
                        found = self.discover() => found?,
                        () = stop.cancelled() => return Ok(()),
                    };
                    look_at = Instant::now() + delay;
                }
                () = sleep_until(tell_at) => {
                    tell(&self.progressed.report());
                    tell_at = Instant::now() + TELL_EVERY;
                }
            }
        }
    }

    /// On every start but the first one, a partition that was never read was added in the meantime:
    /// all of it is new.
    async fn start_from(&self) -> Result<StartFrom, Failure> {
        let options = &self.streaming.options;
        if options.from == StartFrom::Earliest {
            return Ok(StartFrom::Earliest);
        }
        let listed = self
            .streaming
            .connection
            .list_producers(ListProducersRequest {});
        let mut producers = listed.await?.producers.into_iter();
        Ok(
            match producers.any(|producer| options.is_own(&producer.name)) {
                true => StartFrom::Earliest,
                false => options.from,
            },
        )
    }

    async fn first_answer(&self) -> Result<BTreeSet<i32>, Failure> {
        let deadline = Instant::now() + FIRST_ANSWER;
        loop {
            match self.streaming.source.partitions().await {
                Ok(partitions) => {
                    self.progressed.succeeded(Operation::Discover);
                    return Ok(partitions);
                }
                Err(SourceError::Refused(why)) => return Err(Failure::invalid(why)),
                Err(error) if Instant::now() < deadline => {
                    let delay = self.progressed.failed(Operation::Discover, &error);
                    tokio::time::sleep(delay).await;
                }
                Err(error) => {
                    return Err(Failure::local(ErrorKind::Unavailable, error.to_string()));
                }
            }
        }
    }

    /// Starts partitions that were added, and returns the delay before the next check.
    async fn discover(&mut self) -> Result<Duration, Failure> {
        match self.streaming.source.partitions().await {
            Ok(partitions) => self.add(partitions, StartFrom::Earliest),
            Err(SourceError::Refused(why)) => return Err(Failure::invalid(why)),
            Err(error) => return Ok(self.progressed.failed(Operation::Discover, &error)),
        }
        self.progressed.succeeded(Operation::Discover);
        Ok(self.streaming.options.discover_every)
    }

    fn add(&mut self, partitions: BTreeSet<i32>, from: StartFrom) {
        let new = partitions.difference(&self.known).count();
        self.tombstones
            .send_modify(|default| default.unopened += new);
        for partition in partitions {
            if !self.known.insert(partition) {
                continue;
            }
            let task = Partition {
                source: self.streaming.source.clone(),
                connection: self.streaming.connection.clone(),
                options: self.streaming.options.clone(),
                progressed: self.progressed.clone(),
                stop: self.stop.clone(),
                partition,
                from,
                tombstones: self.tombstones.clone(),
            };
            self.tasks.spawn(task.run().in_current_span());
        }
    }
}

fn flat(ended: Result<Result<(), Failure>, tokio::task::JoinError>) -> Result<(), Failure> {
    ended.map_err(|error| Failure::internal("a partition task failed", error))?
}
