//! Authorized calls to an advertiser's account, with a fixed or a renewed access token.

use std::{
    sync::atomic::{AtomicU32, Ordering::Relaxed},
    time::Duration,
};

use async_trait::async_trait;
use reqwest::RequestBuilder;
use serde_json::{Map, Value};

use super::platform::{Coded, Platform};
use crate::{
    ChannelError, FieldInfo, Secret,
    http::Http,
    oauth::{
        CLIENT_ID, CLIENT_SECRET, IssuedTokens, OAuth, REFRESH_TOKEN, TokenEndpoint, TokenRequest,
    },
    settings::{Settings, is_blank},
};

pub(super) const ACCESS_TOKEN: FieldInfo = FieldInfo::new(
    "access_token",
    "Access token that Tagma does not renew, in place of the three OAuth settings",
)
.secret();

/// An operation that fails with an unlisted code is tried this often before the sync pauses.
const UNLISTED_ATTEMPTS: u32 = 5;
const UNLISTED_DELAY: Duration = Duration::from_secs(300);

/// Builds a request with an access token. It is called again if the token has expired.
pub(super) type Build<'a> = &'a (dyn Fn(&Http, &str) -> RequestBuilder + Sync);

/// Checks that the settings of an ad platform, which has the `fields`, name one way to sign in.
pub(crate) fn check_credentials(
    fields: &[FieldInfo],
    values: &Map<String, Value>,
) -> Result<(), ChannelError> {
    let Some(access_token) = fields.iter().find(|one| one.name == ACCESS_TOKEN.name) else {
        return Ok(());
    };
    let has = |field: FieldInfo| values.get(field.name).is_some_and(|one| !is_blank(one));
    let rule = match [CLIENT_ID, CLIENT_SECRET, REFRESH_TOKEN, ACCESS_TOKEN].map(has) {
        [false, false, false, true] | [true, true, true, false] => return Ok(()),
        [true, true, false, true] if access_token.required => return Ok(()),
        _ if access_token.required => "set both `client_id` and `client_secret`, or neither",
        _ => "set `client_id`, `client_secret` and `refresh_token`, or only a fixed `access_token`",
    };
    Err(ChannelError::Invalid(rule.into()))
}

enum Credentials {
    Fixed(Secret),
    Renewed(OAuth),
}

/// A client of one platform.
pub(super) struct AdAccount {
    platform: &'static Platform,
    http: Http,
    credentials: Credentials,
    /// Operations that failed with an unlisted code since the last one succeeded.
    unlisted_failures: AtomicU32,
}

impl AdAccount {
    /// `renewable` is the setting whose token the OAuth app exchanges for a new one.
    pub(super) fn open(
        platform: &'static Platform,
        settings: &Settings<'_>,
        renewable: FieldInfo,
    ) -> Result<Self, ChannelError> {
        let credentials = if settings.optional(CLIENT_ID.name).is_some() {
            let http = Http::vendor(settings, platform.url)?;
            let endpoint = Box::new(PlatformTokens { platform, http });
            let entered = settings.secret(renewable.name)?;
            Credentials::Renewed(OAuth::new(settings, endpoint, Some(entered))?)
        } else {
            Credentials::Fixed(settings.secret(ACCESS_TOKEN.name)?)
        };
        Ok(Self {
            platform,
            http: Http::vendor(settings, platform.url)?,
            credentials,
            unlisted_failures: AtomicU32::new(0),
        })
    }

    /// Makes a call, and returns its data.
    pub(super) async fn call(&self, build: Build<'_>) -> Result<Value, ChannelError> {
        match self.call_for_code(build).await? {
            (0, data) => Ok(data),
            (code, _) => Err(self.platform.error(code)),
        }
    }

    /// As [`Self::call`], for a call that changes nothing.
    pub(super) async fn read(&self, build: Build<'_>) -> Result<Value, ChannelError> {
        self.call(build).await.map_err(ChannelError::repeatable)
    }

    /// As [`Self::call`], but returns the code too, whatever it is.
    pub(super) async fn call_for_code(&self, build: Build<'_>) -> Result<Coded, ChannelError> {
        let oauth = match &self.credentials {
            Credentials::Fixed(token) => return self.send(build, token).await,
            Credentials::Renewed(oauth) => oauth,
        };
        for _ in 0..2 {
            let token = oauth.access_token().await?;
            let (code, data) = self.send(build, &token).await?;
            if !self.platform.token_codes.contains(&code) {
                return Ok((code, data));
            }
            oauth.invalidate(&token).await;
        }
        Err(ChannelError::Rejected(format!(
            "{} rejects the access tokens that it issues: check the app's permissions",
            self.platform.name
        )))
    }

    async fn send(&self, build: Build<'_>, token: &Secret) -> Result<Coded, ChannelError> {
        let reply = self.http.call(build(&self.http, token.expose())).await?;
        (self.platform.read_reply)(self.platform, &reply)
    }

    /// The result of a whole operation. An unlisted error is retried a few times, and is then
    /// fatal. No platform rejects a call for one hash, so splitting a change would not help.
    pub(super) fn conclude<T>(&self, result: Result<T, ChannelError>) -> Result<T, ChannelError> {
        match result {
            Ok(value) => {
                self.unlisted_failures.store(0, Relaxed);
                Ok(value)
            }
            Err(ChannelError::Rejected(reason)) => {
                if self.unlisted_failures.fetch_add(1, Relaxed) + 1 < UNLISTED_ATTEMPTS {
                    Err(ChannelError::retry_after(UNLISTED_DELAY, reason))
                } else {
                    Err(ChannelError::Fatal(reason.into()))
                }
            }
            Err(error) => Err(error),
        }
    }
}

struct PlatformTokens {
    platform: &'static Platform,
    http: Http,
}

#[async_trait]
impl TokenEndpoint for PlatformTokens {
    fn service(&self) -> &'static str {
        self.platform.name
    }

    async fn issue(&self, request: TokenRequest<'_>) -> Result<IssuedTokens, ChannelError> {
        let platform = self.platform;
        let request = (platform.token_request)(&self.http, &request);
        let reply = self.http.call(request).await?;
        match (platform.read_reply)(platform, &reply)? {
            (0, data) => (platform.read_tokens)(&data),
            (code, _) if platform.knows(code) => Err(platform.error(code)),
            (code, _) => Err(ChannelError::Rejected(format!(
                "{} error {code}: cannot renew the token: check `client_id` and `client_secret`, \
                 or authorize the app again",
                platform.name
            ))),
        }
    }
}
