//! What distinguishes one advertising platform's protocol: its error codes and its token request.

use std::{ops::RangeInclusive, time::Duration};

use reqwest::RequestBuilder;
use serde_json::Value;

use crate::{
    ChannelError,
    http::{Http, Reply},
    oauth::{IssuedTokens, TokenRequest},
};

/// The advice for a rejected refresh token.
pub(super) const AUTHORIZE_AGAIN: &str = "the refresh token is invalid or expired: authorize the \
    app again, and enter the new `refresh_token`";

/// Bounds the search for an audience by its name.
pub(super) const MAX_PAGES: u64 = 100;

const RETRY_DELAY: Duration = Duration::from_secs(60);

/// The code of a response, which is 0 for success, and its data.
pub(super) type Coded = (i64, Value);

/// The protocol of a platform.
pub(super) struct Platform {
    pub(super) name: &'static str,
    /// The base URL, unless the channel has an `endpoint`.
    pub(super) url: &'static str,
    /// Codes of an access token that is invalid or expired.
    pub(super) token_codes: &'static [i64],
    /// Codes of temporary errors.
    pub(super) retry_codes: &'static [RangeInclusive<i64>],
    /// Codes of lasting errors, each with what to do.
    pub(super) fatal_codes: &'static [(i64, &'static str)],
    pub(super) read_reply: fn(&Self, &Reply) -> Result<Coded, ChannelError>,
    pub(super) token_request: fn(&Http, &TokenRequest<'_>) -> RequestBuilder,
    pub(super) read_tokens: fn(&Value) -> Result<IssuedTokens, ChannelError>,
}

impl Platform {
    /// Reads a reply that has a `code` and `data`.
    pub(super) fn read_code_and_data(&self, reply: &Reply) -> Result<Coded, ChannelError> {
        let body = reply.json()?;
        let Some(code) = body["code"].as_i64() else {
            reply.check_status()?;
            return Err(self.lacks("code"));
        };
        Ok((code, body["data"].clone()))
    }

    pub(super) fn knows(&self, code: i64) -> bool {
        !matches!(self.error(code), ChannelError::Rejected(_))
    }

    /// `Rejected` for a code that is not listed. Never quotes the platform's message, which can
    /// hold the token.
    pub(super) fn error(&self, code: i64) -> ChannelError {
        let prefix = format!("{} error {code}", self.name);
        if self.retry_codes.iter().any(|codes| codes.contains(&code)) {
            self.busy(code)
        } else if self.token_codes.contains(&code) {
            ChannelError::Fatal(format!(
                "{prefix}: the access token is invalid or expired: store a new one in the secret \
                 of `access_token`"
            ).into())
        } else if let Some((_, advice)) = self.fatal_codes.iter().find(|(own, _)| *own == code) {
            ChannelError::Fatal(format!("{prefix}: {advice}").into())
        } else {
            ChannelError::Rejected(format!(
                "{prefix}: look up the code in the service's documentation"
            ))
        }
    }

    /// The error for a temporary failure.
    pub(super) fn busy(&self, code: i64) -> ChannelError {
        let name = self.name;
        ChannelError::retry_after(
            RETRY_DELAY,
            format!("{name} error {code}: the service is busy, or a rate limit is exceeded"),
        )
    }

    /// The error for a reply that lacks a field.
    pub(super) fn lacks(&self, field: &str) -> ChannelError {
        ChannelError::Unknown(format!("the response of {} has no `{field}`", self.name).into())
    }
}

/// Rejects the name of an audience if its `length` in `unit` exceeds `maximum`.
pub(super) fn check_name(length: usize, maximum: usize, unit: &str) -> Result<(), ChannelError> {
    if length <= maximum {
        return Ok(());
    }
    Err(ChannelError::Fatal(
        format!("an audience's name has at most {maximum} {unit}: shorten `set`").into(),
    ))
}
