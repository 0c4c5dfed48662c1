//! Unbinds an identifier from its person, or releases one from quarantine.

use tagma_core::{LogIndex, OneId};

use super::Error;
use crate::forest::ForestChange;
use crate::key::IdentifierHash;
use crate::layer::{Layer, LayerBuilder, NewIdentifier};
use crate::map::IdentityMap;

/// The planned unbinding of an identifier.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unbound {
    /// The changes to the identity map.
    pub layer: Layer,
    /// The forms of the identifier that were attached, each with its origin.
    pub identifiers: Vec<NewIdentifier>,
    /// The person who had the first of these forms.
    pub person: OneId,
}

/// Unbinds an identifier from its person. `forms` are its plain value and its digests, each once.
///
/// From the layer's index it is unattached, until a new record names it. Lookups at older indexes
/// are unaffected. Existing rows stay with their person, and never attach the identifier again,
/// even in a re-resolution.
///
/// # Errors
/// [`Error::UnknownIdentifier`] if no person has it.
pub fn unbind(map: &IdentityMap, forms: &[IdentifierHash]) -> Result<Unbound, Error> {
    let (mut layer, mut identifiers) = (LayerBuilder::default(), Vec::new());
    for hash in forms {
        if let Some(known) = map.lookup(*hash)? {
            let identifier = NewIdentifier {
                hash: *hash,
                type_number: known.type_number,
                origin: known.oneid,
            };
            layer.unbind_as_said(identifier);
            identifiers.push(identifier);
        }
    }
    let first = identifiers.first().ok_or(Error::UnknownIdentifier)?;
    Ok(Unbound {
        layer: layer.finish()?,
        person: map.forest().root(first.origin),
        identifiers,
    })
}

/// Releases all `forms` of an identifier from quarantine, so that resolution uses it again.
///
/// The merges that it caused still count, so the next one would quarantine it again. Raise its
/// type's `quarantine` first if it should link more people.
///
/// # Errors
/// [`Error::NotQuarantined`] if no form is in quarantine.
pub fn release(map: &IdentityMap, forms: &[IdentifierHash]) -> Result<Layer, Error> {
    let mut layer = LayerBuilder::default();
    for &identifier in forms {
        if map.forest().is_quarantined(identifier) {
            layer.change(ForestChange::Released { identifier });
        }
    }
    let layer = layer.finish()?;
    match forms.first() {
        Some(first) if layer.is_empty() => Err(Error::NotQuarantined(*first)),
        _ => Ok(layer),
    }
}

/// Releases the identifiers that exceeded their sharing limit with a record of one of `loads`,
/// which are being undone.
///
/// # Errors
/// If the layer cannot be built.
pub fn release_shared(map: &IdentityMap, loads: &[u64]) -> Result<Layer, Error> {
    let mut layer = LayerBuilder::default();
    for (_, value) in map.forest().sharing().shared_after(LogIndex::ZERO) {
        if loads.contains(&value.producer) {
            let identifier = value.identifier;
            layer.change(ForestChange::Released { identifier });
        }
    }
    Ok(layer.finish()?)
}
