//! Replies that the service itself would not give.

use bytes::Bytes;
use futures::{StreamExt, stream};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::Frame;
use hyper::header::{CONTENT_LENGTH, HeaderValue};
use hyper::{Response, StatusCode};

/// Body of every reply.
pub(super) type Body = UnsyncBoxBody<Bytes, Lost>;

/// The connection is to be cut.
#[derive(Debug, thiserror::Error)]
#[error("the connection is cut")]
pub(super) struct Lost;

/// An error in S3's form.
pub(super) fn error(status: StatusCode, code: &str) -> Response<Body> {
    let text = format!("<Error><Code>{code}</Code><Message>as scripted</Message></Error>");
    let mut response = Response::new(whole(Bytes::from(text)));
    *response.status_mut() = status;
    response
}

/// A complete body.
pub(super) fn whole(bytes: Bytes) -> Body {
    Full::new(bytes)
        .map_err(|never| match never {})
        .boxed_unsync()
}

/// `response` with the first bytes of its body; the connection is cut after them.
pub(super) fn torn(response: &mut Response<Body>, bytes: &Bytes, length: usize) {
    set_length(response, bytes.len());
    let start = Frame::data(bytes.slice(..length.min(bytes.len())));
    let frames = stream::iter([Ok(start), Err(Lost)]);
    *response.body_mut() = BodyExt::boxed_unsync(StreamBody::new(frames));
}

/// `response` with the first bytes of its body; the rest never follows.
pub(super) fn stalled(response: &mut Response<Body>, bytes: &Bytes, length: usize) {
    set_length(response, bytes.len());
    let start = Frame::data(bytes.slice(..length.min(bytes.len())));
    let frames = stream::iter([Ok::<_, Lost>(start)]).chain(stream::pending());
    *response.body_mut() = BodyExt::boxed_unsync(StreamBody::new(frames));
}

/// `response` with the first bytes of its body and nothing that says so.
pub(super) fn short(response: &mut Response<Body>, bytes: &Bytes, length: usize) {
    let start = bytes.slice(..length.min(bytes.len()));
    set_length(response, start.len());
    *response.body_mut() = whole(start);
}

fn set_length(response: &mut Response<Body>, length: usize) {
    let headers = response.headers_mut();
    headers.insert(CONTENT_LENGTH, HeaderValue::from(length));
}
