//! The time limit of a run: looked at before each step, and while it waits.

use std::future::Future;
use std::time::Duration;

use super::error::Error;
use super::job::TagSpec;
use crate::session::{SqlRuntime, Stop};

/// When the run must have ended.
pub(super) struct Deadline<'a> {
    spec: &'a TagSpec,
    stop: Stop,
}

impl<'a> Deadline<'a> {
    /// The shorter of the tag's own limit and that of all queries.
    pub(super) fn new(spec: &'a TagSpec, runtime: &SqlRuntime) -> Self {
        let stop = runtime.stop_after(spec.timeout.unwrap_or(Duration::MAX));
        Self { spec, stop }
    }

    /// What the query's own work asks.
    pub(super) fn stop(&self) -> &Stop {
        &self.stop
    }

    /// What `step` gives, unless the time is over before.
    pub(super) async fn within<F: Future>(&self, step: F) -> Result<F::Output, Error> {
        let output = self.stop.within(step).await;
        output.map_err(|_| Error::late(&self.spec.name, self.stop.limit()))
    }
}
