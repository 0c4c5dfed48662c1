//! Progress reporting for long operations. The caller decides how progress is shown.

use std::sync::Arc;

/// Receives the progress of one operation: a progress bar, a job record, a metric.
pub trait ProgressSink: Send + Sync {
    /// The operation starts now; the sink may have been created earlier.
    fn begin(&self);
    /// Another `by` units (rows, bytes, merges) are done.
    fn advance(&self, by: u64);
    /// The operation has ended.
    fn done(&self);
}

/// A cloneable handle to an optional [`ProgressSink`].
#[derive(Clone)]
pub struct Progress(Option<Arc<dyn ProgressSink>>);

impl Progress {
    /// Reports to `sink`.
    pub fn new(sink: impl ProgressSink + 'static) -> Self {
        Self(Some(Arc::new(sink)))
    }

    /// Reports nothing.
    pub fn hidden() -> Self {
        Self(None)
    }

    /// See [`ProgressSink::begin`].
    pub fn begin(&self) {
        if let Some(sink) = &self.0 {
            sink.begin();
        }
    }

    /// See [`ProgressSink::advance`].
    pub fn advance(&self, by: u64) {
        if let Some(sink) = &self.0 {
            sink.advance(by);
        }
    }

    /// See [`ProgressSink::done`].
    pub fn done(&self) {
        if let Some(sink) = &self.0 {
            sink.done();
        }
    }
}
