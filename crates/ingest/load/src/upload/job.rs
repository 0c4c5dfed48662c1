//! The load of an upload. It either completes, or its rows are undone.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use tagma_client::{Connection, Failure, Progress, ProgressSink, thousands};
use tagma_core::{Diagnostic, ErrorKind, ErrorReason, schema::NextFile};
use tagma_proto::pb::{
    common::v1::ErrorDetail,
    ingest::v1::{
        DuplicateRows, LoadUploadRequest, RangeChange, ReplaceTableResponse, UndoLoadRequest,
        Upload, UploadFailure, UploadProgress, UploadReport, UploadStep,
    },
};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{StagedFile, options::ReadOptions, tags};
use crate::{
    LoadEvent, LoadMode, LoadOptions, LoadOutcome, LoadProgress, LoadReport, LoadStep, Replacement,
    Session, declared_table, measure_effect,
    send::staged::{NamedFile, check_staged, load_named},
    table::next_file::replaces_part,
};

/// How a load ended.
pub(super) enum JobOutcome {
    Loaded(Box<UploadReport>),
    Failed(Box<UploadFailure>),
    Cancelled,
}

/// One attempt to load a staged file.
pub(super) struct LoadJob {
    pub(super) request: LoadUploadRequest,
    pub(super) target: LoadOptions,
    pub(super) connection: Connection,
    pub(super) stop: CancellationToken,
    pub(super) progress: JobProgress,
}

impl LoadJob {
    /// Runs the load, and blocks its thread while it reads.
    pub(super) async fn run(&self, file: &StagedFile) -> JobOutcome {
        let replaces = match self.replaces().await {
            Ok(replaces) => replaces,
            Err(failure) => return JobOutcome::Failed(Box::new(failure_message(&failure))),
        };
        let (mut complete, mut notes) = (None, Vec::new());
        let loaded = self.load(file, &mut complete, &mut notes).await;
        let opened = self.progress.load.load(Ordering::Relaxed);
        let range = loaded
            .as_ref()
            .ok()
            .and_then(|outcome| outcome.range.as_ref());
        if let Some(held) = range.filter(|range| !range.held.is_empty()) {
            return JobOutcome::Failed(Box::new(held_range_message(held)));
        }
        let (failure, held) = match (loaded, complete) {
            (Ok(outcome), _) => match outcome.replacement.as_ref().filter(|r| r.held.is_some()) {
                Some(held) => {
                    let summary = held.summary();
                    let message = format!("{summary}: to confirm, set `allow_deletions`");
                    let failure = Failure::local(ErrorKind::Conflict, message);
                    (failure, Some(replacement_message(held)))
                }
                None => return self.loaded(outcome, notes).await,
            },
            // Only the wait for merges failed, and they continue in the background.
            (Err(_), Some(complete)) if !self.stop.is_cancelled() && !replaces => {
                let outcome = LoadOutcome {
                    loads: vec![complete],
                    ..LoadOutcome::default()
                };
                return self.loaded(outcome, notes).await;
            }
            (Err(failure), _) => (failure, None),
        };
        // Another client is sending the same file, and the load is now its own.
        let is_fenced = reason(&failure) == Some(ErrorReason::Fenced);
        if opened > 0
            && !is_fenced
            && let Err(undoing) = self.undo(opened).await
        {
            let cause = if self.stop.is_cancelled() {
                &undoing
            } else {
                &failure
            };
            return JobOutcome::Failed(Box::new(UploadFailure {
                incomplete_load: opened,
                ..failure_message(cause)
            }));
        }
        if self.stop.is_cancelled() {
            JobOutcome::Cancelled
        } else {
            JobOutcome::Failed(Box::new(UploadFailure {
                held,
                ..failure_message(&failure)
            }))
        }
    }

    /// Whether the file becomes the table's whole contents.
    ///
    /// # Errors
    /// As for every call; Invalid for `allow_deletions` where nothing can be deleted.
    async fn replaces(&self) -> Result<bool, Failure> {
        let target = &self.target;
        if target.mode != LoadMode::Add || target.appends {
            return Ok(matches!(target.mode, LoadMode::Replace { .. }));
        }
        let next_file = match declared_table(&self.connection, target).await? {
            Some(table) if replaces_part(&table) => return Ok(false),
            Some(table) => table.next_file,
            None => target.next_file.clone(),
        };
        match next_file {
            None if target.allow_deletions => Err(Failure::invalid(
                "invalid `allow_deletions`: it requires `replace`, or a table with `next_file`",
            )),
            other => Ok(other == Some(NextFile::Complete)),
        }
    }

    /// `complete` is set once all rows are written.
    async fn load(
        &self,
        file: &StagedFile,
        complete: &mut Option<LoadReport>,
        notes: &mut Vec<String>,
    ) -> Result<LoadOutcome, Failure> {
        let given = self.request.options.clone().unwrap_or_default();
        let options = ReadOptions::resolve(file, &given, &self.stop)?;
        let options = options.for_load(self.target.clone());
        let session = Session {
            connection: &self.connection,
            progress: &self.progress,
            stop: self.stop.clone(),
        };
        if self.request.strict {
            let invalid = check_staged(&session, file, &options).await?.invalid;
            if let Some(first) = invalid.first.first() {
                let message = format!(
                    "`{}`: nothing was loaded, because {} of its rows cannot be parsed; row {}: {}",
                    file.name().display(),
                    thousands(invalid.count),
                    first.row,
                    first.reason
                );
                let diagnostic = Diagnostic::new("unreadable_row")
                    .with("row", first.row)
                    .with_message(
                        "reason",
                        &crate::read::chunk::message_of(
                            &first.reason,
                            first.reason_detail.as_ref(),
                        ),
                    )
                    .with("count", invalid.count);
                return Err(Failure::invalid(message).with_diagnostic(diagnostic));
            }
        }
        let mut tell = |event: LoadEvent<'_>| match event {
            LoadEvent::Loaded(report) => *complete = Some(report.clone()),
            LoadEvent::Note(note) => notes.push(note.trim().to_owned()),
            LoadEvent::Failed(_) => {}
        };
        let files = [NamedFile {
            name: file.name().to_owned(),
            content: file.content().to_owned(),
        }];
        load_named(&session, &files, &options, &mut tell).await
    }

    async fn undo(&self, producer: u64) -> Result<(), Failure> {
        self.progress.step(UploadStep::Undoing, 0);
        loop {
            let undone = self
                .connection
                .undo_load(UndoLoadRequest { producer })
                .await?;
            if undone.settled_log_index > 0 {
                return Ok(self
                    .connection
                    .wait_served(undone.settled_log_index)
                    .await?);
            }
        }
    }

    async fn loaded(&self, mut outcome: LoadOutcome, notes: Vec<String>) -> JobOutcome {
        let effect = measure_effect(&self.connection, &self.target.table, &outcome).await;
        let report = outcome.loads.pop().unwrap_or_default();
        let guests = (report.guests > 0)
            .then(|| format!("rows stored as guests: {}", thousands(report.guests)));
        let waiting = outcome.waiting.iter().flat_map(|one| one.lines());
        let unowned = Vec::from_iter(guests.into_iter().chain(waiting));
        let mut report = UploadReport {
            table: self.target.table.to_string(),
            load: report.producer,
            rows: report.rows,
            guests: report.guests,
            rejected: report.rejected,
            suppressed: report.suppressed,
            expired_before: report.expired_before.unwrap_or_default(),
            created: report.created,
            log_index: report.index,
            already_loaded: report.already_loaded,
            quarantined: outcome.quarantined.map_or(0, |report| report.count),
            replacement: outcome.replacement.as_ref().map(replacement_message),
            duplicates: report.duplicates.map(|found| DuplicateRows {
                rows: found.rows,
                estimated: found.estimated,
                key: found.key,
                convert_command: found.convert.unwrap_or_default(),
                message: found.message,
            }),
            duplicates_unchecked: report.duplicates_unchecked.unwrap_or_default(),
            notes: [notes, unowned, outcome.warnings].concat(),
            key_scope: outcome
                .key_scope
                .map_or("", |scope| scope.name())
                .to_owned(),
            range: outcome.range,
            effect,
            ..UploadReport::default()
        };
        if let Some(name) = outcome.unique_type {
            report.unique_type = name.to_string();
        }
        if let Some(joined) = outcome.joined {
            report.joined = joined.count;
            report.joined_type = joined.identifier_type;
            report.notes.push(joined.message);
        }
        if !self.request.tags.is_empty() && report.rows > 0 {
            self.progress.step(UploadStep::Tagging, 0);
            let created = tags::create(&self.connection, &self.request.tags, &mut report).await;
            report.tags_failure = created.err().as_ref().map(failure_message);
        }
        JobOutcome::Loaded(Box::new(report))
    }
}

/// A held range has written nothing, so there is no load to undo.
fn held_range_message(held: &RangeChange) -> UploadFailure {
    let message = format!("{}: to confirm, set `allow_deletions`", held.message);
    UploadFailure {
        held_range: Some(held.clone()),
        ..failure_message(&Failure::local(ErrorKind::Conflict, message))
    }
}

fn replacement_message(replacement: &Replacement) -> ReplaceTableResponse {
    ReplaceTableResponse {
        log_index: replacement.index,
        held: replacement.held.clone().unwrap_or_default(),
        deleted: replacement.deleted,
        total: replacement.total,
        rejected: replacement.rejected,
        was_replaced: replacement.already_replaced,
        kept: replacement.kept,
        last_change_unix_us: replacement.last_change_unix_us,
    }
}

fn reason(failure: &Failure) -> Option<ErrorReason> {
    match failure {
        Failure::Remote(error) => error.reason,
        _ => None,
    }
}

pub(super) fn failure_message(failure: &Failure) -> UploadFailure {
    UploadFailure {
        message: failure.to_string(),
        detail: Some(ErrorDetail {
            kind: failure.kind().name().to_owned(),
            reason: reason(failure).map_or("", ErrorReason::name).to_owned(),
            diagnostic: failure.diagnostic().map(tagma_proto::diagnostic_to_wire),
            ..ErrorDetail::default()
        }),
        incomplete_load: 0,
        held: None,
        held_range: None,
    }
}

/// Writes the progress of a load into the state of its upload.
pub(super) struct JobProgress {
    state: Arc<watch::Sender<Upload>>,
    /// The producer number of the load; 0: none was opened.
    load: AtomicU64,
}

impl JobProgress {
    pub(super) fn new(state: Arc<watch::Sender<Upload>>) -> Self {
        let load = AtomicU64::new(0);
        Self { state, load }
    }

    fn step(&self, step: UploadStep, total: u64) {
        let (step, done) = (step.into(), 0);
        let progress = Some(UploadProgress { step, done, total });
        self.state.send_modify(|upload| upload.progress = progress);
    }
}

impl LoadProgress for JobProgress {
    fn start(&self, step: LoadStep, _label: String) -> Progress {
        let (step, total) = match step {
            LoadStep::Bytes(bytes) => (UploadStep::Reading, bytes),
            LoadStep::Download => (UploadStep::Reading, 0),
            LoadStep::Rows { rows, .. } => (UploadStep::Writing, rows),
            LoadStep::Merges(merges) => (UploadStep::Merging, merges),
        };
        self.step(step, total);
        let state = Arc::clone(&self.state);
        Progress::new(StepProgress { state, step })
    }

    fn opened(&self, load: u64) {
        self.load.store(load, Ordering::Relaxed);
    }
}

struct StepProgress {
    state: Arc<watch::Sender<Upload>>,
    step: UploadStep,
}

impl ProgressSink for StepProgress {
    fn begin(&self) {}

    fn advance(&self, by: u64) {
        self.state.send_modify(|upload| {
            // A reader can outlive its step.
            let current = upload.progress.as_mut();
            if let Some(progress) = current.filter(|progress| progress.step() == self.step) {
                progress.done = (progress.done + by).min(progress.total);
            }
        });
    }

    fn done(&self) {}
}
