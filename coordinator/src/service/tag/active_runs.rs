//! Which tag runs this process is carrying out, and how far they are.
//!
//! A run lives in the process that opened it and nowhere else: an open job that is not listed here
//! on the leader has lost its runner.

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

/// The runs.
#[derive(Debug, Default)]
pub(crate) struct ActiveRuns {
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    /// Runs whose job has no number yet.
    opening: usize,
    jobs: BTreeMap<JobId, Arc<Progress>>,
}

/// How far a run is.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    /// The name that its client gave to the request.
    request: OnceLock<String>,
    shards_done: AtomicU32,
    /// The tag over everybody that is being computed.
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

    /// A run begins; to be called before its job is proposed.
    pub(crate) fn opening(self: &Arc<Self>) -> Opening {
        self.known.lock().opening += 1;
        Opening { runs: self.clone() }
    }

    /// Open jobs of `catalog` that nobody here carries out; none for certain while a run of unknown
    /// number is being opened.
    pub(crate) fn orphans(&self, catalog: &Catalog) -> Vec<JobId> {
        let known = self.known.lock();
        if known.opening > 0 {
            return Vec::new();
        }
        let open = catalog.jobs.keys().copied();
        open.filter(|job| !known.jobs.contains_key(job)).collect()
    }

    /// How far a run is; `None`: it is not carried out here.
    pub(crate) fn progress(&self, job: JobId) -> Option<Arc<Progress>> {
        self.known.lock().jobs.get(&job).cloned()
    }
}

impl Progress {
    /// Notes the name that the client gave to its request.
    pub(crate) fn is_of(&self, request: String) {
        // It is given once, right after the job was opened.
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

    /// Notes which tag over everybody is being computed.
    pub(crate) fn is_over_everybody(&self, tag: Option<Name>) {
        *self.over_everybody.lock() = tag;
    }

    pub(crate) fn over_everybody(&self) -> Option<Name> {
        self.over_everybody.lock().clone()
    }

    /// Ends the work on a run; its job is closed by then.
    pub(crate) fn stop(&self) {
        self.stop.cancel();
    }

    pub(crate) async fn stopped(&self) {
        self.stop.cancelled().await;
    }
}

impl Opening {
    /// The job is open.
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
