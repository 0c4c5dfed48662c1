//! The documents that make an existing identifier type unique. They are only offered: a user plans
//! and applies them like any others.

use tagma_core::{
    access::Permission,
    document::{IdentifierSpec, SharingLimit},
    schema::{IdentifierType, Normalizer},
};

use super::definitions::CatalogService;

impl CatalogService {
    /// The YAML documents that would limit each person to one value of `declared`, which is one of
    /// `types`. Empty if there is none to offer.
    pub(crate) fn unique_documents(
        &self,
        declared: &IdentifierType,
        types: &[IdentifierType],
    ) -> String {
        let changed = changed_types(declared, types);
        // This caller sees blocked values masked, and applying the masks would replace the real
        // ones.
        let has_blocked = changed.iter().any(|one| !one.blocked.is_empty());
        if has_blocked && !self.context.caller.allows(Permission::Reveal) {
            return String::new();
        }
        Vec::from_iter(changed.iter().map(ToString::to_string)).join("---\n")
    }
}

/// The identifier types to change so that `declared` is unique. A row that would give a person two
/// values loses its weakest identifier, which must be the shared phone or email. So phone and email
/// types that are not weaker than `declared` get the next weaker priority.
fn changed_types(declared: &IdentifierType, types: &[IdentifierType]) -> Vec<IdentifierSpec> {
    let is_contact =
        |one: &IdentifierType| matches!(one.normalize, Normalizer::Phone | Normalizer::Email);
    if is_contact(declared) || declared.hash_of.is_some() {
        return Vec::new();
    }
    let unique = (!declared.unique).then(|| IdentifierSpec {
        unique: Some(true),
        limit: None,
        ..spec(declared)
    });
    let contacts = types.iter().filter(|one| is_contact(one));
    let too_strong = contacts.filter(|one| one.priority <= declared.priority);
    let weakened = too_strong.map(|one| IdentifierSpec {
        priority: Some(declared.priority + 1),
        ..spec(one)
    });
    unique.into_iter().chain(weakened).collect()
}

fn spec(declared: &IdentifierType) -> IdentifierSpec {
    let declared = declared.clone();
    IdentifierSpec {
        name: declared.name,
        normalize: Some(declared.normalize),
        region: declared.region,
        priority: Some(declared.priority),
        blocked: declared.blocked,
        blocked_patterns: declared.blocked_patterns,
        limit: declared.limit,
        unique: Some(declared.unique),
        quarantine: declared.quarantine,
        normalize_version: Some(declared.normalize_version),
        sharing_limit: declared
            .sharing_limit
            .map_or(SharingLimit::Off, SharingLimit::Values),
        allowed: declared.allowed,
        hash_of: declared.hash_of,
    }
}
