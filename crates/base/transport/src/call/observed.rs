//! The service that wraps a listener's routes, and follows each call to its status.

use std::{
    convert::Infallible,
    future::poll_fn,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use bytes::Bytes;
use futures::{FutureExt, future::BoxFuture};
use http::{Request, Response};
use http_body::{Frame, SizeHint};
use tonic::{Code, Status, body::Body, service::Routes};
use tower::Service;

use super::{methods::Methods, served_call::ServedCall};

/// How a listener treats its calls.
#[derive(Debug, Clone, Copy, Default)]
pub struct CallSettings {
    /// Whether to omit the leader's address from errors, because clients cannot reach it.
    pub hides_leader_address: bool,
    /// Whether errors must fit in trailers that cross a network, whose size clients limit.
    pub shortens_errors: bool,
    /// The fraction of calls without a `traceparent` that start a trace. `None`: no tracing.
    pub trace_sample: Option<f64>,
}

/// Routes whose calls get a request id, metrics, a span and standard error details.
#[derive(Clone)]
pub struct ObservedRoutes {
    routes: Routes,
    methods: Arc<Methods>,
    settings: CallSettings,
}

/// A response body that ends its call at the trailers.
struct ObservedBody {
    body: Body,
    call: Option<ServedCall>,
}

impl ObservedRoutes {
    /// Wraps `routes`. Install the metrics recorder before the first call.
    pub fn new(routes: Routes, settings: CallSettings) -> Self {
        Self {
            routes: routes.prepare(),
            methods: Arc::new(Methods::new()),
            settings,
        }
    }
}

impl Service<Request<Body>> for ObservedRoutes {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response<Body>, Infallible>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Service::<Request<Body>>::poll_ready(&mut self.routes, cx)
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        let method = self.methods.find(request.uri().path());
        let call = ServedCall::begin(method, &self.settings, &mut request);
        let mut handler = self.routes.call(request);
        Box::pin(async move {
            let polled = poll_fn(|cx| call.enter_with_trace(|| handler.poll_unpin(cx)));
            let mut response = polled.await?;
            call.write_request_id(response.headers_mut());
            // A call that fails before its first message has its status in the headers.
            if response.headers().contains_key("grpc-status") {
                call.end_with_trailers(response.headers_mut());
                return Ok(response);
            }
            let call = Some(call);
            Ok(response.map(|body| Body::new(ObservedBody { body, call })))
        })
    }
}

impl http_body::Body for ObservedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let this = self.get_mut();
        let body = Pin::new(&mut this.body);
        let mut next = ready!(match &this.call {
            Some(call) => call.enter(|| body.poll_frame(cx)),
            None => body.poll_frame(cx),
        });
        let is_data = matches!(&next, Some(Ok(frame)) if frame.is_data());
        if let Some(call) = this.call.take_if(|_| !is_data) {
            match next
                .as_mut()
                .map(|frame| frame.as_mut().map(Frame::trailers_mut))
            {
                Some(Ok(Some(trailers))) => call.end_with_trailers(trailers),
                Some(Err(status)) => call.end(status.code()),
                Some(Ok(None)) | None => call.end(Code::Unknown),
            }
        }
        Poll::Ready(next)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
