//! The HTTP client of all channels, and the classification of transport errors.
//!
//! It follows no redirect, uses no proxy and never repeats a request.

use std::time::Duration;

use bytes::Bytes;
use reqwest::{Client, Method, RequestBuilder, StatusCode, header, redirect, retry};
use rustls::{ClientConfig, RootCertStore};
use serde_json::Value;
use tagma_core::{Message, message};

use crate::{ChannelError, settings::Settings};

/// Time for a whole request, unless the channel has a `timeout_ms` setting.
pub(crate) const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);
const MAX_CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Shorter than servers' usual idle timeouts: a request on a connection that the server is just
/// closing has an unknown outcome.
const IDLE_TIMEOUT: Duration = Duration::from_secs(2);
const MAX_REPLY_BYTES: usize = 16 << 20;
const MAX_RETRY_AFTER_SECONDS: u64 = 86_400;

/// A client bound to one base URL.
pub(crate) struct Http {
    client: Client,
    base: String,
}

impl Http {
    /// A client of a vendor's `default` URL, or of the `endpoint` setting if that is allowed.
    pub(crate) fn vendor(settings: &Settings<'_>, default: &str) -> Result<Self, ChannelError> {
        match settings.optional("endpoint") {
            Some(endpoint) => Self::allowed(settings, &endpoint),
            None => Self::new(settings, default.to_owned()),
        }
    }

    /// A client of `url`, which must be on the allow-list.
    pub(crate) fn allowed(settings: &Settings<'_>, url: &str) -> Result<Self, ChannelError> {
        Self::new(settings, settings.environment.check_url(url)?.into())
    }

    fn new(settings: &Settings<'_>, base: String) -> Result<Self, ChannelError> {
        Self::with_timeout(base, timeout(settings)?)
    }

    /// A client of `base`, which the caller has checked.
    pub(crate) fn with_timeout(base: String, timeout: Duration) -> Result<Self, ChannelError> {
        let mut roots = RootCertStore::empty();
        // Loading the system's certificates is slow, and plain HTTP needs none.
        if base.starts_with("https:") {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        }
        #[expect(deprecated, reason = "object_store requires ring")]
        let tls = ClientConfig::builder().with_root_certificates(roots);
        let client = Client::builder()
            .tls_backend_preconfigured(tls.with_no_client_auth())
            .redirect(redirect::Policy::none())
            .retry(retry::never())
            .no_proxy()
            .http1_only()
            // Ends before the request's timeout, so that a failed connect is known as such.
            .connect_timeout(MAX_CONNECT_TIMEOUT.min(timeout / 2))
            .timeout(timeout)
            .pool_idle_timeout(IDLE_TIMEOUT)
            .user_agent(concat!("Tagma/", env!("CARGO_PKG_VERSION")))
            .build()
            .map_err(|error| {
                ChannelError::Fatal(
                    format!("cannot create an HTTP client: {}", cause(&error)).into(),
                )
            })?;
        Ok(Self { client, base })
    }

    /// The host of the base URL, with its port unless that is the default.
    pub(crate) fn authority(&self) -> &str {
        self.base.split('/').nth(2).unwrap_or_default()
    }

    /// A request to `path` under the base URL, or to the base URL itself if `path` is empty.
    pub(crate) fn request(&self, method: Method, path: &str) -> RequestBuilder {
        if path.is_empty() {
            return self.client.request(method, &self.base);
        }
        let (base, path) = (
            self.base.trim_end_matches('/'),
            path.trim_start_matches('/'),
        );
        self.client.request(method, format!("{base}/{path}"))
    }

    pub(crate) fn get(&self, path: &str) -> RequestBuilder {
        self.request(Method::GET, path)
    }

    pub(crate) fn post(&self, path: &str) -> RequestBuilder {
        self.request(Method::POST, path)
    }

    pub(crate) fn post_json(&self, path: &str, body: &Value) -> RequestBuilder {
        self.post(path)
            .header(header::CONTENT_TYPE, "application/json")
            .body(body.to_string())
    }

    /// Sends a request. A failed connect is `Retry`; any later failure is `Unknown`.
    pub(crate) async fn call(&self, request: RequestBuilder) -> Result<Reply, ChannelError> {
        let request = request.build().map_err(classify)?;
        let mut response = self.client.execute(request).await.map_err(classify)?;
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(classify)? {
            if body.len() + chunk.len() > MAX_REPLY_BYTES {
                return Err(ChannelError::Unknown(
                    "the response is larger than 16 MiB".into(),
                ));
            }
            body.extend_from_slice(&chunk);
        }
        let headers = std::mem::take(response.headers_mut());
        Ok(Reply {
            status: response.status(),
            headers,
            body: body.into(),
        })
    }
}

/// The `timeout_ms` setting.
pub(crate) fn timeout(settings: &Settings<'_>) -> Result<Duration, ChannelError> {
    match settings.integer("timeout_ms") {
        None => Ok(DEFAULT_TIMEOUT),
        Some(ms @ 1..=120_000) => Ok(Duration::from_millis(ms)),
        Some(_) => Err(ChannelError::Invalid(message!(
            "timeout_range",
            "`timeout_ms` must be from 1 to 120000"
        ))),
    }
}

/// A complete response.
pub(crate) struct Reply {
    pub(crate) status: StatusCode,
    headers: header::HeaderMap,
    pub(crate) body: Bytes,
}

impl Reply {
    /// Classifies any status but 2xx as an error.
    pub(crate) fn check_status(&self) -> Result<(), ChannelError> {
        let reason = message!(
            "http_status",
            "the service responded with HTTP {status}",
            status = self.status
        );
        let fatal = |advice: Message| {
            Err(ChannelError::Fatal(message!(
                "http_refused",
                "{reason}: {advice}",
                reason,
                advice
            )))
        };
        match self.status.as_u16() {
            200..=299 => Ok(()),
            408 | 429 | 503 => Err(ChannelError::Retry {
                after: self.delay("retry-after"),
                reason,
            }),
            // 303 is how some servers acknowledge a POST that they have processed.
            300..=302 | 304..=399 => fatal(message!(
                "use_final_url",
                "redirects are not followed, so set the final URL"
            )),
            401 | 403 => fatal(message!(
                "check_credentials",
                "check the channel's credentials"
            )),
            413 => fatal(message!(
                "lower_batch_size",
                "lower the channel's batch_size"
            )),
            400..=499 => fatal(message!("check_settings", "check the channel's settings")),
            _ => Err(ChannelError::Unknown(reason)),
        }
    }

    /// The body as JSON, whatever the status. Another body is classified by the status.
    pub(crate) fn json(&self) -> Result<Value, ChannelError> {
        serde_json::from_slice(&self.body).or_else(|_| {
            self.check_status()?;
            Err(ChannelError::Unknown(message!(
                "response_not_json",
                "the service's response is not JSON"
            )))
        })
    }

    /// A header that holds a number of seconds, limited to a day.
    pub(crate) fn delay(&self, name: &str) -> Option<Duration> {
        let seconds: u64 = self.headers.get(name)?.to_str().ok()?.trim().parse().ok()?;
        Some(Duration::from_secs(seconds.min(MAX_RETRY_AFTER_SECONDS)))
    }
}

fn classify(error: reqwest::Error) -> ChannelError {
    // The URL can hold a token.
    let error = error.without_url();
    if error.is_builder() {
        ChannelError::Fatal(message!(
            "request_not_built",
            "cannot build the request: check the channel's settings"
        ))
    } else if error.is_connect() {
        ChannelError::retry(message!(
            "cannot_connect",
            "cannot connect to the service: {cause}",
            cause = cause(&error)
        ))
    } else if error.is_timeout() {
        ChannelError::Unknown(message!(
            "service_timeout",
            "the service did not respond in time"
        ))
    } else {
        ChannelError::Unknown(message!(
            "connection_broke",
            "the connection to the service broke: {cause}",
            cause = cause(&error)
        ))
    }
}

/// The innermost source of an error.
pub(crate) fn cause(mut error: &dyn std::error::Error) -> String {
    while let Some(source) = error.source() {
        error = source;
    }
    error.to_string()
}
