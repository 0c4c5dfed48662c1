//! Gives the digest of a stored plain identifier the same owner or quarantine (ADR 120).

use super::Error;
use crate::forest::{ForestChange, SharedValue};
use crate::key::IdentifierHash;
use crate::layer::NewIdentifier;
use crate::map::IdentityMap;
use crate::resolve::RecordIdentifier;

/// The change that a digest needs if its plain value arrived before the hashed form was declared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DigestChange {
    /// The digest is attached to the same OneID as the plain value.
    Attach(NewIdentifier),
    /// The digest is quarantined like the plain value.
    Quarantine(ForestChange),
}

/// The change, if any, that `digest`, a hashed form of `plain`, needs. A digest that has an owner
/// is not moved, because only a re-resolution may merge people. One that an operator or an erasure
/// has unbound is not attached again.
///
/// # Errors
/// If the map cannot be read.
pub fn digest_change(
    map: &IdentityMap,
    plain: IdentifierHash,
    digest: RecordIdentifier,
) -> Result<Option<DigestChange>, Error> {
    let (forest, identifier, type_number) = (map.forest(), digest.hash, digest.type_number);
    if forest.is_quarantined(identifier) {
        return Ok(None);
    }
    if forest.is_quarantined(plain) {
        let change = match forest.sharing().shared_value(plain) {
            Some(shared) => ForestChange::Shared(SharedValue {
                identifier,
                type_number,
                ..shared
            }),
            None => ForestChange::Quarantined { identifier },
        };
        return Ok(Some(DigestChange::Quarantine(change)));
    }
    if map.lookup(identifier)?.is_some() || map.unbound_as_said(identifier)?.is_some() {
        return Ok(None);
    }
    Ok(map.lookup(plain)?.map(|origin| {
        DigestChange::Attach(NewIdentifier {
            hash: identifier,
            type_number,
            origin: origin.oneid,
        })
    }))
}
