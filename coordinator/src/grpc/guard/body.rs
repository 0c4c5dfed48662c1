//! Work that lasts as long as a call's body: rechecking its credentials, and the slow-query timer.

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::{Duration, Instant},
};

use bytes::Bytes;
use futures::{FutureExt, future::BoxFuture};
use http::HeaderMap;
use http_body::Frame;
use tonic::{Status, body::Body};

use crate::service::Caller;

/// Logs a query that has taken too long by the time this is dropped, even if it was cancelled.
pub(super) struct SlowQueryTimer {
    started: Instant,
    threshold: Duration,
    rpc: &'static str,
    request_id: String,
    caller: Arc<Caller>,
}

impl SlowQueryTimer {
    pub(super) fn start(
        threshold: Duration,
        rpc: &'static str,
        request_id: String,
        caller: Arc<Caller>,
    ) -> Self {
        Self {
            started: Instant::now(),
            threshold,
            rpc,
            request_id,
            caller,
        }
    }

    /// Whether the call has run a query.
    pub(super) fn has_query(&self) -> bool {
        self.caller.has_query()
    }
}

impl Drop for SlowQueryTimer {
    fn drop(&mut self) {
        let elapsed = self.started.elapsed();
        let query = (elapsed >= self.threshold).then(|| self.caller.redacted_query());
        if let Some(query) = query.flatten() {
            tracing::warn!(
                target: "tagma::slow_query",
                rpc = self.rpc,
                duration_ms = u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX),
                actor = self.caller.actor(),
                request_id = self.request_id,
                query,
                "slow query"
            );
        }
    }
}

/// A body that ends with an error when its caller's credentials are revoked.
pub(super) struct GuardedBody {
    inner: Body,
    revoked: Option<BoxFuture<'static, Status>>,
    is_response: bool,
    _timer: Option<SlowQueryTimer>,
}

impl GuardedBody {
    /// A request body, so that a client cannot hold a call open and complete it after a revocation.
    pub(super) fn request(inner: Body, revoked: Option<BoxFuture<'static, Status>>) -> Body {
        if revoked.is_none() {
            return inner;
        }
        Body::new(Self {
            inner,
            revoked,
            is_response: false,
            _timer: None,
        })
    }

    pub(super) fn response(
        inner: Body,
        revoked: Option<BoxFuture<'static, Status>>,
        timer: Option<SlowQueryTimer>,
    ) -> Body {
        if revoked.is_none() && timer.is_none() {
            return inner;
        }
        Body::new(Self {
            inner,
            revoked,
            is_response: true,
            _timer: timer,
        })
    }
}

impl http_body::Body for GuardedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let revoked = self.revoked.as_mut().map(|check| check.poll_unpin(context));
        let Some(Poll::Ready(status)) = revoked else {
            return Pin::new(&mut self.inner).poll_frame(context);
        };
        (self.inner, self.revoked) = (Body::empty(), None);
        if !self.is_response {
            return Poll::Ready(Some(Err(status)));
        }
        // tonic yields whole messages, so the trailers cannot split one.
        let mut trailers = HeaderMap::new();
        let added = status.add_header(&mut trailers);
        Poll::Ready(Some(added.map(|()| Frame::trailers(trailers))))
    }

    fn is_end_stream(&self) -> bool {
        self.inner.is_end_stream()
    }
}
