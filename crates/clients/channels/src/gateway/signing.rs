//! The signatures that gateways require.

use base64::{Engine, engine::general_purpose::STANDARD};
use md5::{Digest, Md5};
use ring::{digest, hmac};
use serde_json::Value;
use url::Position;

use super::{pattern::Pattern, request::Request};
use crate::{ChannelError, kinds::clock, signature::sha256_hex};

pub(super) const ALGORITHMS: &[&str] = &["hmac_sha256", "hmac_sha1", "sha256", "sha1", "md5"];
pub(super) const ENCODINGS: &[&str] = &["hex", "hex_upper", "base64"];

/// How the variable `signature` is computed.
pub(super) struct Signature {
    /// One of [`ALGORITHMS`].
    pub(super) algorithm: String,
    /// One of [`ENCODINGS`].
    pub(super) encoding: String,
    /// The key of an HMAC.
    pub(super) key: Pattern,
    pub(super) text: Pattern,
}

fn mac(algorithm: hmac::Algorithm, key: &[u8], text: &str) -> Vec<u8> {
    hmac::sign(&hmac::Key::new(algorithm, key), text.as_bytes())
        .as_ref()
        .to_vec()
}

impl Signature {
    pub(super) fn sign(&self, variables: &Value) -> Result<String, ChannelError> {
        let key = self.key.render(variables)?;
        let text = self.text.render(variables)?;
        let hash = |algorithm: &'static digest::Algorithm| {
            digest::digest(algorithm, text.as_bytes()).as_ref().to_vec()
        };
        let bytes = match self.algorithm.as_str() {
            "md5" => Md5::digest(text.as_bytes()).to_vec(),
            "sha1" => hash(&digest::SHA1_FOR_LEGACY_USE_ONLY),
            "sha256" => hash(&digest::SHA256),
            "hmac_sha1" => mac(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, key.as_bytes(), &text),
            _ => mac(hmac::HMAC_SHA256, key.as_bytes(), &text),
        };
        Ok(match self.encoding.as_str() {
            "base64" => STANDARD.encode(bytes),
            "hex_upper" => hex::encode_upper(bytes),
            _ => hex::encode(bytes),
        })
    }
}

/// Tencent Cloud's signature V3 of a `POST /` with JSON to its SMS service.
pub(super) fn tencent_authorization(
    request: &Request,
    id: &str,
    secret: &str,
    seconds: i64,
) -> String {
    let host = &request.url[Position::BeforeHost..Position::AfterPort];
    let names = "content-type;host";
    let body = sha256_hex(request.body.as_bytes());
    let canonical =
        format!("POST\n/\n\ncontent-type:application/json\nhost:{host}\n\n{names}\n{body}");
    let date = clock::from_micros(seconds * 1_000_000).date_naive();
    let scope = format!("{date}/sms/tc3_request");
    let signed = format!(
        "TC3-HMAC-SHA256\n{seconds}\n{scope}\n{}",
        sha256_hex(canonical.as_bytes())
    );
    let mut key = format!("TC3{secret}").into_bytes();
    for part in scope.split('/') {
        key = mac(hmac::HMAC_SHA256, &key, part);
    }
    let signature = hex::encode(mac(hmac::HMAC_SHA256, &key, &signed));
    format!("TC3-HMAC-SHA256 Credential={id}/{scope}, SignedHeaders={names}, Signature={signature}")
}
