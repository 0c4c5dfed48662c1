//! Passes the request id and the trace of the current call on to a worker.

use std::sync::Arc;

use fastrace::{Span, collector::SpanContext, future::FutureExt as _};
use tagma_proto::channel::{CallContext, GrpcChannel};
use tonic::body::Body;
use tower::{ServiceExt, service_fn};

/// The same channel, with the current [`CallContext`] on each request. A traced request gets a
/// client span, which is also the parent of the shard spans of a worker in this process.
pub(super) fn with_call_context(channel: GrpcChannel, address: &str) -> GrpcChannel {
    let address: Arc<str> = address.into();
    GrpcChannel::new(service_fn(move |mut request: http::Request<Body>| {
        let mut context = CallContext::current();
        let span = client_span(&context, request.uri().path(), &address).unwrap_or_default();
        context.traceparent =
            SpanContext::from_span(&span).and_then(|own| own.encode_w3c_traceparent().parse().ok());
        context.write_to(request.headers_mut());
        channel.clone().oneshot(request).in_span(span)
    }))
}

fn client_span(context: &CallContext, path: &str, address: &str) -> Option<Span> {
    let parent = context.traceparent.as_ref()?.to_str().ok()?;
    let parent = SpanContext::decode_w3c_traceparent(parent)?;
    let span = Span::root(path.trim_start_matches('/').to_owned(), parent);
    Some(span.with_properties(|| {
        [
            ("span.kind", "client".to_owned()),
            ("rpc.system", "grpc".to_owned()),
            ("server.address", address.to_owned()),
        ]
    }))
}
