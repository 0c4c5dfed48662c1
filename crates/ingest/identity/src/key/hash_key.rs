//! `HashKey`: the 32 secret bytes, and their public fingerprint.

use std::fmt;

use serde::{Deserialize, Serialize};
use tagma_core::ErrorKind;

use super::IdentifierHash;

/// BLAKE3 context for deriving the fingerprint, which separates it from identifier hashes.
const FINGERPRINT_CONTEXT: &str = "tagma identity hash key fingerprint v1";

/// Longest value that is hashed from the stack; longer ones go through the streaming hasher.
const STACK_VALUE_BYTES: usize = 254;

/// The cluster's secret hash key. Without it, a hash cannot be traced to its value.
///
/// Lives in a file outside data, log and backups; `Debug` shows the fingerprint only.
#[derive(Clone, PartialEq, Eq)]
pub struct HashKey([u8; 32]);

/// Sixteen public bytes that name a [`HashKey`]: in the catalog and in every map file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct KeyFingerprint(pub [u8; 16]);

/// Why bytes are not a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidKey {
    /// A key has 32 bytes.
    #[error("a hash key must have 32 bytes, but this one has {0}")]
    Length(usize),
    /// All bytes are zero, which indicates a placeholder file rather than a generated key.
    #[error("the hash key must not be all zeros")]
    Zero,
}

impl InvalidKey {
    /// Always [`ErrorKind::Invalid`]: the operator must supply the cluster's key.
    pub fn kind(self) -> ErrorKind {
        ErrorKind::Invalid
    }
}

impl HashKey {
    /// Creates a key from 32 secret bytes.
    ///
    /// # Errors
    /// [`InvalidKey`] for another length or all zero.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, InvalidKey> {
        let key: [u8; 32] = bytes
            .try_into()
            .map_err(|_| InvalidKey::Length(bytes.len()))?;
        if key == [0; 32] {
            return Err(InvalidKey::Zero);
        }
        Ok(Self(key))
    }

    /// The secret, for the key file.
    pub(crate) fn bytes(&self) -> &[u8; 32] {
        &self.0
    }

    /// A public fingerprint of the key, which is safe to show and to store with data.
    pub fn fingerprint(&self) -> KeyFingerprint {
        let derived = blake3::derive_key(FINGERPRINT_CONTEXT, &self.0);
        let mut first = [0; 16];
        first.copy_from_slice(&derived[..16]);
        KeyFingerprint(first)
    }

    /// An independent secret key for the purpose that `context` names.
    pub fn derive(&self, context: &str) -> [u8; 32] {
        blake3::derive_key(context, &self.0)
    }

    /// The hash of a normalised value of identifier type `type_number`.
    pub fn hash(&self, type_number: u16, normalized: &[u8]) -> IdentifierHash {
        let number = type_number.to_le_bytes();
        let digest = if normalized.len() <= STACK_VALUE_BYTES {
            let mut input = [0u8; STACK_VALUE_BYTES + 2];
            input[..2].copy_from_slice(&number);
            input[2..2 + normalized.len()].copy_from_slice(normalized);
            blake3::keyed_hash(&self.0, &input[..2 + normalized.len()])
        } else {
            let mut hasher = blake3::Hasher::new_keyed(&self.0);
            hasher.update(&number).update(normalized);
            hasher.finalize()
        };
        let mut first = [0; 16];
        first.copy_from_slice(&digest.as_bytes()[..16]);
        IdentifierHash(first)
    }

    /// [`HashKey::hash`] of each value. Short values are hashed several at a time.
    pub fn hash_many(&self, type_number: u16, values: &[&[u8]]) -> Vec<IdentifierHash> {
        let mut hashes = Vec::with_capacity(values.len());
        #[cfg(target_arch = "x86_64")]
        self.hash_in_lanes(type_number, values, &mut hashes);
        let rest = values[hashes.len()..].iter();
        hashes.extend(rest.map(|value| self.hash(type_number, value)));
        hashes
    }

    /// Adds the hashes of as many leading `values` as the vector kernel can compute.
    #[cfg(target_arch = "x86_64")]
    fn hash_in_lanes(&self, type_number: u16, values: &[&[u8]], hashes: &mut Vec<IdentifierHash>) {
        use super::hash_lanes::{self, BLOCK_BYTES, Inputs, LANES};

        let fits = |value: &[u8]| value.len() <= BLOCK_BYTES - 2;
        for group in values.as_chunks::<LANES>().0 {
            let mut inputs = Inputs {
                blocks: [[0; BLOCK_BYTES]; LANES],
                lengths: [0; LANES],
            };
            for (lane, value) in group.iter().enumerate().filter(|(_, value)| fits(value)) {
                inputs.blocks[lane][..2].copy_from_slice(&type_number.to_le_bytes());
                inputs.blocks[lane][2..2 + value.len()].copy_from_slice(value);
                inputs.lengths[lane] = 2 + value.len() as u32;
            }
            let Some(computed) = hash_lanes::hash(&self.0, &inputs) else {
                return;
            };
            hashes.extend(group.iter().zip(computed).map(|(value, hash)| {
                if fits(value) {
                    IdentifierHash(hash)
                } else {
                    self.hash(type_number, value)
                }
            }));
        }
    }
}

impl fmt::Debug for HashKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "HashKey(fingerprint {})", self.fingerprint())
    }
}

impl fmt::Debug for KeyFingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl fmt::Display for KeyFingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl TryFrom<String> for KeyFingerprint {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let mut bytes = [0; 16];
        hex::decode_to_slice(&text, &mut bytes).map_err(|_| {
            format!("`{text}` is not a key fingerprint: expected 32 hexadecimal digits")
        })?;
        Ok(Self(bytes))
    }
}

impl From<KeyFingerprint> for String {
    fn from(fingerprint: KeyFingerprint) -> Self {
        fingerprint.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key() -> HashKey {
        HashKey::from_bytes(&[7; 32]).expect("32 bytes")
    }

    #[test]
    fn hash_is_keyed_blake3_of_type_and_value_at_any_length() {
        for length in [0, 1, 61, 62, 63, 254, 255, 5_000] {
            let value = vec![b'x'; length];
            let mut input = vec![2, 1];
            input.extend_from_slice(&value);
            let expected = blake3::keyed_hash(&[7; 32], &input);
            assert_eq!(key().hash(0x0102, &value).0, expected.as_bytes()[..16]);
        }
        assert_ne!(key().hash(1, b"a"), key().hash(2, b"a"));
    }

    #[test]
    fn many_values_hash_as_each_does_alone() {
        use rand::{RngExt, SeedableRng, rngs::StdRng};

        let mut random = StdRng::seed_from_u64(1);
        for count in (0..20).chain([140, 141]) {
            let key = HashKey::from_bytes(&random.random::<[u8; 32]>()).expect("32 bytes");
            let number = random.random();
            // Cover all lengths up to just beyond one BLAKE3 block, in varying SIMD lanes.
            let lengths = (0..count).map(|position| (position + count) % 70);
            let bytes = |length| Vec::from_iter((0..length).map(|_| random.random::<u8>()));
            let values = Vec::from_iter(lengths.map(bytes));
            let values = Vec::from_iter(values.iter().map(Vec::as_slice));
            let alone = Vec::from_iter(values.iter().map(|value| key.hash(number, value)));
            assert_eq!(key.hash_many(number, &values), alone, "{count} values");
        }
    }

    #[test]
    fn bad_keys_are_refused_and_the_secret_is_never_shown() {
        assert_eq!(HashKey::from_bytes(&[1; 31]), Err(InvalidKey::Length(31)));
        assert_eq!(HashKey::from_bytes(&[0; 32]), Err(InvalidKey::Zero));
        let shown = format!("{:?}", key());
        assert!(!shown.contains("0707") && shown.contains(&key().fingerprint().to_string()));
        let other = HashKey::from_bytes(&[8; 32]).expect("32 bytes");
        assert_ne!(other.fingerprint(), key().fingerprint());
    }

    #[test]
    fn fingerprints_round_trip_as_text() {
        let fingerprint = key().fingerprint();
        assert_eq!(
            KeyFingerprint::try_from(fingerprint.to_string()),
            Ok(fingerprint)
        );
        assert!(KeyFingerprint::try_from("zz".to_owned()).is_err());
    }
}
