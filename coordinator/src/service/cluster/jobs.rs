//! The state of the leader's jobs in the current term, which `tasks::runner` records.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use tagma_core::{ErrorKind, LogIndex};

use crate::service::Context;

/// Whether a job works, fails or waits.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum JobState {
    #[default]
    Ok,
    Failing,
    AwaitingReplay,
    AwaitingDiskSpace,
}

/// The state and the latest results of a job. Times are Unix microseconds.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct JobStatus {
    pub(crate) state: JobState,
    pub(crate) last_success: Option<i64>,
    pub(crate) last_error: Option<JobError>,
}

/// The error of a job's failed pass.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct JobError {
    pub(crate) at: i64,
    pub(crate) kind: ErrorKind,
    pub(crate) message: String,
    /// The log index of the last erasure before the failure.
    pub(crate) last_erasure: LogIndex,
}

/// The jobs by name; empty on a follower.
#[derive(Default)]
pub(crate) struct JobStatuses(pub(crate) Mutex<BTreeMap<&'static str, JobStatus>>);

impl JobStatuses {
    /// The instance of this coordinator.
    pub(crate) fn shared(context: &Context) -> Arc<Self> {
        context.state()
    }

    /// A copy of the statuses. It clears the error messages from before the last erasure, which may
    /// quote erased data.
    pub(crate) fn read(context: &Context) -> BTreeMap<&'static str, JobStatus> {
        let mut jobs = Self::shared(context).0.lock().clone();
        let last_erasure = context.catalog().erasures.last;
        for error in jobs.values_mut().filter_map(|job| job.last_error.as_mut()) {
            if error.last_erasure < last_erasure {
                error.message.clear();
            }
        }
        jobs
    }
}
