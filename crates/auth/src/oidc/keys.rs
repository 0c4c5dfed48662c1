//! The provider's public keys: discovery, caching and rate-limited refresh.

use std::{
    net::IpAddr,
    sync::Arc,
    time::{Duration, Instant},
};

use jsonwebtoken::DecodingKey;
use parking_lot::Mutex;
use reqwest::{Client, Url, redirect::Policy};
use serde_json::Value;
use tagma_core::error::chain;
use tracing::warn;

use crate::error::AuthError;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
const DOCUMENT_BYTES_MAX: usize = 1 << 20;

/// Minimum time between two fetches, so that junk tokens cannot flood the provider.
pub(super) const FETCH_INTERVAL: Duration = Duration::from_secs(10);

/// Age at which the keys are fetched again, so that a withdrawn key stops working.
pub(super) const REFRESH_AGE: Duration = Duration::from_secs(10 * 60);

/// Age up to which keys stay in use while the provider is unreachable.
pub(super) const USABLE_AGE: Duration = Duration::from_secs(24 * 60 * 60);

/// Fetches and caches the keys of one issuer.
pub(super) struct KeyCache {
    issuer: String,
    client: Client,
    pub(super) cached: Mutex<Option<KeySet>>,
    /// The time of the last fetch, and whether it succeeded. Locked during a fetch.
    last_fetch: Arc<tokio::sync::Mutex<Option<(Instant, bool)>>>,
}

/// Signing keys with their IDs.
pub(super) struct KeySet {
    keys: Vec<(Option<String>, DecodingKey)>,
    fetched_at: Instant,
}

impl KeySet {
    /// Reads a JWKS document. Symmetric, encryption and malformed keys are skipped.
    pub(super) fn parse(document: &Value, fetched_at: Instant) -> Self {
        let keys = document["keys"].as_array().into_iter().flatten();
        let keys = keys.filter_map(|key| {
            let id = key["kid"].as_str().map(str::to_owned);
            Some((id, signing_key(key)?))
        });
        Self {
            keys: keys.collect(),
            fetched_at,
        }
    }

    /// The key with this ID. A token without an ID can only use the single key of a set.
    fn find(&self, id: Option<&str>) -> Option<DecodingKey> {
        let found = match (id, self.keys.as_slice()) {
            (None, [only]) => Some(only),
            (None, _) => None,
            (Some(_), keys) => keys.iter().find(|(known, _)| known.as_deref() == id),
        };
        found.map(|(_, key)| key.clone())
    }
}

impl KeyCache {
    pub(super) fn new(issuer: &str) -> Result<Self, AuthError> {
        let url = secure_url(issuer)
            .map_err(|problem| AuthError::BadInput(format!("invalid OIDC issuer: {problem}")))?;
        let mut builder = Client::builder()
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
            cached: Mutex::default(),
            last_fetch: Arc::default(),
        })
    }

    /// The key with this ID, after a fetch if the ID is unknown or the keys are old.
    pub(super) async fn key(
        self: &Arc<Self>,
        id: Option<&str>,
        now: Instant,
    ) -> Result<DecodingKey, AuthError> {
        if let Some(key) = self.cached_key(id, now, REFRESH_AGE) {
            return Ok(key);
        }
        // Only one request waits for a routine refresh.
        if self.last_fetch.try_lock().is_err()
            && let Some(key) = self.cached_key(id, now, USABLE_AGE)
        {
            return Ok(key);
        }
        let is_current = self.refresh(now).await;
        let missing = if is_current {
            AuthError::Invalid("the OIDC token is not signed with a key of the configured issuer")
        } else {
            AuthError::ProviderUnavailable
        };
        self.cached_key(id, now, USABLE_AGE).ok_or(missing)
    }

    fn cached_key(&self, id: Option<&str>, now: Instant, age: Duration) -> Option<DecodingKey> {
        let cached = self.cached.lock();
        let is_recent = |set: &&KeySet| now.saturating_duration_since(set.fetched_at) < age;
        cached.as_ref().filter(is_recent)?.find(id)
    }

    /// Fetches the keys unless the rate limit forbids it. Returns whether the last fetch succeeded.
    async fn refresh(self: &Arc<Self>, now: Instant) -> bool {
        let mut last_fetch = Arc::clone(&self.last_fetch).lock_owned().await;
        if let Some((at, succeeded)) = *last_fetch
            && now.saturating_duration_since(at) < FETCH_INTERVAL
        {
            return succeeded;
        }
        let cache = Arc::clone(self);
        // A separate task completes the fetch even if the request is cancelled.
        let task = tokio::spawn(async move {
            let fetched = cache.fetch(now).await;
            let succeeded = fetched.is_ok();
            match fetched {
                Ok(set) => *cache.cached.lock() = Some(set),
                Err(error) => warn!(issuer = cache.issuer, error, "cannot fetch the OIDC keys"),
            }
            *last_fetch = Some((now, succeeded));
            succeeded
        });
        task.await.unwrap_or(false)
    }

    async fn fetch(&self, now: Instant) -> Result<KeySet, String> {
        let base = self.issuer.trim_end_matches('/');
        let url = format!("{base}/.well-known/openid-configuration");
        let discovery = self.get(&url).await?;
        if discovery["issuer"] != self.issuer.as_str() {
            let found = &discovery["issuer"];
            return Err(format!(
                "the provider's issuer is {found}: set --oidc-issuer to it"
            ));
        }
        let url = discovery["jwks_uri"].as_str();
        let url = url.ok_or("the discovery document has no `jwks_uri`")?;
        Ok(KeySet::parse(&self.get(url).await?, now))
    }

    async fn get(&self, url: &str) -> Result<Value, String> {
        let sent = self.client.get(secure_url(url)?).send().await;
        let mut response = sent.map_err(|error| chain(&error))?;
        if !response.status().is_success() {
            return Err(format!("{url} returned {}", response.status()));
        }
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
}

fn signing_key(key: &Value) -> Option<DecodingKey> {
    let field = |name: &str| key[name].as_str();
    if field("use").is_some_and(|purpose| purpose != "sig") {
        return None;
    }
    match field("kty")? {
        "RSA" => DecodingKey::from_rsa_components(field("n")?, field("e")?).ok(),
        "EC" => DecodingKey::from_ec_components(field("x")?, field("y")?).ok(),
        "OKP" => DecodingKey::from_ed_components(field("x")?).ok(),
        _ => None,
    }
}

/// Keys that are fetched without TLS could be replaced in transit.
fn secure_url(text: &str) -> Result<Url, String> {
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
