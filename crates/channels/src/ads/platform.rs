//! What the advertising platforms have in common: a token from a secret, and coded errors.

use std::time::Duration;

use reqwest::RequestBuilder;
use serde_json::Value;

use crate::{ChannelError, FieldInfo, http::Http};

pub(super) const ACCESS_TOKEN: FieldInfo =
    FieldInfo::new("access_token", "Access token of the Marketing API")
        .required()
        .secret();

/// The advice for a rejected token.
pub(super) const REPLACE_TOKEN: &str =
    "the access token is invalid or expired: store a new one in the secret of `access_token`";

/// Bounds the search for an audience by its name.
pub(super) const MAX_PAGES: u64 = 100;

const RETRY_DELAY: Duration = Duration::from_secs(60);

/// The error codes of a platform.
pub(super) struct Platform {
    pub(super) name: &'static str,
    /// Codes of temporary errors.
    pub(super) retry_codes: &'static [i64],
    /// Codes of lasting errors, each with what to do.
    pub(super) fatal_codes: &'static [(i64, &'static str)],
}

impl Platform {
    /// Makes a call whose reply has a `code` and `data`, and returns the data.
    pub(super) async fn call(
        &self,
        http: &Http,
        request: RequestBuilder,
    ) -> Result<Value, ChannelError> {
        let (code, data) = self.call_for_code(http, request).await?;
        if code == 0 {
            Ok(data)
        } else {
            Err(self.error(code))
        }
    }

    /// As [`Self::call`], but returns the code too, whatever it is.
    pub(super) async fn call_for_code(
        &self,
        http: &Http,
        request: RequestBuilder,
    ) -> Result<(i64, Value), ChannelError> {
        let reply = http.call(request).await?;
        let body = reply.json()?;
        let Some(code) = body["code"].as_i64() else {
            reply.check_status()?;
            return Err(self.lacks("code"));
        };
        Ok((code, body["data"].clone()))
    }

    pub(super) fn knows(&self, code: i64) -> bool {
        self.retry_codes.contains(&code) || self.advice(code).is_some()
    }

    fn advice(&self, code: i64) -> Option<&'static str> {
        self.fatal_codes
            .iter()
            .find(|(known, _)| *known == code)
            .map(|(_, advice)| *advice)
    }

    /// Never quotes the platform's message, which can hold the token.
    pub(super) fn error(&self, code: i64) -> ChannelError {
        let prefix = format!("{} error {code}", self.name);
        if self.retry_codes.contains(&code) {
            let reason = format!("{prefix}: the service is busy, or a rate limit is exceeded");
            return ChannelError::retry_after(RETRY_DELAY, reason);
        }
        let advice = self
            .advice(code)
            .unwrap_or("look up the code in the service's documentation");
        ChannelError::Fatal(format!("{prefix}: {advice}"))
    }

    /// The error for a reply that lacks a field.
    pub(super) fn lacks(&self, field: &str) -> ChannelError {
        ChannelError::Unknown(format!("the response of {} has no `{field}`", self.name))
    }
}

/// Rejects the name of an audience if its `length` in `unit` exceeds `maximum`.
pub(super) fn check_name(length: usize, maximum: usize, unit: &str) -> Result<(), ChannelError> {
    if length <= maximum {
        return Ok(());
    }
    Err(ChannelError::Fatal(format!(
        "an audience's name has at most {maximum} {unit}: shorten `set`"
    )))
}
