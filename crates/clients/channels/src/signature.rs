//! The signatures of Standard Webhooks and of Alibaba Cloud's API.

use std::collections::BTreeMap;

use base64::{Engine, engine::general_purpose::STANDARD};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use ring::{digest, hmac};
use tagma_core::message;

use crate::{ChannelError, Secret};

/// Everything but the unreserved characters of RFC 3986.
pub(crate) const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

/// Compares in a time that does not reveal where the inputs differ.
pub(crate) fn constant_time_eq(left: &[u8], right: &[u8]) -> bool {
    let key = hmac::Key::new(hmac::HMAC_SHA256, b"");
    hmac::verify(&key, left, hmac::sign(&key, right).as_ref()).is_ok()
}

/// SHA-256 in lower-case hexadecimal.
pub(crate) fn sha256_hex(bytes: &[u8]) -> String {
    hex::encode(digest::digest(&digest::SHA256, bytes))
}

/// A signing key of Standard Webhooks.
pub struct WebhookKey(hmac::Key);

impl WebhookKey {
    /// Decodes a secret of the form `whsec_BASE64`.
    pub fn new(secret: &Secret) -> Result<Self, ChannelError> {
        let encoded = secret.expose().strip_prefix("whsec_");
        let key = encoded.and_then(|encoded| STANDARD.decode(encoded).ok());
        let key = key
            .filter(|key| (24..=64).contains(&key.len()))
            .ok_or_else(|| {
                ChannelError::Invalid(message!(
                    "webhook_secret",
                    "a webhook secret must be `whsec_` followed by 24 to 64 bytes in base64"
                ))
            })?;
        Ok(Self(hmac::Key::new(hmac::HMAC_SHA256, &key)))
    }

    /// The value of the `webhook-signature` header.
    pub fn sign(&self, id: &str, timestamp: &str, body: &[u8]) -> String {
        let mut context = hmac::Context::with_key(&self.0);
        context.update(format!("{id}.{timestamp}.").as_bytes());
        context.update(body);
        format!("v1,{}", STANDARD.encode(context.sign()))
    }
}

/// The parts of a `POST /` request that Alibaba Cloud's signature V3 covers.
pub struct AliyunRequest<'a> {
    /// The query parameters, not encoded.
    pub query: BTreeMap<&'a str, &'a str>,
    /// The signed headers, by lower-case name.
    pub headers: BTreeMap<&'a str, &'a str>,
    /// The body.
    pub body: &'a [u8],
}

impl AliyunRequest<'_> {
    /// The canonical query string, which is also the one to send.
    pub fn query_string(&self) -> String {
        let encode = |text: &str| utf8_percent_encode(text, RESERVED).to_string();
        let pairs = self
            .query
            .iter()
            .map(|(name, value)| encode(name) + "=" + &encode(value));
        pairs.collect::<Vec<_>>().join("&")
    }

    /// The value of the `Authorization` header.
    pub fn authorization(&self, key_id: &Secret, key: &Secret) -> String {
        let lines = self
            .headers
            .iter()
            .map(|(name, value)| format!("{name}:{value}\n"));
        let (query, lines) = (self.query_string(), lines.collect::<Vec<_>>().concat());
        let names = self.headers.keys().copied().collect::<Vec<_>>().join(";");
        let canonical = format!(
            "POST\n/\n{query}\n{lines}\n{names}\n{}",
            sha256_hex(self.body)
        );
        let signed = format!("ACS3-HMAC-SHA256\n{}", sha256_hex(canonical.as_bytes()));
        let key = hmac::Key::new(hmac::HMAC_SHA256, key.expose().as_bytes());
        let signature = hex::encode(hmac::sign(&key, signed.as_bytes()));
        let id = key_id.expose();
        format!("ACS3-HMAC-SHA256 Credential={id},SignedHeaders={names},Signature={signature}")
    }
}
