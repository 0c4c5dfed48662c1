//! The token of a decision, which authorizes recording its impression and its click.
//!
//! | Bytes | Content |
//! | --- | --- |
//! | 16 | A keyed BLAKE3 hash of the claims |
//! | the rest | The claims as JSON, XORed with a key stream that the hash selects |
//!
//! This is the synthetic IV construction. An app's user can neither change a token nor read their
//! OneID or group in it. The text is URL-safe Base64.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use serde::{Deserialize, Serialize};
use tagma_core::{OneId, time::MICROS_PER_DAY};

use crate::{Decision, Slot};

const HASH_BYTES: usize = 16;
const TOKEN_CHARS_MAX: usize = 1_024;
const LIFETIME_MICROS: i64 = MICROS_PER_DAY;

/// What a token says about its decision.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Claims {
    #[serde(rename = "p")]
    pub(crate) person: Option<OneId>,
    #[serde(rename = "t")]
    pub(crate) issued_at: i64,
    #[serde(rename = "s")]
    pub(crate) slot: String,
    /// The offer that is shown or withheld, or empty.
    #[serde(rename = "o")]
    pub(crate) offer: String,
    #[serde(rename = "w")]
    pub(crate) is_withheld: bool,
    /// Of the offer and the group together.
    #[serde(rename = "q")]
    pub(crate) probability: f64,
}

/// Issues and verifies the tokens of one cluster.
pub struct TokenKey([u8; 32]);

impl TokenKey {
    /// The key of a cluster. Clusters can share a secret, but not an ID.
    pub fn new(secret: &[u8; 32], cluster: &str) -> Self {
        Self(blake3::keyed_hash(secret, cluster.as_bytes()).into())
    }

    /// The token of a decision that was made at `now`.
    pub fn issue(&self, slot: &Slot, decision: &Decision, now: i64) -> String {
        let holdout = slot.document.holdout / 100.0;
        let (offer, probability) = match (decision.shown(), decision.withheld()) {
            (Some(offer), _) => (Some(offer), decision.probability * (1.0 - holdout)),
            (_, Some(offer)) => (Some(offer), decision.probability * holdout),
            (None, None) => (None, 1.0),
        };
        let offer = offer.map(|position| slot.document.offers[position].name.to_string());
        let claims = Claims {
            person: decision.person,
            issued_at: now,
            slot: slot.document.name.to_string(),
            offer: offer.unwrap_or_default(),
            is_withheld: decision.withheld().is_some(),
            probability,
        };
        let body = serde_json::to_vec(&claims).expect("claims have only text keys");
        let hash = self.hash(&body);
        URL_SAFE_NO_PAD.encode([hash.to_vec(), self.mask(&hash, &body)].concat())
    }

    /// The claims of a token, or `invalid` or `expired`.
    pub(crate) fn verify(&self, token: &str, now: i64) -> Result<Claims, &'static str> {
        let claims = self.open(token).ok_or("invalid")?;
        if now - claims.issued_at > LIFETIME_MICROS {
            return Err("expired");
        }
        Ok(claims)
    }

    fn open(&self, token: &str) -> Option<Claims> {
        if token.len() > TOKEN_CHARS_MAX {
            return None;
        }
        let bytes = URL_SAFE_NO_PAD.decode(token).ok()?;
        let (hash, masked) = bytes.split_first_chunk::<HASH_BYTES>()?;
        let body = self.mask(hash, masked);
        // One comparison of integers takes the same time wherever the hashes differ.
        if u128::from_le_bytes(self.hash(&body)) != u128::from_le_bytes(*hash) {
            return None;
        }
        serde_json::from_slice(&body).ok()
    }

    fn hash(&self, body: &[u8]) -> [u8; HASH_BYTES] {
        let mut hash = [0; HASH_BYTES];
        self.fill(b"hash", body, &mut hash);
        hash
    }

    /// Encrypts or decrypts.
    fn mask(&self, hash: &[u8; HASH_BYTES], body: &[u8]) -> Vec<u8> {
        let mut stream = vec![0; body.len()];
        self.fill(b"mask", hash, &mut stream);
        body.iter().zip(stream).map(|(a, b)| a ^ b).collect()
    }

    fn fill(&self, domain: &[u8; 4], input: &[u8], output: &mut [u8]) {
        let mut hasher = blake3::Hasher::new_keyed(&self.0);
        hasher.update(domain).update(input);
        hasher.finalize_xof().fill(output);
    }
}
