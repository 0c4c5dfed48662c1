//! One call, from its request headers to its status. Dropping it records the call.

use std::{sync::Arc, time::Instant};

use fastrace::{Span, collector::SpanContext};
use http::{HeaderMap, HeaderValue};
use tagma_proto::channel::{CallContext, REQUEST_ID, TRACEPARENT};
use tonic::Code;

use super::{CallSettings, ErrorFormat, methods::Method};
use crate::trace::{SPAN_KIND, STATUS_CODE};

const REQUEST_ID_BYTES_MAX: usize = 128;

/// Header of a request that another coordinator has forwarded.
const FORWARDED: &str = "tagma-forwarded";

pub(super) struct ServedCall {
    method: Arc<Method>,
    start: Instant,
    context: CallContext,
    error_format: ErrorFormat,
    log_span: tracing::Span,
    trace_span: Option<Span>,
    /// `Cancelled` until a status is sent: the client may go away, or its deadline may pass.
    code: Code,
}

impl ServedCall {
    /// Starts the call, and writes its request id and span into the request's headers. A forwarded
    /// request keeps those headers, which continues the trace on the leader.
    pub(super) fn begin<B>(
        method: Arc<Method>,
        settings: &CallSettings,
        request: &mut http::Request<B>,
    ) -> Self {
        let start = Instant::now();
        let request_id = request_id(request.headers());
        let id = request_id.to_str().unwrap_or_default();
        // At the error level, so that every log filter keeps the span.
        let log_span = tracing::error_span!("request", request_id = %id);
        let trace_span = settings
            .trace_sample
            .and_then(|ratio| trace_parent(&method, request.headers(), ratio))
            .map(|parent| server_span(&method, parent, id));
        let span_context = trace_span.as_ref().and_then(SpanContext::from_span);
        let context = CallContext {
            request_id: Some(request_id),
            traceparent: span_context.and_then(|own| own.encode_w3c_traceparent().parse().ok()),
        };
        context.clone().write_to(request.headers_mut());
        let error_format = ErrorFormat {
            hides_leader_address: settings.hides_leader_address,
            shortens_message: settings.shortens_errors,
        };
        Self {
            method,
            start,
            context,
            error_format,
            log_span,
            trace_span,
            code: Code::Cancelled,
        }
    }

    /// Runs `work` so that its log lines and its calls to workers belong to this call.
    pub(super) fn enter<T>(&self, work: impl FnOnce() -> T) -> T {
        let _entered = self.log_span.enter();
        self.context.clone().sync_scope(work)
    }

    /// As [`Self::enter`], and spans that `work` starts become children of this call's span. Not
    /// for response streams: each use buffers a record until the call ends.
    pub(super) fn enter_with_trace<T>(&self, work: impl FnOnce() -> T) -> T {
        let _parent = self.trace_span.as_ref().map(Span::set_local_parent);
        self.enter(work)
    }

    pub(super) fn write_request_id(&self, headers: &mut HeaderMap) {
        if let Some(id) = &self.context.request_id {
            headers.insert(REQUEST_ID, id.clone());
        }
    }

    /// Ends the call with the status in `trailers`, and rewrites its error for the client.
    pub(super) fn end_with_trailers(self, trailers: &mut HeaderMap) {
        self.error_format.rewrite(trailers);
        let status = trailers.get("grpc-status");
        self.end(status.map_or(Code::Unknown, |code| Code::from_bytes(code.as_bytes())));
    }

    pub(super) fn end(mut self, code: Code) {
        self.code = code;
    }
}

impl Drop for ServedCall {
    fn drop(&mut self) {
        self.method.record(self.code, self.start.elapsed());
        if let Some(span) = self.trace_span.take() {
            // The message is left out, because it may quote the request.
            drop(span.with_property(|| (STATUS_CODE, i32::from(self.code).to_string())));
        }
    }
}

/// The client's request id if it is safe to log; otherwise a new one.
fn request_id(headers: &HeaderMap) -> HeaderValue {
    let is_allowed = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_.:".contains(byte);
    let given = headers.get(REQUEST_ID).filter(|id| {
        (1..=REQUEST_ID_BYTES_MAX).contains(&id.len()) && id.as_bytes().iter().all(is_allowed)
    });
    given.cloned().unwrap_or_else(|| {
        let number = rand::random::<u128>();
        let digit = |place: usize| b"0123456789abcdef"[(number >> (4 * place)) as usize % 16];
        let id: [u8; 32] = std::array::from_fn(digit);
        HeaderValue::from_bytes(&id).expect("hexadecimal digits are ASCII")
    })
}

/// The parent of the call's span; `None` if the call is not traced. A caller's decision is kept.
fn trace_parent(method: &Method, headers: &HeaderMap, ratio: f64) -> Option<SpanContext> {
    let given = headers.get(TRACEPARENT).and_then(|text| text.to_str().ok());
    if let Some(parent) = given.and_then(SpanContext::decode_w3c_traceparent) {
        return parent.sampled.then_some(parent);
    }
    let may_start = method.starts_traces && !headers.contains_key(FORWARDED);
    (may_start && rand::random::<f64>() < ratio).then(SpanContext::random)
}

fn server_span(method: &Method, parent: SpanContext, request_id: &str) -> Span {
    let name = format!("{}/{}", method.service, method.name);
    Span::root(name, parent).with_properties(|| {
        [
            (SPAN_KIND, "server".to_owned()),
            ("rpc.system", "grpc".to_owned()),
            ("rpc.service", method.service.clone()),
            ("rpc.method", method.name.clone()),
            ("tagma.request_id", request_id.to_owned()),
        ]
    })
}
