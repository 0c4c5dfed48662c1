//! Requests that carry their own proof instead of a sign-in: callbacks, and recipients' pages.

use axum::body::Body;
use http::{
    Method, StatusCode,
    header::{CONTENT_TYPE, COOKIE, REFERRER_POLICY},
    request::Parts,
};
use tagma_proto::pb::delivery::v1::{ReceiveRequest, ReceiveResponse};

use crate::{
    grpc::{Backend, Result},
    request::read_body,
    response::{self, Response},
};

const RECEIVE: &str = "tagma.delivery.v1.CallbackService/Receive";

const CALLBACK_BYTES_MAX: usize = 1024 * 1024;

/// Passes a service's request to its channel, which verifies the signature.
pub(crate) async fn receive(
    backend: &Backend,
    channel: &str,
    head: &Parts,
    body: Body,
) -> Result<Response> {
    let name = format!("name={channel}");
    let name = form_urlencoded::parse(name.as_bytes()).next();
    let headers = head.headers.iter().filter(|(name, _)| **name != COOKIE);
    let headers = headers
        .filter_map(|(name, value)| Some((name.to_string(), value.to_str().ok()?.to_owned())));
    let is_post = head.method == Method::POST;
    let request = ReceiveRequest {
        channel: name.map(|(_, name)| name.into_owned()).unwrap_or_default(),
        method: if is_post { "POST" } else { "GET" }.to_owned(),
        query: head.uri.query().unwrap_or_default().to_owned(),
        headers: headers.collect(),
        body: read_body(body, CALLBACK_BYTES_MAX).await?,
    };
    let reply: ReceiveResponse = backend.unary(RECEIVE, request).await?;
    let mut response = Response::new(Body::from(reply.body));
    response::set(&mut response, CONTENT_TYPE, &reply.content_type);
    Ok(response)
}

/// A page for a recipient. `content` is HTML, in which the caller has escaped users' text.
pub(crate) fn page(status: StatusCode, title: &'static str, content: &str) -> Response {
    let html = format!(
        "<!doctype html><html lang=\"zh\"><head><meta charset=\"utf-8\">\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\
         <meta name=\"robots\" content=\"noindex\"><title>{title}</title>\
         <style>:root{{color-scheme:light dark}}\
         body{{font:1rem/1.5 system-ui,sans-serif;max-width:30rem;margin:3rem auto;padding:1rem}}\
         main{{overflow-wrap:anywhere}}\
         button{{font:inherit;width:100%;padding:.75rem 1.5rem}}</style>\
         </head><body><main>{content}</main></body></html>"
    );
    let mut response = response::with_type("text/html; charset=utf-8", html);
    *response.status_mut() = status;
    response::set(&mut response, REFERRER_POLICY, "no-referrer");
    response
}
