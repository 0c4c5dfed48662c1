//! OAuth access tokens, renewed with a refresh token that the service may replace at each use.
//!
//! A replaced refresh token is the only way into the account. It is therefore stored before its
//! access token is used, and stays in memory until storing it has succeeded.

use std::{
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use async_trait::async_trait;
use serde_json::{Map, Value, json};
use tokio::{sync::Mutex, time::Instant};

use crate::{
    ChannelError, FieldInfo, GrantId, Secret, TokenStore,
    http::Http,
    secret_record::destination,
    settings::{Settings, is_blank, scalar},
};

pub(crate) const TOKEN_URL: FieldInfo = FieldInfo::new(
    "token_url",
    "URL of the OAuth token endpoint; its host must be allowed",
);
pub(crate) const CLIENT_ID: FieldInfo = FieldInfo::new("client_id", "ID of the OAuth app");
pub(crate) const CLIENT_SECRET: FieldInfo =
    FieldInfo::new("client_secret", "Secret of the OAuth app").secret();
pub(crate) const REFRESH_TOKEN: FieldInfo = FieldInfo::new(
    "refresh_token",
    "OAuth refresh token; Tagma stores the tokens that replace it",
)
.secret();
pub(crate) const SCOPE: FieldInfo = FieldInfo::new("scope", "OAuth scopes, separated by spaces");

/// A token is renewed this long before it expires, or after half of a shorter lifetime.
const RENEWAL_MARGIN: Duration = Duration::from_secs(300);
/// Even a long-lived token is renewed daily, which leaves weeks to overcome a failure.
const MAX_LIFETIME: Duration = Duration::from_secs(86_400);
/// Assumed if the service states no lifetime.
const DEFAULT_LIFETIME: Duration = Duration::from_secs(3_600);
const SAVE_RETRY_DELAY: Duration = Duration::from_secs(5);

/// Whether a channel with these settings renews a token, and so needs a call every few days.
pub fn renews_token(settings: &Map<String, Value>) -> bool {
    let has = |name: &str| settings.get(name).is_some_and(|value| !is_blank(value));
    has(REFRESH_TOKEN.name) || (has("access_token") && has(CLIENT_SECRET.name))
}

/// The credentials of a request for a token.
pub(crate) struct TokenRequest<'a> {
    pub(crate) client_id: &'a str,
    /// Empty for a public client.
    pub(crate) client_secret: &'a str,
    /// Empty if the app acts in its own name.
    pub(crate) refresh_token: &'a str,
}

/// A token endpoint's response.
pub(crate) struct IssuedTokens {
    pub(crate) access: Secret,
    pub(crate) lifetime: Duration,
    /// `None`: the refresh token stays valid.
    pub(crate) refresh: Option<Secret>,
}

impl IssuedTokens {
    /// Reads the standard fields, and the access token's seconds from the field `lifetime`.
    pub(crate) fn from_json(body: &Value, lifetime: &str) -> Result<Self, ChannelError> {
        let token = |name: &str| body[name].as_str().filter(|text| !text.is_empty());
        let access = token("access_token")
            .ok_or_else(|| ChannelError::retry("the token response has no `access_token`"))?;
        let seconds = scalar(&body[lifetime]).and_then(|text| text.parse::<u64>().ok());
        let seconds = seconds.filter(|seconds| *seconds > 0);
        Ok(Self {
            access: Secret::new(access),
            lifetime: seconds.map_or(DEFAULT_LIFETIME, Duration::from_secs),
            refresh: token("refresh_token").map(Secret::new),
        })
    }
}

/// A service's way to issue tokens.
#[async_trait]
pub(crate) trait TokenEndpoint: Send + Sync {
    /// Identifies the service, if the settings do not. Stored tokens depend on it.
    fn service(&self) -> &'static str {
        ""
    }

    /// Makes one request for tokens.
    async fn issue(&self, request: TokenRequest<'_>) -> Result<IssuedTokens, ChannelError>;
}

/// What the channels of one grant share in memory.
#[derive(Default)]
pub(crate) struct GrantState {
    access: Option<AccessToken>,
    /// A refresh token that the store does not have yet.
    unsaved: Option<Secret>,
}

struct AccessToken {
    token: Secret,
    renew_at: Instant,
    /// The secret that obtained it. A channel with another one must prove its own.
    client_secret: Option<Secret>,
}

/// One channel's source of access tokens.
pub(crate) struct OAuth(Arc<OAuthClient>);

struct OAuthClient {
    endpoint: Box<dyn TokenEndpoint>,
    client_id: String,
    client_secret: Option<Secret>,
    /// The refresh token in the settings, which may have been replaced long ago.
    entered: Option<Secret>,
    grant: GrantId,
    state: Arc<Mutex<GrantState>>,
    store: Arc<dyn TokenStore>,
    has_claimed: AtomicBool,
}

impl OAuth {
    /// The client of the settings `client_id` and `client_secret`, starting from `entered`.
    pub(crate) fn new(
        settings: &Settings<'_>,
        endpoint: Box<dyn TokenEndpoint>,
        entered: Option<Secret>,
    ) -> Result<Self, ChannelError> {
        let client_id = settings.text(CLIENT_ID.name)?;
        let identity = json!([
            endpoint.service(),
            destination(settings.values),
            client_id,
            settings.optional(SCOPE.name),
            entered.as_ref().map(Secret::expose),
        ]);
        let digest = ring::digest::digest(&ring::digest::SHA256, identity.to_string().as_bytes());
        let mut grant = GrantId::default();
        grant.copy_from_slice(digest.as_ref());
        let stored = &settings.environment.stored;
        Ok(Self(Arc::new(OAuthClient {
            endpoint,
            client_id,
            client_secret: settings.optional_secret(CLIENT_SECRET.name)?,
            entered,
            grant,
            state: stored.grants.state(&grant),
            store: stored.tokens.clone(),
            has_claimed: AtomicBool::new(false),
        })))
    }

    /// The client of an RFC 6749 endpoint at `token_url`. `None` if no OAuth setting is present.
    pub(crate) fn standard(settings: &Settings<'_>) -> Result<Option<Self>, ChannelError> {
        let has = |field: FieldInfo| settings.optional(field.name).is_some();
        let fields = [TOKEN_URL, CLIENT_ID, CLIENT_SECRET, REFRESH_TOKEN, SCOPE];
        if !fields.into_iter().any(has) {
            return Ok(None);
        } else if !has(REFRESH_TOKEN) && !has(CLIENT_SECRET) {
            let rule = "OAuth needs a `refresh_token`, a `client_secret`, or both";
            return Err(ChannelError::Invalid(rule.into()));
        }
        let endpoint = StandardEndpoint {
            http: Http::allowed(settings, &settings.text(TOKEN_URL.name)?)?,
            scope: settings.optional(SCOPE.name).unwrap_or_default(),
        };
        let entered = settings.optional_secret(REFRESH_TOKEN.name)?;
        Self::new(settings, Box::new(endpoint), entered).map(Some)
    }

    /// A valid access token. Never returns `Unknown`, because it sends no message.
    pub(crate) async fn access_token(&self) -> Result<Secret, ChannelError> {
        let client = self.0.clone();
        // A caller that is cancelled must not drop a response that holds the only refresh token.
        let task = tokio::spawn(async move { client.access_token().await });
        let stopped = |_| ChannelError::retry("the request for a token was interrupted");
        task.await.map_err(stopped)?
    }

    /// Drops a token that the service rejected, unless another call has replaced it already.
    pub(crate) async fn invalidate(&self, rejected: &Secret) {
        let mut state = self.0.state.lock().await;
        state.access.take_if(|access| access.token == *rejected);
    }
}

impl OAuthClient {
    async fn access_token(&self) -> Result<Secret, ChannelError> {
        let mut state = self.state.lock().await;
        state.save(&*self.store, &self.grant).await?;
        let cached = state.access.as_ref().filter(|access| {
            Instant::now() < access.renew_at && access.client_secret == self.client_secret
        });
        if let Some(token) = cached.map(|access| access.token.clone()) {
            if !self.has_claimed.load(Relaxed) {
                self.claim().await?;
            }
            return Ok(token);
        }
        let (current, started) = (self.claim().await?, Instant::now());
        let request = TokenRequest {
            client_id: &self.client_id,
            client_secret: self.client_secret.as_ref().map_or("", Secret::expose),
            refresh_token: current.as_ref().map_or("", Secret::expose),
        };
        let issued = self.endpoint.issue(request).await;
        let issued = issued.map_err(ChannelError::repeatable)?;
        let lifetime = issued.lifetime.min(MAX_LIFETIME);
        state.access = Some(AccessToken {
            token: issued.access.clone(),
            renew_at: started + lifetime - RENEWAL_MARGIN.min(lifetime / 2),
            client_secret: self.client_secret.clone(),
        });
        let is_replacement = |new: &Secret| current.as_ref().is_some_and(|old| old != new);
        state.unsaved = issued.refresh.filter(is_replacement);
        if let Err(error) = state.save(&*self.store, &self.grant).await {
            let (state, store) = (Arc::downgrade(&self.state), self.store.clone());
            tokio::spawn(keep_saving(state, store, self.grant));
            return Err(error);
        }
        Ok(issued.access)
    }

    /// The current refresh token.
    async fn claim(&self) -> Result<Option<Secret>, ChannelError> {
        let Some(entered) = &self.entered else {
            return Ok(None);
        };
        let stored = self.store.claim(&self.grant).await?;
        self.has_claimed.store(true, Relaxed);
        Ok(Some(stored.unwrap_or_else(|| entered.clone())))
    }
}

impl GrantState {
    async fn save(&mut self, store: &dyn TokenStore, grant: &GrantId) -> Result<(), ChannelError> {
        if let Some(token) = &self.unsaved {
            store.replace(grant, token).await?;
            self.unsaved = None;
        }
        Ok(())
    }
}

/// Retries a failed save, because the channel's next call may be a day away.
async fn keep_saving(state: Weak<Mutex<GrantState>>, store: Arc<dyn TokenStore>, grant: GrantId) {
    loop {
        tokio::time::sleep(SAVE_RETRY_DELAY).await;
        let Some(state) = state.upgrade() else {
            return;
        };
        if state.lock().await.save(&*store, &grant).await.is_ok() {
            return;
        }
    }
}

/// A token endpoint as RFC 6749 defines it, in sections 4.4 and 6.
struct StandardEndpoint {
    http: Http,
    scope: String,
}

#[async_trait]
impl TokenEndpoint for StandardEndpoint {
    async fn issue(&self, request: TokenRequest<'_>) -> Result<IssuedTokens, ChannelError> {
        let grant_type = match request.refresh_token {
            "" => "client_credentials",
            _ => "refresh_token",
        };
        let mut form = vec![
            ("grant_type", grant_type),
            ("client_id", request.client_id),
            ("client_secret", request.client_secret),
            ("refresh_token", request.refresh_token),
            ("scope", self.scope.as_str()),
        ];
        form.retain(|(_, value)| !value.is_empty());
        let reply = self.http.call(self.http.post("").form(&form)).await?;
        let body = reply.json()?;
        // The description of an error can quote a token.
        let advice = match body["error"].as_str().unwrap_or_default() {
            "invalid_grant" => "authorize the app again, and enter the new `refresh_token`",
            "invalid_client" | "unauthorized_client" => "check `client_id` and `client_secret`",
            "invalid_scope" => "check `scope`",
            "temporarily_unavailable" | "server_error" => {
                return Err(ChannelError::retry("the token endpoint is unavailable"));
            }
            _ => {
                reply.check_status()?;
                return IssuedTokens::from_json(&body, "expires_in");
            }
        };
        Err(ChannelError::Fatal(
            format!("the token endpoint rejected the request: {advice}").into(),
        ))
    }
}
