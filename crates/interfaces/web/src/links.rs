//! Tracked links: redirects every request, and reports those that a person has made as clicks.

use std::{sync::Arc, time::Duration};

use axum::body::Body;
use http::{
    HeaderMap, Method, StatusCode,
    header::{LOCATION, REFERRER_POLICY},
    request::Parts,
};
use tagma_core::ErrorKind;
use tagma_proto::pb::delivery::v1::{
    RecordClickRequest, RecordClickResponse, ResolveLinkRequest, ResolveLinkResponse,
};
use tokio::{
    sync::Semaphore,
    time::{sleep, timeout},
};

use crate::{
    callbacks::page,
    grpc::{Backend, Result},
    request::header,
    response::{self, Response},
};

const RESOLVE: &str = "tagma.delivery.v1.LinkService/ResolveLink";
const RECORD: &str = "tagma.delivery.v1.LinkService/RecordClick";

/// How long a redirect waits for its click to be stored. One of several links takes seconds.
const REDIRECT_DELAY_MAX: Duration = Duration::from_millis(100);
/// How long a click is retried after that, as during a change of leader.
const RECORD_TIMEOUT: Duration = Duration::from_secs(120);
const RETRY_DELAY: Duration = Duration::from_secs(1);
const PENDING_CLICKS_MAX: usize = 10_000;

/// The headers with which browsers and apps mark a prefetch or a preview.
const PURPOSE_HEADERS: [&str; 4] = ["sec-purpose", "purpose", "x-purpose", "x-moz"];

/// Words in the `User-Agent` of programs that otherwise look like browsers.
const SCANNER_WORDS: [&str; 14] = [
    "bot",
    "spider",
    "crawl",
    "scan",
    "preview",
    "headless",
    "phantomjs",
    "externalhit",
    "ms-office",
    "barracuda",
    "mimecast",
    "proofpoint",
    "google-safety",
    "+http",
];

const TITLE: &str = "链接 Link";

const INVALID: &str = "<h1>链接无效或已过期</h1><p>请使用消息中的完整链接。</p>\
    <p lang=\"en\">This link is not valid, or has expired. Use the complete link from the \
    message.</p>";

const FAILED: &str = "<h1>链接暂时无法打开</h1><p>请稍后重试。</p>\
    <p lang=\"en\">This link cannot be opened now. Try again later.</p>";

/// Serves `/l/TOKEN`.
pub(crate) struct Links {
    pending_clicks: Arc<Semaphore>,
}

impl Links {
    pub(crate) fn new() -> Self {
        Self {
            pending_clicks: Arc::new(Semaphore::new(PENDING_CLICKS_MAX)),
        }
    }

    /// `rest` is the path after `/l/`.
    pub(crate) async fn follow(&self, backend: Backend, rest: &str, head: &Parts) -> Response {
        // Messaging apps can take the punctuation or Chinese text after a link for a part of it.
        let letters = rest.chars().take_while(char::is_ascii_alphanumeric);
        let token = String::from_iter(letters);
        let request = ResolveLinkRequest {
            token: token.clone(),
        };
        let resolved: Result<ResolveLinkResponse> = backend.unary(RESOLVE, request).await;
        let url = match resolved {
            Ok(resolved) => resolved.url,
            Err(error) if error.kind() == ErrorKind::NotFound => {
                return page(StatusCode::NOT_FOUND, TITLE, INVALID);
            }
            Err(_) => return page(StatusCode::SERVICE_UNAVAILABLE, TITLE, FAILED),
        };
        if head.method == Method::GET && !is_scanner(&head.headers) {
            self.record(backend, token).await;
        }
        let mut response = Response::new(Body::empty());
        *response.status_mut() = StatusCode::FOUND;
        response::set(&mut response, LOCATION, &url);
        response::set(&mut response, REFERRER_POLICY, "no-referrer");
        response
    }

    async fn record(&self, backend: Backend, token: String) {
        let Ok(permit) = Arc::clone(&self.pending_clicks).try_acquire_owned() else {
            tracing::warn!("a click is not counted, because too many are waiting for the leader");
            return;
        };
        let recording = tokio::spawn(async move {
            if timeout(RECORD_TIMEOUT, record(&backend, token))
                .await
                .is_err()
            {
                tracing::warn!("a click is not counted, because the leader did not store it");
            }
            drop(permit);
        });
        // The task continues after the timeout.
        let _ = timeout(REDIRECT_DELAY_MAX, recording).await;
    }
}

/// Retries until the click is stored, or its link has expired.
async fn record(backend: &Backend, token: String) {
    let request = RecordClickRequest { token };
    loop {
        let called: Result<RecordClickResponse> = backend.unary(RECORD, request.clone()).await;
        if !called.is_err_and(|error| error.kind() != ErrorKind::NotFound) {
            return;
        }
        sleep(RETRY_DELAY).await;
    }
}

/// Whether a program has made the request, and not a person with a browser.
fn is_scanner(headers: &HeaderMap) -> bool {
    let agent = headers.get("user-agent").map(|value| value.as_bytes());
    let agent = String::from_utf8_lossy(agent.unwrap_or_default()).to_ascii_lowercase();
    // Cubot is a maker of phones.
    let agent = agent.replace("cubot", "");
    let is_browser = agent.starts_with("mozilla/") || agent.starts_with("opera/");
    !is_browser
        || SCANNER_WORDS.iter().any(|word| agent.contains(word))
        || PURPOSE_HEADERS
            .iter()
            .any(|name| header(headers, *name).is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    const IPHONE: &str = "Mozilla/5.0 (iPhone; CPU iPhone OS 17_5 like Mac OS X) Safari/604.1";

    fn headers(agent: &str) -> HeaderMap {
        let mut headers = HeaderMap::new();
        let value = http::HeaderValue::from_bytes(agent.as_bytes());
        headers.insert("user-agent", value.expect("a value"));
        headers
    }

    #[test]
    fn browsers_count_unless_they_prefetch() {
        for agent in [
            IPHONE,
            "Mozilla/5.0 (Linux; Android 14; wv) Chrome/126.0 Mobile MicroMessenger/8.0.49",
            "Mozilla/5.0 (Linux; Android 10; CUBOT X30) Chrome/120.0 Mobile Safari/537.36",
            "Mozilla/5.0 (Linux; Android 13; 红米) Chrome/120.0 Mobile Safari/537.36",
        ] {
            assert!(!is_scanner(&headers(agent)), "{agent}");
        }
        for name in PURPOSE_HEADERS {
            let mut headers = headers(IPHONE);
            headers.insert(name, "prefetch".parse().expect("a value"));
            assert!(is_scanner(&headers), "{name}");
        }
    }

    #[test]
    fn programs_do_not_count() {
        assert!(is_scanner(&HeaderMap::new()));
        for agent in [
            "curl/8.5.0",
            "WhatsApp/2.23.20",
            "Mozilla/5.0 (compatible; Baiduspider/2.0)",
            "Mozilla/5.0 (Macintosh) Safari/601.2.4 facebookexternalhit/1.1 Facebot Twitterbot/1.0",
            "Mozilla/5.0 (X11; Linux x86_64) HeadlessChrome/126.0 Safari/537.36",
            "Mozilla/4.0 (compatible; ms-office; MSOffice 16)",
        ] {
            assert!(is_scanner(&headers(agent)), "{agent}");
        }
    }
}
