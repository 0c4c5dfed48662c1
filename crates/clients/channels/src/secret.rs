//! Secrets, the references by which settings name them, and their encryption.

use std::{fmt, path::Path};

use base64::{Engine, engine::general_purpose::STANDARD_NO_PAD};
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};

/// The maximum size of a secret.
pub(crate) const MAX_SECRET_BYTES: u64 = 64 << 10;

/// A password or key. It has no `Display`, and its `Debug` output hides it.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(String);

impl Secret {
    /// Wraps a value.
    pub fn new(value: impl Into<String>) -> Self {
        Self(value.into())
    }

    /// The value, to put in a request and nowhere else.
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(..)")
    }
}

/// Encrypts secrets with ChaCha20-Poly1305. A ciphertext is a random nonce of 12 bytes, the
/// encrypted data and a tag of 16 bytes.
pub struct SecretCipher(LessSafeKey);

impl SecretCipher {
    /// A cipher with a key that is used for nothing else.
    pub fn new(key: &[u8; 32]) -> Self {
        let key = UnboundKey::new(&CHACHA20_POLY1305, key).expect("the key has 32 bytes");
        Self(LessSafeKey::new(key))
    }

    /// Encrypts `secret` as base64, so that it can be decrypted only with the same `context`.
    pub fn encrypt(&self, secret: &Secret, context: &str) -> String {
        STANDARD_NO_PAD.encode(self.seal(secret.expose().into(), context))
    }

    /// The secret, or `None` if the key, the context or the ciphertext has changed.
    pub fn decrypt(&self, ciphertext: &str, context: &str) -> Option<Secret> {
        let mut sealed = STANDARD_NO_PAD.decode(ciphertext).ok()?;
        let plain = self.open(&mut sealed, context)?;
        str::from_utf8(plain).ok().map(Secret::new)
    }

    /// As [`Self::encrypt`], from bytes to bytes.
    pub fn seal(&self, mut bytes: Vec<u8>, context: &str) -> Vec<u8> {
        let random: [u8; NONCE_LEN] = rand::random();
        let nonce = Nonce::assume_unique_for_key(random);
        self.0
            .seal_in_place_append_tag(nonce, Aad::from(context), &mut bytes)
            .expect("the data is far below the cipher's size limit");
        [&random[..], &bytes[..]].concat()
    }

    /// The inverse of [`Self::seal`], in place. `None` as for [`Self::decrypt`].
    pub fn open<'a>(&self, sealed: &'a mut [u8], context: &str) -> Option<&'a [u8]> {
        let (nonce, rest) = sealed.split_first_chunk_mut::<NONCE_LEN>()?;
        let nonce = Nonce::assume_unique_for_key(*nonce);
        let plain = self.0.open_in_place(nonce, Aad::from(context), rest).ok()?;
        Some(plain)
    }
}

/// Where the operator keeps a secret.
pub(crate) enum SecretReference<'a> {
    Variable(&'a str),
    File(&'a Path),
}

impl<'a> SecretReference<'a> {
    pub(crate) fn parse(text: &'a str) -> Option<Self> {
        if let Some(name) = text.strip_prefix("env:") {
            let valid = name
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
            return (valid && !name.is_empty()).then_some(Self::Variable(name));
        }
        let path = Path::new(text.strip_prefix("file:")?);
        path.is_absolute().then_some(Self::File(path))
    }
}
