//! The request id and trace of the call that the current task is serving.
//!
//! The server sets them for each call, and calls to workers pass them on. A spawned task does not
//! inherit them: wrap its future in [`CallContext::scope`].

use http::{HeaderMap, HeaderName, HeaderValue};

/// Header with the id that links a call's log lines, audit records and trace.
pub const REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");

/// Header with the W3C trace context.
pub const TRACEPARENT: HeaderName = HeaderName::from_static("traceparent");

tokio::task_local! {
    static CURRENT: CallContext;
}

/// What a served call passes on to the calls that it makes.
#[derive(Debug, Clone, Default)]
pub struct CallContext {
    /// The request id; `None` outside a call.
    pub request_id: Option<HeaderValue>,
    /// The call's span as a `traceparent` value; `None` if the call is not traced.
    pub traceparent: Option<HeaderValue>,
}

impl CallContext {
    /// The context of the current call; empty outside a call.
    pub fn current() -> Self {
        CURRENT.try_with(Self::clone).unwrap_or_default()
    }

    /// Runs `future` with this context as the current one.
    pub fn scope<F: Future>(self, future: F) -> impl Future<Output = F::Output> {
        CURRENT.scope(self, future)
    }

    /// Runs `work` with this context as the current one.
    pub fn sync_scope<T>(self, work: impl FnOnce() -> T) -> T {
        CURRENT.sync_scope(self, work)
    }

    /// Sets the headers of a request.
    pub fn write_to(self, headers: &mut HeaderMap) {
        if let Some(id) = self.request_id {
            headers.insert(REQUEST_ID, id);
        }
        if let Some(parent) = self.traceparent {
            headers.insert(TRACEPARENT, parent);
        }
    }
}
