//! HTTP requests to the provider: discovery, and JSON documents of limited size.

use std::{net::IpAddr, time::Duration};

use reqwest::{Client, Response, Url, redirect::Policy};
use rustls::{ClientConfig, RootCertStore};
use serde_json::Value;
use tagma_core::error::chain;

use crate::error::AuthError;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
const DOCUMENT_BYTES_MAX: usize = 1 << 20;

/// The HTTP client of one issuer.
pub(super) struct Provider {
    pub(super) issuer: String,
    pub(super) client: Client,
}

impl Provider {
    pub(super) fn new(issuer: &str) -> Result<Self, AuthError> {
        let url = secure_url(issuer)
            .map_err(|problem| AuthError::BadInput(format!("invalid OIDC issuer: {problem}")))?;
        // reqwest's own verifier fails on a machine without CA certificates, also for plain HTTP.
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        #[expect(deprecated, reason = "object_store requires ring")]
        let tls = ClientConfig::builder().with_root_certificates(roots);
        let mut builder = Client::builder()
            .tls_backend_preconfigured(tls.with_no_client_auth())
            .timeout(REQUEST_TIMEOUT)
            .redirect(Policy::none());
        if is_loopback(&url) {
            builder = builder.no_proxy();
        }
        let client = builder.build().map_err(|error| {
            AuthError::Internal(format!("cannot create the OIDC client: {}", chain(&error)))
        })?;
        Ok(Self {
            issuer: issuer.to_owned(),
            client,
        })
    }

    /// The discovery document.
    pub(super) async fn discover(&self) -> Result<Value, String> {
        let base = self.issuer.trim_end_matches('/');
        let url = format!("{base}/.well-known/openid-configuration");
        let discovery = self.get(&url).await?;
        if discovery["issuer"] != self.issuer.as_str() {
            let found = &discovery["issuer"];
            return Err(format!(
                "the provider's issuer is {found}: set --oidc-issuer to it"
            ));
        }
        Ok(discovery)
    }

    pub(super) async fn get(&self, url: &str) -> Result<Value, String> {
        let sent = self.client.get(secure_url(url)?).send().await;
        let response = sent.map_err(|error| chain(&error))?;
        if !response.status().is_success() {
            return Err(format!("{url} returned {}", response.status()));
        }
        read_json(response).await
    }
}

pub(super) async fn read_json(mut response: Response) -> Result<Value, String> {
    let url = response.url().to_string();
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(|error| chain(&error))? {
        body.extend_from_slice(&chunk);
        if body.len() > DOCUMENT_BYTES_MAX {
            return Err(format!(
                "{url} returned more than {DOCUMENT_BYTES_MAX} bytes"
            ));
        }
    }
    serde_json::from_slice(&body).map_err(|error| format!("{url} is not JSON: {error}"))
}

/// Without TLS, keys could be replaced and tokens read in transit.
pub(super) fn secure_url(text: &str) -> Result<Url, String> {
    let url = Url::parse(text).map_err(|error| format!("`{text}` is not a URL: {error}"))?;
    if url.scheme() == "https" || (url.scheme() == "http" && is_loopback(&url)) {
        return Ok(url);
    }
    Err(format!(
        "`{text}` must use https://, unless its host is a loopback address"
    ))
}

fn is_loopback(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost"
        || host
            .parse()
            .is_ok_and(|address: IpAddr| address.is_loopback())
}
