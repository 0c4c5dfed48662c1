//! The key, hashes and people that the tests of this crate share.

use tagma_core::OneId;

use crate::key::{HashKey, IdentifierHash};

pub(crate) fn key() -> HashKey {
    HashKey::from_bytes(&[5; 32]).expect("a key")
}

/// The hash of a value of identifier type 1.
pub(crate) fn hash(value: u32) -> IdentifierHash {
    key().hash(1, &value.to_le_bytes())
}

/// A person of shard 1.
pub(crate) fn person(ordinal: i64) -> OneId {
    OneId::from_i64((1 << 32) + ordinal).expect("a OneID")
}
