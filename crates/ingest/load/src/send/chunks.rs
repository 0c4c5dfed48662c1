//! Sending a file's chunks: several in flight, taken in order.
//!
//! Requests that overtake each other on the way are refused by the one that comes too early; it
//! waits until its predecessor is taken, and is then sent again.

use std::{collections::BTreeMap, path::PathBuf, time::Duration};

use arrow::datatypes::SchemaRef;
use futures::{StreamExt, stream::FuturesOrdered};
use tagma_client::{Connection, Failure, Progress, thousands};
use tagma_core::{ErrorKind, ErrorReason, schema::TableSchema};
use tagma_proto::{
    RemoteError,
    pb::ingest::v1::{CloseLoadRequest, FileProfile, Load, LoadQuality, WriteRequest},
};
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, sleep},
};

use super::{file_order::FileTurn, next_file::compares_file_times, window::Window};
use crate::{
    Session,
    read::{
        chunk::{self, Chunk, Chunks, Sifted},
        clears::Clears,
        profile::FileProfiler,
        source::Source,
    },
    table::plan::FilePlan,
};

/// Chunks read ahead: while the last rows of a file are taken, the next one is read.
const READ_AHEAD: usize = 4;
/// Pause before a request is sent again that the cluster had no room for.
const PAUSE: Duration = Duration::from_millis(200);
/// Wrong rows that are shown.
const SHOWN_MAX: usize = 5;

/// A row that goes to the dead letters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RejectedRow {
    pub(crate) row: u64,
    pub(crate) reason: String,
}

/// What came of it.
pub(crate) struct SendResult {
    /// The load, finished.
    pub(crate) load: Load,
    /// The first wrong rows.
    pub(crate) wrong: Vec<RejectedRow>,
    /// How it differs from the load before, where that is known.
    pub(crate) quality: Option<LoadQuality>,
    /// For each column that has any, the number of values such as `N/A` that were read as null.
    pub(crate) null_markers: BTreeMap<String, u64>,
}

/// What is sent.
pub(crate) struct SendRequest<'a> {
    pub(crate) session: &'a Session<'a>,
    pub(crate) source: &'a Source,
    pub(crate) plan: &'a FilePlan,
    /// The first columns of `plan`, which its profile describes.
    pub(super) profiled: &'a FilePlan,
    /// Whether the user has confirmed the deletion of the rows that the file lacks.
    pub(super) confirms_deletions: bool,
    pub(crate) table: &'a TableSchema,
    /// Where nulls take away what earlier rows gave.
    pub(crate) clears: Option<Clears>,
    /// Whether the file's profile is stored, and compared with those of other loads.
    pub(super) is_profiled: bool,
    /// Rows of the file.
    pub(crate) rows: u64,
    pub(crate) progress: Progress,
    /// When it may do what.
    pub(crate) turn: &'a FileTurn<'a>,
}

/// How far it has come.
#[derive(Default)]
struct State {
    /// Last sequence that was given to a chunk.
    sequence: u64,
    /// The last row that was taken.
    row: u64,
    window: Window,
    /// Whether all chunks were read.
    is_read: bool,
    wrong: Vec<RejectedRow>,
}

/// A chunk that was taken.
struct Taken {
    sequence: u64,
    rows: u64,
    last_row: u64,
    bytes: usize,
    /// Since it was first sent; the maximum if the cluster had no room for it.
    took: Duration,
}

impl SendRequest<'_> {
    /// Sends what is not yet taken of an open load, then closes it; each when it is its turn. The
    /// file is read ahead meanwhile.
    ///
    /// # Errors
    /// As for every call; what makes the file unfit; [`Failure::Interrupted`] where the session was
    /// stopped: what was on its way is taken, and the same load goes on behind it.
    pub(crate) async fn send(
        self,
        load: &Load,
        chunks: Box<dyn Chunks>,
    ) -> Result<SendResult, Failure> {
        let (sender, read) = mpsc::channel(READ_AHEAD);
        let mut reader = Reader {
            chunks,
            file: self.source.path.clone(),
            schema: chunk::arrow_schema(self.plan),
            profiler: FileProfiler::new(self.profiled, self.table),
            clears: self.clears.clone(),
            taken: load.rows + load.rejected,
            progress: self.progress.clone(),
            null_markers: BTreeMap::new(),
        };
        let reading = tokio::task::spawn_blocking(move || {
            let profile = reader.read_all(&sender);
            profile.map(|profile| (profile, reader.null_markers))
        });
        self.turn.to_send().await;
        self.progress.begin();
        let state = self.send_all(load, read).await?;
        if !state.is_read {
            return Err(self.interrupted(state.row));
        }
        self.turn.all_taken();
        let (profile, null_markers) = reading
            .await
            .map_err(|error| Failure::internal("cannot read the file", error))??;
        self.progress.done();
        self.source.check_unchanged()?;
        let is_ordered = compares_file_times(self.table);
        let request = CloseLoadRequest {
            producer: load.producer,
            epoch: load.epoch,
            sequences: state.sequence,
            leaves_merges: true,
            profile: self.is_profiled.then_some(profile),
            modified_unix_us: self.source.exported_us.filter(|_| is_ordered),
            confirms_deletions: self.confirms_deletions,
        };
        self.turn.to_close().await;
        let closed = self.session.connection.close_load(request).await?;
        let load = closed.load;
        Ok(SendResult {
            load: load
                .ok_or_else(|| Failure::internal("CloseLoad", "the response contains no load"))?,
            wrong: state.wrong,
            quality: closed.quality,
            null_markers,
        })
    }

    async fn send_all(
        &self,
        load: &Load,
        mut read: mpsc::Receiver<Chunk>,
    ) -> Result<State, Failure> {
        let connection = self.session.connection;
        let (is_taken, watched) = watch::channel(load.last_sequence);
        let mut in_flight = FuturesOrdered::new();
        let mut state = State {
            sequence: load.last_sequence,
            ..State::default()
        };
        let stop = self.session.stop.cancelled();
        tokio::pin!(stop);
        let mut is_stopped = false;
        loop {
            let takes_more = state.window.has_room() && !state.is_read && !is_stopped;
            if in_flight.is_empty() && !takes_more {
                return Ok(state);
            }
            tokio::select! {
                biased;
                () = &mut stop, if !is_stopped => is_stopped = true,
                Some(answer) = in_flight.next() => {
                    let Taken { sequence, rows, last_row, bytes, took } = answer?;
                    // Nobody watches once the last request is answered.
                    let _last = is_taken.send(sequence);
                    state.row = last_row;
                    state.window.answered(bytes, took);
                    self.progress.advance(rows);
                }
                chunk = read.recv(), if takes_more => match chunk {
                    Some(chunk) => {
                        state.take(&chunk);
                        let watched = watched.clone();
                        let sending = write(connection, load, state.sequence, chunk, watched);
                        in_flight.push_back(sending);
                    }
                    None => {
                        state.is_read = true;
                        self.turn.all_read();
                    }
                },
            }
        }
    }

    fn interrupted(&self, row: u64) -> Failure {
        let at = match row {
            0 => "before any new rows were loaded".to_owned(),
            row => format!("after row {} of {}", thousands(row), thousands(self.rows)),
        };
        Failure::Interrupted(format!(
            "`{}`: interrupted {at}; run the same command again to resume",
            self.source.path.display()
        ))
    }
}

impl State {
    fn take(&mut self, chunk: &Chunk) {
        self.sequence += 1;
        self.window.sent(chunk.rows_ipc.len());
        let room = SHOWN_MAX.saturating_sub(self.wrong.len());
        self.wrong
            .extend(chunk.rejected.iter().take(room).map(|letter| RejectedRow {
                row: letter.source_row,
                reason: letter.reason.clone(),
            }));
    }
}

/// Reads a file from its first row on: a profile is of all rows, whatever was taken before.
struct Reader {
    chunks: Box<dyn Chunks>,
    file: PathBuf,
    schema: SchemaRef,
    profiler: FileProfiler,
    clears: Option<Clears>,
    /// Rows of the file that were taken already, wrong ones included: these are not sent.
    taken: u64,
    progress: Progress,
    null_markers: BTreeMap<String, u64>,
}

impl Reader {
    /// Reads until the end, or until nobody takes chunks any more; answers what the file holds.
    fn read_all(&mut self, sender: &mpsc::Sender<Chunk>) -> Result<FileProfile, Failure> {
        while let Some(mut read) = self.chunks.next()? {
            self.profiler.refuse(&read.refusals);
            let markers = self.schema.fields().iter().zip(&read.refusals.null_markers);
            for (field, count) in markers.filter(|(_, count)| **count > 0) {
                *self.null_markers.entry(field.name().clone()).or_default() += count;
            }
            if let Some(clears) = &self.clears {
                clears.add_to_letters(&mut read);
            }
            let sifted = read.sift(&self.schema);
            self.profiler.add(&sifted.good);
            let rows = sifted.rows();
            let sifted = sifted.behind(self.taken);
            let left = sifted.as_ref().map_or(0, Sifted::rows);
            self.progress.advance(rows - left);
            if sender.is_closed() {
                return Ok(self.profiler.finish());
            }
            let Some(sifted) = sifted else {
                continue;
            };
            let sifted = match &self.clears {
                Some(clears) => sifted.clearing(clears),
                None => sifted,
            };
            for chunk in sifted.encode(&self.file)? {
                if sender.blocking_send(chunk).is_err() {
                    return Ok(self.profiler.finish());
                }
            }
        }
        Ok(self.profiler.finish())
    }
}

/// Sends one request until it is taken.
async fn write(
    connection: &Connection,
    load: &Load,
    sequence: u64,
    chunk: Chunk,
    mut taken: watch::Receiver<u64>,
) -> Result<Taken, RemoteError> {
    let mut done = Taken {
        sequence,
        rows: chunk.rows,
        last_row: chunk.first_row + chunk.rows - 1,
        bytes: chunk.rows_ipc.len(),
        took: Duration::ZERO,
    };
    let begin = Instant::now();
    let request = request(load, sequence, chunk);
    let is_next = |taken: &u64| *taken + 1 >= sequence;
    loop {
        let was_next = is_next(&taken.borrow());
        let error = match connection.try_write(request.clone()).await {
            Ok(_) => {
                let took = begin.elapsed().max(done.took);
                return Ok(Taken { took, ..done });
            }
            Err(error) => error,
        };
        let is_full = error.reason == Some(ErrorReason::QueueFull);
        if is_full {
            done.took = Duration::MAX;
        }
        if is_full && was_next {
            // A load takes as long as the cluster needs.
            sleep(PAUSE).await;
            continue;
        }
        let came_early = (is_full || error.kind == ErrorKind::Conflict) && !was_next;
        if !came_early || taken.wait_for(is_next).await.is_err() {
            return Err(error);
        }
    }
}

fn request(load: &Load, sequence: u64, chunk: Chunk) -> WriteRequest {
    WriteRequest {
        producer: load.producer,
        epoch: load.epoch,
        sequence,
        table: load.table.clone(),
        rows_ipc: chunk.rows_ipc.into(),
        first_row: chunk.first_row,
        source_rows: chunk.source_rows,
        rejected: chunk.rejected,
        rows: Vec::new(),
        position: None,
    }
}
