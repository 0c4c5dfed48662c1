//! The `Message-ID` header, by which a bounce or a complaint names its message.
//!
//! It is `<ID.SIGNATURE@DOMAIN>`. IDs are guessable, and anyone can write to a bounce mailbox, so
//! an ID in a mailed report counts only with its signature.

use percent_encoding::{percent_decode_str, utf8_percent_encode};
use ring::hmac;

use crate::{
    Secret,
    signature::{RESERVED, constant_time_eq},
};

const PREFIX: &str = "tagma.";

/// Writes and reads the `Message-ID`s of one channel.
pub(super) struct MessageIds {
    key: hmac::Key,
    domain: String,
}

impl MessageIds {
    pub(super) fn new(callback_token: Option<&Secret>, domain: &str) -> Self {
        let key = callback_token.map_or("", Secret::expose);
        Self {
            key: hmac::Key::new(hmac::HMAC_SHA256, key.as_bytes()),
            domain: domain.to_owned(),
        }
    }

    /// The header of the message with the [`crate::Message::id`] `id`.
    pub(super) fn header(&self, id: &str) -> String {
        let (encoded, signature) = (utf8_percent_encode(id, RESERVED), self.sign(id));
        format!("<{PREFIX}{encoded}.{signature}@{}>", self.domain)
    }

    /// The ID in a header, if its signature is valid.
    pub(super) fn verified(&self, header: &str) -> Option<String> {
        let (id, signature) = split(header)?;
        constant_time_eq(signature.as_bytes(), self.sign(&id).as_bytes()).then_some(id)
    }

    fn sign(&self, id: &str) -> String {
        hex::encode(&hmac::sign(&self.key, id.as_bytes()).as_ref()[..10])
    }
}

/// The ID in a header that the provider itself reports.
pub(super) fn unverified(header: &str) -> Option<String> {
    split(header).map(|(id, _)| id)
}

fn split(header: &str) -> Option<(String, &str)> {
    let (local, _) = header.trim().trim_start_matches('<').split_once('@')?;
    let (encoded, signature) = local.strip_prefix(PREFIX)?.rsplit_once('.')?;
    let id = percent_decode_str(encoded).decode_utf8().ok()?;
    Some((id.into_owned(), signature))
}
