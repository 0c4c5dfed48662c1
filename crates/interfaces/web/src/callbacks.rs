//! Requests that carry their own proof instead of a sign-in: callbacks and unsubscribe links.

use axum::body::Body;
use http::{
    Method, StatusCode,
    header::{CONTENT_TYPE, COOKIE, REFERRER_POLICY},
    request::Parts,
};
use tagma_core::ErrorKind;
use tagma_proto::pb::delivery::v1::{
    ReceiveRequest, ReceiveResponse, UnsubscribeRequest, UnsubscribeResponse,
};

use crate::{
    grpc::{Backend, Error, Result},
    request::read_body,
    response::{self, Response},
};

const RECEIVE: &str = "tagma.delivery.v1.CallbackService/Receive";
const UNSUBSCRIBE: &str = "tagma.delivery.v1.CallbackService/Unsubscribe";

const CALLBACK_BYTES_MAX: usize = 1024 * 1024;

const TITLE: &str = "退订 Unsubscribe";

/// The form has no `action`, so it posts to the link itself, as RFC 8058 clients do.
const CONFIRM: &str = "<h1>退订 <span lang=\"en\">Unsubscribe</span></h1>\
    <p>确认后，您将不再通过此渠道收到我们的消息。</p>\
    <p lang=\"en\">Confirm to stop receiving our messages on this channel.</p>\
    <form method=\"post\"><button name=\"List-Unsubscribe\" value=\"One-Click\">\
    确认退订 <span lang=\"en\">Unsubscribe</span></button>\
    <p><button formaction=\"?all\">退订所有渠道 \
    <span lang=\"en\">Stop on all channels</span></button></p></form>";

const DONE: &str = "<h1>已退订</h1><p lang=\"en\">You have been unsubscribed.</p>";

const INVALID: &str = "<h1>链接无效</h1><p>请使用消息中的完整链接。</p>\
    <p lang=\"en\">This link is not valid. Use the complete link from the message.</p>";

const FAILED: &str = "<h1>退订未成功</h1><p>请稍后重试。</p>\
    <p lang=\"en\">You have not been unsubscribed. Try again later.</p>";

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

/// The page behind an unsubscribe link. It changes nothing, because mail scanners open links.
pub(crate) fn confirmation_page() -> Response {
    page(StatusCode::OK, TITLE, CONFIRM)
}

/// Opts out. The body is ignored: the page's form and one-click clients encode it differently.
pub(crate) async fn unsubscribe(backend: &Backend, token: &str, all_channels: bool) -> Response {
    use ErrorKind::{Invalid, NotFound, PermissionDenied, Unauthenticated};
    let token = token.to_owned();
    let called: Result<UnsubscribeResponse> = backend
        .unary(
            UNSUBSCRIBE,
            UnsubscribeRequest {
                token,
                all_channels,
            },
        )
        .await;
    match called.as_ref().map_err(Error::kind) {
        Ok(_) => page(StatusCode::OK, TITLE, DONE),
        Err(Invalid | NotFound | PermissionDenied | Unauthenticated) => {
            page(StatusCode::NOT_FOUND, TITLE, INVALID)
        }
        Err(_) => page(StatusCode::SERVICE_UNAVAILABLE, TITLE, FAILED),
    }
}

/// A page for a recipient. Its texts are constant, so nothing from the request reaches it.
pub(crate) fn page(status: StatusCode, title: &'static str, content: &'static str) -> Response {
    let html = format!(
        "<!doctype html><html lang=\"zh\"><head><meta charset=\"utf-8\">\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\
         <meta name=\"robots\" content=\"noindex\"><title>{title}</title>\
         <style>:root{{color-scheme:light dark}}\
         body{{font:1rem/1.5 system-ui,sans-serif;max-width:30rem;margin:3rem auto;padding:1rem}}\
         button{{font:inherit;padding:.75rem 1.5rem}}</style>\
         </head><body><main>{content}</main></body></html>"
    );
    let mut response = response::with_type("text/html; charset=utf-8", html);
    *response.status_mut() = status;
    response::set(&mut response, REFERRER_POLICY, "no-referrer");
    response
}
