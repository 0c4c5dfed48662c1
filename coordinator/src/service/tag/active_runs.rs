//! The tag runs that this process is executing, and their progress.
//!
//! A run executes only in the process that opened it. So an open job that the leader does not list
//! here is an orphan.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU32, Ordering},
    },
};

use parking_lot::Mutex;
use tagma_core::{
    catalog::{Catalog, JobId},
    schema::Name,
};
use tokio_util::sync::CancellationToken;

use crate::service::Context;

/// The registry of this coordinator's tag runs.
#[derive(Debug, Default)]
pub(crate) struct ActiveRuns {
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    /// The number of runs whose job has no ID yet.
    opening: usize,
    jobs: BTreeMap<JobId, Arc<Progress>>,
}

/// The progress of a run.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    /// The ID that the client gave to the run's request.
    request: OnceLock<String>,
    shards_done: AtomicU32,
    /// The global tag that is being computed, if any.
    over_everybody: Mutex<Option<Name>>,
    stop: CancellationToken,
}

/// A run whose job is being opened.
#[derive(Debug)]
pub(crate) struct Opening {
    runs: Arc<ActiveRuns>,
}

/// A run with an open job; it ends when this is dropped.
#[derive(Debug)]
pub(crate) struct Running {
    runs: Arc<ActiveRuns>,
    job: JobId,
    progress: Arc<Progress>,
}

impl ActiveRuns {
    /// The instance of this coordinator.
    pub(crate) fn shared(context: &Context) -> Arc<Self> {
        context.state()
    }

    /// Registers a run that is starting. Call it before the job is proposed.
    pub(crate) fn opening(self: &Arc<Self>) -> Opening {
        self.known.lock().opening += 1;
        Opening { runs: self.clone() }
    }

    /// The open jobs of `catalog` that this process is not executing. Empty while a run is being
    /// opened, because its job ID is not known yet.
    pub(crate) fn orphans(&self, catalog: &Catalog) -> Vec<JobId> {
        let known = self.known.lock();
        if known.opening > 0 {
            return Vec::new();
        }
        let open = catalog.jobs.keys().copied();
        open.filter(|job| !known.jobs.contains_key(job)).collect()
    }

    /// The progress of a run; `None` if this process is not executing it.
    pub(crate) fn progress(&self, job: JobId) -> Option<Arc<Progress>> {
        self.known.lock().jobs.get(&job).cloned()
    }
}

impl Progress {
    /// Records the ID that the client gave to the run's request.
    pub(crate) fn is_of(&self, request: String) {
        // It is set only once, right after the job is opened.
        let _known = self.request.set(request);
    }

    pub(crate) fn request(&self) -> &str {
        self.request.get().map_or("", String::as_str)
    }

    pub(crate) fn shard_done(&self) {
        self.shards_done.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn shards_done(&self) -> u32 {
        self.shards_done.load(Ordering::Relaxed)
    }

    /// Records which global tag is being computed.
    pub(crate) fn is_over_everybody(&self, tag: Option<Name>) {
        *self.over_everybody.lock() = tag;
    }

    pub(crate) fn over_everybody(&self) -> Option<Name> {
        self.over_everybody.lock().clone()
    }

    /// Stops the work on a run. Its job must already be closed.
    pub(crate) fn stop(&self) {
        self.stop.cancel();
    }

    pub(crate) async fn stopped(&self) {
        self.stop.cancelled().await;
    }
}

impl Opening {
    /// Registers the run under the ID of its newly opened job.
    pub(crate) fn opened(self, job: JobId) -> Running {
        let progress = Arc::<Progress>::default();
        let mut known = self.runs.known.lock();
        known.jobs.insert(job, progress.clone());
        drop(known);
        let runs = self.runs.clone();
        Running {
            runs,
            job,
            progress,
        }
    }
}

impl Running {
    pub(crate) fn progress(&self) -> &Progress {
        &self.progress
    }
}

impl Drop for Opening {
    fn drop(&mut self) {
        self.runs.known.lock().opening -= 1;
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.runs.known.lock().jobs.remove(&self.job);
    }
}
