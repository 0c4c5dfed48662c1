//! The signature and encryption of WeChat's and WeCom's callbacks.
//!
//! The signature is the hex SHA-1 of the sorted and joined token, timestamp, nonce and ciphertext.
//! The cipher is AES-256-CBC, and its IV is the first 16 bytes of the key. The plaintext is:
//!
//! | Bytes | Content |
//! | --- | --- |
//! | 16 | Random |
//! | 4 | Length of the message, big-endian |
//! | length | The message |
//! | any | The receiver: a corporation's or an app's ID |
//! | 1 to 32 | PKCS #7 padding to a multiple of 32 bytes |

use aes::cipher::{BlockModeDecrypt, KeyIvInit, block_padding::NoPadding};
use base64::{
    Engine, alphabet,
    engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig},
};
use ring::digest;

use super::xml::XmlFields;
use crate::{
    Callback, CallbackEvent, CallbackReply, ChannelError, FieldInfo, Secret, settings::Settings,
    signature::constant_time_eq,
};

pub(crate) const TOKEN: FieldInfo =
    FieldInfo::new("callback_token", "Token of the callback configuration").secret();
pub(crate) const KEY: FieldInfo = FieldInfo::new(
    "callback_key",
    "EncodingAESKey of the callback configuration",
)
.secret();

/// A key is 43 random characters, so its last one has trailing bits.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &alphabet::STANDARD,
    GeneralPurposeConfig::new()
        .with_decode_allow_trailing_bits(true)
        .with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// Verifies and decrypts the callbacks of one account.
pub(crate) struct Envelope {
    token: Secret,
    key: [u8; 32],
    receiver: String,
}

impl Envelope {
    /// `None` if the channel has no callback settings.
    pub(crate) fn open(
        settings: &Settings<'_>,
        receiver: &str,
    ) -> Result<Option<Self>, ChannelError> {
        let secrets = (
            settings.optional_secret(TOKEN.name)?,
            settings.optional_secret(KEY.name)?,
        );
        let (token, key) = match secrets {
            (None, None) => return Ok(None),
            (Some(token), Some(key)) => (token, key),
            _ => {
                return Err(invalid(
                    "set both `callback_token` and `callback_key`, or neither",
                ));
            }
        };
        let key = BASE64
            .decode(key.expose())
            .ok()
            .and_then(|key| <[u8; 32]>::try_from(key).ok());
        let key = key.ok_or_else(|| invalid("`callback_key` must hold 43 letters and digits"))?;
        Ok(Some(Self {
            token,
            key,
            receiver: receiver.to_owned(),
        }))
    }

    /// The envelope of a channel that received a callback.
    pub(crate) fn required(envelope: Option<&Self>) -> Result<&Self, ChannelError> {
        envelope.ok_or_else(|| invalid("callbacks need `callback_token` and `callback_key`"))
    }

    /// Checks that the query parameter `parameter` signs `ciphertext`.
    pub(crate) fn verify(
        &self,
        request: &Callback,
        parameter: &str,
        ciphertext: &str,
    ) -> Result<(), ChannelError> {
        let [timestamp, nonce, signature] = ["timestamp", "nonce", parameter]
            .map(|name| request.parameter(name).unwrap_or_default());
        let mut parts = [
            self.token.expose(),
            timestamp.as_str(),
            nonce.as_str(),
            ciphertext,
        ];
        parts.sort_unstable();
        let hash = digest::digest(&digest::SHA1_FOR_LEGACY_USE_ONLY, parts.concat().as_bytes());
        if constant_time_eq(hex::encode(hash).as_bytes(), signature.as_bytes()) {
            return Ok(());
        }
        Err(invalid(
            "the callback's signature is wrong: check `callback_token`",
        ))
    }

    /// Verifies and decrypts `ciphertext`.
    pub(crate) fn unseal(
        &self,
        request: &Callback,
        ciphertext: &str,
    ) -> Result<Vec<u8>, ChannelError> {
        self.verify(request, "msg_signature", ciphertext)?;
        self.decrypt(ciphertext).ok_or_else(|| {
            invalid("cannot decrypt the callback: check `callback_key` and the account's ID")
        })
    }

    /// The event in the body of a POST.
    ///
    /// Plaintext mode is not accepted, because its signature does not cover the body.
    pub(crate) fn event(&self, request: &Callback) -> Result<XmlFields, ChannelError> {
        match XmlFields::parse(&request.body)?.text("Encrypt") {
            "" => Err(invalid(
                "the callback must be encrypted XML: select safe mode and XML",
            )),
            ciphertext => XmlFields::parse(&self.unseal(request, ciphertext)?),
        }
    }

    fn decrypt(&self, ciphertext: &str) -> Option<Vec<u8>> {
        let mut buffer = BASE64.decode(ciphertext).ok()?;
        let cipher = cbc::Decryptor::<aes::Aes256>::new_from_slices(&self.key, &self.key[..16]);
        let padded = cipher.ok()?.decrypt_padded::<NoPadding>(&mut buffer).ok()?;
        let end = padded.len().checked_sub(usize::from(*padded.last()?))?;
        let (length, rest) = padded.get(16..end)?.split_first_chunk::<4>()?;
        let (message, receiver) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
        (receiver == self.receiver.as_bytes()).then(|| message.to_vec())
    }
}

/// A response in plain text.
pub(crate) fn reply(body: impl Into<String>, events: Vec<CallbackEvent>) -> CallbackReply {
    CallbackReply {
        content_type: "text/plain; charset=utf-8",
        body: body.into(),
        events,
    }
}

fn invalid(problem: &str) -> ChannelError {
    ChannelError::Invalid(problem.into())
}
