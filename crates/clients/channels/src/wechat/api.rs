//! The calling convention of WeChat and WeCom: a token in the URL, and an `errcode` in the reply.

use std::time::Duration;

use reqwest::RequestBuilder;
use serde_json::Value;

use crate::{
    ChannelError, Secret,
    http::Http,
    settings::{Settings, scalar},
    token::TokenCache,
};

/// The code of "system busy", which leaves open whether the call took effect.
const BUSY: i64 = -1;

/// What differs between WeChat and WeCom.
pub(crate) struct Vendor {
    pub(crate) name: &'static str,
    pub(crate) base_url: &'static str,
    /// The setting that identifies the account.
    pub(crate) id_setting: &'static str,
    /// Builds the request for a token from the account's ID and secret.
    pub(crate) token_request: fn(&Http, &str, &str) -> RequestBuilder,
    /// Codes that reject the token.
    pub(crate) token_codes: &'static [i64],
    /// Codes of temporary rejections, each with a delay in seconds and its meaning.
    pub(crate) retry_codes: &'static [(i64, u64, &'static str)],
    /// Codes of lasting rejections, each with what to do.
    pub(crate) fatal_codes: &'static [(i64, &'static str)],
    /// Codes whose cause can be one person's data or all messages, each with the person's reason
    /// code and what to do.
    pub(crate) data_codes: &'static [(i64, &'static str, &'static str)],
}

/// An authenticated client of one account.
pub(crate) struct Api {
    vendor: &'static Vendor,
    http: Http,
    tokens: TokenCache,
    id: String,
    secret: Secret,
}

/// A reply, successful if its code is 0.
pub(crate) struct CodedReply {
    pub(crate) code: i64,
    pub(crate) body: Value,
}

impl CodedReply {
    /// The ID of the message or task that the call created. An error can have a blank one.
    pub(crate) fn message_id(&self) -> Option<String> {
        let id = scalar(&self.body["msgid"]).or_else(|| scalar(&self.body["msg_id"]));
        id.filter(|id| !id.is_empty() && id != "0")
    }

    /// The reason that `codes` gives for this reply's code.
    pub(crate) fn reason(&self, codes: &[(i64, &str)]) -> Option<String> {
        codes
            .iter()
            .find(|(code, _)| *code == self.code)
            .map(|(_, reason)| (*reason).to_owned())
    }
}

impl Api {
    pub(crate) fn open(
        vendor: &'static Vendor,
        settings: &Settings<'_>,
    ) -> Result<Self, ChannelError> {
        Ok(Self {
            vendor,
            http: Http::vendor(settings, vendor.base_url)?,
            tokens: TokenCache::default(),
            id: settings.text(vendor.id_setting)?,
            secret: settings.secret("secret")?,
        })
    }

    /// The corporation's or the app's ID.
    pub(crate) fn id(&self) -> &str {
        &self.id
    }

    /// See [`crate::Channel::account`].
    pub(crate) fn account(&self) -> String {
        format!("{}/{}", self.vendor.name, self.id)
    }

    /// A valid access token.
    pub(crate) async fn token(&self) -> Result<Secret, ChannelError> {
        self.tokens.get(self.fetch_token()).await
    }

    async fn fetch_token(&self) -> Result<(Secret, Duration), ChannelError> {
        let request = (self.vendor.token_request)(&self.http, &self.id, self.secret.expose());
        let body = self.success(self.execute(request).await?)?;
        let token = body["access_token"]
            .as_str()
            .ok_or_else(|| self.lacks("access_token"))?;
        Ok((
            Secret::new(token),
            Duration::from_secs(body["expires_in"].as_u64().unwrap_or(300)),
        ))
    }

    /// POSTs `body`, or GETs without one. Repeats the call once if the token is rejected.
    pub(crate) async fn call(
        &self,
        path: &str,
        body: Option<&Value>,
    ) -> Result<CodedReply, ChannelError> {
        for _ in 0..2 {
            let token = self.token().await?;
            let request = match body {
                Some(body) => self.http.post_json(path, body),
                None => self.http.get(path),
            };
            let reply = self
                .execute(request.query(&[("access_token", token.expose())]))
                .await?;
            if !self.vendor.token_codes.contains(&reply.code) {
                return Ok(reply);
            }
            self.tokens.invalidate(&token).await;
        }
        Err(ChannelError::retry(format!(
            "{} rejected a new access token",
            self.vendor.name
        )))
    }

    /// Makes a call that is safe to repeat and must succeed.
    pub(crate) async fn read(
        &self,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Value, ChannelError> {
        let reply = self.call(path, body).await;
        reply
            .and_then(|reply| self.success(reply))
            .map_err(ChannelError::repeatable)
    }

    async fn execute(&self, request: RequestBuilder) -> Result<CodedReply, ChannelError> {
        let reply = self.http.call(request).await?;
        let body = reply.json()?;
        let code = body["errcode"].as_i64().unwrap_or(0);
        if code == 0 {
            // Some successful replies have no code, but neither has a gateway's error.
            reply.check_status()?;
        }
        Ok(CodedReply { code, body })
    }

    /// The body of a successful reply. Never quotes `errmsg`, which can hold an address.
    pub(crate) fn success(&self, reply: CodedReply) -> Result<Value, ChannelError> {
        if reply.code == 0 {
            return Ok(reply.body);
        }
        let prefix = format!("{} error {}", self.vendor.name, reply.code);
        if reply.code == BUSY {
            return Err(ChannelError::Unknown(
                format!("{prefix}: the service is busy").into(),
            ));
        }
        let retry = self
            .vendor
            .retry_codes
            .iter()
            .find(|(code, ..)| *code == reply.code);
        if let Some((_, seconds, meaning)) = retry {
            let delay = Duration::from_secs(*seconds);
            return Err(ChannelError::retry_after(
                delay,
                format!("{prefix}: {meaning}"),
            ));
        }
        let advice = reply.reason(self.vendor.fatal_codes);
        let advice = advice
            .as_deref()
            .unwrap_or("look up the code in the service's documentation");
        Err(ChannelError::Fatal(format!("{prefix}: {advice}").into()))
    }

    /// As [`Self::success`], for a call about people. Any of them can be the cause of a code that
    /// is not known to concern the account.
    pub(crate) fn success_for_people(&self, reply: CodedReply) -> Result<Value, ChannelError> {
        let (vendor, code) = (self.vendor, reply.code);
        let prefix = format!("{} error {code}", vendor.name);
        if let Some((_, reason, advice)) = vendor.data_codes.iter().find(|one| one.0 == code) {
            return Err(ChannelError::rejected(
                reason,
                &format!("{prefix}: {advice}"),
            ));
        }
        let concerns_account = reply.reason(vendor.fatal_codes).is_some();
        let has_id = reply.message_id().is_some();
        self.success(reply).map_err(|error| match error {
            ChannelError::Fatal(problem) if has_id => ChannelError::Unknown(problem),
            ChannelError::Fatal(problem) if !concerns_account => {
                ChannelError::Rejected(problem.text)
            }
            other => other,
        })
    }

    /// The error for a successful reply that lacks a field.
    pub(crate) fn lacks(&self, field: &str) -> ChannelError {
        ChannelError::Unknown(
            format!("the response of {} has no `{field}`", self.vendor.name).into(),
        )
    }
}

/// The elements of a JSON array. Services omit empty arrays.
pub(crate) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// An openid or `external_userid`, trimmed. Both are case-sensitive.
pub(crate) fn opaque_id(address: &str) -> Option<String> {
    let id = address.trim();
    let valid = id
        .bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    (valid && (1..=128).contains(&id.len())).then(|| id.to_owned())
}
