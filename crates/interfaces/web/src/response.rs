//! Building responses, and the headers that all of them have.

use axum::body::Body;
use http::{
    HeaderName, HeaderValue,
    header::{
        CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, REFERRER_POLICY,
        X_CONTENT_TYPE_OPTIONS,
    },
};
use serde_json::Value;

pub(crate) type Response = http::Response<Body>;

const POLICY: &str = "default-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; \
                      object-src 'none'; base-uri 'none'; form-action 'self'; \
                      frame-ancestors 'none'";

static DEFAULT_HEADERS: [(HeaderName, HeaderValue); 4] = [
    (CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY)),
    (X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff")),
    // With `no-referrer`, browsers would send `Origin: null` for the console's own forms.
    (REFERRER_POLICY, HeaderValue::from_static("same-origin")),
    (CACHE_CONTROL, HeaderValue::from_static("no-store")),
];

/// A response with status 200.
pub(crate) fn with_type(content_type: &'static str, body: impl Into<Body>) -> Response {
    let mut response = Response::new(body.into());
    // With the defaults and the request ID.
    let headers = response.headers_mut();
    headers.reserve(6);
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    response
}

pub(crate) fn json(value: &Value) -> Response {
    with_type("application/json", value.to_string())
}

/// Sets a header, unless `value` contains a character that a header cannot hold.
pub(crate) fn set(response: &mut Response, name: HeaderName, value: &str) {
    if let Ok(value) = HeaderValue::from_str(value) {
        response.headers_mut().insert(name, value);
    }
}

/// Lets a page use the bridge of WeCom's client, which can signal the app by loading an address
/// with a private scheme in a hidden frame. No website has such an address.
pub(crate) fn with_wecom_bridge(mut response: Response) -> Response {
    let frames = "frame-src 'self' weixin: weixinping: weixinpreinject: wxwork: wvjbscheme:";
    set(
        &mut response,
        CONTENT_SECURITY_POLICY,
        &format!("{POLICY}; {frames}"),
    );
    response
}

/// Adds the security and cache headers that the response does not set itself.
pub(crate) fn with_defaults(mut response: Response) -> Response {
    for (name, value) in &DEFAULT_HEADERS {
        response.headers_mut().entry(name).or_insert(value.clone());
    }
    response
}
