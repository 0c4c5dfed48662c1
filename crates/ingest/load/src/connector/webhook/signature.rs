//! The HMAC-SHA256 of a raw body, in the spellings that senders use.

use base64::{Engine, engine::general_purpose::STANDARD};
use ring::hmac;

/// Whether `signature` is that of `body`: hexadecimal or Base64, possibly after `sha256=`.
pub(super) fn is_valid(secret: &str, body: &[u8], signature: &str) -> bool {
    let text = signature.trim();
    let text = text.strip_prefix("sha256=").unwrap_or(text);
    // A digest in Base64 ends with `=`, so it is never hexadecimal.
    let digest = hex::decode(text)
        .ok()
        .or_else(|| STANDARD.decode(text).ok());
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
    // Anyone could sign with an empty secret.
    !secret.is_empty() && digest.is_some_and(|digest| hmac::verify(&key, body, &digest).is_ok())
}
