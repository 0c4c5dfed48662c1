//! The job of one export, and the loop that keeps a job for each.
//!
//! A job does one thing at a time. A snapshot that it finds in [`Phase::Writing`] was therefore
//! left by an earlier leader, or by a commit that failed.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use tagma_core::{ErrorKind, LogIndex, catalog::Command, message, time::MICROS_PER_SECOND};
use tagma_store::crash_point;
use tokio::{
    sync::Semaphore,
    task::{AbortHandle, JoinSet},
    time::sleep,
};

use crate::{
    Error, Export, ExportState, Failure, Host, Result, Snapshot, Source, StoredDocument,
    dataset::internal,
    expiry::{mark_expired, sweep},
    manifest::{MANIFEST, Manifest, snapshot_id},
    records::{Phase, STATE, purge_index},
    schedule::retry_delay,
    snapshot::SnapshotWriter,
};

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The pause after the catalog could not be read or changed.
const ERROR_PAUSE: Duration = Duration::from_secs(5);

/// Limits the memory of all exports. With two, one slow destination does not hold up the others.
const CONCURRENT_SNAPSHOTS: usize = 2;

/// Limits the size of the state while deletions fail. It is above the maximum of `keep`.
const SNAPSHOTS_MAX: usize = 128;

const SWEEP_INTERVAL_MICROS: i64 = 3_600 * MICROS_PER_SECOND;
const SWEEP_RETRY_MICROS: i64 = 30 * MICROS_PER_SECOND;

/// How long a snapshot's index stays readable, whatever `--keep-history` is.
const PIN_MICROS: i64 = 24 * 3_600 * MICROS_PER_SECOND;

/// Runs all exports. It never returns, and dropping it stops their jobs.
#[tagma_macros::boxed]
pub async fn run(host: Arc<dyn Host>) {
    let permits = Arc::new(Semaphore::new(CONCURRENT_SNAPSHOTS));
    let (mut tasks, mut running) = (JoinSet::new(), BTreeMap::<String, AbortHandle>::new());
    loop {
        while tasks.try_join_next().is_some() {}
        running.retain(|_, task| !task.is_finished());
        for (name, _) in host.catalog().records_under(STATE) {
            if !running.contains_key(name) {
                let job = Job::new(Arc::clone(&host), name, Arc::clone(&permits));
                running.insert(name.to_owned(), tasks.spawn(job.run()));
            }
        }
        sleep(POLL_INTERVAL).await;
    }
}

pub(crate) struct Job {
    host: Arc<dyn Host>,
    name: String,
    permits: Arc<Semaphore>,
    /// When the destination is next searched for files to delete. UTC microseconds.
    next_sweep: i64,
    /// The revision of the document and the index of the purge at the last sweep.
    swept_for: (LogIndex, LogIndex),
    /// The request for which the next run waits for its tags, and since when.
    due: Option<(u64, i64)>,
}

impl Job {
    pub(crate) fn new(host: Arc<dyn Host>, name: &str, permits: Arc<Semaphore>) -> Self {
        Self {
            host,
            name: name.to_owned(),
            permits,
            next_sweep: 0,
            swept_for: Default::default(),
            due: None,
        }
    }

    async fn run(mut self) {
        loop {
            match self.poll().await {
                Ok(true) => sleep(POLL_INTERVAL).await,
                Ok(false) => return,
                // The export has just been deleted.
                Err(error) if error.kind() == ErrorKind::NotFound => sleep(POLL_INTERVAL).await,
                Err(error) => {
                    tracing::warn!(export = self.name, %error, "cannot continue an export");
                    sleep(ERROR_PAUSE).await;
                }
            }
        }
    }

    /// Does what is due. Returns whether the export exists.
    #[tagma_macros::boxed]
    pub(crate) async fn poll(&mut self) -> Result<bool> {
        self.unpin().await?;
        let Some(mut export) = Export::find(&self.host.catalog(), &self.name)? else {
            return Ok(false);
        };
        if export.is_restored {
            return Ok(true);
        }
        if export.state.writing().is_some() {
            export = self.recover(&export).await?;
        }
        self.expire(&export).await?;
        let (catalog, now) = (self.host.catalog(), self.host.now());
        let Some(export) = Export::find(&catalog, &self.name)? else {
            return Ok(false);
        };
        let is_due = export.next_run(&catalog, now).is_some_and(|at| at <= now);
        let request = export.state.requested;
        self.due.take_if(|(own, _)| !is_due || *own != request);
        let Some(document) = export.document.as_ref().filter(|_| is_due) else {
            return Ok(true);
        };
        let (_, due) = *self.due.get_or_insert((request, now));
        if !self.host.awaits_refresh(&document.definition, due).await
            && let Ok(_permit) = Arc::clone(&self.permits).try_acquire_owned()
        {
            self.due = None;
            let export = self.attempt(&export, document).await?;
            self.unpin().await?;
            self.next_sweep = 0;
            self.expire(&export).await?;
        }
        Ok(true)
    }

    async fn expire(&mut self, export: &Export) -> Result<()> {
        let (host, now) = (self.host.as_ref(), self.host.now());
        let purge = purge_index(&host.catalog());
        let time = host.catalog().expiry_time(now);
        let mark = |state: &mut ExportState| mark_expired(state, export.definition(), purge, time);
        let marked = export.update(host, &mark).await?;
        let inputs = (export.document_revision, purge);
        if now >= self.next_sweep || inputs != self.swept_for || marked.state != export.state {
            let is_swept = sweep(host, &marked, purge).await?;
            let delay = if is_swept {
                SWEEP_INTERVAL_MICROS
            } else {
                SWEEP_RETRY_MICROS
            };
            (self.next_sweep, self.swept_for) = (host.now() + delay, inputs);
        }
        Ok(())
    }

    /// Completes or abandons a snapshot whose run was interrupted.
    async fn recover(&mut self, export: &Export) -> Result<Export> {
        self.next_sweep = 0;
        let request = export.state.writing().map_or(0, |one| one.request);
        if export
            .state
            .writing()
            .is_some_and(|one| one.manifest.is_some())
        {
            let published = self.publish(export).await;
            return self.record_end(export, request, published).await;
        }
        let message = message!(
            "export_interrupted",
            "the run was interrupted by a restart or a leader change"
        );
        let error = Error::new(ErrorKind::Unavailable, message);
        // Only the first interruption is retried at once, in case the export itself is the cause.
        if export.state.failures > 0 {
            return self.record_end(export, request, Err(error)).await;
        }
        let failure = Failure::new(self.host.as_ref(), &error);
        let record = |state: &mut ExportState| {
            abandon(state);
            (state.failure, state.failures) = (Some(failure.clone()), 1);
            state.run_again();
        };
        export.update(self.host.as_ref(), &record).await
    }

    /// Tries to write a snapshot, and records how that ended.
    async fn attempt(&self, export: &Export, document: &StoredDocument) -> Result<Export> {
        let (host, started) = (self.host.as_ref(), self.host.now());
        let source = host.read(document).await;
        let written = match &source {
            Ok(source) => self.write(export, document, source.as_ref()).await,
            Err(error) => Err(error.clone()),
        };
        let index = source.as_ref().ok().map(|source| source.contents().index);
        if written.is_err() && self.check_wanted(export, index).is_err() {
            let record = |state: &mut ExportState| {
                abandon(state);
                state.run_again();
            };
            return export.update(host, &record).await;
        }
        let serve = |state: &mut ExportState| state.served_until = started;
        if written.is_err() {
            export.update(host, &serve).await?;
        }
        let ended = match written {
            Ok(recorded) => self.publish(&recorded).await,
            Err(error) => Err(error),
        };
        self.record_end(export, export.state.requested, ended).await
    }

    /// Writes the Parquet files, and returns the export with their manifest in its state.
    async fn write(
        &self,
        export: &Export,
        document: &StoredDocument,
        source: &dyn Source,
    ) -> Result<Export> {
        let written = self.write_files(export, document, source).await;
        let outcome = written.as_ref().map(Manifest::people).map_err(Error::kind);
        let audited = source.finish(outcome).await;
        let manifest = Box::new(written?);
        audited?;
        let record = |state: &mut ExportState| {
            if let Some(snapshot) = state.writing_mut() {
                snapshot.manifest = Some(manifest.clone());
            }
        };
        export.update(self.host.as_ref(), &record).await
    }

    async fn write_files(
        &self,
        export: &Export,
        document: &StoredDocument,
        source: &dyn Source,
    ) -> Result<Manifest> {
        let (host, definition) = (self.host.as_ref(), &document.definition);
        let (files, contents) = (host.open(&definition.destination)?, source.contents());
        if export.state.snapshots.len() >= SNAPSHOTS_MAX {
            let message = message!(
                "export_too_many_snapshots",
                "no snapshot is written until the expired ones can be deleted"
            );
            return Err(Error::new(ErrorKind::Exhausted, message));
        }
        // An unreachable destination fails here, so that it leaves no snapshot to be deleted.
        files.children(&self.name).await?;
        let snapshot = Snapshot {
            id: snapshot_id(contents, &export.state.token),
            destination: definition.destination.clone(),
            index: contents.index,
            as_of: contents.as_of,
            phase: Phase::Writing,
            request: export.state.requested,
            manifest: None,
            people: 0,
            omitted_people: 0,
            bytes: 0,
            skipped_segments: Vec::new(),
        };
        let record = |state: &mut ExportState| {
            state.served_until = contents.as_of.0;
            state.snapshots.push(snapshot.clone());
        };
        export.update(host, &record).await?;
        let pin = Command::Pin {
            index: contents.index,
            owner: self.pin_owner(),
            expires_at: host.now() + PIN_MICROS,
        };
        host.commit(pin).await?;
        let writer = SnapshotWriter {
            definition,
            source,
            files: files.as_ref(),
            directory: &format!("{}/{}", self.name, snapshot.id),
            omitted: source.omitted().await?,
            check: &|| {
                self.check_wanted(export, Some(contents.index))?;
                source.check_access()
            },
        };
        writer.write().await
    }

    /// Fails if the export has since been changed, paused or deleted, or if a purge has passed the
    /// `index` of the snapshot that is being written.
    fn check_wanted(&self, export: &Export, index: Option<LogIndex>) -> Result<()> {
        let catalog = self.host.catalog();
        let current = export.reload(&catalog)?;
        let is_purged = index.is_some_and(|index| index < purge_index(&catalog));
        let is_changed = current.document_revision != export.document_revision;
        if is_purged || is_changed || current.state.is_paused {
            return Err(Error::new(ErrorKind::Conflict, "the run was cancelled"));
        }
        Ok(())
    }

    /// Stores the manifest that is in the export's state, if the destination has all of its files.
    async fn publish(&self, export: &Export) -> Result<()> {
        let snapshot = export.state.writing();
        let pending = snapshot.and_then(|one| Some((one, one.manifest.as_deref()?)));
        let unrecorded = || Error::new(ErrorKind::Internal, "the manifest was not recorded");
        let (snapshot, manifest) = pending.ok_or_else(unrecorded)?;
        crash_point("export.before_manifest");
        let files = self.host.open(&snapshot.destination)?;
        let directory = format!("{}/{}", self.name, snapshot.id);
        let stored: BTreeMap<String, u64> = files.list(&directory).await?.into_iter().collect();
        for part in manifest.parts() {
            let key = format!("{directory}/{}", part.path);
            if stored.get(&key) != Some(&part.bytes) {
                let message = message!(
                    "export_file_missing",
                    "the destination no longer has `{path}`: every coordinator must see the same \
                     files, and no program may move them before the manifest exists",
                    path = key
                );
                return Err(Error::new(ErrorKind::Conflict, message));
            }
        }
        let mut content = serde_json::to_vec_pretty(manifest).map_err(internal)?;
        content.push(b'\n');
        files
            .write(&format!("{directory}/{MANIFEST}"), content)
            .await
    }

    /// Records the end of the run that serves the requests up to `request`.
    async fn record_end(&self, export: &Export, request: u64, ended: Result<()>) -> Result<Export> {
        let host = self.host.as_ref();
        let failure = ended.as_ref().err().map(|error| Failure::new(host, error));
        let record = |state: &mut ExportState| {
            state.finished_request = state.finished_request.max(request);
            state.failure.clone_from(&failure);
            let Some(failure) = &failure else {
                (state.failures, state.retry_at) = (0, None);
                state.writing_mut().into_iter().for_each(complete);
                return;
            };
            abandon(state);
            state.failures = state.failures.saturating_add(1);
            state.retry_at = Some(failure.time + retry_delay(state.failures));
        };
        let updated = export.update(host, &record).await?;
        match ended {
            Ok(()) => tracing::info!(export = self.name, "wrote a snapshot"),
            Err(error) => tracing::warn!(export = self.name, %error, "failed to write a snapshot"),
        }
        Ok(updated)
    }

    fn pin_owner(&self) -> String {
        format!("export {}", self.name)
    }

    async fn unpin(&self) -> Result<()> {
        let (catalog, owner) = (self.host.catalog(), self.pin_owner());
        let own = catalog.pins.iter().filter(|(_, pin)| pin.owner == owner);
        for pin in Vec::from_iter(own.map(|(number, _)| *number)) {
            match self.host.commit(Command::Unpin { pin }).await {
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }
}

fn complete(snapshot: &mut Snapshot) {
    if let Some(manifest) = snapshot.manifest.take() {
        snapshot.phase = Phase::Complete;
        snapshot.people = manifest.people();
        snapshot.omitted_people = manifest.omitted_people;
        snapshot.bytes = manifest.parts().map(|part| part.bytes).sum();
        snapshot.skipped_segments = manifest.skipped_segments.into_keys().collect();
    }
}

fn abandon(state: &mut ExportState) {
    if let Some(snapshot) = state.writing_mut() {
        (snapshot.phase, snapshot.manifest) = (Phase::Deleting, None);
    }
}
